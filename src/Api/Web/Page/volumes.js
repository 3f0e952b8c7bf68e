// The rows of this domain's disks and their snapshots, with the actions that they offer.
import { otherDomains } from './domains.js';
import { date, many, percent } from './format.js';
import * as jobs from './jobs.js';
import { action } from './menu.js';
import { isLocal, isRunning, may, pool, whyNoSpm } from './pool.js';

// Returns a row for each disk and template. The rows of guests set `guest` and `isWatched`.
export function describeDisks() {
  const tasks = pool.tasks.filter(isRunning);
  return [...pool.volumes].map(([uuid, volume]) => {
    const disk = { uuid, id: uuid, on: [], snapshots: [], ...volume, name: volume.alias ?? uuid.slice(0, 8) };
    const uuids = [uuid, disk.id, ...disk.snapshots.map((snapshot) => snapshot.uuid)];
    disk.task = tasks.find((task) => uuids.includes(task.volume) || task.subject.split('@')[0] === volume.alias);
    if (disk.task && volume.state === 'initializing') Object.assign(disk, { name: disk.task.subject, problems: null });
    disk.allocated = pool.disks.get(uuid)?.allocated ?? volume.allocated;
    return Object.assign(disk, stateOf(disk), {
      key: disk.id, title: disk.name, uuids, isReady: !volume.state, tags: [disk.protected && 'protected'], host: disk.on.join(', '),
      backup: pool.backups.get(`${volume.image}/${volume.alias ?? ''}`),
      used: disk.snapshots.reduce((sum, snapshot) => sum + snapshot.allocated, disk.allocated),
      names: [disk.name, ...disk.on, ...disk.snapshots.map((snapshot) => `${disk.name}@${snapshot.name}`)].join('\n'),
      beneath: () => disk.snapshots.map((snapshot) => snapshotRow(disk, snapshot)),
      actions: () => actionsOf(disk),
    });
  });
}

export const progressOf = (task) => (task ? `${task.kind}, ${percent(task.progress)}` : '');

function stateOf(disk) {
  const held = pool.disks.get(disk.uuid)?.held, more = progressOf(disk.task);
  if (disk.problems) return { rank: 0, state: disk.state ?? 'damaged', more: disk.problems.join('. '), level: 'bad' };
  if (held) return { rank: 1, state: `${many(held, 'write')} waiting for space`, level: 'bad' };
  if (disk.state) return { rank: 2, state: disk.task && disk.state === 'initializing' ? 'being created' : disk.state, more, level: 'care' };
  if (disk.role === 'template') return { rank: 5, state: 'template' };
  return disk.on.length ? { rank: 3, state: 'in use', more } : { rank: 4, state: 'not in use', more };
}

function snapshotRow(disk, snapshot) {
  const row = { ...snapshot, disk };
  return {
    key: snapshot.name, name: snapshot.name, title: `${disk.name}@${snapshot.name}`, state: 'snapshot',
    more: snapshot.taken ? date(snapshot.taken * 1000) : '', size: snapshot.size, used: snapshot.allocated,
    actions: () => (!may('operator') || disk.role ? [] : [
      action('Revert', () => jobs.revert(row), 'Return the disk to this state', whyBusy(disk), whyProtected(disk), whyInUse(disk)),
      action('Delete', () => jobs.deleteSnapshot(row), 'Remove the snapshot, and keep the disk as it is', whyBusy(disk)),
      action('Clone', () => jobs.clone(row), 'Copy this state to a new disk', whyBusy(disk)),
    ]),
  };
}

const whyBusy = (disk) => whyNoSpm() || whyHeld(disk)
  || (disk.task && `A task is running on ${disk.name}: ${progressOf(disk.task)}.`) || (!disk.isReady && `${disk.name} is ${disk.state}.`);

const lostUser = (disk) => disk.on.length
  && [...pool.hosts.values()].find(({ name, verdict }) => ['lost', 'fenced', 'dead'].includes(verdict.state) && disk.on.includes(name));

// A fence releases a lost host's disks, and so does a file server.
function whyHeld(disk) {
  const host = pool.node.kind === 'block' && lostUser(disk);
  return host && !host.fenced
    && `${host.name} is lost, and still holds ${disk.name}. Fence that host, or power it off and confirm that it is dead.`;
}

export const whyProtected = (disk) => disk.protected && `${disk.name} is protected.`;

function whyInUse(disk) {
  if (!disk.on.length || lostUser(disk)) return false;
  return disk.guest ? `Guest ${disk.guest} is using it on ${disk.host}. Stop that guest first.` : `It is in use on ${disk.host}.`;
}

function actionsOf(disk) {
  if (!may('operator') || (disk.role && disk.role !== 'template')) return [];
  const busy = whyBusy(disk);
  if (disk.role) return [action('New disk', () => jobs.createDisk(disk), 'Create a disk from this template', busy)];
  // Only the node of a guest can change a disk that is in use.
  const unwatched = !isLocal() && !disk.isWatched && whyInUse(disk);
  const isThin = disk.format === 'cow', mayExtend = disk.on.length && pool.node.kind === 'block' && disk.allocated < disk.maximum;
  return [
    !isLocal() && action('Snapshot', () => jobs.takeSnapshot(disk), 'Keep the current content', busy, unwatched),
    action('Resize', () => jobs.resize(disk), 'Increase the size that the guest sees', busy, unwatched,
      !isThin && !isLocal() && whyInUse(disk)),
    mayExtend && action('Extend', () => jobs.extend(disk), 'Allocate space in advance', whyNoSpm()),
    action('Clone', () => jobs.clone(disk), 'Copy it to a new disk', busy, unwatched),
    action('Rename', () => jobs.rename(disk), 'Change its name', busy),
    action(disk.protected ? 'Unprotect' : 'Protect', () => jobs.protect(disk),
      `${disk.protected ? 'Allow' : 'Prevent'} deleting and reverting it`, busy),
    !isLocal() && isThin && action('Compact', () => jobs.compact(disk), 'Return unused space to the pool', busy, unwatched),
    may('admin') && otherDomains.length && action('Move', () => jobs.move(disk), 'Move it to another domain', busy, unwatched),
    action('Delete', () => jobs.deleteDisk(disk), 'Remove it with its snapshots', busy, whyProtected(disk), whyInUse(disk)),
  ];
}
