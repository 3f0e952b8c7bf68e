// A searched, sorted and paged table of guests or disks. Each item is a row, and can have further rows beneath it.
//
// A row has: key, name, tags, state, more, level, rank (the worst is 0), host, addresses, backup, backupNote, size, used, title (for
// its buttons), actions(), beneath() and `names`, the text that a search looks at. A row that folds also has isOpen and toggle().
import { buttons, find, list, make, say } from './dom.js';
import { count, date, many, size } from './format.js';
import { buttonsOf } from './menu.js';
import { pool } from './pool.js';

// As in the alert SpmBackupOld.
const backupOverdueMs = 36 * 3600 * 1000;
const collator = new Intl.Collator('en', { numeric: true });
const orders = {
  name: (a, b) => collator.compare(a.name, b.name),
  state: (a, b) => a.rank - b.rank,
  host: (a, b) => collator.compare(a.host ?? '', b.host ?? ''),
  backup: (a, b) => (Date.parse(a.backup?.since) || 0) - (Date.parse(b.backup?.since) || 0),
  size: (a, b) => (b.size ?? 0) - (a.size ?? 0),
  used: (a, b) => b.used - a.used,
};

// The address keeps the search and the orders, so that they survive a reload.
export const remembered = (name) => new URLSearchParams(location.search).get(name) ?? '';

export function remember(name, value) {
  const address = new URL(location.href);
  if (value) address.searchParams.set(name, value);
  else address.searchParams.delete(name);
  history.replaceState(null, '', address);
}

export const searched = () => find('search').value.trim().toLowerCase().replace(/\s+/g, ' ');

// A state or tag counts only from its beginning, and a UUID from eight characters.
export function matches({ names, state = '', tags = [], uuids = [] }) {
  const typed = searched(), begins = (text) => text.length > 2 && [state, ...tags].some((label) => label && label.startsWith(text));
  return typed.split(' ').every((word) => names.toLowerCase().includes(word) || begins(word)) || begins(typed)
    || (typed.length >= 8 && uuids.some((uuid) => uuid.startsWith(typed)));
}

// Returns a function that shows a list of items.
export function createTable(id, noun, perPage) {
  const table = find(id), [back, range, next] = find(`${id}-pages`).children;
  let all = [], page = 0, shownFor = '';
  back.addEventListener('click', () => { page--; show(); });
  next.addEventListener('click', () => { page++; show(); });
  for (const button of table.tHead.querySelectorAll('button')) {
    button.addEventListener('click', () => {
      remember(id, (remembered(id) || 'state') === button.dataset.sort ? `-${button.dataset.sort}` : button.dataset.sort);
      show();
    });
  }

  function sorted(items) {
    const isReversed = remembered(id).startsWith('-'), asked = remembered(id).replace('-', '');
    const by = Object.hasOwn(orders, asked) ? asked : 'state';
    for (const { dataset, parentElement: heading } of table.tHead.querySelectorAll('button')) {
      // Sizes begin with the largest.
      const direction = isReversed === ['size', 'used'].includes(by) ? 'ascending' : 'descending';
      heading.ariaSort = dataset.sort === by ? direction : null;
    }
    return items.sort((a, b) => (isReversed ? -1 : 1) * orders[by](a, b) || orders.name(a, b));
  }

  function show() {
    const found = sorted(searched() ? all.filter(matches) : all), pages = Math.max(1, Math.ceil(found.length / perPage));
    page = shownFor === `${searched()}/${remembered(id)}` ? Math.min(Math.max(page, 0), pages - 1) : 0;
    shownFor = `${searched()}/${remembered(id)}`;
    const first = page * perPage, shown = found.slice(first, first + perPage);
    list(table.tBodies[0], shown.flatMap((item) => flatten(item, '', 0)), (row) => row.key, create, draw);
    table.hidden = !shown.length;
    const total = searched() ? `${count(found.length)} of ${many(all.length, noun)}` : many(all.length, noun);
    say(find(`${id}-note`), pool.node.isCurrent ? total : 'not up to date');
    find(`${id}-pages`).hidden = pages === 1;
    say(range, `${count(first + 1)} to ${count(first + shown.length)}`);
    back.ariaDisabled = `${page === 0}`;
    next.ariaDisabled = `${page === pages - 1}`;
  }

  return (items) => { all = items; show(); };
}

function flatten(row, above, depth) {
  const key = `${above}/${row.key}`;
  return [{ ...row, key, depth }, ...(row.beneath?.() ?? []).flatMap((lower) => flatten(lower, key, depth + 1))];
}

function create() {
  const row = make('tr', '', make('th', '', make('button', 'fold'), make('span'), make('span')),
    make('td', '', make('span'), make('span', 'beside')), make('td', '', make('span'), make('span', 'addresses')), make('td'),
    make('td', 'number'), make('td', 'number'), make('td', 'acts'));
  row.firstChild.scope = 'row';
  return row;
}

function draw(element, row) {
  const [{ children: [fold, name, tags] }, state, host, backup, whole, used, acts] = element.cells;
  element.className = `depth${row.depth}`;
  fold.hidden = !row.toggle;
  fold.ariaExpanded = !!row.isOpen;
  fold.onclick = row.toggle;
  say(fold, row.toggle ? row.name : '');
  say(name, row.toggle ? '' : row.name);
  list(tags, (row.tags ?? []).filter(Boolean), (tag) => tag, () => make('span', 'tag'), say);
  state.className = row.level ?? '';
  say(state.firstChild, row.state);
  say(state.lastChild, row.more ?? '');
  say(host.firstChild, row.host ?? '');
  say(host.lastChild, (row.addresses ?? []).join(' '));
  const age = row.backup && (row.backup.neverSucceeded ? 'none yet' : date(row.backup.since));
  say(backup, [age, row.backupNote].filter(Boolean).join(', '));
  backup.className = Date.now() - Date.parse(row.backup?.since) > backupOverdueMs ? 'care' : '';
  say(whole, row.size ? size(row.size) : '');
  whole.dataset.label = row.toggle ? 'memory' : 'size';
  if (row.used > element.used_) { used.classList.remove('grew'); void used.offsetWidth; used.classList.add('grew'); }
  element.used_ = row.used;
  say(used, row.used === undefined ? '' : size(row.used));
  buttons(acts, buttonsOf(row), (label) => `${label} ${row.title}`);
}
