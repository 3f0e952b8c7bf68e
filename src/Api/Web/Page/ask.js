// The confirmation dialog. It also shows the node's error message if the request fails.
import { find, make, say } from './dom.js';
import { Refused } from './node.js';

const box = find('ask');
let current;

find('ask-no').addEventListener('click', () => box.close());
// The dialog can open under the pointer, where the second click of a double click would confirm it.
find('ask-yes').addEventListener('click', (event) => { if (event.detail > 1) event.preventDefault(); });
find('ask-choice').addEventListener('change', followChoice);
box.querySelector('form').addEventListener('submit', (event) => { event.preventDefault(); run(current); });

export const chosenDomain = new URLSearchParams(location.search).get('domain');

// The address of an API route. A session is valid for all domains of the host.
export function urlOf(path) {
  return chosenDomain && path !== '/session' ? `/v1/domains/${encodeURIComponent(chosenDomain)}${path}` : `/v1${path}`;
}

// Fields of `what`: title, text, yes (the button's label), danger, name {label, value} for a text input, field {label, unit, value} for a
// number input, choice {label, options, value, sizes} for a list of [value, text], call(number, text, chosen) to send the requests, and
// done(reply) for the success message. If choice.sizes is set, the number is optional once a value is chosen.
export function confirm(what) {
  current = what;
  say(find('ask-title'), what.title);
  say(find('ask-text'), what.text);
  say(find('ask-refused'), '');
  say(find('ask-unit'), what.field?.unit ?? '');
  find('ask-yes').classList.toggle('danger', !!what.danger);
  showBusy(what, false);
  find('ask-choice').replaceChildren(...(what.choice?.options ?? []).map(optionOf));
  for (const [input, wanted] of [[find('ask-name'), what.name], [find('ask-choice'), what.choice], [find('ask-value'), what.field]]) {
    input.parentNode.hidden = input.disabled = !wanted;
    input.value = wanted?.value ?? '';
    say(input.labels[0], wanted?.label ?? '');
  }
  followChoice();
  box.showModal();
  const first = box.querySelector('input:enabled, select:enabled') ?? find(what.danger ? 'ask-no' : 'ask-yes');
  first.focus();
  first.select?.();
}

function optionOf([value, text]) {
  const option = make('option', '', text);
  option.value = value;
  return option;
}

function followChoice() {
  const number = find('ask-value'), hasOwnSize = !!current.choice?.sizes && !!find('ask-choice').value;
  number.required = !hasOwnSize;
  number.placeholder = hasOwnSize ? 'unchanged' : '';
  if (hasOwnSize) number.value = '';
}

// A merge can take hours: its dialog may be closed, and another one opened meanwhile.
function showBusy(what, isBusy) {
  if (current !== what) return;
  find('ask-yes').disabled = isBusy;
  say(find('ask-yes'), isBusy ? 'Working…' : what.yes);
  say(find('ask-no'), isBusy ? 'Close' : 'Not now');
}

async function run(what) {
  if (find('ask-yes').disabled) return;
  showBusy(what, true);
  say(find('ask-refused'), '');
  try {
    const reply = await what.call(find('ask-value').valueAsNumber, find('ask-name').value.trim(), find('ask-choice').value);
    if (current === what) box.close();
    tell(what.done(reply));
  } catch (refused) {
    if (!(refused instanceof Refused)) throw refused;
    if (current === what && box.open) say(find('ask-refused'), refused.message);
    else tell(refused.message);
  } finally {
    showBusy(what, false);
  }
}

let fading;

function tell(text) {
  say(find('done'), text);
  clearTimeout(fading);
  fading = setTimeout(() => say(find('done'), ''), 8000);
}
