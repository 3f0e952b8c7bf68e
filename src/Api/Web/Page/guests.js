// The pool's guests: those that run, and the registered ones that run on no host.
import { find, list, make, say } from './dom.js';
import { count } from './format.js';
import { ask, Refused } from './node.js';
import { pool, standing, volumeName } from './pool.js';

const usual = 5;
const order = { bad: 0, note: 1 };
let timer, isReading, names, onRead, showsAll = false;

// The registered guests that run on no host.
export let stopped = [];
// The names of the guests that the SPM restarts after a failure of their host.
let marked = new Set();

find('guests-all').addEventListener('click', () => { showsAll = !showsAll; drawGuestList(); });

// Stopped guests are read from the storage, so they are polled instead of streamed. Called when the running guests change.
export function followStopped(changed) {
  onRead = changed;
  const now = [...pool.guests.keys()].join();
  if (now === names) return;
  names = now;
  read();
}

async function read() {
  if (isReading) return;
  clearTimeout(timer);
  isReading = true;
  try {
    if (document.hidden || find('view').hidden) return;
    const registered = await ask('GET', '/definitions');
    stopped = registered.filter((guest) => guest.state !== 'running');
    marked = new Set(registered.filter((guest) => guest.restart).map((guest) => guest.name));
    drawGuestList();
    onRead();
  } catch (refused) {
    // The page reports a lost connection elsewhere.
    if (!(refused instanceof Refused)) throw refused;
  } finally {
    isReading = false;
    timer = setTimeout(read, 30000);
  }
}

function watchedRow([key, guest]) {
  const { state = 'running', level } = standing(guest) ?? {};
  // During a merge, the guest also writes to a snapshot.
  const disks = guest.disks.filter((disk) => pool.volumes.has(disk.volume)).map((disk) => volumeName(disk.volume));
  return { key, name: guest.name, state, level, host: guest.host, disks };
}

function stoppedRow({ volume, name, state, host, disks }) {
  const disksByName = disks.map((id) => [...pool.volumes.values()].find((one) => one.id === id)?.alias).filter(Boolean);
  return { key: volume, name, state, level: state === 'stopped' ? '' : 'bad', host: host ? `last on ${host}` : '–', disks: disksByName };
}

export function drawGuestList() {
  const rank = (guest) => order[guest.level] ?? (guest.state === 'running' ? 2 : 3);
  const watched = [...pool.guests].map(watchedRow);
  const guests = [...watched, ...stopped.filter(({ name }) => !watched.some((one) => one.name === name)).map(stoppedRow)]
    .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en', { numeric: true }));
  const shown = showsAll ? guests : guests.slice(0, Math.max(usual, guests.filter((guest) => guest.level === 'bad').length));
  find('guest-list').hidden = !guests.length;
  say(find('guest-list-note'), guests.length ? '' : 'none');
  find('guests-all').hidden = !showsAll && shown.length === guests.length;
  say(find('guests-all'), showsAll ? 'Show fewer' : `Show all ${count(guests.length)} guests`);
  list(find('guest-list').tBodies[0], shown, (guest) => guest.key, () => {
    const row = make('tr', '', make('th'), make('td'), make('td'), make('td', 'wide'));
    row.firstChild.scope = 'row';
    return row;
  }, ({ cells: [name, state, host, disks] }, guest) => {
    say(name, guest.name);
    say(state, marked.has(guest.name) ? `${guest.state} · restart on` : guest.state);
    state.className = guest.level ?? '';
    say(host, guest.host);
    say(disks, guest.disks.join(', '));
  });
}
