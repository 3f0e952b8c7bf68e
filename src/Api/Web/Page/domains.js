// On a host with several domains, shows a link to each, with its free space or its problem.
import { chosenDomain } from './ask.js';
import { find, list, make, say } from './dom.js';
import { size } from './format.js';

let isFollowing = false;

// The host's other domains, each with its problems and the reply of its node, if there was one.
export let otherDomains = [];

// Calls changed() after each poll. Stops by itself where there is no gateway, or no valid token.
export async function followDomains(changed) {
  if (isFollowing) return;
  for (isFollowing = true; ; await new Promise((resolve) => setTimeout(resolve, 5000))) {
    try {
      const responses = await Promise.all(['domain', 'health'].map((route) => fetch(`/v1/pool/${route}`)));
      if (!responses.every((response) => response.ok)) break;
      draw(...await Promise.all(responses.map((response) => response.json())));
      changed();
    } catch {
      // The page already shows that the connection is lost.
    }
  }
  isFollowing = false;
  find('domains').hidden = true;
}

function problemsOf({ reply, error }) {
  const text = `the domain could not be checked: ${error}`;
  return reply?.problems ?? [{ code: 'unchecked', severity: 'unknown', title: 'a domain does not respond', text, command: 'spm doctor' }];
}

function draw(replies, verdicts) {
  const domains = replies.map((domain) =>
    ({ ...domain, problems: problemsOf(verdicts.find(({ name }) => name === domain.name) ?? domain) }));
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

// Links to the other domains in which a disk matches all of the words.
export async function searchOtherDomains(words, show) {
  const links = await Promise.all(otherDomains.map(async ({ name }) => {
    const read = (route) => fetch(`/v1/domains/${encodeURIComponent(name)}/${route}`, { signal: AbortSignal.timeout(10000) })
      .then((response) => (response.ok ? response.json() : [])).catch(() => []);
    const [volumes, guests] = await Promise.all([read('volumes?staleSizes=true'), read('definitions')]);
    const textOf = (volume) => [volume.alias, volume.volume, ...volume.activeOn,
      ...guests.filter((guest) => guest.disks.includes(volume.disk)).map((guest) => guest.name)].join('\n').toLowerCase();
    if (!volumes.some((volume) => !volume.guest && words.every((word) => textOf(volume).includes(word)))) return [];
    const link = make('a', '', name);
    link.href = `/?${new URLSearchParams({ domain: name, search: words.join(' ') })}`;
    return [' ', link];
  }));
  show(links.flat());
}
