// Texts of users go to the page as text only: nothing here takes markup.
export const find = (id) => document.getElementById(id);

export function say(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

// A node of a kind, with a class and what is in it.
export function make(kind, look = '', ...inside) {
  const node = document.createElement(kind);
  if (look) node.className = look;
  node.append(...inside.filter((part) => part !== null && part !== undefined));
  return node;
}

// Rows that stay the same nodes while they are shown, so that nobody loses his place or the focus.
// draw(node, item) fills a node that create() made.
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

export function bar(node, part) {
  const width = `${Math.min(100, Math.max(0, part * 100)).toFixed(1)}%`;
  if (node.style.width !== width) node.style.width = width;
}
