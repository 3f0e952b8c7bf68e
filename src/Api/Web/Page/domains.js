// On a host with several domains, shows a link to each, with its free space or its problem.
import { chosenDomain } from './ask.js';
import { find, list, make, say } from './dom.js';
import { size } from './format.js';

let isFollowing = false;

// The host's other domains, each with the reply of its node, if there was one.
export let otherDomains = [];

// Stops by itself where there is no gateway, or no valid token.
export async function followDomains() {
  if (isFollowing) return;
  for (isFollowing = true; ; await new Promise((resolve) => setTimeout(resolve, 5000))) {
    try {
      const responses = await Promise.all(['domain', 'status'].map((route) => fetch(`/v1/pool/${route}`)));
      if (!responses.every((response) => response.ok)) break;
      draw(...await Promise.all(responses.map((response) => response.json())));
    } catch {
      // The page already shows that the connection is lost.
    }
  }
  isFollowing = false;
  find('domains').hidden = true;
}

function draw(domains, statuses) {
  find('domains').hidden = false;
  otherDomains = domains.filter(({ name }) => name !== (chosenDomain ?? domains[0].name));
  list(find('domains'), domains, ({ name }) => name, () => make('a', '', make('strong'), make('span')), (link, { name, reply, error }) => {
    const status = statuses.find((one) => one.name === name)?.reply;
    const isDown = !reply || !(status?.leaseMarginSeconds > 0);
    const level = isDown ? 'bad' : ['bad', 'care'].find((wanted) => status.ranked?.some((warning) => warning.level === wanted));
    link.href = `/?domain=${encodeURIComponent(name)}`;
    link.title = error ?? '';
    link.dataset.level = level ?? '';
    link.ariaCurrent = name === (chosenDomain ?? domains[0].name) ? 'page' : null;
    say(link.firstChild, name);
    say(link.lastChild, isDown ? 'not responding'
      : [`${size(reply.space.freeBytes)} free`, reply.space.state === 'closed' && 'closed', level && 'warning'].filter(Boolean).join(', '));
  });
}
