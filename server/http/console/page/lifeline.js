// Notices within seconds that the console's own node has stopped answering, and knows the consoles of the other nodes.
import {readable} from './bytes.js';
import {h} from './dom.js';
import * as format from './format.js';

const CHECK_MS = 2000;
const PATIENCE_MS = 3000;

/** @type {ClusterNode[]} */
let others = [];
let scheme = 'http';  // Of the own node's port. A proxy in front of it may use the other one.

/** @param {Status} status */
export function rememberNodes({nodes, cluster}) {
  scheme = cluster['http-tls'] ? 'https' : 'http';
  // A node that is down reports no port.
  const before = (/** @type {ClusterNode} */ node) => others.find((each) => each.id === node.id) ?? node;
  others = nodes.filter((_, index) => index !== cluster.self).map((node) => node['http-port'] ? node : before(node))
      .filter((node) => node['http-port'] && (node.hostname ?? node.host));
}

export function forgetNodes() {
  others = [];
}

/** @param {ClusterNode} node */
function consoleLink(node) {
  const host = readable(node.hostname ?? node.host ?? '');
  const url = new URL(`/${location.hash}`, `${scheme}://localhost`);
  url.hostname = host.includes(':') ? `[${host}]` : host;
  url.port = String(node['http-port']);
  return h('a', {href: url.href}, readable(node.name));
}

/** @param {number} answeredMs */
export function silenceNotice(answeredMs) {
  const links = others.flatMap((node, i) => [i > 0 && ', ', consoleLink(node)]);
  return h('div', {class: 'notice critical', role: 'alert'},
      `This node does not answer. All below is from ${format.clock(answeredMs)} or earlier.`,
      links.length > 0 && ' Open the console of another node: ', ...links);
}

/**
 * A page's own requests may wait for other nodes, or for the user. So this asks for a file instead.
 * @param {(silentSinceMs: number | null) => void} onChange It gets null when the node answers again.
 */
export async function watchOwnNode(onChange) {
  let [answeredMs, isSilent] = [Date.now(), false];
  for (;;) {
    await new Promise((resume) => setTimeout(resume, CHECK_MS));
    if (document.hidden) continue;
    const abort = new AbortController();
    setTimeout(() => abort.abort(), PATIENCE_MS);
    const answers = await fetch('console/icon.svg', {cache: 'no-store', signal: abort.signal})
        .then(async (response) => Boolean(await response.blob()) && response.status < 500).catch(() => false);
    if (answers) answeredMs = Date.now();
    if (isSilent === answers) onChange(answers ? null : answeredMs);
    isSilent = !answers;
  }
}
