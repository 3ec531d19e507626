// A view for each type of server/families/. tests/system/console/test_data.py fails if one is missing.
import {unescaped} from './bytes.js';
import {PAGE, pairsOf} from './collections.js';
import {badge, empty, facts, form, h, input, meter, pager, show, showLatest, table} from './dom.js';
import {cellView, collectionView} from './elements.js';
import * as format from './format.js';
import {jsonView} from './json_tree.js';
import {Cut, onKeys} from './server.js';

const QUANTILES = [0, 0.01, 0.1, 0.25, 0.5, 0.75, 0.9, 0.99, 0.999, 1];

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {{starts: (string | null)[], branches: import('./json_tree.js').Branches}} ViewState What outlasts a reload. */
/** @typedef {(key: Bytes, state: ViewState, reload: () => Promise<unknown>) => Promise<Child[]>} View */

/** @param {import('./server.js').Command} command */
const read = async (...command) => (await onKeys(command))[0];

/**
 * @param {Record<string, Bytes | number | null>} info The reply to a command such as BF.INFO.
 * @param {Record<string, string>} labels By the name of the item.
 */
const figures = (info, labels) => facts(Object.entries(labels).map(([name, label]) => {
  const value = info[name];
  return [label, typeof value === 'string' ? value : format.decimal(value)];
}));

/** @param {Child[]} children */
const sentence = (...children) => h('p', 'lead', ...children);

/**
 * A question to the value.
 * @param {string} label
 * @param {string} verb
 * @param {(typed: Bytes) => Promise<Child[]>} answer
 * @param {Child[]} initial
 */
function lookup(label, verb, answer, ...initial) {
  const typed = input({placeholder: label, 'aria-label': label});
  const result = h('div', {role: 'status'}, ...initial);
  return h('div', 'lookup', form('bar search', () => showLatest(result, () => answer(unescaped(typed.value))), typed, h('button', {}, verb)), result);
}

const keepsNoItems = () => h('p', 'lead muted', 'This type does not keep its items, so they cannot be listed.');

/** @param {string} command @param {Bytes} key */
const membership = (command, key) => lookup('Item', 'Check', async (item) =>
  [sentence(cellView(item), await read(command, key, item) ? ' is probably in the filter.' : ' is not in the filter.')], keepsNoItems());

/** @type {View} */
const bloomView = async (key) => [
  figures(await read('BF.INFO', key), {'Number of items inserted': 'Items', 'Capacity': 'Capacity', 'Number of filters': 'Tables', 'Expansion rate': 'Expansion'}),
  membership('BF.EXISTS', key)];

/** @type {View} */
const cuckooView = async (key) => [
  figures(await read('CF.INFO', key), {
    'Number of items inserted': 'Items', 'Number of items deleted': 'Deleted', 'Number of buckets': 'Buckets', 'Bucket size': 'Bucket size',
    'Number of filters': 'Tables', 'Expansion rate': 'Expansion', 'Max iterations': 'Iterations',
  }),
  membership('CF.EXISTS', key)];

/** @type {View} */
const countMinView = async (key) => [
  figures(await read('CMS.INFO', key), {count: 'Total count', width: 'Width', depth: 'Depth'}),
  lookup('Item', 'Count', async (item) =>
    [sentence(cellView(item), ` was counted at most ${format.plural((await read('CMS.QUERY', key, item))[0], 'time')}.`)], keepsNoItems())];

/** @type {View} */
async function topKView(key) {
  const [info, flat] = await onKeys(['TOPK.INFO', key], ['TOPK.LIST', key, 'WITHCOUNT']);
  const items = pairsOf(flat);
  const list = h('div');
  /** @param {number} first @returns {Promise<void>} */
  const go = (first) => show(list, () => items.length === 0 ? [empty('No items yet')] : [
    table(['Item', '>Count', ''], items.slice(first, first + PAGE).map(([item, count]) =>
      [cellView(item), format.count(Number(count)), meter(Number(count) / flat[1])])),
    items.length > PAGE && h('footer', {}, ...pager({first, size: PAGE, total: items.length}, go))]);
  await go(0);
  return [figures(info, {k: 'k', width: 'Width', depth: 'Depth', decay: 'Decay'}), lookup('Item', 'Count', async (item) =>
    [sentence(cellView(item), ` was counted about ${format.plural((await read('TOPK.COUNT', key, item))[0], 'time')}.`)]), list];
}

/** @type {View} */
async function digestView(key) {
  const [info, values] = await onKeys(['TDIGEST.INFO', key], ['TDIGEST.QUANTILE', key, ...QUANTILES]);
  const head = figures(info, {'Observations': 'Observations', 'Compression': 'Compression', 'Merged nodes': 'Centroids'});
  if (info.Observations === 0) return [head, empty('No observations yet')];
  const rank = lookup('Value', 'Rank', async (value) =>
    [sentence(`About ${format.percent((await read('TDIGEST.CDF', key, value.trim()))[0])} of the observations are below `, cellView(value), '.')]);
  return [head, rank, table(['Quantile', '>Value', ''], QUANTILES.map((quantile, i) => [
    ['Minimum', 'Maximum'][quantile] ?? format.percent(quantile), format.decimal(values[i]), meter((values[i] - values[0]) / (values.at(-1) - values[0]))]))];
}

/** @type {import('./collections.js').Elements} */
const VECTORS = {
  noun: 'element', columns: ['Element', 'Attributes'],
  async read(key, from) {
    /** @type {(Bytes | Cut)[]} */
    const names = await read('VRANGE', key, from ?? '-', '+', PAGE + 1);
    const shown = names.slice(0, PAGE);
    const whole = shown.filter((name) => !(name instanceof Cut));
    const attributes = await onKeys(...whole.map((name) => ['VGETATTR', key, String(name)]));
    return {rows: shown.map((name) => [name, attributes[whole.indexOf(name)] ?? '']), next: names.length > PAGE ? `[${names[PAGE]}` : null};
  },
  remove: (key, [name]) => onKeys(['VREM', key, name]),
};

/** @param {Bytes} key @param {Bytes} name */
async function similarElements(key, name) {
  /** @type {number[] | null} */
  const vector = await read('VEMB', key, name);
  if (!vector) return [sentence(cellView(name), ' is not in the set.')];
  /** @type {[Bytes, number][]} */
  const similar = Object.entries(await read('VSIM', key, 'ELE', name, 'WITHSCORES'));
  return [sentence(h('span', 'muted', 'Vector '), cellView(`[${vector.map((component) => Number(component.toPrecision(6))).join(', ')}]`)),
    table(['Similar element', '>Score', ''], similar.sort((a, b) => b[1] - a[1]).map(([other, score]) => [cellView(other), score.toFixed(4), meter(score)]))];
}

/** @type {View} */
const vectorsView = async (key, {starts}, reload) => [
  figures(await read('VINFO', key), {'size': 'Elements', 'vector-dim': 'Dimensions', 'quant-type': 'Quantization', 'hnsw-m': 'M'}),
  lookup('Element', 'Find similar', (name) => similarElements(key, name)), await collectionView(key, VECTORS, starts, reload)];

/**
 * FT.SUGGET weighs the stored score by the length of the match, and gives 2^31 to a text that equals the prefix.
 * @param {number} score
 */
const matchScore = (score) => score === 2 ** 31 ? 'exact' : format.decimal(score);

/** @type {View} */
async function suggestionsView(key) {
  /** @param {Bytes} prefix */
  async function suggest(prefix) {
    const flat = await read('FT.SUGGET', key, prefix, 'WITHSCORES', 'WITHPAYLOADS', 'MAX', PAGE) ?? [];
    const rows = Array.from({length: flat.length / 3}, (_, i) =>
      [cellView(flat[3 * i]), cellView(flat[3 * i + 2] ?? ''), matchScore(Number(flat[3 * i + 1]))]);
    return [rows.length === 0 ? empty('No suggestion has this prefix') : table(['Best suggestions', 'Payload', '>Match score'], rows)];
  }
  return [facts([['Suggestions', format.count(await read('FT.SUGLEN', key))]]), lookup('Prefix', 'Suggest', suggest, ...await suggest(''))];
}

/** @type {Record<string, {label: string, view: View}>} By the reply of TYPE. */
export const FAMILIES = {
  'ReJSON-RL': {label: 'JSON', view: jsonView},
  'vectorset': {label: 'vector set', view: vectorsView},
  'MBbloom--': {label: 'Bloom filter', view: bloomView},
  'MBbloomCF': {label: 'cuckoo filter', view: cuckooView},
  'CMSk-TYPE': {label: 'count-min sketch', view: countMinView},
  'TopK-TYPE': {label: 'top-k', view: topKView},
  'TDIS-TYPE': {label: 't-digest', view: digestView},
  'trietype0': {label: 'suggestions', view: suggestionsView},
};

/** @param {string} kind The reply of TYPE. */
export const typeBadge = (kind) => badge(FAMILIES[kind]?.label ?? kind, `type-${kind}`);
