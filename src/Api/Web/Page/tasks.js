// The tasks of all hosts. Running ones are always shown; finished ones fold away.
import { confirm } from './ask.js';
import { bar, buttons, find, list, make, say } from './dom.js';
import { count, percent, span, time } from './format.js';
import { ask } from './node.js';
import { isRunning, may, pool, whyOffline } from './pool.js';
import { plain } from './words.js';

export function drawTasks() {
  const running = pool.tasks.filter(isRunning), finished = pool.tasks.filter((task) => !isRunning(task));
  const failed = finished.filter((task) => task.state === 'failed').length;
  say(find('tasks-note'), `${running.length ? count(running.length) : 'none'} running`);
  find('tasks').hidden = !running.length;
  find('finished-part').hidden = !finished.length;
  say(find('finished-title'), `${count(finished.length)} finished recently${failed ? `, ${count(failed)} of them failed` : ''}`);
  list(find('tasks').tBodies[0], running, (task) => task.id, create, draw);
  list(find('finished').tBodies[0], finished, (task) => task.id, create, draw);
}

function create() {
  const track = make('div', 'bar', make('i', 'used'));
  track.setAttribute('aria-hidden', 'true');
  const row = make('tr', '', make('th', '', make('span', 'kind'), ' ', make('span')), make('td', 'when'),
    make('td', '', make('span'), track, make('small')), make('td', 'acts'));
  row.firstChild.scope = 'row';
  return row;
}

function stateOf(task) {
  if (task.state === 'running') return percent(task.progress);
  if (!task.started || !task.ended) return task.state;
  return `${task.state} after ${span((Date.parse(task.ended) - Date.parse(task.started)) / 1000)}`;
}

function draw({ cells: [name, started, state, acts] }, task) {
  const [words, track, remark] = state.children;
  say(name.firstChild, task.kind);
  say(name.lastChild, task.subject);
  say(started, task.started ? time(task.started) : '');
  say(words, stateOf(task));
  track.hidden = !isRunning(task);
  bar(track.firstChild, task.progress);
  say(remark, task.error ? plain(task.error) : task.waits ?? '');
  remark.className = task.error ? 'bad' : '';
  const mayCancel = may('operator') && task.canCancel && task.state === 'running';
  const cancel = { label: 'Cancel', run: () => askCancel(task), why: whyOffline() };
  buttons(acts, mayCancel ? [cancel] : [], (word) => `${word}: ${task.kind} ${task.subject}`);
}

function askCancel(task) {
  confirm({
    title: `Cancel: ${task.kind} ${task.subject}?`,
    text: `${percent(task.progress)} complete. ` + (/^(host-|guest-migrate)/.test(task.kind)
      ? 'A guest that has not migrated yet stays on its host.'
      : 'The disk keeps its data, and the task has to be started again. A snapshot whose deletion is cancelled may no longer be usable.'),
    yes: 'Cancel the task',
    call: () => ask('DELETE', `/disk-tasks/${encodeURIComponent(task.id)}`),
    done: (reply) => `The task is ${reply.state}.`,
  });
}
