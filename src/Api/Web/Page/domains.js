// On a host with several domains, shows a link to each, and reads the guests and disks of the others.
import { find, list, make, say } from './dom.js';
import { size } from './format.js';
import { chosenDomain } from './node.js';
import { pool } from './pool.js';

const disksEveryMs = 30000;
let isFollowing = false, disksReadAt = 0, polledAt = 0, names = [], changed = () => {}, wake;

// The host's other domains, each with its problems and the reply of its node, if there was one.
export let otherDomains = [];

// The registered guests and the disks of each other domain, by its name. While it does not answer, the guests' states are unknown.
const elsewhere = new Map();

// Calls changed() after each poll. Stops by itself where there is no gateway, or no valid token.
export async function followDomains(onChange) {
  changed = onChange;
  if (isFollowing) return;
  for (isFollowing = true; ; await new Promise((resolve) => setTimeout(wake = resolve, 5000))) {
    if (document.hidden && !pool.isLive) continue;
    try {
      const [domains, verdicts] = await Promise.all(['domain', 'health'].map((route) => get(`/v1/pool/${route}`, 20000)));
      if ([401, 403, 404].includes(domains.status)) break;
      draw(await domains.json(), await verdicts.json());
      polledAt = Date.now();
      changed();
      await readOtherDomains(Date.now() - disksReadAt > disksEveryMs);
    } catch {
      doubtDomains();
      changed();
    }
  }
  isFollowing = false;
  find('domains').hidden = true;
}

// A connection to a host that has lost its power stays open for minutes.
const get = (url, limitMs) => fetch(url, { signal: /** @type {any} */ (AbortSignal).timeout(limitMs) });

const unknown = { state: 'unknown', severity: 'unknown', reason: 'its domain does not answer', actions: [] };
const doubted = (guests) => guests.map((guest) => ({ ...guest, verdict: unknown }));

// Unless the last poll is recent, what it has read no longer counts.
export function doubtDomains() {
  if (!names.length || Date.now() - polledAt < 10000) return;
  draw(names.map((name) => ({ name, error: 'no answer has come from this host' })), []);
  for (const known of elsewhere.values()) known.guests = doubted(known.guests);
  wake?.();
}

function problemsOf({ reply, error }) {
  const text = `the domain could not be checked: ${error}`;
  return reply?.problems ?? [{ code: 'unchecked', severity: 'unknown', title: 'a domain could not be checked', text, command: 'spm doctor' }];
}

function draw(replies, verdicts) {
  const domains = replies.map((domain) =>
    ({ ...domain, problems: problemsOf(verdicts.find(({ name }) => name === domain.name) ?? domain) }));
  names = replies.map(({ name }) => name);
  find('domains').hidden = false;
  otherDomains = domains.filter(({ name }) => name !== (chosenDomain ?? domains[0].name));
  list(find('domains'), domains, ({ name }) => name, () => make('a', '', make('strong'), make('span')),
    (link, { name, reply, error, problems }) => {
    const severity = problems.find((problem) => problem.severity !== 'note')?.severity;
    link.href = `/?domain=${encodeURIComponent(name)}`;
    link.title = error ?? '';
    link.dataset.level = !reply || severity === 'critical' ? 'bad' : (severity && 'care') ?? '';
    link.ariaCurrent = name === (chosenDomain ?? domains[0].name) ? 'page' : null;
    say(link.firstChild, name);
    say(link.lastChild, !reply ? 'not responding'
      : [`${size(reply.space.freeBytes)} free`, reply.space.state === 'closed' && 'closed', severity].filter(Boolean).join(', '));
  });
}

// Returns null unless the domain has answered.
export const readFrom = (domain, route) => get(`/v1/domains/${encodeURIComponent(domain)}/${route}`, 15000)
  .then((response) => (response.ok ? response.json() : null)).catch(() => null);

export async function readOtherDomains(withDisks) {
  if (withDisks) disksReadAt = Date.now();
  await Promise.all(otherDomains.map(async ({ name, reply }) => {
    const read = (route) => reply && readFrom(name, route);
    const [guests, volumes] = await Promise.all([read('definitions?all=true'), withDisks && read('volumes?staleSizes=true')]);
    const known = elsewhere.get(name) ?? { guests: [], disks: [] };
    elsewhere.set(name, { guests: guests?.map((guest) => ({ verdict: unknown, ...guest })) ?? doubted(known.guests),
      disks: volumes ? disksOf(volumes, name) : known.disks });
  }));
  changed();
}

function disksOf(volumes, domain) {
  const below = new Map(volumes.filter(({ role }) => role === 'internal').map((one) => [one.volume, one]));
  return volumes.filter(({ part }) => part === 'top' || part === 'template').map((top) => {
    const layers = new Set([top]);
    // A set visits what is added meanwhile, and ends a cycle.
    for (const layer of layers) if (below.has(layer.parent)) layers.add(below.get(layer.parent));
    const used = [...layers].reduce((sum, layer) => sum + layer.allocatedBytes, 0);
    return { domain, id: top.disk, name: top.alias ?? '', size: top.virtualSizeBytes, used, depth: layers.size, protected: top.protected };
  });
}

export const disksElsewhere = () => [...elsewhere.values()].flatMap(({ disks }) => disks);

// The guests of all domains. To this domain, one that has only disks here seems not to be registered.
export function allGuests() {
  const far = [...elsewhere.values()].flatMap(({ guests }) => guests);
  const others = far.filter((guest) => !guest.unregistered);
  // A guest whose disks are all in other domains than its record is watched only there.
  const halted = new Map([...far, ...pool.guests.values()]
    .filter(({ unregistered, verdict }) => unregistered && ['paused', 'panicked', 'interrupted'].includes(verdict.state))
    .map(({ name, host, verdict }) => [`${name} ${host}`, verdict]));
  const row = (guest, key) => {
    const seen = guest.verdict.state === 'running' && halted.get(`${guest.name} ${guest.host}`);
    return { ...guest, key, verdict: seen ? { ...seen, actions: guest.verdict.actions } : guest.verdict };
  };
  const names = new Set(others.map(({ name }) => name));
  const own = [...pool.guests].filter(([, guest]) => !(guest.unregistered && names.has(guest.name)));
  return [...others.filter(({ uuid }) => !pool.guests.has(uuid)).map((guest) => row(guest, guest.uuid)),
    ...own.map(([key, guest]) => row(guest, key))];
}

export function linkTo(domain, search) {
  const link = make('a', '', domain);
  link.href = `/?${new URLSearchParams({ domain, search })}`;
  return link;
}
