// The dialogs of the operations on disks and snapshots.
import { confirm } from './ask.js';
import { otherDomains } from './domains.js';
import { date, many, size } from './format.js';
import { ask, Refused } from './node.js';
import { pool } from './pool.js';

const GiB = 2 ** 30;
const inGiB = (bytes) => +(bytes / GiB).toFixed(3);

export const allocated = (volume) => pool.disks.get(volume.uuid)?.allocated ?? volume.allocated;

// Starts a disk operation, and waits for its task.
async function run(method, path, body) {
  let task = await ask(method, `/disks${path}`, body, { Prefer: 'respond-async' });
  while (!task.hasEnded) task = await ask('GET', `/disk-tasks/${encodeURIComponent(task.task)}?wait=10`);
  if (task.state !== 'done') throw new Refused(409, task.error ?? 'The task was cancelled.');
  return task;
}

// The template is optional.
export function createDisk(template) {
  const templates = [...pool.volumes].filter(([, one]) => one.role === 'template' && !one.state)
    .map(([uuid, one]) => [uuid, `${one.alias ?? uuid.slice(0, 8)}, ${size(one.size)}`]);
  const options = [['', 'none: an empty disk'], ...templates];
  confirm({
    title: 'New disk',
    text: 'The disk is thin: it uses space only as its guest writes.',
    yes: 'Create',
    name: { label: 'Name', value: '' },
    choice: templates.length ? { label: 'Template', options, value: template?.uuid, sizes: true } : undefined,
    field: { label: 'Size', unit: 'GiB', value: 20 },
    call: (value, name, chosen) => run('POST', '', { name, sizeBytes: Math.round((value || 0) * GiB), template: chosen || undefined }),
    done: (task) => `Created ${task.result.alias}.`,
  });
}

export function clone(row) {
  const disk = row.disk ?? row, snapshot = row.disk && row.name;
  confirm({
    title: snapshot ? `Clone snapshot ${snapshot} of ${disk.name}` : `Clone ${disk.name}`,
    text: 'The new disk is an independent copy. A running guest keeps running.',
    yes: 'Clone',
    name: { label: 'Name', value: `${disk.name}-copy` },
    call: (_, name) => run('POST', `/${disk.id}/clones`, { name, snapshot }),
    done: () => `Cloned ${disk.name}.`,
  });
}

// A name addresses a disk in all domains of a host. The SPM knows only its own domain.
async function checkName(name) {
  if (name.includes('@')) throw new Refused(400, "Choose a name without '@', which separates a disk from its snapshot.");
  for (const domain of otherDomains) {
    const volumes = await fetch(`/v1/domains/${encodeURIComponent(domain.name)}/volumes`, { signal: AbortSignal.timeout(5000) })
      .then((response) => (response.ok ? response.json() : [])).catch(() => []);
    if (volumes.some((one) => one.alias === name)) throw new Refused(409, `Domain ${domain.name} has a disk of this name.`);
  }
}

export function rename(disk) {
  confirm({
    title: `Rename ${disk.name}`,
    text: 'Its snapshots are renamed with it. Scripts that use the name must be changed.',
    yes: 'Rename',
    name: { label: 'Name', value: disk.name },
    call: async (_, alias) => {
      await checkName(alias);
      await requireName(disk, disk.name);
      return ask('POST', `/volumes/${disk.id}/changes`, { change: 'describe', alias, unique: true });
    },
    done: (reply) => `Renamed ${disk.name} to ${reply.alias}.`,
  });
}

export function protect(disk) {
  const word = disk.protected ? 'Unprotect' : 'Protect';
  confirm({
    title: `${word} ${disk.name}?`,
    text: 'A protected disk cannot be deleted, reverted, or replaced by a restore.',
    yes: word,
    call: () => run(disk.protected ? 'DELETE' : 'POST', `/${disk.id}/protection`),
    done: () => `${word}ed ${disk.name}.`,
  });
}

export function compact(disk) {
  confirm({
    title: `Compact ${disk.name}?`,
    text: 'This returns the space that its guest has discarded to the pool. It needs room for a copy of the data meanwhile.',
    yes: 'Compact',
    call: () => run('POST', `/${disk.id}/compact`, {}),
    done: () => `Compacted ${disk.name}.`,
  });
}

export function move(disk) {
  const options = otherDomains.map(({ name, reply }) => [name, `${name}, ${reply ? `${size(reply.space.freeBytes)} free` : 'no answer'}`]);
  confirm({
    title: `Move ${disk.name}`,
    text: 'The disk moves with its snapshots. A running guest keeps running.',
    yes: 'Move',
    choice: { label: 'Domain', options, value: options[0][0] },
    call: (_, __, to) => run('POST', `/${disk.id}/move`, { to }),
    done: () => `Moved ${disk.name}.`,
  });
}

// The row may be a minute old, and its dialog older.
async function requireName(disk, typed) {
  if (typed.normalize() !== disk.name.trim().normalize()) throw new Refused(400, `That is not the name of this disk, ${disk.name}.`);
  const { alias } = await ask('GET', `/volumes/${disk.id}`);
  if ((alias ?? '') !== (disk.alias ?? '')) throw new Refused(409, `This disk is now named ${alias}. Nothing was changed.`);
}

// A merge passes a snapshot's volume to the next newer one, and a later snapshot may have taken the name.
async function volumeOf({ disk, name, taken }) {
  const { snapshots } = await ask('GET', `/volumes/${disk.id}/snapshots`);
  const found = snapshots.find((one) => one.name === name && (!taken || Date.parse(one.taken) === taken * 1000));
  if (!found) throw new Refused(409, `This snapshot ${name} has been deleted or renamed. Nothing was changed.`);
  return found.volume;
}

export function revert(row) {
  const { disk, name, taken } = row;
  confirm({
    title: `Revert ${disk.name} to ${name}?`,
    text: `Everything that was written after ${taken ? date(taken * 1000) : 'this snapshot'} is lost, and so are newer snapshots. `
      + `${disk.on.length ? 'Stop its guest first. ' : ''}Type the disk's name to confirm.`,
    yes: 'Revert disk',
    danger: true,
    name: { label: 'Disk', value: '' },
    call: async (_, typed) => {
      await requireName(disk, typed);
      return run('POST', `/${disk.id}/revert`, { snapshot: await volumeOf(row) });
    },
    done: () => `Reverted ${disk.name} to ${name}.`,
  });
}

async function extendTo(disk, sizeBytes) {
  const { volume, host } = await ask('GET', `/volumes/${disk.id}/snapshots`);
  return ask('POST', `/volumes/${volume}/extend`, { sizeBytes }, host ? { 'Spm-Host': `${host}` } : {});
}

export function takeSnapshot(disk) {
  confirm({
    title: `Take a snapshot of ${disk.name}`,
    text: 'The snapshot keeps the current content of this disk. A running guest keeps running.',
    yes: 'Take snapshot',
    name: { label: 'Name', value: new Date().toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-') },
    call: (_, name) => run('POST', `/${disk.id}/snapshots`, { name }),
    done: () => `Took a snapshot of ${disk.name}.`,
  });
}

export function resize(disk) {
  confirm({
    title: `Resize ${disk.name}`,
    text: `Its size is ${size(disk.size)}. A disk cannot be made smaller again.`,
    yes: 'Resize',
    field: { label: 'New size', unit: 'GiB', value: inGiB(disk.size + 10 * GiB) },
    call: (value) => {
      const virtualSizeBytes = Math.round(value * GiB);
      if (virtualSizeBytes <= disk.size) throw new Refused(400, `Enter more than the current size, ${size(disk.size)}.`);
      return run('POST', `/${disk.id}/resize`, { sizeBytes: virtualSizeBytes });
    },
    done: () => `Resized ${disk.name}.`,
  });
}

export function extend(disk) {
  confirm({
    title: `Extend ${disk.name}`,
    text: `${size(allocated(disk))} of at most ${size(disk.maximum)} is allocated. Volumes of watched guests grow automatically.`,
    yes: 'Extend',
    field: { label: 'Allocate', unit: 'GiB', value: inGiB(Math.min(allocated(disk) + GiB, disk.maximum)) },
    call: (value) => extendTo(disk, Math.round(value * GiB)),
    done: (reply) => `${disk.name} has ${size(reply.allocatedBytes)} now.`,
  });
}

export async function deleteDisk(disk) {
  const { definedIn = [] } = await ask('GET', `/disks/${disk.id}`).catch(() => ({}));
  const users = definedIn.map(({ guest, host }) => `Guest ${guest} on ${host} will not start without it.`).join(' ');
  confirm({
    title: `Delete ${disk.name}?`,
    text: `This permanently deletes the disk${disk.snapshots.length ? ` and its ${many(disk.snapshots.length, 'snapshot')}` : ''}. `
      + `${users || 'A guest that is shut down may still need it.'} Type its name to confirm.`,
    yes: 'Delete disk',
    danger: true,
    name: { label: 'Name', value: '' },
    call: async (_, name) => {
      await requireName(disk, name);
      return run('DELETE', `/${disk.id}`);
    },
    done: (task) => `Deleted ${disk.name}; ${size(task.deleted.freedBytes)} freed.`,
  });
}

// The path has no name in it, because the browser would resolve one such as '..'.
export function deleteSnapshot(row) {
  const { disk, name } = row;
  confirm({
    title: `Delete snapshot ${name}?`,
    text: `${disk.name} keeps its current content, but can no longer be reverted to this snapshot.`,
    yes: 'Delete snapshot',
    danger: true,
    call: async () => run('DELETE', `/${disk.id}/snapshots/${await volumeOf(row)}`),
    done: () => `Deleted snapshot ${name}.`,
  });
}
