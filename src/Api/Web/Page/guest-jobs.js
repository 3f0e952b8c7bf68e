// The actions on guests and their snapshots, with their dialogs.
import { confirm } from './ask.js';
import { allGuests } from './domains.js';
import { date, many } from './format.js';
import { destinations } from './hosts.js';
import { otherUsers } from './jobs.js';
import { offered } from './menu.js';
import { ask, onHost, Refused } from './node.js';
import { may, pool } from './pool.js';
import { whyProtected } from './volumes.js';
import { checkName, checkTyped, nameOfNow } from './words.js';

const pathOf = (guest, route) => `/definitions/${guest.key}/${route}`;

const whyIncomplete = (guest) => guest.lacksDisk && 'One of its disks is in no domain that this host can reach.';

export function actionsOfGuest(guest) {
  const offer = (name, label, run, explanation, why) => offered(guest, name, label, () => run(guest), explanation, why);
  return [
    ...(may('operator') ? [
      offer('start', 'Start', start, 'Have it run', whyIncomplete(guest)),
      offer('stop', 'Stop', stop, 'Shut it down, and keep it off'),
      offer('snapshot', 'Snapshot', takeSnapshot, 'Keep its current state', whyIncomplete(guest)),
    ] : []),
    ...(may('admin') ? [
      offer('clone', 'Clone', clone, 'Copy it to a new guest', whyIncomplete(guest)),
      offer('mark', guest.restart ? 'Restart off' : 'Restart on', mark,
        `${guest.restart ? 'Leave it off' : 'Restart it'} after a crash or a failure of its host`),
      offer('migrate', 'Migrate', migrate, 'Move it to another host while it runs'),
      offer('delete', 'Delete', remove, 'Remove it from the pool'),
    ] : []),
  ];
}

export function actionsOfSnapshot(guest, snapshot) {
  return [
    may('admin') && offered(guest, 'revert', 'Revert', () => revert(guest, snapshot), 'Return the guest to this state',
      snapshot.state === 'incomplete' && 'Some of its disks lack this snapshot.',
      ...guest.disks.filter(({ name }) => snapshot.disks.includes(name)).map(whyProtected)),
    may('operator') && offered(guest, 'delete-snapshot', 'Delete', () => removeSnapshot(guest, snapshot),
      'Remove the snapshot, and keep the guest as it is'),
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
    text: `It keeps ${guest.unregistered ? 'the disks in this domain' : 'the disks, the definition, the UEFI variables and the TPM'}, `
      + 'but not the memory. A running guest keeps running.',
    yes: 'Take snapshot',
    name: { label: 'Name', value: nameOfNow() },
    call: ({ name, run }) => {
      checkName(name, 'snapshot', guest.disks.flatMap((disk) => disk.snapshots.map((snapshot) => snapshot.name)));
      if (!guest.unregistered) return run('POST', pathOf(guest, 'snapshots'), { name });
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
      checkName(name, 'guest', allGuests().filter((one) => !one.unregistered).map((one) => one.name));
      return run('POST', pathOf(guest, 'clones'), { name });
    },
    done: (task) => `Cloned ${guest.name} to ${task.details.guest.name}.`,
  });
}

function mark(guest) {
  const restart = !guest.restart;
  confirm({
    title: `Turn restarts ${restart ? 'on' : 'off'} for ${guest.name}?`,
    text: 'The pool restarts a marked guest after a crash, or on another host if its own fails.',
    yes: restart ? 'Turn on' : 'Turn off',
    call: () => ask('POST', pathOf(guest, 'settings'), { restart }),
    done: () => `Restarts are ${restart ? 'on' : 'off'} for ${guest.name}.`,
  });
}

function migrate(guest) {
  const path = `/definitions/${guest.unregistered ? encodeURIComponent(guest.name) : guest.key}/migration`;
  confirm({
    title: `Migrate ${guest.name}?`,
    text: 'It keeps running while its memory is copied to the other host.',
    yes: 'Migrate',
    choice: destinations(guest.host),
    call: ({ choice, run }) => run('POST', path, { to: choice || undefined }, onHost(guest.unregistered && guest.host)),
    done: (task) => `${guest.name} is running on ${task.details.host}.`,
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
