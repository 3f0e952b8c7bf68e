// The pool's state as reported by the node, and the values derived from it.

const roles = ['none', 'metrics', 'viewer', 'mover', 'operator', 'member', 'admin'];
const nothing = () => ({
  you: null, node: null, health: null, space: null, history: [], latency: null, events: [], tasks: [],
  hosts: new Map(), guests: new Map(), disks: new Map(), volumes: new Map(), backups: new Map(), registered: new Map(),
});

export const pool = { isLive: false, ...nothing() };

export const may = (role) => roles.indexOf(pool.you.role) >= roles.indexOf(role);

// Applies the changed rows, and returns the kinds that were affected. The first rows of a connection replace all others.
export function take(rows, isFirst) {
  if (isFirst) Object.assign(pool, nothing());
  for (const [kind, name, value] of rows) {
    if (!(pool[kind] instanceof Map)) pool[kind] = value ?? null;
    else if (value === undefined) pool[kind].delete(name);
    else pool[kind].set(name, value);
  }
  return isFirst ? Object.keys(pool) : rows.map(([kind]) => kind);
}

export const volumeName = (uuid) => pool.volumes.get(uuid)?.alias ?? 'a disk';

export const leader = () => [...pool.hosts.values()].find((host) => host.role === 'spm' && host.state === 'live' && !host.silence);

export const isRunning = (task) => task.state === 'running' || task.state === 'cancelling';

// Why no change can work now.
export function whyOffline() {
  return !pool.isLive && 'This node does not answer.';
}

// Why no change of a disk can work now.
export const whyNoSpm = () => whyOffline() || (!isLocal() && !leader() && 'The pool has no SPM at the moment.');

// Returns the problem of a guest that is not running or cannot get space, with its severity; null for a healthy guest.
export function standing(guest) {
  if (guest.state === 'unknown') return { level: 'bad', state: 'unknown', why: 'its host does not answer' };
  // Also count held writes: a disk leaves the 'refused' state while the extend is retried, but its writes keep waiting.
  const waits = guest.disks.filter((disk) => disk.state === 'refused' || disk.state === 'paused' || pool.disks.get(disk.volume)?.held);
  const why = [guest.why, ...guest.disks.filter((disk) => disk.why).map((disk) => `${volumeName(disk.volume)}: ${disk.why}`)].filter(Boolean).join('. ');
  if (guest.storageError || guest.disks.some((disk) => disk.state === 'failed')) return { level: 'bad', state: 'storage error', why };
  if (waits.length) return { level: 'bad', state: guest.state === 'running' ? 'cannot get space' : 'waiting for space', why };
  return guest.state === 'running' ? null : { level: 'note', state: guest.state, why };
}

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
