// The dialogs of the operations on disks and snapshots.
import { confirm } from './ask.js';
import { disksElsewhere, otherDomains, readOtherDomains } from './domains.js';
import { date, many, size } from './format.js';
import { ask, onHost, Refused } from './node.js';
import { pool } from './pool.js';
import { checkName, checkTyped, nameOfNow } from './words.js';

const GiB = 2 ** 30;
const inGiB = (bytes) => `${+(bytes / GiB).toFixed(3)}G`;

// A name addresses a disk in all domains of a host. The SPM knows only its own domain.
async function checkDiskName(name) {
  checkName(name, 'disk', [...pool.volumes.values()].map((disk) => disk.alias));
  await readOtherDomains(true);
  const other = disksElsewhere().find((disk) => disk.name === name);
  if (other) throw new Refused(409, `Domain ${other.domain} has a disk of this name.`);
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
    choice: templates.length ? { label: 'Template', options, value: template?.uuid, hasSize: true } : undefined,
    size: { label: 'Size', value: '20G', describe: (words) => `The disk will have ${words}.` },
    call: async ({ name, choice, bytes, run }) => {
      await checkDiskName(name);
      return run('POST', '/disks', { name, sizeBytes: bytes, template: choice || undefined });
    },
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
    call: async ({ name, run }) => {
      await checkDiskName(name);
      return run('POST', `/disks/${disk.id}/clones`, { name, snapshot });
    },
    done: () => `Cloned ${disk.name}.`,
  });
}

export function rename(disk) {
  confirm({
    title: `Rename ${disk.name}`,
    text: 'Its snapshots are renamed with it. Scripts that use the name must be changed.',
    yes: 'Rename',
    name: { label: 'Name', value: disk.name },
    call: async ({ name: alias }) => {
      if (alias === disk.name) throw new Refused(400, 'That is its name now. Enter another one.');
      await checkDiskName(alias);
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
    call: ({ run }) => run(disk.protected ? 'DELETE' : 'POST', `/disks/${disk.id}/protection`),
    done: () => `${word}ed ${disk.name}.`,
  });
}

export function compact(disk) {
  confirm({
    title: `Compact ${disk.name}?`,
    text: 'This returns the space that its guest has discarded to the pool. It needs room for a copy of the data meanwhile.',
    yes: 'Compact',
    call: ({ run }) => run('POST', `/disks/${disk.id}/compact`, {}),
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
    call: ({ choice: to, run }) => run('POST', `/disks/${disk.id}/move`, { to }),
    done: () => `Moved ${disk.name}.`,
  });
}

// The row may be a minute old, and its dialog older.
async function requireName(disk, typed) {
  checkTyped(typed, 'disk', disk.name);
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
      + "Type the disk's name to confirm.",
    yes: 'Revert disk',
    danger: true,
    name: { label: 'Disk', value: '' },
    call: async ({ name: typed, run }) => {
      await requireName(disk, typed);
      return run('POST', `/disks/${disk.id}/revert`, { snapshot: await volumeOf(row) });
    },
    done: () => `Reverted ${disk.name} to ${name}.`,
  });
}

async function extendTo(disk, sizeBytes) {
  const { volume, host } = await ask('GET', `/volumes/${disk.id}/snapshots`);
  return ask('POST', `/volumes/${volume}/extend`, { sizeBytes }, onHost(host));
}

export function takeSnapshot(disk) {
  confirm({
    title: `Take a snapshot of ${disk.name}`,
    text: 'The snapshot keeps the current content of this disk. A running guest keeps running.',
    yes: 'Take snapshot',
    name: { label: 'Name', value: nameOfNow() },
    call: ({ name, run }) => {
      checkName(name, 'snapshot', disk.snapshots.map((snapshot) => snapshot.name));
      return run('POST', `/disks/${disk.id}/snapshots`, { name });
    },
    done: () => `Took a snapshot of ${disk.name}.`,
  });
}

export function resize(disk) {
  confirm({
    title: `Resize ${disk.name}`,
    text: `Its size is ${size(disk.size)}. A disk cannot be made smaller again.`,
    yes: 'Resize',
    size: {
      label: 'New size', value: inGiB(disk.size + 10 * GiB), from: disk.size, isFinal: true,
      describe: (words) => `${disk.name} will have ${words}.`,
    },
    call: ({ bytes, run }) => {
      if (bytes <= disk.size) throw new Refused(400, `Enter more than the current size, ${size(disk.size)}.`);
      return run('POST', `/disks/${disk.id}/resize`, { sizeBytes: bytes });
    },
    done: (task) => `Resized ${disk.name} to ${size(task.result.virtualSizeBytes)}.`,
  });
}

export function extend(disk) {
  confirm({
    title: `Extend ${disk.name}`,
    text: `${size(disk.allocated)} of at most ${size(disk.maximum)} is allocated. Volumes of watched guests grow automatically.`,
    yes: 'Extend',
    size: {
      label: 'Allocate', value: inGiB(Math.min(disk.allocated + GiB, disk.maximum)), from: disk.allocated, isFinal: true,
      describe: (words) => `${words} will be allocated.`,
    },
    call: ({ bytes }) => extendTo(disk, bytes),
    done: (reply) => `${disk.name} has ${size(reply.allocatedBytes)} now.`,
  });
}

// What the user must know before these disks are deleted. The guest `owner` is deleted with them.
export async function otherUsers(disks, owner) {
  const replies = await Promise.all(disks.map((disk) => ask('GET', `/disks/${disk.id}`).catch(() => ({ uncheckedHosts: ['any host'] }))));
  const users = replies.flatMap(({ definedIn = [] }, at) => definedIn.filter(({ guest }) => guest !== owner)
    .map(({ guest, host }) => `Guest ${guest} on ${host} needs ${disks[at].name}.`));
  const silent = [...new Set(replies.flatMap((reply) => reply.uncheckedHosts ?? []))].join(', ');
  return [...users, silent && `It is unknown whether a guest on ${silent} needs ${disks.map(({ name }) => name).join(' or ')}.`].join(' ');
}

export async function deleteDisk(disk) {
  const users = await otherUsers([disk]);
  confirm({
    title: `Delete ${disk.name}?`,
    text: `This permanently deletes the disk${disk.snapshots.length ? ` and its ${many(disk.snapshots.length, 'snapshot')}` : ''}. `
      + `${users || 'A guest that is shut down may still need it.'} Type its name to confirm.`,
    yes: 'Delete disk',
    danger: true,
    name: { label: 'Name', value: '' },
    call: async ({ name, run }) => {
      await requireName(disk, name);
      return run('DELETE', `/disks/${disk.id}`);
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
    call: async ({ run }) => run('DELETE', `/disks/${disk.id}/snapshots/${await volumeOf(row)}`),
    done: () => `Deleted snapshot ${name}.`,
  });
}
