// The pages Slow log and Clients, for all nodes.
import {escaped, readable} from './bytes.js';
import {card, dataIsOff, empty, h, input, missingNodes, pending, show, table} from './dom.js';
import * as format from './format.js';
import {checked, pipeline, session} from './server.js';

/** @returns {import('./dom.js').Page} */
export function slowLogPage() {
  if (!session.showsData) return {content: [card('Slow commands', null, dataIsOff())]};
  const box = pending();
  /** @param {SlowCommand} entry */
  const row = (entry) => [format.moment(entry['time-ms']), format.nanoseconds(1000 * entry['duration-us']),
    h('span', 'cell', entry.args.map(escaped).join(' ')), escaped(`${entry.client} ${entry['client-name']}`), readable(entry.node)];
  async function refresh() {
    const [log] = await pipeline([['OVERVIEW', 'SLOWLOG']]);
    await show(box, () => [missingNodes(checked(log)['missing-nodes']), log.entries.length === 0 ?
      empty('No slow commands', 'Commands that take longer than ', h('code', {}, 'slowlog-log-slower-than'), ' appear here.') :
      table(['Time', '>Duration', 'Command', 'Client', 'Node'], log.entries.map(row))]);
  }
  return {content: [card('Slow commands', 'the newest 100 of all nodes', box)], refresh};
}

/** @returns {import('./dom.js').Page} */
export function clientsPage() {
  const [box, total] = [pending(), h('span')];
  const filter = input({type: 'search', placeholder: 'Filter by address, name, user or command', 'aria-label': 'Filter'});
  /** @type {any} */
  let reply;

  /** @param {Record<string, Bytes>} client */
  function row(client) {
    const cells = [client.addr, client.name, client.user, client.cmd.replace('|', ' '), client.node].map(escaped);
    if (!cells.join(' ').toLowerCase().includes(filter.value.toLowerCase())) return [];
    return [[...cells, client.db, format.seconds(Number(client.age)), format.seconds(Number(client.idle)), format.size(Number(client['tot-mem']))]];
  }
  const draw = () => show(box, () => {
    const rows = checked(reply).clients.flatMap(row);
    total.textContent = `${format.count(rows.length)} of ${format.count(reply.total)} shown`;
    return [missingNodes(reply['missing-nodes']), rows.length === 0 ? empty('No client matches') :
      table(['Address', 'Name', 'User', 'Last command', 'Node', '>Database', '>Age', '>Idle', '>Memory'], rows)];
  });
  filter.addEventListener('input', () => reply && draw());
  async function refresh() {
    [reply] = await pipeline([['OVERVIEW', 'CLIENTS', 'COUNT', 500]]);
    await draw();
  }
  return {content: [h('div', 'bar search', filter), card('Connections', total, box)], refresh};
}
