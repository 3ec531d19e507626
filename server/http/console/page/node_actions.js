// What an operator can do to a node from the Cluster page. The server makes the checks, as for loomcache-admin.
import {readable} from './bytes.js';
import {ask, button, h} from './dom.js';
import * as format from './format.js';
import {call, may} from './server.js';

/** @typedef {{handOver: boolean, drain: boolean, undrain: boolean}} Rights */
/** @typedef {{onDone: (text: string) => Promise<unknown>, onRefused: (error: unknown) => void}} Events */

/** @returns {Promise<Rights>} */
export async function rightsOnNodes() {
  const [handOver, drain, undrain] = await may(['CLUSTER', 'HANDOVER', '-'], ['CLUSTER', 'DRAIN', '-', 'NOWAIT'], ['CLUSTER', 'UNDRAIN', '-']);
  return {handOver, drain, undrain};
}

/** @param {ClusterNode} node @param {ClusterNode} master @param {Events} events */
function makeMaster(node, master, {onDone}) {
  const name = readable(node.name);
  ask(`Make ${name} the master?`, [h('p', {}, `${readable(master.name)} hands over. No data moves and no write is lost, but writes wait for a moment.`)],
      'Make master', () => call('CLUSTER', 'HANDOVER', master.id, 'PARTITION', 0, 'TO', node.id).then(() => onDone(`${name} is the master.`)));
}

/** @param {ClusterNode} node @param {Events} events */
function moveLeaders(node, {onDone}) {
  const name = readable(node.name);
  ask(`Move the leaders off ${name}?`, [h('p', {}, 'No data moves and no write is lost, but writes wait for a moment. Leaders may return after ten minutes.')],
      'Move leaders', async () => onDone(`${name} has handed over ${format.plural(await call('CLUSTER', 'HANDOVER', node.id), 'partition')}.`));
}

/** @param {ClusterNode} node @param {Events} events */
async function drain(node, {onDone}) {
  const question = readable(await call('OVERVIEW', 'QUESTION', 'DRAIN', node.id));
  ask('Drain a node', [h('p', {}, question), h('p', 'muted', 'It stays a member, and holds no replicas until you undrain it.')], 'Drain node',
      () => call('CLUSTER', 'DRAIN', node.id, 'NOWAIT').then(() => onDone(`Draining ${readable(node.name)}.`)), 'danger');
}

/** @param {ClusterNode} node @param {Events} events */
async function undrain(node, {onDone}) {
  await call('CLUSTER', 'UNDRAIN', node.id);
  await onDone(`${readable(node.name)} may hold replicas again.`);
}

/**
 * The buttons that apply to the node, and that the user may press.
 * @param {number} index
 * @param {Status} status
 * @param {Rights} rights
 * @param {Events} events
 */
export function nodeActions(index, {cluster, nodes, partitions}, rights, events) {
  if (cluster.mode === 'single') return [];
  const [node, first] = [nodes[index], partitions[0]];
  const hasMaster = cluster.view === 'one-redis' || partitions.length === 1;
  const master = hasMaster && first && first.leader !== null ? nodes[first.leader] : null;
  const follows = first?.replicas.some((each) => each.node === index && each.state === 'follower');
  const isDrained = node.membership.startsWith('drain');
  return [
    rights.handOver && master && follows && button('Make master', () => makeMaster(node, master, events), 'quiet'),
    rights.handOver && node.leaders > 0 && button('Move leaders', () => moveLeaders(node, events), 'quiet'),
    rights.drain && node.membership === 'active' && button('Drain', () => drain(node, events).catch(events.onRefused), 'quiet'),
    rights.undrain && isDrained && button('Undrain', () => undrain(node, events).catch(events.onRefused), 'quiet'),
  ].filter((each) => each instanceof HTMLElement);
}
