// The pool's state as reported by the node, and the values derived from it.

const roles = ['none', 'metrics', 'viewer', 'mover', 'operator', 'member', 'admin'];
const nothing = () => ({
  you: null, node: null, health: null, space: null, history: [], latency: null, events: [], tasks: [],
  hosts: new Map(), guests: new Map(), disks: new Map(), volumes: new Map(), backups: new Map(),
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

// The color of each severity.
export const levels = { critical: 'bad', warning: 'care', unknown: 'care', note: 'note', ok: '' };

export const isRunning = (task) => task.state === 'running' || task.state === 'cancelling';

// Why no change can work now.
export function whyOffline() {
  return !pool.isLive && 'This node does not answer.';
}

// Why no change of a disk can work now.
export const whyNoSpm = () => whyOffline() || (!isLocal() && !pool.node.spm && 'The pool has no SPM at the moment.');

export const isLocal = () => ['btrfs', 'thin'].includes(pool.node.kind);

// Only its own disks fill a LUN, so their growth is harmless while all of them fit at their maximum.
export const mayFill = (space) => pool.node.kind !== 'block' || space.level !== 'ample' || space.promisedBytes > space.sizeBytes;

// The node warns only shortly before the pool is full, but adding storage can take days.
export const fillsUp = (space) => mayFill(space) && space.secondsToFull < 7 * 86400;
