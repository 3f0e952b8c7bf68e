// The actions on guests and their snapshots, with their dialogs.
import { confirm } from './ask.js';
import { allRecords } from './domains.js';
import { date, many } from './format.js';
import { otherUsers } from './jobs.js';
import { action } from './menu.js';
import { ask, onHost, Refused } from './node.js';
import { isLocal, may, pool, whyNoSpm, whyOffline } from './pool.js';
import { progressOf, whyHeld, whyProtected } from './volumes.js';
import { checkName, checkTyped, nameOfNow } from './words.js';

const pathOf = (guest, route) => `/definitions/${guest.key}/${route}`;
const runs = ({ record }) => !record || ['running', 'stopping'].includes(record.state);
const shellWord = (text) => (/^[\w.@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

const whyUnregistered = (guest) => whyOffline() || (!guest.record && 'It is not registered in the pool.');
const whyRunning = (guest) => runs(guest) && `It is running on ${guest.host}. Stop it first.`;
const whyBlocked = ({ record }) => ['moving', 'damaged'].includes(record?.state)
  && (record.unfinished ? 'Its revert or deletion is not complete.' : `Its record is ${record.state}.`);
const whyLost = (guest) => guest.disks.map(whyHeld).find(Boolean);
const whyBusy = (guest) => whyNoSpm() || whyLost(guest) || (guest.task && `A task is running on it: ${progressOf(guest.task)}.`);
const whyIncomplete = (guest) => guest.lacksDisk && 'One of its disks is in no domain that this host can reach.';

const whyNoHost = () => ![...pool.hosts.values()].some((host) => host.load?.hasLibvirt && !host.maintenance)
  && 'No host with libvirt is in service.';

export function actionsOfGuest(guest) {
  if (!may('operator') || isLocal()) return [];
  const unknown = whyUnregistered(guest), isMarked = guest.record?.restart;
  const isOff = ['stopped', 'saved'].includes(guest.record?.state) && guest.record.wanted !== 'running';
  const stuck = whyBusy(guest) || whyBlocked(guest) || whyIncomplete(guest);
  const lost = guest.state === 'unknown' && 'Its host does not answer.';
  return [
    guest.record && !runs(guest) && action('Start', () => start(guest), 'Start it on its host, or on the one with most free memory',
      unknown, whyBlocked(guest), whyLost(guest), whyIncomplete(guest), whyNoHost()),
    !isOff && action('Stop', () => stop(guest), 'Shut it down, and keep it off', unknown, whyBlocked(guest)),
    action('Snapshot', () => takeSnapshot(guest), 'Keep its current state', lost, stuck,
      !guest.record && !guest.disks.length && 'It has no disk in this domain.'),
    ...(may('admin') ? [
      action('Clone', () => clone(guest), 'Copy it to a new guest', unknown, stuck, whyRunning(guest)),
      action(isMarked ? 'Restart off' : 'Restart on', () => mark(guest),
        `${isMarked ? 'Leave it off' : 'Restart it'} after a crash or a failure of its host`, unknown, whyBlocked(guest)),
      action('Migrate', () => showMigration(guest), 'Show the command', unknown, !runs(guest) && 'It is not running.'),
      action('Delete', () => remove(guest), 'Remove it from the pool', unknown, whyBusy(guest), whyRunning(guest)),
    ] : []),
  ];
}

export function actionsOfSnapshot(guest, snapshot) {
  if (!may('operator')) return [];
  return [
    may('admin') && action('Revert', () => revert(guest, snapshot), 'Return the guest to this state', whyBusy(guest), whyRunning(guest),
      snapshot.state === 'incomplete' && 'Some of its disks lack this snapshot.',
      ...guest.disks.filter(({ name }) => snapshot.disks.includes(name)).map(whyProtected)),
    action('Delete', () => removeSnapshot(guest, snapshot), 'Remove the snapshot, and keep the guest as it is', whyBusy(guest),
      whyBlocked(guest)),
  ];
}

function start(guest) {
  const hosts = [...pool.hosts.values()].filter((host) => host.load?.hasLibvirt).map(({ name }) => [name, name]);
  confirm({
    title: `Start ${guest.name}?`,
    text: 'Unless you name a host, it starts on its last one or, if that cannot run it, on the one with most free memory.',
    yes: 'Start',
    choice: { label: 'Host', options: [['', 'any'], ...hosts] },
    call: ({ choice }) => ask('POST', pathOf(guest, 'start'), choice ? {} : { anywhere: true }, onHost(choice)),
    done: (reply) => `${guest.name} is running on ${reply.host}.`,
  });
}

function stop(guest) {
  confirm({
    title: `Stop ${guest.name}?`,
    text: 'It stays off until it is started again. A shutdown can take two minutes. Cutting the power loses its unsaved work.',
    yes: 'Stop',
    waits: 'Waiting for it to stop. If you close this dialog, “Stop” can cut its power, and “Start” cancels the stop.',
    choice: { label: 'How', options: [['', 'Shut it down'], ['force', 'Cut its power']] },
    call: ({ choice }) => ask('POST', pathOf(guest, 'stop'), { force: !!choice }),
    done: () => `Stopped ${guest.name}.`,
  });
}

function takeSnapshot(guest) {
  const [first, ...others] = guest.disks.map((disk) => disk.id);
  confirm({
    title: `Take a snapshot of guest ${guest.name}`,
    text: `It keeps ${guest.record ? 'the disks, the definition, the UEFI variables and the TPM' : 'the disks in this domain'}, but not `
      + 'the memory. A running guest keeps running.',
    yes: 'Take snapshot',
    name: { label: 'Name', value: nameOfNow() },
    call: ({ name, run }) => {
      checkName(name, 'snapshot', guest.disks.flatMap((disk) => disk.snapshots.map((snapshot) => snapshot.name)));
      if (guest.record) return run('POST', pathOf(guest, 'snapshots'), { name });
      return run('POST', `/disks/${first}/snapshots`, { name, with: others });
    },
    done: () => `Took a snapshot of ${guest.name}.`,
  });
}

function clone(guest) {
  confirm({
    title: `Clone guest ${guest.name}`,
    text: 'The clone has copies of the disks, new MAC addresses and an empty TPM. It stays off until you start it.',
    yes: 'Clone',
    name: { label: 'Name', value: `${guest.name}-copy` },
    call: ({ name, run }) => {
      checkName(name, 'guest', allRecords().map((record) => record.name));
      return run('POST', pathOf(guest, 'clones'), { name });
    },
    done: (task) => `Cloned ${guest.name} to ${task.details.guest.name}.`,
  });
}

function mark(guest) {
  const restart = !guest.record.restart;
  confirm({
    title: `Turn restarts ${restart ? 'on' : 'off'} for ${guest.name}?`,
    text: 'The pool restarts a marked guest after a crash, or on another host if its own fails.',
    yes: restart ? 'Turn on' : 'Turn off',
    call: () => ask('POST', pathOf(guest, 'settings'), { restart }),
    done: () => `Restarts are ${restart ? 'on' : 'off'} for ${guest.name}.`,
  });
}

function showMigration(guest) {
  confirm({
    title: `Migrate ${guest.name}`,
    text: 'A migration needs your SSH login to the hosts. Run this as root on any of them, and add --to HOST to choose the host:',
    code: `spm guest migrate ${guest.name.startsWith('-') ? guest.key : shellWord(guest.name)}`,
  });
}

async function remove(guest) {
  const users = await otherUsers(guest.disks.filter((disk) => !disk.domain), guest.name);
  const isKept = guest.disks.map(whyProtected).find(Boolean), names = guest.disks.map((disk) => disk.name).join(', ');
  const options = [['', 'Keep them in the pool'], ...(isKept ? [] : [['delete', `Delete ${names || 'them'}`]])];
  confirm({
    title: `Delete guest ${guest.name}?`,
    text: `This permanently removes the guest from all hosts. It has ${many(guest.disks.length, 'disk')}. ${isKept || users} `
      + 'Type its name to confirm.',
    yes: 'Delete guest',
    danger: true,
    name: { label: 'Name', value: '' },
    choice: { label: 'Disks', options },
    call: ({ name, choice, run }) => {
      checkTyped(name, 'guest', guest.name);
      return run('POST', pathOf(guest, 'deletion'), { disks: !!choice, confirmed: guest.disks.map((disk) => disk.id) });
    },
    done: () => `Deleted ${guest.name}.`,
  });
}

// A later snapshot may have taken the name while the dialog was open.
async function nameOf(guest, { name, taken }) {
  if ((await ask('GET', pathOf(guest, 'snapshots'))).some((one) => one.name === name && one.taken === taken)) return name;
  throw new Refused(409, `This snapshot ${name} has been deleted or replaced. Nothing was changed.`);
}

function revert(guest, snapshot) {
  confirm({
    title: `Revert guest ${guest.name} to ${snapshot.name}?`,
    text: `All changes to it and to ${snapshot.disks.join(', ')} after ${date(snapshot.taken)} are lost, and so are newer snapshots. `
      + "Type the guest's name to confirm.",
    yes: 'Revert guest',
    danger: true,
    name: { label: 'Guest', value: '' },
    call: async ({ name, run }) => {
      checkTyped(name, 'guest', guest.name);
      return run('POST', pathOf(guest, 'revert'), { snapshot: await nameOf(guest, snapshot) });
    },
    done: () => `Reverted ${guest.name} to ${snapshot.name}.`,
  });
}

function removeSnapshot(guest, snapshot) {
  confirm({
    title: `Delete snapshot ${snapshot.name}?`,
    text: `${guest.name} stays as it is, but can no longer be reverted to this snapshot.`,
    yes: 'Delete snapshot',
    danger: true,
    call: async ({ run }) => run('POST', pathOf(guest, 'snapshot-deletion'), { snapshot: await nameOf(guest, snapshot) }),
    done: () => `Deleted snapshot ${snapshot.name}.`,
  });
}
