// The IP addresses that the guests' agents report. They are not in the node's stream, because each reading asks every agent.
import { otherDomains, readFrom } from './domains.js';
import { ask, Refused } from './node.js';

const everyMs = 15000;
let known = new Map(), isFollowing = false;

// Calls changed() after each reading.
export function addressesOf(guest, changed) {
  if (!isFollowing) follow(changed);
  return (guest.verdict.state !== 'stopped' && known.get(`${guest.name}/${guest.host}`)) || [];
}

async function follow(changed) {
  for (isFollowing = true; ; await new Promise((resolve) => setTimeout(resolve, everyMs))) {
    if (document.hidden) continue;
    const lists = await Promise.all([readOwn(), ...otherDomains.map(({ name }) => readOther(name))]);
    known = new Map(lists.flat().filter((run) => run.addresses.length).map((run) => [`${run.name}/${run.host}`, run.addresses]));
    changed();
  }
}

const readOwn = () => ask('GET', '/guest-runs?all=true').catch((refused) => {
  if (!(refused instanceof Refused)) throw refused;
  return [];
});

const readOther = (domain) => readFrom(domain, 'guest-runs?all=true').then((runs) => runs ?? []);
