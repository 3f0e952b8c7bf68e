// The table of disks, each with its snapshots below it.
import { buttons, find, list, make, say } from './dom.js';
import { searchOtherDomains } from './domains.js';
import { count, date, many, size } from './format.js';
import { stopped } from './guests.js';
import { allocated, createDisk } from './jobs.js';
import { buttonsOf, titleOf } from './menu.js';
import { may, pool } from './pool.js';

const perPage = 50;
// As in the alert SpmBackupOld.
const backupOverdueMs = 36 * 3600 * 1000;
const collator = new Intl.Collator('en', { numeric: true });
let sort = { by: 'state', down: false }, page = 0, all = [], found = [], searchTimer;

find('new-disk').addEventListener('click', () => createDisk());
find('search').value = new URLSearchParams(location.search).get('search') ?? '';
find('search').addEventListener('input', () => { page = 0; choose(); searchElsewhere(); });
find('back').addEventListener('click', () => turn(-1));
find('next').addEventListener('click', () => turn(1));
for (const button of find('volumes').tHead.querySelectorAll('button')) {
  button.addEventListener('click', () => {
    const by = button.dataset.sort;
    // Sizes are sorted largest first by default.
    sort = { by, down: sort.by === by ? !sort.down : !['name', 'guest', 'state'].includes(by) };
    page = 0;
    choose();
  });
}

const searchWords = () => find('search').value.toLowerCase().split(/\s+/).filter(Boolean);

// The other domains are read only once the user has stopped typing.
function searchElsewhere() {
  const typed = find('search').value;
  clearTimeout(searchTimer);
  find('found-elsewhere').replaceChildren();
  if (!searchWords().length) return;
  searchTimer = setTimeout(() => searchOtherDomains(searchWords(), (links) => {
    if (links.length && typed === find('search').value) find('found-elsewhere').replaceChildren('also found in', ...links);
  }), 500);
}

function turn(pages) {
  page += pages;
  show();
  find('volumes-title').scrollIntoView({ block: 'start' });
}

// Rebuilds the whole table from the current volume list.
export function takeVolumes() {
  find('new-disk').hidden = !may('operator');
  const guests = new Map([...pool.guests.values()].flatMap((guest) => guest.disks.map((disk) => [disk.volume, guest.name])));
  const owners = new Map(stopped.flatMap((guest) => guest.disks.map((id) => [id, guest.name])));
  all = [...pool.volumes].map(([uuid, volume]) => {
    const guest = guests.get(uuid) ?? owners.get(volume.id) ?? '';
    const one = { uuid, id: uuid, on: [], snapshots: [], ...volume, name: volume.alias ?? uuid.slice(0, 8), guest };
    const task = volume.state === 'initializing' && pool.tasks.find((other) => other.volume === uuid && other.state === 'running');
    if (task) Object.assign(one, { name: task.subject, state: 'being created', problems: null });
    one.backup = pool.backups.get(`${volume.image}/${volume.alias ?? ''}`);
    one.words = [one.name, uuid, one.guest, ...one.on, stateOf(one).text, ...one.snapshots.map((snapshot) => snapshot.name)]
      .join('\n').toLowerCase();
    return one;
  });
  choose();
}

function choose() {
  const words = searchWords();
  found = words.length ? all.filter((volume) => words.every((word) => volume.words.includes(word))) : all.slice();
  const value = {
    name: () => 0, state: (volume) => stateOf(volume).rank, guest: (volume) => (volume.guest ? 0 : 1),
    used, size: (volume) => volume.size,
  }[sort.by];
  const way = sort.down ? -1 : 1;
  const keys = new Map(found.map((volume) => [volume, value(volume)]));
  found.sort((a, b) => way * (keys.get(a) - keys.get(b) || (sort.by === 'guest' && collator.compare(a.guest, b.guest))
    || (sort.by === 'name' ? 1 : way) * collator.compare(a.name, b.name)));
  for (const button of find('volumes').tHead.querySelectorAll('button')) {
    if (button.dataset.sort === sort.by) button.parentNode.setAttribute('aria-sort', sort.down ? 'descending' : 'ascending');
    else button.parentNode.removeAttribute('aria-sort');
  }
  say(find('volumes-note'), words.length ? `${count(found.length)} of ${many(all.length, 'disk')}` : many(all.length, 'disk'));
  show();
}

// Redraws only the current page. Also called when an active disk has grown.
export function show() {
  const pages = Math.max(1, Math.ceil(found.length / perPage));
  page = Math.min(Math.max(page, 0), pages - 1);
  const first = page * perPage, shown = found.slice(first, first + perPage);
  const rows = shown.flatMap((disk) => [disk, ...disk.snapshots.map((snapshot) => ({ ...snapshot, disk }))]);
  list(find('volumes').tBodies[0], rows, (row) => `${row.disk?.uuid}/${row.uuid}`, create, draw);
  find('pages').hidden = pages === 1;
  say(find('range'), `${count(first + 1)} to ${count(first + shown.length)} of ${count(found.length)}`);
  find('back').disabled = page === 0;
  find('next').disabled = page === pages - 1;
}

const used = (volume) => (volume.snapshots ?? []).reduce((sum, snapshot) => sum + snapshot.allocated, allocated(volume));

function stateOf(volume) {
  if (volume.disk) return { text: 'snapshot', more: volume.taken ? date(volume.taken * 1000) : '' };
  const held = pool.disks.get(volume.uuid)?.held;
  if (volume.problems) return { rank: 0, text: volume.state ?? 'damaged', more: volume.problems.join('. '), level: 'bad' };
  if (held) return { rank: 1, text: `${many(held, 'write')} waiting for space`, more: place(volume), level: 'bad' };
  if (volume.state) return { rank: 2, text: volume.state, more: place(volume), level: 'care' };
  if (volume.role === 'template') return { rank: 5, text: 'template', more: '' };
  if (volume.on.length) return { rank: 3, text: 'in use', more: place(volume) };
  return { rank: 4, text: volume.guest ? 'guest stopped' : 'not in use', more: '' };
}

const place = (volume) => (volume.on.length ? `on ${volume.on.join(', ')}` : '');

function create() {
  const row = make('tr', '', make('th', '', make('span'), make('span', 'tag')), make('td', 'wide'),
    make('td', '', make('span'), make('span', 'beside')), make('td', 'wide'), make('td', 'number wide'),
    make('td', 'number'), make('td', 'acts'));
  row.firstChild.scope = 'row';
  return row;
}

function draw(row, volume) {
  const [name, guest, state, backup, whole, has, acts] = row.cells;
  const says = stateOf(volume), bytes = used(volume), written = pool.disks.get(volume.uuid)?.written;
  row.className = volume.disk ? 'snapshot' : '';
  say(name.firstChild, volume.name);
  say(name.lastChild, volume.protected ? 'protected' : '');
  name.title = volume.uuid;
  state.className = says.level ?? '';
  say(state.firstChild, says.text);
  say(state.lastChild, says.more);
  say(guest, volume.guest ?? '');
  drawBackup(backup, volume);
  has.title = written === undefined ? '' : `Highest write at ${size(written)}`;
  if (row.bytes_ !== undefined && bytes > row.bytes_) { has.classList.remove('grew'); void has.offsetWidth; has.classList.add('grew'); }
  row.bytes_ = bytes;
  say(has, size(bytes));
  say(whole, size(volume.size));
  buttons(acts, buttonsOf(volume), (word) => `${word} ${titleOf(volume)}`);
}

function drawBackup(cell, { backup, disk, role }) {
  cell.className = 'wide';
  if (!backup) return say(cell, disk || role ? '' : '–');
  say(cell, backup.neverSucceeded ? 'none yet' : date(backup.since));
  if (Date.now() - new Date(backup.since) > backupOverdueMs) cell.classList.add('care');
}
