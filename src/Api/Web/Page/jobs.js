// The dialogs that create, snapshot, resize, extend and delete disks.
import { confirm } from './ask.js';
import { many, size } from './format.js';
import { ask, Refused } from './node.js';
import { may, pool } from './pool.js';

const GiB = 2 ** 30;
const inGiB = (bytes) => +(bytes / GiB).toFixed(3);
const hasChains = () => ['block', 'file'].includes(pool.node.kind);

// The buttons of a row, as [label, action].
export function jobsOf(row) {
  if (!may('operator') || (row.disk ?? row).state || (row.disk ?? row).role) return [];
  if (row.disk) return [['Delete', deleteSnapshot]];
  return [
    hasChains() && ['Snapshot', takeSnapshot],
    ['Resize', resize],
    row.on.length ? pool.node.kind === 'block' && allocated(row) < row.maximum && ['Extend', extend] : ['Delete', deleteDisk],
  ].filter(Boolean);
}

export const allocated = (volume) => pool.disks.get(volume.uuid)?.allocated ?? volume.allocated;

// crypto.randomUUID is missing on plain HTTP.
const newUuid = () => 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'
  .replace(/x/g, () => (crypto.getRandomValues(new Uint8Array(1))[0] % 16).toString(16));

export function createDisk() {
  // Chosen once, so that repeating a request whose reply was lost creates one disk.
  const volume = newUuid();
  confirm({
    title: 'New disk',
    text: 'The disk is thin: it uses space only as its guest writes.',
    yes: 'Create',
    name: { label: 'Name', value: '' },
    field: { label: 'Size', unit: 'GiB', value: 20 },
    call: (value, alias) =>
      ask('POST', '/volumes', { volume, alias, virtualSizeBytes: Math.round(value * GiB), format: 'cow', unique: true }),
    done: (reply) => `Created ${reply.alias}.`,
  });
}

const writerOf = async (disk) => hasChains() && (await ask('GET', `/volumes/${disk.uuid}/snapshots`)).host;

// The node of a running guest does the work; without a guest, the SPM does.
async function liveOrStopped(disk, work, stopped) {
  const host = await writerOf(disk);
  if (!host) return stopped();
  const there = { 'Spm-Host': `${host}` };
  let task;
  try {
    task = await ask('POST', '/guest-tasks', { ...work, id: newUuid(), disks: [disk.uuid] }, there);
  } catch (refused) {
    if (refused.reason === 'NO_GUEST') return stopped();
    throw Object.assign(refused, { host: pool.hosts.get(`${host}`) });
  }
  while (!task.hasEnded) task = await ask('GET', `/guest-tasks/${encodeURIComponent(task.task)}?wait=10`, undefined, there);
  if (task.state !== 'done') throw new Refused(409, task.error ?? 'The task was cancelled.');
  return task;
}

const change = (disk, body) => ask('POST', `/volumes/${disk.uuid}/changes`, body);

async function extendTo(disk, sizeBytes) {
  const host = await writerOf(disk);
  return ask('POST', `/volumes/${disk.uuid}/extend`, { sizeBytes }, host ? { 'Spm-Host': `${host}` } : {});
}

function takeSnapshot(disk) {
  confirm({
    title: `Take a snapshot of ${disk.name}`,
    text: 'The snapshot keeps the current content of this disk. A running guest keeps running.',
    yes: 'Take snapshot',
    name: { label: 'Name', value: new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-') },
    call: (_, name) => liveOrStopped(disk, { work: 'snapshot', name }, () => change(disk, { change: 'snapshot', snapshot: name })),
    done: () => `Took a snapshot of ${disk.name}.`,
  });
}

function resize(disk) {
  confirm({
    title: `Resize ${disk.name}`,
    text: `Its size is ${size(disk.size)}. A disk cannot be made smaller again.`,
    yes: 'Resize',
    field: { label: 'New size', unit: 'GiB', value: inGiB(disk.size + 10 * GiB) },
    call: (value) => {
      const virtualSizeBytes = Math.round(value * GiB);
      if (virtualSizeBytes <= disk.size) throw new Refused(400, `Enter more than the current size, ${size(disk.size)}.`);
      return liveOrStopped(disk, { work: 'resize', virtualSizeBytes },
        () => (disk.format === 'raw' ? extendTo(disk, virtualSizeBytes) : change(disk, { change: 'resize', virtualSizeBytes })));
    },
    done: () => `Resized ${disk.name}.`,
  });
}

function extend(disk) {
  confirm({
    title: `Extend ${disk.name}`,
    text: `${size(allocated(disk))} of at most ${size(disk.maximum)} is allocated. Volumes of watched guests grow automatically.`,
    yes: 'Extend',
    field: { label: 'Allocate', unit: 'GiB', value: inGiB(Math.min(allocated(disk) + GiB, disk.maximum)) },
    call: (value) => extendTo(disk, Math.round(value * GiB)),
    done: (reply) => `${disk.name} has ${size(reply.allocatedBytes)} now.`,
  });
}

function deleteDisk(disk) {
  confirm({
    title: `Delete ${disk.name}?`,
    text: `This permanently deletes the disk${disk.snapshots.length ? ` and its ${many(disk.snapshots.length, 'snapshot')}` : ''}. `
      + 'A guest that is shut down may still need it. Type its name to confirm.',
    yes: 'Delete disk',
    danger: true,
    name: { label: 'Name', value: '' },
    call: (_, name) => {
      if (name.normalize() !== disk.name.trim().normalize()) throw new Refused(400, `That is not the name of this disk, ${disk.name}.`);
      return ask('DELETE', `/volumes/${disk.uuid}?withSnapshots=${disk.snapshots.length > 0}`);
    },
    done: (reply) => `Deleted ${disk.name}; ${size(reply.freedBytes)} freed.`,
  });
}

// Identify the snapshot by name: a merge passes its volume to the next newer snapshot, and this row may be seconds old.
function deleteSnapshot({ disk, name }) {
  confirm({
    title: `Delete snapshot ${name}?`,
    text: `${disk.name} keeps its current content, but can no longer be reverted to this snapshot.`,
    yes: 'Delete snapshot',
    danger: true,
    call: () => liveOrStopped(disk, { work: 'merge', snapshotName: name },
      () => change(disk, { change: 'delete-snapshot', snapshot: name })),
    done: () => `Deleted snapshot ${name}.`,
  });
}
