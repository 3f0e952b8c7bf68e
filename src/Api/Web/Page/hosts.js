import { confirm } from './ask.js';
import { buttons, find, list, make, say } from './dom.js';
import { count, many, size, span } from './format.js';
import { offered } from './menu.js';
import { ask } from './node.js';
import { levels, may, pool } from './pool.js';
import { matches, searched } from './table.js';

const usual = 5;
let all = false, lastGuests = [];

find('hosts-all').addEventListener('click', () => { all = !all; drawHosts(lastGuests); });

// `guests` are the rows of all guests.
export function drawHosts(guests) {
  lastGuests = guests;
  const counts = new Map();
  for (const { host } of guests.filter(({ state }) => state === 'running')) counts.set(host, (counts.get(host) ?? 0) + 1);
  const hosts = [...pool.hosts].map(([id, host]) => ({ id, ...host, guests: counts.get(host.name) ?? 0 }))
    .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en', { numeric: true }));
  const found = searched() ? hosts.filter((host) => matches({ names: host.name, state: host.verdict.state })) : [];
  const usually = all ? hosts : hosts.slice(0, Math.max(usual, hosts.filter((host) => rank(host) < 2).length));
  const shown = found.length ? found : usually;
  list(find('hosts').tBodies[0], shown, (host) => host.id, create, draw);
  find('hosts-all').hidden = hosts.length <= usual;
  say(find('hosts-all'), all ? 'Show fewer' : `Show all ${count(hosts.length)} hosts`);
}

const isSpm = (host) => host.name === pool.node.spm;
const rank = (host) => (isSpm(host) ? 0 : ['ok', 'note'].includes(host.verdict.severity) ? 2 : 1);

function create() {
  const badge = make('span', 'badge', 'SPM');
  badge.title = 'Storage pool manager: the only host that modifies the pool';
  const row = make('tr', '', make('th', '', make('span'), badge), make('td', '', make('span'), make('span', 'beside')),
    make('td', '', make('span'), make('span', 'beside')), make('td', 'wide'), make('td', 'wide version'), make('td', 'acts'));
  row.firstChild.scope = 'row';
  return row;
}

function draw(row, host) {
  const [name, state, guests, lease, build, acts] = row.cells;
  say(name.firstChild, host.name);
  name.lastChild.hidden = !isSpm(host);
  state.className = levels[host.verdict.severity];
  say(state.firstChild, host.verdict.state);
  say(state.lastChild, [host.verdict.reason, host.since && `last seen ${span(host.since)} ago`, host.maintenance && 'maintenance',
    host.preference && 'preferred as SPM'].filter(Boolean).join(', '));
  say(guests.firstChild, count(host.guests));
  say(guests.lastChild, host.load?.hasLibvirt ? `${size(Math.max(0, host.load.freeBytes))} of memory free` : '');
  say(lease, host.margin === undefined || !host.lasts ? '–' : `${host.margin} of ${host.lasts} s`);
  lease.classList.toggle('bad', host.margin < host.lasts / 3);
  say(build, (host.build ?? '').replace(/(\+[0-9a-f]{7})[0-9a-f]+$/, '$1'));
  build.title = host.build ?? '';
  buttons(acts, actionsOf(host), (word) => `${word}: ${host.name}`);
}

function actionsOf(host) {
  return !may('admin') ? [] : [
    offered(host, 'hand-over', 'Hand over', () => askHandOver(null)),
    offered(host, 'make-spm', 'Make SPM', () => askHandOver(host)),
    offered(host, 'maintenance', host.maintenance ? 'End maintenance' : 'Maintenance', () => askMaintenance(host)),
    offered(host, 'evacuate', 'Evacuate', () => askEvacuation(host)),
    offered(host, 'bring-back', 'Bring back', () => askReturn(host)),
    offered(host, 'confirm-dead', 'Confirm dead', () => askConfirmDead(host)),
    offered(host, 'forget', 'Forget', () => askForget(host)),
  ].filter(Boolean);
}

// The choice of a dialog among the hosts that could receive the guests of `source`.
export function destinations(source) {
  const others = [...pool.hosts.values()].filter((host) => host.name !== source && host.load?.hasLibvirt && !host.maintenance);
  return { label: 'To', options: [['', 'the host with most free memory'], ...others.map(({ name }) => [name, name])] };
}

const moved = (task) => many(task.details.evacuation.guests.filter((guest) => guest.host).length, 'guest');

function askEvacuation(host) {
  const choice = destinations(host.name), restart = ' restart';
  choice.options.splice(1, 0, [restart, 'the same, and restart the guests that cannot migrate']);
  confirm({
    title: `Evacuate ${host.name}?`,
    text: 'The host enters maintenance, and its guests migrate. If it has failed, its registered guests start on the other hosts.',
    yes: 'Evacuate',
    choice,
    call: ({ choice: to, run }) => run('POST', `/hosts/${encodeURIComponent(host.name)}/evacuation`,
      to === restart ? { restartOthers: true } : { to: to || undefined }),
    done: (task) => `Moved ${moved(task)} from ${host.name}.`,
  });
}

function askReturn(host) {
  confirm({
    title: `Bring the guests back to ${host.name}?`,
    text: 'The host leaves maintenance, and the guests that an evacuation or a restart has taken from it return.',
    yes: 'Bring back',
    choice: { label: 'If one cannot migrate', options: [['', 'Leave it'], ['restart', 'Restart it']] },
    call: ({ choice, run }) => run('POST', `/hosts/${encodeURIComponent(host.name)}/return`, { restartOthers: !!choice }),
    done: (task) => `Returned ${moved(task)} to ${host.name}.`,
  });
}

function askConfirmDead(host) {
  confirm({
    title: `Is ${host.name} powered off?`,
    text: `This releases its disks in this domain for other hosts. If ${host.name} is still running, its guests' disks will be corrupted. `
      + 'Make sure that it is off, then type its name.',
    yes: 'Release its disks',
    danger: true,
    name: { label: 'Host', value: '' },
    call: ({ name }) => ask('POST', `/hosts/${host.id}/confirm-dead`, { name }),
    done: (reply) => `Released ${many(reply.cleared.length, 'volume')} of ${reply.name}.`,
  });
}

function askForget(host) {
  confirm({
    title: `Forget ${host.name}?`,
    text: 'The host is removed from this domain, and its name can be used again. This takes up to a few minutes.',
    yes: 'Forget host',
    danger: true,
    call: () => ask('DELETE', `/hosts/${encodeURIComponent(host.name)}`),
    done: () => `Forgot ${host.name}.`,
  });
}

function askHandOver(to) {
  const now = pool.node.spm ?? 'The SPM';
  confirm({
    title: to ? `Make ${to.name} the SPM?` : `Hand over from ${now}?`,
    text: `${now} completes its pending requests, then ${to ? to.name : 'the first host that is ready'} takes over. `
      + 'Guests keep running, and no request is lost.',
    yes: 'Hand over',
    call: () => ask('POST', '/handover', { to: to?.name, why: 'requested in the web UI' }),
    done: (reply) => `${reply.to} is the SPM now.`,
  });
}

function askMaintenance(host) {
  const on = !host.maintenance;
  const meanwhile = isSpm(host) ? 'It stays the SPM until another host is ready to take over.' : 'It will not become the SPM.';
  confirm({
    title: on ? `Put ${host.name} into maintenance?` : `Take ${host.name} out of maintenance?`,
    text: on ? `${meanwhile} Its guests and volumes stay where they are.` : 'It may become SPM again.',
    yes: on ? 'Begin maintenance' : 'End maintenance',
    call: () => ask('POST', `/hosts/${encodeURIComponent(host.name)}/wishes`, { maintenance: on }),
    done: (reply) => `${reply.name}: ${reply.note}.`,
  });
}
