// DOM helpers. None of them accepts markup, so user input is always inserted as text.
/** @typedef {HTMLInputElement & HTMLDialogElement & HTMLTableElement & HTMLAnchorElement} AnyElement */
export const find = (id) => /** @type {AnyElement} */ (document.getElementById(id));

export function say(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

// Creates an element with the given tag, class and children.
export function make(kind, look = '', ...inside) {
  const node = document.createElement(kind);
  if (look) node.className = look;
  node.append(...inside.filter((part) => part !== null && part !== undefined));
  return node;
}

// Updates a keyed list. Existing elements are reused, which preserves the scroll position and the focus. draw(node, item) fills an element
// returned by create().
export function list(parent, items, key, create, draw) {
  const known = parent.rows_ ??= new Map();
  const wanted = new Map(items.map((item) => [key(item), item]));
  for (const [name, node] of known) {
    if (wanted.has(name)) continue;
    if (node.contains(document.activeElement)) parent.closest('section')?.querySelector('h2')?.focus({ preventScroll: true });
    node.remove();
    known.delete(name);
  }
  let before = parent.firstElementChild;
  for (const [name, item] of wanted) {
    let node = known.get(name);
    if (!node) known.set(name, node = create());
    draw(node, item);
    if (node === before) before = before.nextElementSibling;
    else move(node, parent, before);
  }
}

// An element loses the focus when it moves.
function move(node, parent, before) {
  const focused = node.querySelector(':focus');
  parent.insertBefore(node, before);
  focused?.focus({ preventScroll: true });
}

// An action is { label, run, why }, where `why` says why it cannot work now. Its button stays within reach, so that it can tell that.
export function arm(button, { run, why }) {
  button.setAttribute('aria-disabled', !!why);
  button.title = why || '';
  button.onclick = why ? () => tell(why) : run;
}

// Fills a cell with a button for each action. describe(label) returns the button's name for screen readers.
export function buttons(cell, actions, describe) {
  // A button keeps its place and the focus when Stop becomes Start.
  list(cell, actions, (action) => actions.indexOf(action), () => make('button'), (button, action) => {
    say(button, action.label);
    button.setAttribute('aria-label', describe(action.label));
    arm(button, action);
  });
}

let fading;

// A warning or a failure stays until a click or the Escape key dismisses it.
export function tell(text, stays = false) {
  say(find('done'), text);
  find('done').classList.toggle('stays', stays);
  clearTimeout(fading);
  if (!stays) fading = setTimeout(() => say(find('done'), ''), 6000 + 60 * text.length);
}

find('done').addEventListener('click', () => tell(''));
document.addEventListener('keydown', ({ key }) => { if (key === 'Escape' && !document.querySelector('dialog[open]')) tell(''); });

export function bar(node, part) {
  const width = `${Math.min(100, Math.max(0, part * 100)).toFixed(1)}%`;
  if (node.style.width !== width) node.style.width = width;
}
