// The runs of a job, from GET /v1/runs: those of its ID and those of its name in the same cluster.

const RUNS_SHOWN = 20;
const RUN_STATUSES = { running: 'good', failed: 'bad', suspended: 'warn' };

async function runsLoad(ns, cluster, id) {
  const list = async filter => (await ask(`/v1/runs?limit=${RUNS_SHOWN + 1}&namespace=${filterText(ns)}&cluster=${filterText(cluster)}&${filter}`)).runs;
  const own = await list('job=' + filterText(id));
  // The daemon accepts no control characters in a filter.
  const name = own.find(run => run.name && !/\p{Cc}/u.test(run.name))?.name;
  const others = name ? (await list('name=' + filterText(name))).filter(run => run.job_id !== id) : [];
  return [...own, ...others].sort((a, b) => (b.started_at ?? b.ended_at ?? Infinity) - (a.started_at ?? a.ended_at ?? Infinity) || 0);
}

const pathLine = path => path && h('div', { class: 'soft clamp', title: path }, h('code', null, visible(path)));

function runStart(run) {
  if (run.restored_from) return [run.previous_job_id ? ['job ', short(run.previous_job_id)] : 'a snapshot', pathLine(run.restored_from)];
  if (run.unused_state) return [pill('warn', 'no state'), ' ', h('span', { class: 'soft' }, 'unlike job ', short(run.unused_state.job_id)), pathLine(run.unused_state.path)];
  return run.started_empty === null ? '–' : run.started_empty ? 'no state' : 'a snapshot';
}

function runSnapshot({ last_checkpoint: checkpoint, last_savepoint: savepoint }) {
  if (savepoint && (!checkpoint || checkpoint.discarded || savepoint.id > checkpoint.id)) return [`savepoint ${group(savepoint.id)}`, pathLine(savepoint.path)];
  return checkpoint ? [`checkpoint ${group(checkpoint.id)}`, checkpoint.discarded ? h('span', { class: 'soft' }, ', not retained') : pathLine(checkpoint.path)] : 'none';
}

function runsCard(runs, id) {
  return runs.length > 0 && h('section', { class: 'card', id: 'runs' }, h('div', { class: 'title' }, h('h2', null, 'Runs')),
    table('Runs', [['Job ID', 'fit'], ['Status'], ['Started', 'fit wide'], ['Ended', 'fit wide'], ['Started from', 'wide'], ['Last snapshot', 'wide']],
      runs.slice(0, RUNS_SHOWN).map(run => ({ key: `${run.job_id} ${run.started_at} ${run.ended_at}`, cells: [
        run.job_id === id ? short(id) : h('a', { href: clusterLink(run.namespace, run.cluster, run.job_id) }, short(run.job_id)),
        [pill(RUN_STATUSES[run.status] ?? '', run.status), run.cause && h('div', { class: 'soft clamp', title: run.cause }, visible(run.cause))],
        when(run.started_at), when(run.ended_at), runStart(run), runSnapshot(run)] }))),
    runs.length > RUNS_SHOWN && note(`Showing the latest ${RUNS_SHOWN}.`));
}
