// Adapts the node's messages, which are written for the command line, and checks the names that a user types.
import { Refused } from './node.js';
import { may, pool } from './pool.js';

const uuids = /(?:volume |disk )?'?([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})'?/g;
// The page has its own way to do what these commands do.
export const replaced =
  /(^|')spm (disk|volume|snapshot (list|revert)|task|host (list|maintenance)|domain list|guest (list|info|start|stop|delete))\b/;

const hostOffers = (name, action) => may('admin')
  && [...pool.hosts.values()].some((host) => host.name === name && host.verdict.actions.some((one) => one.name === action));

// Commands that have a button, if has(name) holds for their guest or host.
const buttons = [
  { command: /(run )?'spm guest stop (\S+) --force'/g, has: () => may('operator'), words: '“Stop” and its choice “Cut its power”' },
  { command: /(run )?'spm guest stop (\S+)'/g, has: () => may('operator'), words: '“Stop”' },
  { command: /(run )?'spm guest start (\S+)'( there)?/g, has: () => may('operator'), words: '“Start”' },
  { command: /(run )?'spm host maintenance (\S+) off'/g, has: (host) => hostOffers(host, 'maintenance'), words: '“End maintenance”' },
  { command: /(run )?'spm host forget (\S+)'/g, has: (host) => hostOffers(host, 'forget'), words: '“Forget”' },
  { command: /(run )?'spm host confirm-dead (\S+)'/g, has: (host) => hostOffers(host, 'confirm-dead'), words: '“Confirm dead”' },
];

export const withButtons = (message) => buttons.reduce((text, { command, has, words }) =>
  text.replace(command, (typed, run, name) => (has(name) ? `${run ? 'use ' : ''}${words}` : typed)), message);

function nameOf(uuid) {
  for (const [top, disk] of pool.volumes) {
    if (top === uuid || disk.id === uuid) return disk.alias ? `disk '${disk.alias}'` : 'the disk';
    const snapshot = disk.snapshots?.find((one) => one.uuid === uuid);
    if (snapshot) return `snapshot '${snapshot.name}'`;
  }
  return pool.guests.has(uuid) ? `guest '${pool.guests.get(uuid).name}'` : 'a disk';
}

// A command that stays keeps its UUIDs.
export function plain(message) {
  const [first, ...others] = withButtons(message).split(/(?<=\.) (?=[A-Z'])/);
  const text = [first, ...others.filter((sentence) => !replaced.test(sentence))]
    .map((sentence) => (/'(spm|virsh) /.test(sentence) ? sentence : sentence.replace(uuids, (_, uuid) => nameOf(uuid)))).join(' ');
  return text.charAt(0).toUpperCase() + text.slice(1);
}

// `taken` has the names that things of this kind have already.
export function checkName(name, kind, taken) {
  if (!name) throw new Refused(400, 'Enter a name.');
  if (kind !== 'guest' && name.includes('@')) throw new Refused(400, "Choose a name without '@'.");
  if (taken.includes(name)) throw new Refused(409, `A ${kind} named ${name} exists already. Choose another name.`);
}

export function checkTyped(typed, kind, name) {
  if (typed.normalize() !== name.trim().normalize()) throw new Refused(400, `That is not the name of this ${kind}, ${name}.`);
}

// The local time, because the page shows that everywhere.
export function nameOfNow() {
  const local = new Date(Date.now() - new Date().getTimezoneOffset() * 60000);
  return local.toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-');
}
