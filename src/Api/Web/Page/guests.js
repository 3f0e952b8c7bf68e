// The rows of the guests: the registered ones of all domains, and those that a host only watches.
import { allRecords, disksElsewhere, linkTo, otherDomains, readOtherDomains } from './domains.js';
import { date } from './format.js';
import { actionsOfGuest, actionsOfSnapshot } from './guest-jobs.js';
import { action } from './menu.js';
import { ask, Refused } from './node.js';
import { isRunning, pool, standing } from './pool.js';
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
  const records = new Map(allRecords().map((record) => [record.name, record]));
  // During a migration, two hosts watch a guest. The one on which it runs comes last.
  const watched = [...pool.guests].sort(([, a], [, b]) => +(a.state === 'running') - +(b.state === 'running'));
  const seen = new Map(watched.filter(([, guest]) => guest.isLibvirt).map(([, guest]) => [guest.name, guest]));
  /** @type {any[]} */
  const guests = [
    ...[...records.values()].map((record) => ({ key: record.uuid, name: record.name, record, live: seen.get(record.name) })),
    ...watched.filter(([, live]) => !(live.isLibvirt && records.has(live.name))).map(([key, live]) => ({ key, name: live.name, live })),
  ];
  const tasks = new Map(pool.tasks.filter(isRunning).map((task) => [task.volume, task]));
  return guests.map((guest) => {
    const volumes = (guest.live?.disks ?? []).map((disk) => disk.volume);
    // The hosts and the list of disks learn of a new volume at different times.
    const earlier = volumes.every((volume) => byId.has(volume)) ? [] : lastDisks.get(guest.key) ?? [];
    guest.disks = [...new Set([...guest.record?.disks ?? [], ...volumes, ...earlier].map((id) => byId.get(id)).filter(Boolean))];
    lastDisks.set(guest.key, guest.disks.map((disk) => disk.id));
    guest.lacksDisk = !!guest.record?.disks.some((id) => !byId.has(id) && isMissing(id));
    guest.task = tasks.get(guest.name) ?? guest.disks.find((disk) => disk.task)?.task;
    for (const disk of guest.disks) Object.assign(disk, { guest: guest.name, isWatched: guest.live && guest.live.state !== 'unknown' });
    Object.assign(guest, stateOf(guest));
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

function stateOf({ record, live, task, lacksDisk }) {
  if (record?.unfinished && task) return { state: 'blocked', level: 'care', more: progressOf(task) };
  if (record?.unfinished) return { state: 'blocked', level: 'bad', more: 'repeat its revert or deletion' };
  const problem = live && (!record || record.state === 'running') && standing(live);
  if (problem) return { state: problem.state, level: problem.level, more: problem.why };
  if (lacksDisk && record.state === 'stopped') return { state: 'stopped', level: 'care', more: 'a disk is missing' };
  const state = record?.state ?? 'running', levels = { running: '', stopped: '', saved: '', stopping: 'care', moving: 'care' };
  return { state, level: levels[state] ?? 'bad', more: record?.reason ?? progressOf(task) };
}

function summaryOf(guest) {
  const { name, record, live, disks, state, level } = guest, host = record?.host ?? live?.host ?? '';
  // A guest is only as safe as the disk with the oldest backup.
  const own = disks.filter((disk) => !disk.domain), backups = own.map((disk) => disk.backup).filter(Boolean);
  const backup = backups.sort((a, b) => Date.parse(a.since) - Date.parse(b.since))[0];
  return {
    title: `guest ${name}`, host, size: record?.memoryBytes, used: disks.reduce((sum, disk) => sum + disk.used, 0),
    backup: backup && { ...backup, neverSucceeded: backups.length < own.length || backups.some((one) => one.neverSucceeded) },
    backupNote: own.length < disks.length && (own.length ? 'this domain only' : `see ${disks[0].domain}`),
    rank: ranks[level] ?? (state === 'running' ? 2 : 3), tags: [record?.restart && 'restart', !record && 'not registered'],
    names: [name, host, ...disks.map((disk) => disk.names), ...snapshotNames(guest)].join('\n'),
    uuids: [guest.key, ...disks.flatMap((disk) => disk.uuids ?? [])],
    actions: () => actionsOfGuest(guest),
  };
}

const snapshotNames = (guest) => (snapshots.get(guest.key)?.list ?? []).map(({ name }) => `${guest.name}@${name}`);

function foldOf(guest, isFew, changed) {
  const isFoundBeneath = !!searched() && !`${guest.name}\n${guest.record?.host}`.toLowerCase().includes(searched())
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
  if (!guest.record) return [];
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
