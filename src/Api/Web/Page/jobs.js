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
    row.on.length ? pool.node.kind === 'block' && allocated(row) < row.maximum && ['Extend', extend]
      : !row.protected && ['Delete', deleteDisk],
  ].filter(Boolean);
}

export const allocated = (volume) => pool.disks.get(volume.uuid)?.allocated ?? volume.allocated;

// Starts a disk operation, and waits for its task.
async function run(method, path, body) {
  let task = await ask(method, `/disks${path}`, body, { Prefer: 'respond-async' });
  while (!task.hasEnded) task = await ask('GET', `/disk-tasks/${encodeURIComponent(task.task)}?wait=10`);
  if (task.state !== 'done') throw new Refused(409, task.error ?? 'The task was cancelled.');
  return task;
}

export function createDisk() {
  confirm({
    title: 'New disk',
    text: 'The disk is thin: it uses space only as its guest writes.',
    yes: 'Create',
    name: { label: 'Name', value: '' },
    field: { label: 'Size', unit: 'GiB', value: 20 },
    call: (value, name) => run('POST', '', { name, sizeBytes: Math.round(value * GiB) }),
    done: (task) => `Created ${task.result.alias}.`,
  });
}

async function extendTo(disk, sizeBytes) {
  const { host } = await ask('GET', `/volumes/${disk.uuid}/snapshots`);
  return ask('POST', `/volumes/${disk.uuid}/extend`, { sizeBytes }, host ? { 'Spm-Host': `${host}` } : {});
}

function takeSnapshot(disk) {
  confirm({
    title: `Take a snapshot of ${disk.name}`,
    text: 'The snapshot keeps the current content of this disk. A running guest keeps running.',
    yes: 'Take snapshot',
    name: { label: 'Name', value: new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-') },
    call: (_, name) => run('POST', `/${disk.uuid}/snapshots`, { name }),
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
      return run('POST', `/${disk.uuid}/resize`, { sizeBytes: virtualSizeBytes });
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

async function deleteDisk(disk) {
  const { definedIn = [] } = await ask('GET', `/disks/${disk.uuid}`).catch(() => ({}));
  const users = definedIn.map(({ guest, host }) => `Guest ${guest} on ${host} will not start without it.`).join(' ');
  confirm({
    title: `Delete ${disk.name}?`,
    text: `This permanently deletes the disk${disk.snapshots.length ? ` and its ${many(disk.snapshots.length, 'snapshot')}` : ''}. `
      + `${users || 'A guest that is shut down may still need it.'} Type its name to confirm.`,
    yes: 'Delete disk',
    danger: true,
    name: { label: 'Name', value: '' },
    call: (_, name) => {
      if (name.normalize() !== disk.name.trim().normalize()) throw new Refused(400, `That is not the name of this disk, ${disk.name}.`);
      return run('DELETE', `/${disk.uuid}`);
    },
    done: (task) => `Deleted ${disk.name}; ${size(task.deleted.freedBytes)} freed.`,
  });
}

// Identify the snapshot by name: a merge passes its volume to the next newer snapshot, and this row may be seconds old.
function deleteSnapshot({ disk, name }) {
  confirm({
    title: `Delete snapshot ${name}?`,
    text: `${disk.name} keeps its current content, but can no longer be reverted to this snapshot.`,
    yes: 'Delete snapshot',
    danger: true,
    call: () => run('DELETE', `/${disk.uuid}/snapshots/${encodeURIComponent(name)}`),
    done: () => `Deleted snapshot ${name}.`,
  });
}
