// The first view: all jobs. The daemon computes state and health (docs/concepts/job-health.md), and counts, filters and sorts.

const HEALTHS = { critical: 'bad', warning: 'warn', 'not checked': '', healthy: 'good', inactive: '' };
const SORTS = { health: 'Health', name: 'Name', cluster: 'Cluster', state: 'State', checkpoint: 'Checkpoint age' };

const isIll = job => job.health === 'critical' || job.health === 'warning';
const jobName = job => job.name ? h('bdi', null, visible(job.name)) : h('code', null, job.id);
const jobLink = job => h('a', { href: clusterLink(job.namespace, job.cluster, job.id), title: job.id }, jobName(job));
const healthPill = job => h('span', { class: 'pill ' + HEALTHS[job.health], title: job.health_reason }, job.health);
const healthCell = job => [healthPill(job), isIll(job) && h('div', { class: 'soft clamp', title: job.health_reason }, sentence(job.health_reason))];

function jobCluster(job) {
  const link = job.ha === 'holdfast' ? clusterLink : job.ha === 'observed' || (job.name && job.ha !== 'none') ? observedLink : null;
  return link ? h('a', { href: link(job.namespace, job.cluster) }, named(job)) : named(job);
}

function restorableText({ recovery, health }) {
  if (health === 'inactive') return '–';
  if (recovery?.last_restorable) return recovery.last_restorable.completed_ms > 0 ? when(recovery.last_restorable.completed_ms) : 'age unknown';
  return recovery?.verdict === 'not restorable' ? h('span', { class: 'wrong' }, 'none') : h('span', { class: 'soft' }, 'not checked');
}

/** Checks are periodic, so the job may have completed newer checkpoints since. */
function restorableCell(job) {
  const last = job.recovery?.last_restorable;
  return [restorableText(job), job.latest !== null && h('div', { class: 'soft' }, last?.id === job.latest ? 'is the latest' : ['latest: ', when(job.latest_ms)])];
}

function healthTiles(summary) {
  const tile = (health, name, count) => h('a', { key: name, href: linkWith({ health, page: '' }), class: count === 0 ? 'none' : HEALTHS[health],
    'aria-current': param('health') === health && 'true' }, h('strong', null, group(count)), ' ', name);
  return h('div', { class: 'tiles', id: 'tiles' }, tile('', 'All', summary.total),
    Object.entries(summary.health).map(([health, count]) => tile(health, sentence(health), count)));
}

/** options: [value, text]. */
const choice = (name, label, options, kind) => h('select', { id: name, class: kind, 'aria-label': label, value: param(name),
  onchange: event => { location.hash = linkWith({ [name]: event.target.value, page: '' }); } },
options.map(([value, text]) => h('option', { key: value, value }, text)));

function jobFilters(summary) {
  const states = Object.entries(summary.state).filter(([name, count]) => count > 0 || name === param('state'));
  return h('div', { class: 'filters' }, searchField('Search by job name, job ID, namespace or cluster', 'Search name, ID or cluster'),
    choice('state', 'Filter by state', [['', 'All states'], ...states.map(([name, count]) => [name, `${sentence(name)} (${group(count)})`])]),
    choice('sort', 'Sort order', Object.entries(SORTS).map(([key, name]) => [key === 'health' ? '' : key, `Sort by ${name.toLowerCase()}`]), 'narrow'));
}

function jobsTable(list) {
  return table('Jobs', [['Job', '', 'name'], ['Cluster', 'wide', 'cluster'], ['Health', 'health', 'health'], ['State', 'fit wide', 'state'],
    ['Last restorable', 'fit wide', 'checkpoint'], ['Failovers, 24 h', 'fit wide']],
  list.map(job => ({ key: `${job.ha} ${job.namespace}/${job.cluster}/${job.id}`, cells: [
    [h('div', { class: 'clamp' }, jobLink(job)), h('div', { class: 'narrow soft' }, named(job)),
      job.recovery?.last_restorable && h('div', { class: 'narrow soft' }, 'last restorable: ', restorableText(job))],
    h('span', { class: 'soft' }, jobCluster(job)),
    [healthCell(job), job.failovers?.count > 0 && h('div', { class: 'narrow soft' }, some(job.failovers.count, 'failover'), ' in 24 h')],
    job.state, restorableCell(job), failoversCell(job.failovers)] })), 'health');
}

function noJobs() {
  return ['q', 'health', 'state'].some(param) ? note('No jobs match. ', h('a', { href: '#/' }, 'Show all jobs'))
    : note('No jobs yet. Jobs appear here when a Flink cluster uses the plugin or the ZooKeeper-compatible endpoint, or is observed.');
}

const jobs = {
  name: 'Jobs',
  leader: true,
  async load() {
    const offset = Math.max(0, (parseInt(param('page'), 10) || 1) - 1) * PAGE;
    const filters = ['health', 'state', 'sort', 'reverse'].map(name => `&${name}=${filterText(param(name))}`).join('');
    const [summary, alerts] = await Promise.all([
      ask(`/v1/jobs/summary?limit=${PAGE}&offset=${offset}&match=${filterText(param('q').trim())}${filters}`), ask('/v1/alerts')]);
    return { summary, offset, alerts, periodMs: periodFor(summary.total) };
  },
  draw({ summary, offset, alerts }) {
    const list = firing(alerts), page = offset / PAGE + 1, end = offset + summary.jobs.length;
    return [
      head('Jobs', null, { aside: h('a', { href: '#/service', id: 'alert-count' }, alertsPill(alerts)) }),
      // These alerts belong to no job, so no row shows them.
      h('div', { class: 'stack', key: 'notices', hidden: list.every(a => a.namespace) }, list.filter(a => !a.namespace).slice(0, 3).map(a =>
        h('p', { class: 'notice ' + (a.severity === 'critical' ? 'bad' : 'warn') }, h('a', { href: '#/service' }, a.title), ': ', a.text))),
      healthTiles(summary),
      h('section', { class: 'card', id: 'jobs' }, jobFilters(summary), summary.jobs.length === 0 ? (summary.matched > 0 && pastEnd()) || noJobs() : [jobsTable(summary.jobs),
        pager(`${group(offset + 1)} to ${group(end)} of ${some(summary.matched, 'job')}`, page > 1 && { page: page > 2 && page - 1 },
          end < summary.matched && { page: page + 1 })]),
    ];
  },
};
