// The view Storage: what the directories in usage.directories and retention.directories hold.

const USAGE_CLASSES = [['needed', 'Needed', 'n wide'], ['reclaimable', 'Reclaimable', 'n'], ['uncertain', 'Uncertain', 'n wider'],
  ['savepoints', 'Savepoints', 'n wider'], ['trash', 'Trash', 'n wider'], ['other', 'Other', 'n wider']];

const usageIndex = () => Math.max(0, parseInt(param('directory'), 10) || 0);
const usageCells = sums => USAGE_CLASSES.map(([key]) => sums[key].files > 0 ? bytes(sums[key].bytes) : '–');
const usageColumns = USAGE_CLASSES.map(([, name, kind]) => [name, kind]);
const usageProblem = (kind, label, text) => [pill(kind, label), ' ', visible(text)];

function usageOverview(directories) {
  const measured = d => d.error ? pill('bad', 'failed') : d.retention?.error ? pill('bad', 'retention failed') : d.measurement ? when(d.measurement.at_ms) : 'not yet';
  return card('Directories', null, table('Measured directories', [['Directory'], ['Measured', 'wide'], ['Total', 'n'], ...usageColumns],
    directories.map((d, index) => ({ key: d.uri, cells: [
      h('a', { href: linkWith({ directory: index > 0 && String(index), after: '' }), 'aria-current': index === usageIndex() && 'true' }, visible(d.uri)), measured(d),
      ...d.measurement ? [bytes(d.measurement.totals.total.bytes), ...usageCells(d.measurement.totals)] : ['', ...USAGE_CLASSES.map(() => '')]] }))));
}

function retentionRows(uri, r) {
  if (!r) return [['Retention', 'Off']];
  const period = ms => took(ms).replace(/ 0 (h|min)$/, '');
  const rules = [r.older_than_ms && `ended jobs after ${period(r.older_than_ms)}`, r.savepoints_older_than_ms && `savepoints after ${period(r.savepoints_older_than_ms)}`];
  return [['Retention', `Deletes ${rules.filter(Boolean).join(' and ')}`, r.keep > 0 && `, except the newest ${group(r.keep)} in each directory`],
    r.waits_until_ms && ['Retention start', `${time(r.waits_until_ms)}, because the metadata store is new, was restored or may be an old copy`],
    r.error && ['Retention failure', usageProblem('bad', 'failed', r.error)],
    r.last_run && ['Last deletion', `${some(r.last_run.files, 'file')}, ${bytes(r.last_run.bytes)}, moved to the trash `, when(r.last_run.at_ms)],
    r.last_run && ['Command to undo', command('undo', r.last_run.plan, '--folder', uri)]];
}

function usageSummary(d) {
  const m = d.measurement;
  return h('section', { class: 'card', id: 'usage-summary' }, h('div', { class: 'title' }, h('h2', null, visible(d.uri))), h('div', { class: 'body' }, pairs([
    ['Measured', m ? when(m.at_ms) : 'Not since this replica became the leader'],
    ['Next measurement', d.working ? 'In progress' : d.next_in_ms > 0 ? 'in ' + took(d.next_in_ms) : 'soon'],
    d.error && ['Last attempt', usageProblem('bad', 'failed', d.error)],
    m?.skipped > 0 && ['Skipped', usageProblem('warn', some(m.skipped, 'directory or checkpoint', 'directories or checkpoints'), m.skipped_why ?? '')],
    m?.not_checked && ['Not checked', visible(m.not_checked)],
    ...retentionRows(d.uri, d.retention)])));
}

function usageEntries(m, answer) {
  const what = e => [e.job ? short(e.job) : e.kind, e.job && e.kind !== 'job' && ' ' + e.kind, e.name && ' ' + visible(e.name),
    e.note && h('p', { class: 'soft small' }, visible(e.note))];
  return h('section', { class: 'card', id: 'usage-entries' },
    h('div', { class: 'title' }, h('h2', null, 'Contents'), h('span', { class: 'soft small' }, `${some(m.entries, 'entry', 'entries')}, largest first`)),
    answer.entries.length === 0 ? pastEnd() || note(m.skipped > 0 ? 'No files were found in what could be checked.' : 'No files were found.') : table('Contents, largest first',
      [['Job'], ['State', 'wide'], ['Last write', 'n wider'], ['Total', 'n'], ...usageColumns],
      answer.entries.map(e => ({ key: `${e.kind} ${e.path}`, cells: [[h('div', { title: visible(e.uri) }, visible(e.application)), what(e)],
        e.expired ? pill('warn', 'expired') : e.state ? pill(e.state === 'running' ? 'good' : '', e.state) : '–', when(e.last_write_ms), bytes(e.total.bytes), ...usageCells(e)] }))),
    keyPager(answer.next, answer.entries.length, 'row'));
}

const usage = {
  name: 'Storage',
  leader: true,
  load: async () => ({ usage: await ask(`/v1/usage?limit=${PAGE}&directory=${usageIndex()}` + afterParam()) }),
  draw({ usage: answer }) {
    const title = head('Storage usage', 'What the checkpoint storage holds, and how much of it can be reclaimed');
    const only = (...text) => [title, h('section', { class: 'card' }, note(...text))];
    const d = answer.directories[usageIndex()], totals = d?.measurement?.totals;
    if (answer.scoped) return only('Storage usage covers all clusters, so it requires a token for all clusters.');
    if (answer.directories.length === 0)
      return only('The daemon measures no storage. Set ', h('code', null, 'usage.directories'), ', or run ', command('usage', 'DIR', '--holdfast'));
    if (!d) return [title, usageOverview(answer.directories)];
    const figure = (name, sum) => fact(name, bytes(sum.bytes), some(sum.files, 'file'));
    return [title, answer.directories.length > 1 && usageOverview(answer.directories),
      totals && h('dl', { class: 'facts five' }, figure('Total', totals.total), figure('Needed', totals.needed), figure('Reclaimable', totals.reclaimable),
        figure('Savepoints', totals.savepoints), figure('Trash', totals.trash)),
      totals && totals.uncertain.files + totals.other.files > 0 && h('p', { class: 'soft small' },
        `The total includes ${bytes(totals.uncertain.bytes)} that is kept because evidence is missing, and ${bytes(totals.other.bytes)} of other files.`),
      usageSummary(d), d.measurement && usageEntries(d.measurement, answer)];
  },
};
