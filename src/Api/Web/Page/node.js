// Everything that this page asks of its node.
import { urlOf } from './ask.js';

export class Refused extends Error {
  constructor(status, message, reason) { super(message); this.status = status; this.reason = reason; }
}

export async function ask(method, path, body, headers = {}) {
  let response;
  try {
    response = await fetch(urlOf(path), {
      method, redirect: 'manual', headers: body === undefined ? headers : { ...headers, 'Content-Type': 'application/json' }, body: body === undefined ? undefined : JSON.stringify(body),
    });
  } catch {
    throw new Refused(0, 'This node does not answer. It may or may not have received the request.');
  }
  if (response.type === 'opaqueredirect') throw new Refused(307, 'Another host handles this request, and this node does not forward it.');
  if (!response.ok) throw await refusalOf(response);
  return response.status === 204 ? null : response.json();
}

async function refusalOf(response) {
  try {
    const { error, reason } = await response.json();
    return new Refused(response.status, error, reason);
  } catch {
    return new Refused(response.status, `The node returned ${response.status} without a reason.`);
  }
}

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

// Follows the pool for as long as the page is looked at.
//   rows(list)      what changed, [kind, name, value] each; fresh: everything before is void
//   link(isLive)    whether anything is heard
//   refused(words)  a token is needed
export async function follow({ rows, link, refused }) {
  for (let failures = 0; ; failures++) {
    await untilSeen();
    const stop = new AbortController();
    const hidden = leaveWhenHidden(stop);
    // Something comes every 10 s: a line that is dead without a word would look like a quiet pool.
    let watch;
    const heard = () => { clearTimeout(watch); watch = setTimeout(() => stop.abort(), 25000); };
    try {
      heard();
      const response = await fetch(urlOf('/live'), { signal: stop.signal, redirect: 'manual', headers: { Accept: 'text/event-stream' } });
      if (response.status >= 400 && response.status < 500) return refused((await refusalOf(response)).message, response.status);
      if (response.ok) {
        let fresh = true;
        for await (const message of messagesOf(response.body, heard)) {
          failures = 0;
          link(true);
          rows(message, fresh);
          fresh = false;
        }
      }
    } catch {
      // The node ends, the network is gone, or nobody looks.
    } finally {
      clearTimeout(watch);
      hidden();
    }
    link(false);
    await pause(Math.min(5000, 300 * 2 ** Math.min(failures, 5)) * (0.7 + Math.random() * 0.6));
  }
}

async function* messagesOf(body, heard) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    heard();
    text += value;
    if (!value.includes('\n')) continue;
    const whole = text.split('\n\n');
    text = whole.pop();
    for (const message of whole) {
      if (message.startsWith('data: ')) yield JSON.parse(message.slice(6));
    }
  }
}

// Browsers keep six connections to a node: pages that nobody sees must not use them up.
function leaveWhenHidden(stop) {
  let timer;
  const look = () => { clearTimeout(timer); if (document.hidden) timer = setTimeout(() => stop.abort(), 60000); };
  document.addEventListener('visibilitychange', look);
  look();
  return () => { clearTimeout(timer); document.removeEventListener('visibilitychange', look); };
}

function untilSeen() {
  return new Promise((seen) => {
    if (!document.hidden) return seen();
    const look = () => { if (!document.hidden) { document.removeEventListener('visibilitychange', look); seen(); } };
    document.addEventListener('visibilitychange', look);
  });
}
