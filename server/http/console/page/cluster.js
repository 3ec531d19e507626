// The Cluster page: nodes by zone, the map of the partitions, and recent events.
import {readable} from './bytes.js';
import {badge, button, card, done, empty, facts, fill, h, meter, pending, problem, show, table} from './dom.js';
import * as format from './format.js';
import {rememberNodes} from './lifeline.js';
import {nodeActions, rightsOnNodes} from './node_actions.js';
import {verdict} from './overview.js';
import {checked, pipeline} from './server.js';

const ROWS_PER_PAGE = 64;
const SLOTS = 16384;
/** @type {Record<string, string>} */
const TONES = {
  'up': 'ok', 'ok': 'ok', 'down': 'critical', 'silent': 'critical', 'no-leader': 'critical', 'under-replicated': 'warning',
  'loading': 'warning', 'stopping': 'warning', 'leader': 'leader', 'joining': 'info',
};

/** @param {number | null} index */
const swatchOf = (index) => index === null ? 'leaderless' : `series-${index % 6}`;

/** @param {ClusterNode} node @param {number} index @param {Status} status @param {import('./dom.js').Child[]} actions */
function nodeCard(node, index, status, actions) {
  const [data, limit, heard] = [node['data-bytes'], node['data-limit-bytes'], node['last-heard-ms']];
  const figures = [['Leads', format.count(node.leaders)], ['Replicas', format.count(node.replicas)]];
  if (heard !== null) figures.push(['Last heard', format.moment(heard)]);
  if (node['uptime-s'] !== null) {
    figures.push(['Commands', `${format.compact(node['commands-per-second'])}/s`], ['Clients', format.count(node.clients)],
        ['Memory', format.size(node['memory-bytes'])], ['Data', format.size(data) + (limit ? ` of ${format.size(limit)}, ${format.percent((data ?? 0) / limit)}` : '')],
        ['Disk free', format.size(node['disk-free-bytes'])], ['Uptime', format.seconds(node['uptime-s'])],
        ['Event loop', `${node['event-loop-busy-percent']}% busy`]);
    if (node['io-threads']) figures.push(['I/O threads', `${node['io-threads']}, ${node['io-threads-busy-percent']}% busy`]);
  }
  if (node.version) figures.push(['Version', readable(node.version)]);
  return h('article', `card node ${node.health}`,
      h('header', {}, h('h3', {class: `swatch ${swatchOf(index)}`, title: node.id}, readable(node.name)),
          h('div', 'aside', status.nodes.length > 1 && h('a', {href: `#overview?${new URLSearchParams({node: node.name})}`}, 'Charts'),
              index === status.cluster.self && badge('this node'),
              status.cluster.view === 'one-redis' && status.partitions[0]?.leader === index && badge('master', 'info'),
              node.membership !== 'active' && badge(node.membership, 'info'), node.unfit && badge(node.unfit, 'warning'),
              badge(node.health, TONES[node.health]))),
      facts(figures),
      data !== null && limit !== null && meter(data / limit), actions.length > 0 && h('footer', {}, ...actions));
}

/** @param {Status} status @param {(index: number) => import('./dom.js').Child[]} actionsOf */
function zones(status, actionsOf) {
  const names = [...new Set(status.nodes.map((node) => node.zone))].sort();
  return h('div', 'zones', ...names.map((zone) => h('section', 'zone',
      h('h2', {}, zone ? `Zone ${readable(zone)}` : names.length > 1 ? 'No zone' : 'Nodes'),
      h('div', 'nodes', ...status.nodes.map((node, i) => node.zone === zone && nodeCard(node, i, status, actionsOf(i)))))));
}

/**
 * All slots from left to right, in the colours of their leaders.
 * @param {Status} status
 */
function slotStrip({partitions, nodes}) {
  const parts = partitions.flatMap((partition) => partition.slots.map(([first, last]) => {
    const leader = partition.leader === null ? 'no leader' : `led by ${readable(nodes[partition.leader].name)}`;
    const part = h('span', {
      class: `${swatchOf(partition.leader)} ${partition.moving || partition['slot-move'] ? 'moving' : ''}`,
      title: `Partition ${partition.id}: slots ${first}–${last}, ${leader}`,
    }, last - first > SLOTS / 40 && String(partition.id));
    part.style.left = `${100 * first / SLOTS}%`;
    part.style.width = `${100 * (last - first + 1) / SLOTS}%`;
    return part;
  }));
  return h('div', {class: 'strip', role: 'img', 'aria-label': 'The slots, coloured by their leader'}, ...parts);
}

/** @param {Partition} partition @param {ClusterNode[]} nodes */
function partitionRow(partition, nodes) {
  const move = partition['slot-move'];
  const cells = nodes.map((_, index) => {
    const replica = partition.replicas.find((each) => each.node === index);
    if (!replica) return '';
    return h('span', {}, badge(replica.state, TONES[replica.state]), !!replica.lag && h('span', 'muted', ` lag ${format.count(replica.lag)}`));
  });
  const slots = partition.slots.map(([first, last]) => `${first}–${last}`);
  // A partition without slots holds no keys, so its missing replicas are no cause for alarm.
  const state = slots.length === 0 ? badge('no slots') : badge(partition.state.replace('no-', 'no '), TONES[partition.state]);
  return [
    String(partition.id),
    h('span', {}, state, partition.moving > 0 && badge('moving', 'info'),
        move && badge(`${move.kind} ${move.from} → ${move.to}`, 'info')),
    ...cells, slots.length > 2 ? `${slots.length} ranges` : slots.join(', '), format.count(partition.keys), format.size(partition.bytes),
  ];
}

/** @param {Status['cluster']['rebalancing']} work */
function rebalancing(work) {
  const [replicas, moves] = [work['replicas-to-move'], work['slot-moves']];
  const parts = [replicas > 0 && `${format.plural(replicas, 'replica')} to move`, moves > 0 && `${format.plural(moves, 'move')} of slots under way`];
  return work.active > 0 && h('div', 'notice info',
      `Rebalancing: ${parts.filter(Boolean).join(', and ') || 'under way'}.${work.waiting ? ` Waiting: ${readable(work.waiting)}.` : ''}`);
}

/** @param {ClusterEvent[]} events */
function eventList(events) {
  if (events.length === 0) return empty('No events yet', 'Elections, moves and nodes that come and go appear here.');
  return table(['Time', 'Kind', 'Event'], events.map((event) => [format.moment(event['time-ms']),
    badge(event.kind.replace('-', ' '), event.severity === 'info' ? '' : event.severity), h('span', 'wraps', readable(event.text))]));
}

/** @returns {import('./dom.js').Page} */
export function clusterPage() {
  const [head, map, events] = [pending(), pending(), pending()];
  const outcome = h('div');
  /** @type {import('./node_actions.js').Events} */
  const onAction = {onDone: (text) => refresh().then(() => fill(outcome, done(text))), onRefused: (error) => fill(outcome, problem(error))};
  let page = 0;

  /**
   * Partitions that need attention come first.
   * @param {Status} status
   */
  function partitionMap(status) {
    const isCalm = (/** @type {Partition} */ each) => Number(each.state === 'ok' && !each.moving && !each['slot-move']);
    const sorted = [...status.partitions].sort((a, b) => isCalm(a) - isCalm(b) || a.id - b.id);
    const pages = Math.ceil(sorted.length / ROWS_PER_PAGE);
    if (pages === 0) return [empty('No partitions yet', 'They appear when the cluster has formed.')];
    page = (page + pages) % pages;
    /** @param {number} step @returns {() => void} */
    const turn = (step) => () => {
      page += step;
      show(map, () => partitionMap(status));
    };
    const rows = sorted.slice(page * ROWS_PER_PAGE, (page + 1) * ROWS_PER_PAGE).map((each) => partitionRow(each, status.nodes));
    return [
      rebalancing(status.cluster.rebalancing), slotStrip(status),
      table(['Partition', 'State', ...status.nodes.map((node) => readable(node.name)), 'Slots', '>Keys', '>Size'], rows),
      pages > 1 && h('footer', {}, h('span', 'muted', `Page ${page + 1} of ${pages}`), button('Previous', turn(-1)), button('Next', turn(1))),
    ];
  }

  async function refresh() {
    const [status, recent] = await pipeline([['OVERVIEW', 'STATUS'], ['OVERVIEW', 'EVENTS', 'COUNT', 50]]);
    const rights = await rightsOnNodes();
    await show(head, () => {
      rememberNodes(checked(status));
      return [verdict(status, false), zones(status, (index) => nodeActions(index, status, rights, onAction))];
    });
    await show(map, () => partitionMap(checked(status)));
    await show(events, () => [eventList(checked(recent))]);
  }
  return {content: [outcome, head, card('Partitions', 'slots coloured by leader', map), card('Recent events', null, events)], refresh};
}
