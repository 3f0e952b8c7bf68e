// The buttons of a row, and the menu that lists all its actions.
import { arm, find, list, make, say } from './dom.js';
import { whyOffline } from './pool.js';

const box = find('menu');
let openFor;

find('menu-close').addEventListener('click', () => box.close());

// A row has buttons for these. The others are in its menu.
const frequent = ['Start', 'Stop', 'Snapshot', 'Resize', 'Revert', 'New disk', 'Delete', 'Show'];

// `reasons` are texts, or false where one does not apply. The first text says why the action cannot work now.
export const action = (label, run, explanation, ...reasons) => ({ label, run, explanation, why: reasons.find(Boolean) });

// An action as the node's verdict on a guest or host offers it; undefined if it does not apply.
export function offered({ verdict }, name, label, run, explanation, ...reasons) {
  const found = verdict.actions.find((one) => one.name === name);
  return found && action(label, run, explanation, whyOffline(), found.whyNot, ...reasons);
}

// The menu also shows the reasons, which a button can tell only when it is pressed. An open menu follows its row.
export function buttonsOf(row) {
  const all = (row.actions?.() ?? []).filter(Boolean);
  if (box.open && openFor === row.key) drawMenu(row);
  const shown = all.filter(({ label }) => frequent.includes(label)).slice(0, 2);
  return all.length ? [...shown, { label: 'More', run: () => openMenu(row) }] : [];
}

function drawMenu(row) {
  say(find('menu-title'), row.title);
  const create = () => make('button', '', make('b'), make('span'));
  list(find('menu-items'), row.actions().filter(Boolean), ({ label }) => label, create, (button, { label, run, explanation, why }) => {
    say(button.firstChild, label);
    say(button.lastChild, why || explanation);
    button.setAttribute('aria-label', label);
    button.setAttribute('aria-description', why || explanation);
    arm(button, { why, run: () => { box.close(); run(); } });
  });
}

function openMenu(row) {
  openFor = row.key;
  drawMenu(row);
  box.showModal();
}
