// The Settings page: the settings that can change while the nodes run, with the value of each node.
import {fromText, readable} from './bytes.js';
import {ask, button, card, dataIsOff, done, empty, field, fill, h, input, missingNodes, pending, select, show, table} from './dom.js';
import {Failure, checked, may, pipeline, session} from './server.js';

/** @type {Record<string, string>} */
const COSTS = {
  'maxmemory': 'Below the size of the keys, a cache evicts at once, and a store refuses writes.',
  'maxmemory-process': 'If the keys no longer fit, a cache evicts at once, and a store refuses writes.',
  'maxmemory-policy': 'A policy other than noeviction deletes keys when the memory is full.',
  'appendonly': 'Without the log, a restart can lose writes.',
  'appendfsync': 'With less than always, a power failure can lose acknowledged writes.',
  'http-console': 'With no, you cannot undo this from here.',
  'http-console-data': 'With no, you cannot undo this from here.',
};

/** @param {Bytes} value */
const valueView = (value) => value ? h('code', 'cell', readable(value)) : h('span', 'muted', 'empty');

/** @param {DescribedSetting} setting */
function valuesView({values}) {
  const distinct = [...new Set(Object.values(values))];
  if (distinct.length === 1) return valueView(distinct[0]);
  return h('div', {}, ...Object.entries(values).map(([node, value]) => h('div', {}, h('span', 'muted', readable(node)), valueView(value))));
}

/**
 * A shared setting changes for the whole cluster at once, and the others on one node after another.
 * @param {DescribedSetting} setting
 * @param {Bytes} value
 * @param {Bytes[]} nodes
 */
async function change({name, shared}, value, nodes) {
  if (shared) return checked((await pipeline([['CONFIG', 'SET', name, value]]))[0]);
  for (const [index, node] of nodes.entries()) {
    const [reply] = await pipeline([['CONFIG', 'SETNODE', node, name, value]]);
    if (!(reply instanceof Failure)) continue;
    const before = index > 0 ? ` It has changed on ${nodes.slice(0, index).map(readable).join(', ')}.` : '';
    throw new Failure(`${reply.message}${nodes.length > 1 ? ` (${readable(node)})` : ''}${before}`);
  }
  return undefined;
}

/** @param {DescribedSetting} setting @param {(text: string) => Promise<unknown>} onChanged */
function askForValue(setting, onChanged) {
  const nodes = Object.keys(setting.values);
  const value = input({value: readable(setting.values[nodes[0]] ?? '')});
  const where = select('Node', [['', `All ${nodes.length} nodes that answer`], ...nodes.map((node) => [node, readable(node)])]);
  const choosesNode = !setting.shared && nodes.length > 1;
  const lasting = setting.shared && nodes.length > 1 ? 'It applies to all nodes, and the cluster keeps it.' :
    'A restart undoes it, unless you also put it into the configuration.';
  const cost = COSTS[setting.name];
  ask(`Change ${setting.name}?`, [h('p', 'muted', readable(setting.help)), field('Value', value), choosesNode && field('Where', where),
    h('p', {}, lasting), !!cost && h('div', 'notice warning', cost)], 'Change setting', async () => {
    await change(setting, fromText(value.value), where.value ? [where.value] : nodes);
    await onChanged(`Changed ${setting.name}.`);
  });
}

/** @param {URLSearchParams} parameters @returns {import('./dom.js').Page} */
export function settingsPage(parameters) {
  if (!session.showsData) return {content: [card('Settings', null, dataIsOff('Settings are hidden'))]};
  const [box, outcome] = [pending(), h('div')];
  const filter = input({type: 'search', placeholder: 'Filter by name, topic or description', 'aria-label': 'Filter', value: parameters.get('filter') ?? ''});
  /** @type {any} */
  let reply;
  let mayChange = false;

  /** @param {string} text */
  const onChanged = (text) => refresh().then(() => fill(outcome, done(text)));
  /** @param {DescribedSetting} setting */
  const row = (setting) => [
    h('div', 'wraps setting', h('code', {}, setting.name), mayChange && button('Change', () => askForValue(setting, onChanged), 'quiet'),
        h('div', 'muted', readable(setting.help))),
    valuesView(setting)];
  const draw = () => show(box, () => {
    /** @type {DescribedSetting[]} */
    const all = checked(reply).settings;
    const wanted = filter.value.toLowerCase();
    const rows = [...all.filter((each) => each.name.includes(wanted)),
      ...all.filter((each) => !each.name.includes(wanted) && `${each.topic} ${each.help}`.toLowerCase().includes(wanted))].map(row);
    return [missingNodes(reply['missing-nodes']), rows.length === 0 ? empty('No setting matches') : table(['Setting', 'Value'], rows)];
  });
  filter.addEventListener('input', () => {
    history.replaceState(null, '', `#settings?${new URLSearchParams({filter: filter.value})}`);
    if (reply) draw();
  });
  async function refresh() {
    [mayChange] = await may(['CONFIG', 'SET', 'timeout', '0']);
    [reply] = await pipeline([['CONFIG', 'DESCRIBE']]);
    await draw();
  }
  return {content: [h('div', 'bar search', filter), outcome, card('Settings that can change now', 'passwords are left out', box)], refresh};
}
