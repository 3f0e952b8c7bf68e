// Which operations a disk or a snapshot offers, and the menu that lists them.
import { otherDomains } from './domains.js';
import { find, make, say } from './dom.js';
import * as jobs from './jobs.js';
import { may, pool } from './pool.js';

const box = find('menu');

find('menu-close').addEventListener('click', () => box.close());

// A row has buttons for these. The others are in its menu.
const frequent = ['Snapshot', 'Resize', 'Extend', 'Revert', 'New disk', 'Delete'];

// Returns [label, action, explanation] for each operation.
function operationsOf(row) {
  const disk = row.disk ?? row, hasChains = ['block', 'file'].includes(pool.node.kind), isInUse = disk.on.length > 0;
  if (!may('operator') || disk.state) return [];
  if (disk.role === 'template') return [['New disk', jobs.createDisk, 'Create a disk from this template']];
  if (disk.role) return [];
  if (row.disk) {
    return [
      !disk.protected && ['Revert', jobs.revert, 'Return the disk to this state'],
      ['Clone', jobs.clone, 'Copy this state to a new disk'],
      ['Delete', jobs.deleteSnapshot, 'Remove the snapshot, and keep the disk as it is'],
    ].filter(Boolean);
  }
  const mayExtend = isInUse && pool.node.kind === 'block' && jobs.allocated(disk) < disk.maximum;
  return [
    hasChains && ['Snapshot', jobs.takeSnapshot, 'Keep the current content'],
    ['Resize', jobs.resize, 'Increase the size that the guest sees'],
    mayExtend && ['Extend', jobs.extend, 'Allocate space in advance'],
    ['Clone', jobs.clone, 'Copy it to a new disk'],
    ['Rename', jobs.rename, 'Change its name'],
    disk.protected && ['Unprotect', jobs.protect, 'Allow deleting and reverting it'],
    !disk.protected && ['Protect', jobs.protect, 'Prevent deleting and reverting it'],
    hasChains && disk.format === 'cow' && ['Compact', jobs.compact, 'Return unused space to the pool'],
    may('admin') && otherDomains.length > 0 && ['Move', jobs.move, 'Move it to another domain'],
    !isInUse && !disk.protected && ['Delete', jobs.deleteDisk, 'Remove it with its snapshots'],
  ].filter(Boolean);
}

export const titleOf = (row) => (row.disk ? `${row.disk.name}@${row.name}` : row.name);

// The buttons of a row, as [label, action].
export function buttonsOf(row) {
  const all = operationsOf(row);
  const shown = all.filter(([label]) => frequent.includes(label)).map(([label, job]) => [label, () => job(row)]);
  return shown.length < all.length ? [...shown, ['More', () => openMenu(row)]] : shown;
}

function openMenu(row) {
  say(find('menu-title'), titleOf(row));
  find('menu-items').replaceChildren(...operationsOf(row).map(([label, job, explanation]) => {
    const button = make('button', '', make('b', '', label), make('span', '', explanation));
    button.setAttribute('aria-label', label);
    button.onclick = () => { box.close(); job(row); };
    return button;
  }));
  box.showModal();
}
