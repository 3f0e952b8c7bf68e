// The confirmation dialog. It also shows the progress of the request, and the node's message if that fails.
import { find, make, say, tell } from './dom.js';
import { readOtherDomains } from './domains.js';
import { percent } from './format.js';
import { ask, Refused, runTask } from './node.js';
import { plain } from './words.js';

const box = find('ask'), sizeInput = find('ask-size');
// `understood` is the size whose meaning the dialog shows, as { typed, bytes }.
let current, understood, home;

find('ask-no').addEventListener('click', () => box.close());
// The dialog can open under the pointer, where the second click of a double click would confirm it.
find('ask-yes').addEventListener('click', (event) => { if (event.detail > 1) event.preventDefault(); });
find('ask-choice').addEventListener('change', followChoice);
sizeInput.addEventListener('input', previewSize);
box.querySelector('form').addEventListener('submit', (event) => { event.preventDefault(); run(current); });

// Fields of `what`:
//   title, text, yes (the button's label), danger
//   waits (a text that is shown while the request runs)
//   name {label, value}; choice {label, options, value} with a list of [value, text]
//   size {label, value, from, describe(words), isFinal}, where `from` is the size that '+1G' adds to. If choice.hasSize is set, a chosen
//     value makes the size optional.
//   call({name, choice, bytes, run}) sends the requests, where run(method, path, body, headers) waits for a task
//   done(reply) returns the message of success
export function confirm(what) {
  current = what;
  home = document.activeElement.closest('section')?.querySelector('h2');
  for (const [id, text] of Object.entries({ title: what.title, text: what.text, refused: '', progress: '', read: '' })) {
    say(find(`ask-${id}`), text ?? '');
  }
  find('ask-yes').classList.toggle('danger', !!what.danger);
  showBusy(what, false);
  find('ask-choice').replaceChildren(...(what.choice?.options ?? []).map(optionOf));
  for (const [input, wanted] of [[find('ask-name'), what.name], [find('ask-choice'), what.choice], [sizeInput, what.size]]) {
    input.parentNode.hidden = input.disabled = !wanted;
    input.value = wanted?.value ?? '';
    say(input.labels[0], wanted?.label ?? '');
  }
  followChoice();
  box.showModal();
  const first = find(box.querySelector('input:enabled, select:enabled')?.id ?? (what.danger ? 'ask-no' : 'ask-yes'));
  first.focus();
  first.select?.();
}

function optionOf([value, text]) {
  const option = make('option', '', text);
  option.value = value;
  return option;
}

const isSizeOptional = () => !!current.choice?.hasSize && !!find('ask-choice').value;

// The suggested size gives way to that of a template, but a typed one stays.
function followChoice() {
  if (!current.size) return;
  sizeInput.placeholder = isSizeOptional() ? 'unchanged' : 'such as 500M or 2.5G';
  if (['', current.size.value].includes(sizeInput.value)) sizeInput.value = isSizeOptional() ? '' : current.size.value;
  previewSize();
}

// The node reads the size, with the parser of the command line.
async function readSize() {
  const what = current, typed = sizeInput.value;
  if (!typed.trim() && isSizeOptional()) return 0;
  const { bytes, words } = await ask('GET', `/live/size?${new URLSearchParams({ text: typed, from: what.size.from ?? 0 })}`);
  if (current === what && typed === sizeInput.value) {
    understood = { typed, bytes };
    say(find('ask-read'), what.size.describe(words));
  }
  return bytes;
}

function previewSize() {
  understood = null;
  say(find('ask-read'), '');
  // Half a size is no mistake yet.
  readSize().catch(() => {});
}

// A merge can take hours: its dialog may be closed, and another one opened meanwhile.
function showBusy(what, isBusy) {
  if (current !== what) return;
  find('ask-yes').disabled = isBusy;
  say(find('ask-yes'), isBusy ? 'Working…' : what.yes);
  say(find('ask-no'), isBusy ? 'Close' : 'Not now');
  say(find('ask-progress'), (isBusy && what.waits) || '');
}

async function run(what) {
  if (find('ask-yes').disabled) return;
  showBusy(what, true);
  say(find('ask-refused'), '');
  const report = (task) => current === what
    && say(find('ask-progress'), `${percent(task.progress)} done. ${plain(task.guest?.waits ?? task.details?.waits ?? '')}`);
  try {
    const [name, choice, shown] = [find('ask-name').value.trim(), find('ask-choice').value, understood];
    const bytes = what.size ? await readSize() : 0;
    // A change that cannot be undone waits until the user has seen how its size was understood.
    if (what.size?.isFinal && shown?.bytes !== bytes) return;
    const follow = (method, path, body, headers) => runTask(method, path, body, report, headers);
    const reply = await what.call({ name, choice, bytes, run: follow });
    await Promise.allSettled([ask('GET', '/live/fresh'), readOtherDomains(true)]);
    if (current === what) close();
    const notes = (reply?.details?.notes ?? reply?.warnings ?? []).map((note) => `${plain(note)}.`);
    tell([what.done(reply), ...notes].join(' '), notes.length > 0);
  } catch (refused) {
    if (!(refused instanceof Refused)) throw refused;
    if (current === what && box.open) say(find('ask-refused'), plain(refused.message));
    else tell(plain(refused.message), true);
  } finally {
    showBusy(what, false);
    if (box.open && !box.contains(document.activeElement)) find('ask-yes').focus();
  }
}

// The button that has opened the dialog may be gone with its row.
function close() {
  box.close();
  if (!document.activeElement.closest('main')) home?.focus();
}
