// The pool's state as reported by the node, and the values derived from it.
import { many, names, span } from './format.js';

const roles = ['none', 'metrics', 'viewer', 'mover', 'operator', 'member', 'admin'];
// These kinds of rows may arrive after the others, because reading them takes longer.
const late = ['volumes', 'events'];

export const pool = {
  you: {}, node: null, warnings: [], space: null, history: [], latency: null, events: [], tasks: [],
  hosts: new Map(), guests: new Map(), disks: new Map(), volumes: new Map(), backups: new Map(),
};

export const may = (role) => roles.indexOf(pool.you.role) >= roles.indexOf(role);

// Applies the changed rows, and returns the kinds that were affected.
export function take(rows, before) {
  const kinds = new Set(rows.map((row) => row[0]));
  if (kinds.has('node') && before.old) {
    // The first update on a new connection is complete, so drop the rows that it does not contain.
    for (const kind of Object.keys(pool)) {
      if (pool[kind] instanceof Map && (!late.includes(kind) || kinds.has(kind))) { pool[kind].clear(); kinds.add(kind); }
    }
    before.old = false;
  }
  for (const [kind, name, value] of rows) {
    if (!(pool[kind] instanceof Map)) pool[kind] = value ?? null;
    else if (value === undefined) pool[kind].delete(name);
    else pool[kind].set(name, value);
  }
  return kinds;
}

export const volumeName = (uuid) => pool.volumes.get(uuid)?.alias ?? uuid?.slice(0, 8) ?? '';

export const leader = () => [...pool.hosts.values()].find((host) => host.role === 'spm' && host.state === 'live' && !host.silence);

// Returns the problem of a guest that is not running or cannot get space, with its severity; null for a healthy guest.
export function standing(guest) {
  // Also count held writes: a disk leaves the 'refused' state while the extend is retried, but its writes keep waiting.
  const waits = guest.disks.filter((disk) => disk.state === 'refused' || disk.state === 'paused' || pool.disks.get(disk.volume)?.held);
  const why = [guest.why, ...guest.disks.filter((disk) => disk.why).map((disk) => `${volumeName(disk.volume)}: ${disk.why}`)].filter(Boolean).join('. ');
  if (guest.storageError || guest.disks.some((disk) => disk.state === 'failed')) return { level: 'bad', state: 'storage error', why };
  if (waits.length) return { level: 'bad', runs: guest.state === 'running',
    state: guest.state === 'running' ? 'cannot get space' : 'waiting for space', why };
  return guest.state === 'running' ? null : { level: 'note', state: guest.state, why };
}

const order = { bad: 0, care: 1, note: 2 };

export const isLost = (host) => host.kind === 'node' && (host.state === 'fail' || host.state === 'dead');

// A lost host with active volumes is urgent: its guests may be down, and their disks cannot be used elsewhere.
export const hasVolumes = (host) =>
  [...pool.volumes.values()].some((volume) => volume.on?.some((place) => place.split(', ')[0] === host.name));

// The guests of a host whose node was stopped keep running, but nothing extends their disks.
export const isStoppedInUse = (host) => host.state === 'free' && hasVolumes(host);

export const isLocal = () => ['btrfs', 'thin'].includes(pool.node.kind);

// Only its own disks fill a LUN, so their growth is harmless while all of them fit at their maximum.
export const mayFill = (space) => pool.node.kind !== 'block' || space.level !== 'ample' || space.promisedBytes > space.sizeBytes;

// The node warns only shortly before the pool is full, but adding storage can take days.
export const fillsUp = (space) => mayFill(space) && space.secondsToFull < 7 * 86400;

const sentence = (text) => text[0].toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? '' : '.');

// The health summary: the worst problems in one sentence, their consequences, and the warnings that it does not cover.
export function verdict() {
  const { node, space } = pool;
  const facts = [];
  const fact = (level, text, means) => facts.push({ level, text, means });
  const hosts = [...pool.hosts.values()], guests = [...pool.guests.values()].map((guest) => ({ name: guest.name, ...standing(guest) }));
  const said = [...pool.warnings];
  // Takes a matching warning out of the list, so that it can be shown with the problem that it explains.
  const words = (pattern) => {
    const at = said.findIndex((one) => pattern.test(one.text));
    return at < 0 ? null : sentence(said.splice(at, 1)[0].text.replace(/^the pool is full: /, ''));
  };

  const spm = pool.hosts.get(`${node.leaderId}`), lost = hosts.filter((host) => isLost(host) || (host === spm && host.silence));
  for (const host of lost) words({ test: (text) => text.includes(`'${host.name}'`) && text.includes('cannot reach it') });
  if (!['leading', 'draining'].includes(node.role) && (!node.leaderId || node.silent || lost.includes(spm))) {
    words(/does not renew its lease/);
    const left = Math.ceil((node.bound - (node.silent ?? 0)) / 5) * 5;
    fact('bad', node.leaderId ? `the SPM ${node.leaderName ?? ''} does not answer` : 'there is no SPM',
      `Another host takes over${node.leaderId && left > 0 ? ` within ${span(left)}` : ''}. `
      + 'Until then, guests that need space wait, and nothing can be changed.');
  }
  const still = guests.filter((guest) => guest.level === 'bad' && !guest.runs), short = guests.filter((guest) => guest.level === 'bad' && guest.runs);
  if (still.length) fact('bad', still.length === 1 ? `guest ${still[0].name} is paused` : `${many(still.length, 'guest')} are paused`);
  if (short.length) fact('bad', short.length === 1 ? `guest ${short[0].name} cannot get space`
    : `${many(short.length, 'guest')} cannot get space`);
  for (const guest of guests) words({ test: (text) => text.startsWith(`guest '${guest.name}' is paused on a storage error`) });
  if (space && space.level !== 'ample') {
    const why = words(/^the pool is full|^[^:]* are free/);
    if (space.level === 'full') fact('bad', 'the pool is full', why);
    if (space.level === 'reserve') fact('bad', 'only the reserve is left', why);
    if (space.level === 'soon') fact('care', space.secondsToFull ? `the pool will be full in ${span(space.secondsToFull)}`
      : 'the pool will be full soon', why);
    if (space.level === 'low') fact('care', 'space is running low', why);
  }
  const gone = lost.filter((host) => host !== spm && hasVolumes(host)).map((host) => host.name);
  const idle = lost.filter((host) => host !== spm && !gone.includes(host.name)).map((host) => host.name);
  const areLost = (some) => (some.length === 1 ? `${some[0]} is lost` : `${many(some.length, 'host')} are lost`);
  if (gone.length) {
    fact('bad', areLost(gone), `Disks are still in use on ${names(gone)}, and guests may be running there. Restart the node, or boot the `
      + 'machine. If it stays off, an admin releases its disks with "Confirm dead", so that its guests can start on another host.');
  }
  if (idle.length) {
    fact('care', areLost(idle), `No disk is in use on ${names(idle)}. Restart the node, or boot the machine. `
      + 'If it is gone for good, an admin removes it with "Forget".');
  }
  for (const { name } of hosts.filter(isStoppedInUse)) {
    fact('care', `the node of ${name} is stopped`, `Disks are still in use on ${name}, and cannot grow until its node runs again.`);
  }
  for (const host of hosts.filter((one) => one.silence && !lost.includes(one) && !said.some((other) => other.text.includes(one.name)))) {
    said.push({ level: 'care', hosts: [], text: `${host.name} renews its lease, but its node does not answer: ${host.silence}` });
  }
  said.sort((a, b) => order[a.level] - order[b.level]);
  const others = said.filter((one) => one.level !== 'note');
  const isWorst = others.length && facts.every((one) => order[one.level] > order[others[0].level]);
  if (isWorst) fact(others[0].level, many(others.length, 'warning'));
  if (space?.level === 'ample' && fillsUp(space)) fact('care', `the pool will be full in ${span(space.secondsToFull)} at this rate`);
  facts.sort((a, b) => order[a.level] - order[b.level]);
  const text = facts.slice(0, 2).map((one) => one.text).join(', and ') || 'all is well';
  return { level: facts[0]?.level ?? 'good', text: text.replace(/^(the|there|guest|only|space|all)\b/, (first) => first[0].toUpperCase() + first.slice(1)), means: facts.map((one) => one.means).filter(Boolean).join(' '), said };
}
