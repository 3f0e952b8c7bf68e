// Asks back before something is done, and shows the node's own words when it refuses.
import { find, say } from './dom.js';
import { ask, Refused } from './node.js';
import { leader } from './pool.js';

const box = find('ask');
let current;

find('ask-no').addEventListener('click', () => box.close());
box.querySelector('form').addEventListener('submit', (event) => { event.preventDefault(); run(current); });

// what: title, text, yes (the button), field {label, unit, value} if a number is needed, call(number), done(reply) that gives the text for the end
export function confirm(what) {
  current = what;
  say(find('ask-title'), what.title);
  say(find('ask-text'), what.text);
  say(find('ask-yes'), what.yes);
  say(find('ask-refused'), '');
  find('ask-field').hidden = !what.field;
  find('ask-value').required = !!what.field;
  if (what.field) {
    say(find('ask-label'), what.field.label);
    say(find('ask-unit'), what.field.unit);
    find('ask-value').value = what.field.value;
  }
  box.showModal();
  (what.field ? find('ask-value') : find('ask-yes')).focus();
  if (what.field) find('ask-value').select();
}

async function run(what) {
  const yes = find('ask-yes');
  if (yes.disabled) return;
  yes.disabled = true;
  say(find('ask-refused'), '');
  try {
    const [method, path, body] = what.call(find('ask-value').valueAsNumber);
    const reply = await ask(method, path, body);
    if (current === what) box.close();
    tell(what.done(reply));
  } catch (refused) {
    if (!(refused instanceof Refused)) throw refused;
    const spm = refused.status === 307 && leader();
    const words = refused.message + (spm ? ` Open the web UI of ${spm.name}: ${spm.url}` : '');
    if (current === what && box.open) say(find('ask-refused'), words);
    else tell(words);
  } finally {
    yes.disabled = false;
  }
}

let fading;

function tell(text) {
  say(find('done'), text);
  clearTimeout(fading);
  fading = setTimeout(() => say(find('done'), ''), 8000);
}
