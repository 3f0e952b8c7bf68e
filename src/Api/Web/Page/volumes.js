import { confirm } from './ask.js';
import { find, list, make, say } from './dom.js';
import { count, many, size } from './format.js';
import { may, pool } from './pool.js';

const perPage = 50;
const GiB = 2 ** 30;
const collator = new Intl.Collator('en', { numeric: true });
let sort = { by: 'state', down: false }, page = 0, all = [], found = [];

find('search').addEventListener('input', () => { page = 0; choose(); });
find('back').addEventListener('click', () => turn(-1));
find('next').addEventListener('click', () => turn(1));
for (const button of find('volumes').tHead.querySelectorAll('button')) {
  button.addEventListener('click', () => {
    const by = button.dataset.sort;
    // Amounts: the largest first is what people look for.
    sort = { by, down: sort.by === by ? !sort.down : !['name', 'state'].includes(by) };
    page = 0;
    choose();
  });
}

function turn(pages) {
  page += pages;
  show();
  find('volumes-title').scrollIntoView({ block: 'start' });
}

// All of them anew: when the list was read again.
export function takeVolumes() {
  all = [...pool.volumes].map(([uuid, volume]) => {
    const on = (volume.on ?? []).map((host) => host.replace(/ \(host id \d+\)/, ''));
    const one = { uuid, ...volume, on, name: volume.alias ?? uuid.slice(0, 8) };
    one.words = `${one.name}\n${uuid}\n${on.join('\n')}\n${stateOf(one).text}`.toLowerCase();
    return one;
  });
  choose();
}

function choose() {
  const words = find('search').value.toLowerCase().split(/\s+/).filter(Boolean);
  found = words.length ? all.filter((volume) => words.every((word) => volume.words.includes(word))) : all.slice();
  const value = {
    name: () => 0, state: (volume) => stateOf(volume).rank, written: (volume) => pool.disks.get(volume.uuid)?.written ?? -1,
    allocated: (volume) => allocated(volume), size: (volume) => volume.size,
  }[sort.by];
  const way = sort.down ? -1 : 1;
  const keys = new Map(found.map((volume) => [volume, value(volume)]));
  found.sort((a, b) => way * (keys.get(a) - keys.get(b) || (sort.by === 'name' ? 1 : way) * collator.compare(a.name, b.name)));
  for (const button of find('volumes').tHead.querySelectorAll('button')) {
    if (button.dataset.sort === sort.by) button.parentNode.setAttribute('aria-sort', sort.down ? 'descending' : 'ascending');
    else button.parentNode.removeAttribute('aria-sort');
  }
  say(find('volumes-note'), words.length ? `${count(found.length)} of ${many(all.length, 'volume')}` : many(all.length, 'volume'));
  show();
}

// Only the rows of one page: also when what is in use has grown.
export function show() {
  const pages = Math.max(1, Math.ceil(found.length / perPage));
  page = Math.min(Math.max(page, 0), pages - 1);
  const first = page * perPage, shown = found.slice(first, first + perPage);
  list(find('volumes').tBodies[0], shown, (volume) => volume.uuid, create, draw);
  find('pages').hidden = pages === 1;
  say(find('range'), `${count(first + 1)} to ${count(first + shown.length)} of ${count(found.length)}`);
  find('back').disabled = page === 0;
  find('next').disabled = page === pages - 1;
}

const allocated = (volume) => pool.disks.get(volume.uuid)?.allocated ?? volume.allocated;

function stateOf(volume) {
  const held = pool.disks.get(volume.uuid)?.held;
  if (volume.problems) return { rank: 0, text: volume.state ?? 'damaged', more: volume.problems.join('. '), level: 'bad' };
  if (held) return { rank: 1, text: `${many(held, 'write')} waiting for space`, more: place(volume), level: 'bad' };
  if (volume.state) return { rank: 2, text: volume.state, more: '', level: 'care' };
  if (volume.on.length) return { rank: 3, text: 'in use', more: place(volume) };
  return { rank: 4, text: volume.role === 'template' ? 'template' : volume.role === 'internal' ? 'snapshot' : 'not in use', more: '' };
}

const place = (volume) => (volume.on.length ? `on ${volume.on.join(', ')}` : '');

function create() {
  const row = make('tr', '', make('th', '', make('span')), make('td', '', make('span'), make('span', 'beside')), make('td', 'number wide'), make('td', 'number'), make('td', 'number wide'), make('td', 'acts'));
  row.firstChild.scope = 'row';
  return row;
}

function draw(row, volume) {
  const [name, state, written, has, whole, acts] = row.cells;
  const says = stateOf(volume), bytes = allocated(volume), used = pool.disks.get(volume.uuid)?.written;
  say(name.firstChild, volume.name);
  name.title = volume.uuid;
  state.className = says.level ?? '';
  say(state.firstChild, says.text);
  say(state.lastChild, says.more);
  say(written, used === undefined ? '–' : size(used));
  if (row.bytes_ !== undefined && bytes > row.bytes_) { has.classList.remove('grew'); void has.offsetWidth; has.classList.add('grew'); }
  row.bytes_ = bytes;
  say(has, size(bytes));
  say(whole, size(volume.size));
  const wanted = may('operator') && !volume.state && (volume.format === 'raw' || bytes < volume.maximum) && !volume.role ? ['Extend'] : [];
  list(acts, wanted, (word) => word, () => make('button'), (button, word) => {
    say(button, word);
    button.setAttribute('aria-label', `${word} ${volume.name}`);
    button.onclick = () => askExtend(volume);
  });
}

function askExtend(volume) {
  const bytes = allocated(volume);
  confirm({
    title: `Extend ${volume.name}`,
    text: volume.format === 'raw' ? `This enlarges the disk. Its current size is ${size(bytes)}.`
      : `${size(bytes)} of at most ${size(volume.maximum)} is allocated. Volumes of watched guests grow automatically.`,
    yes: 'Extend',
    field: { label: 'to', unit: 'GiB', value: +(Math.min(bytes + GiB, volume.format === 'raw' ? Infinity : volume.maximum) / GiB).toFixed(3) },
    call: (value) => ['POST', `/v1/volumes/${volume.uuid}/extend`, { sizeBytes: Math.round(value * GiB) }],
    done: (reply) => `${volume.name} has ${size(reply.allocatedBytes)} now.`,
  });
}
