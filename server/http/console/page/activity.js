// The pages that say who does what, for all nodes: Slow log, Clients, Users and Audit trail.
import {escaped, fromText, readable} from './bytes.js';
import {ask, badge, button, card, dataIsOff, done, empty, facts, fill, h, input, meter, missingNodes, pending, problem, show, table} from './dom.js';
import * as format from './format.js';
import {Failure, call, checked, may, pipeline, session} from './server.js';

const ROWS_MAX = 500;
const TYPING_MS = 250;
const RATE_HEADINGS = ['>Busy', '', '>Commands/s', '>In/s', '>Out/s'];

/** @returns {import('./dom.js').Page} */
export function slowLogPage() {
  if (!session.showsData) return {content: [card('Slow commands', null, dataIsOff())]};
  const box = pending();
  /** @param {SlowCommand} entry */
  const row = (entry) => [format.moment(entry['time-ms']), format.nanoseconds(1000 * entry['duration-us']),
    h('span', 'cell', entry.args.map(escaped).join(' ')), escaped(entry.user ?? '') || '–',
    escaped(`${entry.client} ${entry['client-name']}`), readable(entry.node)];
  async function refresh() {
    const [log] = await pipeline([['OVERVIEW', 'SLOWLOG']]);
    await show(box, () => [missingNodes(checked(log)['missing-nodes']), log.entries.length === 0 ?
      empty('No slow commands', 'Commands that take longer than ', h('code', {}, 'slowlog-log-slower-than'), ' appear here.') :
      table(['Time', '>Duration', 'Command', 'User', 'Client', 'Node'], log.entries.map(row))]);
  }
  return {content: [card('Slow commands', 'the newest 100 of all nodes', box)], refresh};
}

/**
 * A list of OVERVIEW with a filter, which the nodes apply to all their rows.
 * @param {{page: string, parameters: URLSearchParams, subcommand: string, placeholder: string}} options
 * @param {(reply: any) => import('./dom.js').Child[] | Promise<import('./dom.js').Child[]>} render
 */
function filteredList({page, parameters, subcommand, placeholder}, render) {
  const box = pending();
  const filter = input({type: 'search', placeholder, 'aria-label': 'Filter', maxlength: '64', value: parameters.get('filter') ?? ''});
  let [requests, timer] = [0, 0];

  async function refresh() {
    const request = ++requests;
    const [reply] = await pipeline([['OVERVIEW', subcommand, 'COUNT', ROWS_MAX, 'MATCH', fromText(filter.value)]]);
    if (request === requests) await show(box, async () => [missingNodes(checked(reply)['missing-nodes']), ...await render(reply)]);
  }
  filter.addEventListener('input', () => {
    history.replaceState(null, '', `#${page}?${new URLSearchParams({filter: filter.value})}`);
    clearTimeout(timer);
    timer = setTimeout(() => refresh().catch((error) => fill(box, problem(error))), TYPING_MS);
  });
  return {bar: h('div', 'bar search', filter), box, refresh, close: () => clearTimeout(timer)};
}

/** @param {Rates} rates @param {Rates} busiest */
const rateCells = (rates, busiest) => [
  format.percent(rates['usec-per-second'] / 1e6), meter(rates['usec-per-second'] / busiest['usec-per-second']),
  format.compact(rates['commands-per-second']), format.size(rates['input-bytes-per-second']), format.size(rates['output-bytes-per-second'])];

/** @param {URLSearchParams} parameters @returns {import('./dom.js').Page} */
export function clientsPage(parameters) {
  const [total, outcome] = [h('span'), h('div')];

  /** @param {Client} client */
  function close(client) {
    const summary = facts([['Address', escaped(client.addr)], ['Name', escaped(client.name) || '–'], ['User', escaped(client.user)], ['Node', readable(client.node)]]);
    ask('Close this client?', [summary, h('p', 'muted', 'It gets no replies to the commands that it has sent. Most clients connect again at once.')], 'Close client', async () => {
      if (await call('CLIENT', 'CLOSE', client.node, client.id) === 0) throw new Failure('The client has left already.');
      fill(outcome, done(`Closed the client at ${escaped(client.addr)}.`));
      await list.refresh();
    }, 'danger');
  }

  const list = filteredList({page: 'clients', parameters, subcommand: 'CLIENTS', placeholder: 'Filter by address, name, user, command or node'}, async (reply) => {
    /** @type {Client[]} */
    const clients = reply.clients;
    const matching = reply.matching < reply.total ? `${format.count(reply.matching)} of ${format.count(reply.total)} match` : format.count(reply.total);
    total.textContent = matching + (clients.length < reply.matching ? `; the busiest ${format.count(clients.length)} are shown` : '');
    if (clients.length === 0) return [empty('No client matches')];
    const [mayClose] = await may(['CLIENT', 'CLOSE', clients[0].node, clients[0].id]);
    return [table(['Address', 'Name', 'User', ...RATE_HEADINGS, 'Last command', 'Node', '>Database', '>Age', '>Idle', '>Memory'], clients.map((client) => [
      h('span', {}, escaped(client.addr), mayClose && button('Close', () => close(client), 'quiet')), escaped(client.name), escaped(client.user),
      ...rateCells(client, clients[0]), client.cmd === 'NULL' ? '' : escaped(client.cmd.replace('|', ' ')), readable(client.node), client.db,
      format.seconds(Number(client.age)), format.seconds(Number(client.idle)), format.size(Number(client['tot-mem']))]))];
  });
  return {content: [list.bar, outcome, card('Connections, the busiest first', total, list.box)], refresh: list.refresh, close: list.close};
}

/** @returns {import('./dom.js').Page} */
export function usersPage() {
  const box = pending();
  /** @param {Bytes | null} user */
  const name = (user) => user === null ? h('span', 'muted', 'other users') :
    h('a', {href: `#clients?${new URLSearchParams({filter: readable(user)})}`}, escaped(user));
  async function refresh() {
    const [reply] = await pipeline([['OVERVIEW', 'USERS']]);
    await show(box, () => {
      /** @type {UserLoad[]} */
      const users = checked(reply).users;
      return [missingNodes(reply['missing-nodes']), table(
          ['User', '>Clients', ...RATE_HEADINGS, '>Errors/s', '>Commands', '>Time', '>Errors', '>Closed connections'],
          users.map((each) => [name(each.user), format.count(each.connections), ...rateCells(each, users[0]), format.compact(each['errors-per-second']),
            format.compact(each.commands), format.nanoseconds(1000 * each.usec), format.compact(each.errors), format.compact(each['closed-connections'])]))];
    });
  }
  const note = h('footer', {}, h('span', 'muted', 'Busy is the share of one core. Totals count since each node started, or since CONFIG RESETSTAT.'));
  return {content: [card('Load by user', 'rates of the last five seconds', box, note)], refresh};
}

/** @param {AuditEntry} entry */
const auditRow = (entry) => [
  format.moment(entry['time-ms']),
  h('span', 'cell', readable(entry.command),
      entry.count > 1 && h('span', 'muted', ` (${format.count(entry.count)} times, until ${format.clock(entry['last-time-ms'])})`)),
  entry.user === null ? h('span', 'muted', 'unknown') : escaped(entry.user),
  badge(readable(entry.outcome), entry.outcome === 'ok' ? 'ok' : entry.outcome === 'unknown' ? 'warning' : 'critical'),
  escaped(`${entry.client ?? ''} ${entry['client-name'] ?? ''}`.trim()) || '–', String(entry.db), readable(entry.node ?? '') || '–'];

/** @param {URLSearchParams} parameters @returns {import('./dom.js').Page} */
export function auditPage(parameters) {
  const list = filteredList({page: 'audit', parameters, subcommand: 'AUDIT', placeholder: 'Filter by command, user, outcome, client or node'}, ({entries}) => [
    entries.length === 0 ? empty('No entries', 'Destructive and administrative commands appear here, and refused logins.') :
      table(['Time', 'Command', 'User', 'Outcome', 'Client', '>Database', 'Node'], entries.map(auditRow))]);
  const aside = `the newest ${ROWS_MAX} that match${session.showsData ? '' : ', without their arguments'}`;
  return {content: [list.bar, card('Commands and refused logins', aside, list.box)], refresh: list.refresh, close: list.close};
}
