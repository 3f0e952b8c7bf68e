// The rows of the guests: the registered ones of all domains, and those that a host only watches.
import { addressesOf } from './addresses.js';
import { allGuests, disksElsewhere, linkTo, otherDomains, readOtherDomains } from './domains.js';
import { date } from './format.js';
import { actionsOfGuest, actionsOfSnapshot } from './guest-jobs.js';
import { action } from './menu.js';
import { ask, Refused } from './node.js';
import { isRunning, levels, pool } from './pool.js';
import { searched } from './table.js';
import { progressOf } from './volumes.js';

// So few guests show their disks from the start.
const few = 5;
const ranks = { bad: 0, care: 1, note: 1 };
// By a guest's key: whether the user has opened or closed it, its snapshots as they were last read, and the ids of its disks.
const folds = new Map(), snapshots = new Map(), lastDisks = new Map();

// Also names its guest in each disk. Calls changed() when the rows should be drawn again.
export function describeGuests(disks, changed) {
  const byId = new Map([...disksElsewhere().map(foreignRow), ...disks].flatMap((disk) => [[disk.id, disk], [disk.uuid, disk]]));
  const guests = allGuests(), tasks = new Map(pool.tasks.filter(isRunning).map((task) => [task.volume, task]));
  return guests.map((entry) => {
    // The hosts and the list of disks learn of a new volume at different times.
    const earlier = entry.disks.every((id) => byId.has(id)) ? [] : lastDisks.get(entry.key) ?? [];
    const guest = { ...entry, disks: [...new Set([...entry.disks, ...earlier].map((id) => byId.get(id)).filter(Boolean))] };
    lastDisks.set(guest.key, guest.disks.map((disk) => disk.id));
    guest.lacksDisk = guest.verdict.state === 'stopped' && entry.disks.some((id) => !byId.has(id) && isMissing(id));
    guest.addresses = addressesOf(guest, changed);
    guest.task = tasks.get(guest.name) ?? guest.disks.find((disk) => disk.task)?.task;
    for (const disk of guest.disks) Object.assign(disk, { guest: guest.name, isWatched: guest.verdict.state !== 'unknown' });
    return Object.assign(guest, summaryOf(guest), foldOf(guest, guests.length <= few, changed));
  });
}

const foreignRow = (disk) => ({
  ...disk, key: disk.id, title: disk.name, state: 'in another domain', more: disk.domain, names: disk.name, snapshots: [],
  actions: () => [action('Show', () => location.assign(linkTo(disk.domain, disk.name).href), `Open the page of domain ${disk.domain}`)],
});

// The disks of other domains are read rarely, so an unknown one counts as missing only after they were read again.
const sought = new Map();
let seeking;

function isMissing(id) {
  if (!otherDomains.length) return !pool.you.gateway;
  if (!sought.has(id)) {
    sought.set(id, false);
    seeking ??= readOtherDomains(true).finally(() => { seeking = null; });
    seeking.then(() => sought.set(id, true));
  }
  return sought.get(id);
}

function summaryOf(guest) {
  const { name, host = '', disks, verdict: { state, severity, reason } } = guest, level = guest.lacksDisk ? 'care' : levels[severity];
  // A guest is only as safe as the disk with the oldest backup.
  const own = disks.filter((disk) => !disk.domain), backups = own.map((disk) => disk.backup).filter(Boolean);
  const backup = backups.sort((a, b) => Date.parse(a.since) - Date.parse(b.since))[0];
  return {
    state, level, more: guest.lacksDisk ? 'a disk is missing' : [reason, progressOf(guest.task)].filter(Boolean).join('; '),
    title: `guest ${name}`, size: guest.memoryBytes, used: disks.reduce((sum, disk) => sum + disk.used, 0),
    backup: backup && { ...backup, neverSucceeded: backups.length < own.length || backups.some((one) => one.neverSucceeded) },
    backupNote: own.length < disks.length && (own.length ? 'this domain only' : `see ${disks[0].domain}`),
    rank: ranks[level] ?? (state === 'running' ? 2 : 3), tags: [guest.restart && 'restart', guest.unregistered && 'not registered'],
    names: [name, host, ...guest.addresses, ...guest.macs ?? [], ...disks.map((disk) => disk.names), ...snapshotNames(guest)].join('\n'),
    uuids: [guest.key, ...disks.flatMap((disk) => disk.uuids ?? [])],
    actions: () => actionsOfGuest(guest),
  };
}

const snapshotNames = (guest) => (snapshots.get(guest.key)?.list ?? []).map(({ name }) => `${guest.name}@${name}`);

function foldOf(guest, isFew, changed) {
  const isFoundBeneath = !!searched() && !`${guest.name}\n${guest.host}`.toLowerCase().includes(searched())
    && [...guest.disks.map((disk) => disk.names), ...snapshotNames(guest)].some((names) => names.toLowerCase().includes(searched()));
  const isOpen = folds.get(guest.key) ?? (isFew || isFoundBeneath);
  const toggle = () => { folds.set(guest.key, !isOpen); changed(); };
  return { isOpen, toggle, beneath: () => (isOpen ? rowsBeneath(guest, changed) : []) };
}

// A complete snapshot stands once, for the whole guest. The others stand beneath their disks, unless they concern several or none.
function rowsBeneath(guest, changed) {
  const whole = snapshotsOf(guest, changed).filter(({ state, disks }) =>
    state === 'complete' || !disks.length || (state === 'disks only' && disks.length > 1));
  const isOwn = (row) => !whole.some(({ name, state }) => name === row.name && state === 'complete');
  return [
    ...guest.disks.map((disk) => ({ ...disk, tags: ['disk', ...disk.tags ?? []], beneath: () => disk.beneath?.().filter(isOwn) })),
    ...whole.map((snapshot) => ({
      key: `@${snapshot.name}`, name: snapshot.name, title: `guest ${guest.name}@${snapshot.name}`, more: date(snapshot.taken),
      state: snapshot.state === 'complete' ? 'snapshot' : `snapshot, ${snapshot.state}`, actions: () => actionsOfSnapshot(guest, snapshot),
    })),
  ];
}

// The node is asked again only after the guest's disks or tasks have changed.
function snapshotsOf(guest, changed) {
  if (guest.unregistered) return [];
  const layers = guest.disks.map((disk) => disk.depth ?? disk.snapshots.map(({ uuid, name }) => uuid + name));
  const sign = JSON.stringify([layers, pool.tasks.filter((task) => task.volume === guest.name).map(({ state, ended }) => state + ended)]);
  const known = snapshots.get(guest.key) ?? { list: [] };
  if (known.sign !== sign) {
    snapshots.set(guest.key, Object.assign(known, { sign }));
    ask('GET', `/definitions/${guest.key}/snapshots`).then((list) => {
      if (known.sign === sign) known.list = list;
      changed();
    }, (refused) => {
      if (!(refused instanceof Refused)) throw refused;
      setTimeout(() => { known.sign = null; }, 10000);
    });
  }
  return known.list;
}
