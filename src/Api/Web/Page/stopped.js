// The registered guests that run on no host. They are read from the storage, so they are polled instead of streamed.
import { find, list, make, say } from './dom.js';
import { ask, Refused } from './node.js';

let timer, isReading, names;

// Called when the running guests change.
export function followStopped(running) {
  const now = [...running.keys()].join();
  if (now === names) return;
  names = now;
  read();
}

async function read() {
  if (isReading) return;
  clearTimeout(timer);
  isReading = true;
  try {
    if (!document.hidden && !find('view').hidden) draw(await ask('GET', '/definitions'));
  } catch (refused) {
    // The page reports a lost connection elsewhere.
    if (!(refused instanceof Refused)) throw refused;
  } finally {
    isReading = false;
    timer = setTimeout(read, 30000);
  }
}

function draw(guests) {
  const stopped = guests.filter((guest) => guest.state !== 'running');
  find('stopped-part').hidden = !stopped.length;
  list(find('stopped').tBodies[0], stopped, (guest) => guest.volume, () => {
    const row = make('tr', '', make('th'), make('td'), make('td'));
    row.firstChild.scope = 'row';
    return row;
  }, ({ cells: [name, state, host] }, guest) => {
    say(name, guest.name);
    say(state, guest.state);
    state.className = guest.state === 'stopped' ? '' : 'bad';
    say(host, guest.host ?? '–');
  });
}
