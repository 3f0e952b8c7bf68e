// DOM helpers. None of them accepts markup, so user input is always inserted as text.
export const find = (id) => document.getElementById(id);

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
    if (!wanted.has(name)) { node.remove(); known.delete(name); }
  }
  let before = parent.firstElementChild;
  for (const [name, item] of wanted) {
    let node = known.get(name);
    if (!node) known.set(name, node = create());
    draw(node, item);
    if (node === before) before = before.nextElementSibling;
    else parent.insertBefore(node, before);
  }
}

// Fills a cell with a button for each [label, action]. describe(label) returns the button's name for screen readers.
export function buttons(cell, actions, describe) {
  list(cell, actions, ([label]) => label, () => make('button'), (button, [label, action]) => {
    say(button, label);
    button.setAttribute('aria-label', describe(label));
    button.onclick = action;
  });
}

export function bar(node, part) {
  const width = `${Math.min(100, Math.max(0, part * 100)).toFixed(1)}%`;
  if (node.style.width !== width) node.style.width = width;
}
