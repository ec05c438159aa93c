// The views of the installation: replicas and alerts, orphans, garbage collection and the audit log.

const AUDIT_SHOWN = 100, ALERTS_SHOWN = 200;

function replicasCard() {
  const known = new Map([...state.replicas].sort());
  const leader = state.status.leader;
  if (leader && !known.has(leader)) known.set(leader, { leads: true, unseen: true });
  const rows = [...known].map(([address, r]) => ({ key: address, cells: [
    [h('strong', null, r.name ?? address), address === state.status.address && h('span', { class: 'soft' }, ' · this replica'),
      h('div', { class: 'narrow' }, replicaLink(address))],
    replicaLink(address), r.unseen ? pill('good', 'leader') : r.leads && address === leader ? pill('good', 'leader') : pill('', r.state),
    r.unseen ? '–' : [group(r.epoch), ' / ', group(r.revision)], r.unseen || !r.leads ? '–' : age(r.leads_since_ms),
    r.unseen ? 'not polled' : when(r.at)] }));
  return card('Replicas', 'this replica, its leader and other replicas that responded', table('Replicas',
    [['Replica'], ['Address', 'wide'], ['State'], ['Epoch / revision', 'n wide'], ['Leader for', 'n'], ['Last response', 'wide']], rows));
}

const service = {
  name: 'Service',
  async load() {
    if (!leads()) {
      const [orphans, alerts] = await Promise.all([ask('/v1/orphans?limit=0'), ask('/v1/alerts')]);
      return { orphans, alerts };
    }
    const [orphans, alerts, gc, audit, { counts }] = await Promise.all([ask('/v1/orphans?limit=0'), ask('/v1/alerts'), ask('/v1/gc'),
      askIfAllowed('/v1/audit?newest=5'), ask('/v1/clusters?limit=0&paged=true&counts=true')]);
    return { orphans, alerts, gc, audit, counts, periodMs: periodFor(orphans.counts.clusters) };
  },
  draw(data) {
    const s = state.status;
    return [
      head(leads() ? `${s.name} is the leader` : s.leader ? `${s.name} is a standby` : 'No leading replica',
        leads() ? `for ${age(s.leads_since_ms)}, in epoch ${group(s.epoch)}` : s.leader && ['The leader is ', replicaLink(s.leader)], { aside: alertsPill(data.alerts) }),
      alertsCard(data.alerts),
      h('dl', { class: 'facts', id: 'facts' },
        fact('Clusters', data.counts ? group(data.counts.clusters) : '–', data.counts && withoutLeader(data.counts)), fact('Sessions', group(s.sessions)),
        fact('Revision', group(s.revision)), fact('Epoch', group(s.epoch)), fact('HA metadata', bytes(s.bytes), some(s.entries, 'entry', 'entries')),
        fact('Pending writes', group(s.queue)), fact('Connections', group(s.connections)), fact('Peak memory', bytes(s.memory_peak_bytes))),
      scopeNote('Sessions, revision, HA metadata, pending writes, connections and memory'),
      replicasCard(),
      h('div', { class: 'cols' },
        card('Orphans', h('a', { href: '#/orphans' }, 'Details'), h('div', { class: 'body' }, orphansSummary(data.orphans))),
        leads() && data.gc && card('Garbage collection', h('a', { href: '#/garbage' }, 'Details'), h('div', { class: 'body' }, gcSummary(data.gc)))),
      data.audit && card('Recent administrative changes', h('a', { href: '#/audit' }, 'Show all'), auditTable(data.audit)),
    ];
  },
};

const SEVERITIES = { critical: 'bad', warning: 'warn', info: '' };
const firing = alerts => (alerts?.alerts ?? []).filter(a => a.state === 'firing')
  .sort((a, b) => (a.severity === 'critical' ? 0 : 1) - (b.severity === 'critical' ? 0 : 1) || a.since_ms - b.since_ms);

function alertsPill(alerts) {
  const list = firing(alerts);
  return !alerts ? null : list.length === 0 ? pill('good', 'no alerts') : pill(SEVERITIES[list[0].severity], some(list.length, 'alert'));
}

function alertsCard(alerts) {
  const list = firing(alerts), shown = list.slice(0, ALERTS_SHOWN);
  return list.length > 0 && h('section', { class: 'card', id: 'alerts' }, h('div', { class: 'title' }, h('h2', null, 'Firing alerts')),
    table('Firing alerts', [['Alert'], ['Scope', 'wide'], ['Duration', 'n']], shown.map(a => ({ key: `${a.rule} ${a.namespace}/${a.cluster} ${a.job}`, cells: [
      [pill(SEVERITIES[a.severity] ?? '', a.severity), ' ', h('strong', null, a.title), a.silenced && h('span', { class: 'soft' }, ' (silenced)'), h('div', { class: 'soft' }, a.text),
        a.cluster && h('div', { class: 'narrow' }, alertPlace(a))],
      a.cluster ? alertPlace(a) : a.namespace ? `namespace ${a.namespace}` : 'this installation', age(a.since_ms)] }))),
    list.length > shown.length && note(`${group(list.length - shown.length)} more. To see all alerts, run `, h('code', null, 'holdfast alerts list')));
}

const OF_OBSERVED = new Set(['checkpoint-slow', 'job-restarting', 'cluster-silent']);
const OF_ORPHANS = new Set(['orphans-found', 'zombie-pair']);
const alertPlace = a => h('a', { href: OF_ORPHANS.has(a.rule) ? '#/orphans'
  : (OF_OBSERVED.has(a.rule) ? observedLink : clusterLink)(a.namespace, a.cluster, a.job) }, named(a));

function orphansSummary(o) {
  if (!o) return null;
  if (!o.enabled) return h('p', { class: 'soft' }, 'Orphan scans are disabled. To enable them, set ', h('code', null, 'orphans.kubernetes'), ' or ',
    h('code', null, 'orphans.zookeeper.quorum'), '.');
  if (o.error) return h('p', { class: 'wrong' }, 'The last scan failed: ', o.error);
  const { clusters, orphaned, unknown } = o.counts;
  return h('p', null, orphaned ? pill('warn', `${group(orphaned)} orphaned`) : unknown ? pill('', `${group(unknown)} unknown`) : pill('good', 'none orphaned'),
    ' ', h('span', { class: 'soft' }, `of ${some(clusters, 'cluster')} on Flink’s own HA, scanned `, when(o.looked_ms)));
}

function gcSummary(gc) {
  return [gc.now ? busy(gc.now) : h('p', { class: 'soft' }, 'No task is running.'),
    h('p', null, gc.failing ? pill('bad', some(gc.failing, 'job') + ' failing') : pill('good', 'no failures'), ' ',
      h('span', { class: 'soft' }, `${some(gc.discards, 'deletion')} pending, ${some(gc.jobs, 'job')} tracked, policy: ${gc.policy}`))];
}

function busy(work) {
  const what = { discards: 'Finishing deletions', plan: 'Scanning the directory', sweep: 'Sweeping the directory' }[work.what] ?? work.what;
  return h('div', { id: 'busy' }, h('p', null, h('strong', null, what), ' of ', h('a', { href: clusterLink(work.namespace, work.cluster, work.job) },
    named(work)), ' ', short(work.job)),
    h('progress', { 'aria-label': what, max: Math.max(1, work.planned), ...(work.planned ? { value: work.done } : {}) }),
    h('p', { class: 'soft small' }, work.planned ? `${group(work.done)} of ${some(work.planned, 'file')}, for ${took(work.took_ms)}` : `for ${took(work.took_ms)}`));
}

const orphans = {
  name: 'Orphans',
  async load() {
    const orphans = await ask('/v1/orphans?limit=200');
    return { orphans, periodMs: periodFor(orphans.counts.clusters) };
  },
  draw({ orphans: o }) {
    const shown = o.clusters;
    return [
      head('Orphans', 'HA metadata of Flink clusters that are not on Holdfast'),
      h('section', { class: 'card', id: 'orphans' },
        h('div', { class: 'title' }, orphansSummary(o), h('span', { class: 'soft small' }, o.looking ? 'Scanning…' : `policy: ${o.policy}`)),
        shown.map(c => h('div', { class: 'entry', key: `${c.backend} ${c.namespace}/${c.cluster}` },
          h('h3', null, named(c), pill(verdictKind(c), c.verdict), h('span', { class: 'soft small' }, c.backend)),
          h('p', null, c.sentence && sentence(c.sentence) + '.', c.changed_ms > 0 && h('span', { class: 'soft' }, ' Changed ', when(c.changed_ms), '.')),
          h('ul', { class: 'list' }, c.reasons.map(r => h('li', null, r.text)), c.jobs.map(j => h('li', null, j.text))),
          c.objects.length > 0 && h('details', null, h('summary', null, some(c.objects.length, 'object')),
            h('ul', { class: 'list small' }, c.objects.map(name => h('li', null, h('code', null, name))))))),
        o.counts.clusters > shown.length && note(`Showing the first 200 of ${group(o.counts.clusters)}. To see all clusters, run `, h('code', null, 'holdfast orphans list'))),
      h('p', { class: 'soft small', id: 'abandoned' }, 'To find abandoned clusters on Holdfast, run ', command('orphans', 'list', '--holdfast')),
    ];
  },
};

const verdictKind = c => c.living ? 'good' : /revive|override|zombie|broken/.test(c.verdict) ? 'bad' : c.orphan ? 'warn' : '';

const garbage = {
  name: 'GC',
  leader: true,
  async load() {
    const [gc, jobs, trash] = await Promise.all([ask('/v1/gc'),
      ask(`/v1/gc/jobs?limit=${PAGE}` + afterParam()), ask('/v1/trash?limit=20')]);
    return { gc, jobs, trash };
  },
  draw({ gc, jobs, trash }) {
    const t = gc.totals;
    const result = o => !o ? '–' : o.status === 'OK' ? [o.files ? `${some(o.files, 'file')} deleted` : o.to_go ? `${some(o.to_go, 'file')} deletable` : 'nothing to do',
      h('span', { class: 'soft' }, ', ', when(o.at_ms))] : [pill('bad', o.status), ' ', h('span', { class: 'soft' }, o.message)];
    return [
      head('Garbage collection', `Deletion of files that no checkpoint references. Policy: ${gc.policy}`),
      h('dl', { class: 'facts five' }, fact('Pending deletions', group(gc.discards), gc.failing > 0 && some(gc.failing, 'job') + ' failing'),
        fact('Finished deletions', group(t.discards_finished)), fact('Deleted files', group(t.files), bytes(t.bytes)),
        fact('Sweeps', group(t.sweeps), t.plans > 0 && some(t.plans, 'plan')), fact('Failures', group(t.failures))),
      scopeNote('Finished deletions, deleted files, sweeps and failures'),
      card('Current task', null, h('div', { class: 'body' }, gc.now ? busy(gc.now) : h('p', { class: 'soft' }, 'No task is running.'))),
      h('section', { class: 'card', id: 'gc-jobs' }, h('div', { class: 'title' }, h('h2', null, 'Tracked jobs')),
        jobs.jobs.length === 0 ? pastEnd() || note('None.') : table('Tracked jobs',
          [['Job'], ['Pending deletions', 'n'], ['Last deletions', 'wide'], ['Last sweep', 'wide'], ['Next sweep', 'n']],
          jobs.jobs.map(j => ({ key: `${j.namespace}/${j.cluster}/${j.job}`, cells: [
            [h('a', { href: clusterLink(j.namespace, j.cluster, j.job) }, named(j)), ' ', short(j.job)],
            [group(j.discards), j.due && ' due'], result(j.last_discards), result(j.last_sweep), j.next_sweep_in_ms > 0 ? 'in ' + took(j.next_sweep_in_ms) : 'soon'] }))),
        keyPager(jobs.next, jobs.jobs.length, 'job')),
      card('Trash', 'deleted HA metadata that can be restored', trash.trash.length === 0 ? note('The trash is empty.') : table('Trash',
        [['Cluster'], ['Content', 'wide'], ['Deleted', 'n wide'], ['Command to restore']],
        trash.trash.map(e => ({ key: e.id, cells: [named(e), e.job ? ['job ', short(e.job)] : e.kind, when(e.deleted_ms), command('undo', e.id)] }))),
      trash.next && note('To see all entries, run ', command('undo'))),
    ];
  },
};

function auditTable(answer) {
  return answer.audit.length === 0 ? note('No administrative changes.') : table('Administrative changes, newest first',
    [['Time', 'fit'], ['User'], ['Address', 'wide'], ['Request'], ['Revision', 'n wide']],
    [...answer.audit].reverse().map(a => ({ key: String(a.id), cells: [when(a.at_ms), a.who, a.address, [h('code', null, a.method, ' ', a.path)], group(a.revision)] })));
}

const audit = {
  name: 'Audit',
  leader: true,
  load: async () => ({ audit: await askIfAllowed('/v1/audit?newest=' + AUDIT_SHOWN) }),
  draw: ({ audit: answer }) => [head('Audit log', `The latest ${AUDIT_SHOWN} administrative changes`),
    h('section', { class: 'card', id: 'audit' }, answer ? auditTable(answer) : notAllowed)],
};
