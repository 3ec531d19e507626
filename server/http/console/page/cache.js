// The Cache page: the miss ratio against memory, tiering, hot keys, large keys, prefixes, tags, and what spans partitions.
import {escaped} from './bytes.js';
import {LineChart} from './charts.js';
import {card, dataIsOff, empty, fill, h, meter, missingNodes, pending, show, table, tile, update} from './dom.js';
import * as format from './format.js';
import {keyLink} from './keys.js';
import {call, checked, Failure, pipeline, session} from './server.js';
import {tagsCard} from './tags.js';

// The reports on large keys and prefixes inspect thousands of keys on each node.
const SURVEY_MS = 60000;

/**
 * CACHE.REPORT lists nodes by id, and the other pages show names. A user who may not read the names gets the ids.
 * @param {Bytes[]} ids
 */
async function namesOf(ids) {
  /** @type {ClusterNode[]} */
  const nodes = ids.length === 0 ? [] : (await pipeline([['OVERVIEW', 'STATUS', 'BRIEF']]))[0].nodes ?? [];
  return ids.map((id) => nodes.find((node) => node.id === id)?.name ?? id);
}

const unknown = () => empty('Not known', 'A node does not answer, or a partition has no leader.');

/**
 * Only leaders count their keys, so a report without all of them must not look like the whole.
 * @param {Report} report
 * @param {unknown[]} rows
 * @param {() => import('./dom.js').Child[]} render
 */
async function asFarAsKnown(report, rows, render) {
  if (report.complete) return render();
  if (rows.length === 0) return [unknown()];
  return [missingNodes(await namesOf(report['missing-nodes'])) || h('div', 'notice warning', 'This is incomplete, because a partition has no leader.'), ...render()];
}

/** @param {Survey} report */
const isSampled = (report) => report['sampled-keys'] < report['total-keys'];

/** @param {Survey} report @param {string} caveat */
const basisOf = (report, caveat) => isSampled(report) && h('footer', {}, h('span', 'muted',
    `From a sample of ${format.count(report['sampled-keys'])} of the ${format.count(report['total-keys'])} keys, and the large keys that the nodes have noticed. ${caveat}`));

/** @typedef {(now: string, twice: string, half: string, what: string) => import('./dom.js').Child[]} Sentence */

/** @type {Sentence} */
const missesByMemory = (now, twice, half, what) =>
  [h('b', {}, now), ` of reads miss. With twice the ${what}, about ${twice} would miss, and with half of it, ${half}.`];

/** @type {Sentence} */
const missesByDisk = (now, twice, half) => [
  h('b', {}, now), ` of reads miss. With disk for twice the data, about ${twice} would miss, and with half of it, ${half}. ` +
  'Keys and small values still need memory.'];

/** @type {Sentence} */
const diskReadsByMemory = (now, twice, half, what) =>
  ['About ', h('b', {}, now), ` of reads go to disk. With twice the ${what}, about ${twice} would, and with half of it, ${half}.`];

/**
 * A card with a curve of CACHE.REPORT.
 * @template {string} Ratio
 * @param {string} title
 * @param {Ratio} ratio The field of the report.
 * @param {string} series
 * @param {Sentence} sentence
 */
function curveCard(title, ratio, series, sentence) {
  const chart = new LineChart(title, format.percent);
  const [text, basis] = [pending(), h('span')];
  chart.element.hidden = true;

  /** @param {Curve<Ratio>} report */
  function draw(report) {
    const {limit} = report;
    const curve = limit?.curve ?? report.curve;
    fill(basis, limit ? `${limit.setting} of each node` : 'the size of one copy of the keys');
    const at = (/** @type {number} */ size) => curve.find((point) => point.size === size);
    const [half, now, twice] = [at(0.5), at(1), at(2)];
    chart.element.hidden = !now;
    if (!half || !now || !twice) {
      return report.complete ? empty('No estimate yet', 'The curve appears when clients have read enough keys.') : unknown();
    }
    const bytes = (/** @type {number} */ x) => format.size(now.bytes * 2 ** x);
    const label = (/** @type {number} */ x) => x === 0 ? `${bytes(x)} (now)` : bytes(x);
    chart.draw([{label: series, dots: true, points: curve.map((point) => ({x: Math.log2(point.size), y: point[ratio]}))}],
        {min: -3, max: 3, ticks: [-3, -2, -1, 0, 1, 2, 3], format: label, title: label});
    // The curve is an estimate, and its error must not suggest that more room does harm.
    const present = report[ratio];
    const mayCompress = !!limit?.['may-begin-compressing'] && half[ratio] > present;
    return h('p', 'lead', ...sentence(
        format.percent(present), format.percent(Math.min(present, twice[ratio])), format.percent(Math.max(present, half[ratio])),
        limit?.setting ?? 'room for keys'), mayCompress && ' Compression would then begin, and may leave fewer misses.');
  }
  return {
    element: card(title, basis, text, chart.element),
    show: (/** @type {Curve<Ratio>} */ report) => show(text, async () => [missingNodes(await namesOf(checked(report)['missing-nodes'])), draw(report)]),
    close: () => chart.close(),
  };
}

/** @param {Bytes} text @returns {Info} */
const parseInfo = (text) => Object.fromEntries(text.split('\r\n').map((line) => line.split(':')));

/**
 * Returns null without tiering, and a Failure if the server refuses a command.
 * @returns {Promise<{info: Info, disk: Curve<'disk-ratio'>, nodes: Record<string, number?>[]} | Failure | null>}
 */
async function readTiering() {
  const [section] = await pipeline([['INFO', 'tiering']]);
  if (section instanceof Failure) return section;
  if ((parseInfo(section).tiering_mode ?? 'no') === 'no') return null;
  const replies = await pipeline([['INFO', 'memory'], ['CACHE.REPORT', 'DISK'], ['OVERVIEW', 'STATUS', 'BRIEF']]);
  return replies.slice(0, 2).find((reply) => reply instanceof Failure) ??
    {info: parseInfo(section + replies[0]), disk: replies[1], nodes: replies[2].nodes ?? []};
}

/** @param {Info} info @param {Record<string, number?>[]} nodes */
function tieringTiles(info, nodes) {
  const figure = (/** @type {string} */ name) => Number(info[name]);
  const sum = (/** @type {string} */ name) => nodes.reduce((total, node) => total + (node[name] ?? 0), 0);
  const onDisk = sum('disk-hits');
  const inMemory = Math.max(sum('hits') - onDisk, 0);
  const reads = inMemory + onDisk + sum('misses');
  const hits = (/** @type {string} */ label, /** @type {number} */ number) =>
    tile(label, format.percent(number / reads), `${format.compact(number)} of ${format.compact(reads)} reads`);
  return [
    ...nodes.length ? [hits('Hits in memory', inMemory), hits('Hits on disk', onDisk)] : [],
    tile('Data in memory', format.size(figure('used_memory_dataset')), 'keys and values on this node'),
    tile('Data only on disk', format.size(figure('tiering_cold_bytes')),
        `files take ${format.size(figure('tiering_disk_bytes'))} of ${format.size(figure('tiering_max_disk'))}`)];
}

/** The top of the page: the curves, and with tiering the figures of this node. */
function sizing() {
  const byMemory = curveCard('Miss ratio against memory', 'miss-ratio', 'misses', missesByMemory);
  const byDisk = curveCard('Miss ratio against all data', 'miss-ratio', 'misses', missesByDisk);
  const diskReads = curveCard('Reads from disk against memory', 'disk-ratio', 'from disk', diskReadsByMemory);
  const tiles = h('div', 'tiles');
  const curves = h('div', 'pairs curves', byMemory.element);
  let isDenied = false;  // Each denial is an entry in ACL LOG, so the page asks only once.

  async function refresh() {
    const [misses] = await pipeline([['CACHE.REPORT', 'MISSES']]);
    const reply = isDenied || misses instanceof Failure ? null : await readTiering();
    isDenied ||= reply instanceof Failure && reply.message.startsWith('NOPERM');
    const tiering = reply instanceof Failure ? null : reply;
    update(tiles, ...tiering ? tieringTiles(tiering.info, tiering.nodes) : []);
    // With `followers`, leaders keep their values in memory, so memory still decides what misses.
    const disk = tiering?.info.tiering_mode === 'yes' ? tiering.disk : null;
    const cards = disk ? [diskReads.element, byDisk.element] : [byMemory.element];
    if (curves.firstChild !== cards[0]) fill(curves, ...cards);
    await (disk ? Promise.all([diskReads.show(disk), byDisk.show(misses)]) : byMemory.show(misses));
  }
  return {content: [tiles, curves], refresh, close: () => [byMemory, byDisk, diskReads].forEach((each) => each.close())};
}

/** @param {ReportedKey[]} keys */
const hotKeys = (keys) => keys.length === 0 ? empty('No requests yet', 'The keys with the most requests appear here.') :
  table(['Key', '>Per second', '>Share', ''], keys.map((row) => [
    keyLink(row.key, row.db), row['per-second'] < 1 ? '< 1' : format.count(row['per-second']),
    row.share < 0.001 ? '< 0.1%' : format.percent(row.share), meter(row.share / keys[0].share)]));

/** @param {ReportedKey[]} keys */
const largeKeys = (keys) => keys.length === 0 ? empty('No keys', 'The keys that take the most memory appear here.') :
  table(['Key', '>Size', ''], keys.map((row) => [keyLink(row.key, row.db), format.size(row.bytes), meter(row.bytes / keys[0].bytes)]));

/** @param {Bytes} prefix */
const prefixName = (prefix) => prefix ? h('code', 'name', escaped(prefix)) : h('span', 'muted', 'no prefix');

/** @param {Prefix[]} rows @param {string} about Marks an estimate. @param {boolean} isComplete */
const prefixes = (rows, about, isComplete) => rows.length === 0 ? empty('No keys', 'A prefix is the start of a key up to its first colon.') :
  table(['Prefix', '>Keys', '>Size', '>Reads', '>Hits'], rows.map((row) => [
    prefixName(row.prefix), ...row.keys === 0 && !isComplete ? ['?', '?'] : [about + format.count(row.keys), about + format.size(row.bytes)],
    format.compact(row.hits + row.misses), format.percent(row.hits / (row.hits + row.misses))]));

/** @param {CompressionReport} report */
const compression = (report) => report.prefixes.length === 0 ? [empty('No keys', 'The gain of each prefix appears here.')] : [
  h('p', 'lead', report.compression ? 'Compression is on. Values that are still plain count with an estimate.' : 'Compression is off. These sizes are estimates.'),
  table(['Prefix', '>Plain', '>Compressed', '>Saved'], report.prefixes.map((row) => [
    prefixName(row.prefix), format.size(row['plain-bytes']), format.size(row['compressed-bytes']),
    format.percent(Math.max(1 - row['compressed-bytes'] / row['plain-bytes'], 0))]))];

/** @param {SpanningCost} row */
const spanningCost = (row) => [
  row['per-second'] < 1 ? '< 1' : format.count(row['per-second']), format.compact(row['mean-steps']),
  row['mean-ms'] < 1 ? '< 1 ms' : format.nanoseconds(1e6 * row['mean-ms']), format.percent(row.share), meter(row.share)];

/**
 * A digest is shown whole, because SCRIPT SHOW needs all of it.
 * @param {Bytes} name
 */
const scriptName = (name) => h('code', name.length > 40 ? 'name' : {}, escaped(name));

/** @param {Spanning} report */
function spanning({scripts, prefixes}) {
  if (scripts.length + prefixes.length === 0)
    return [empty('Nothing spans partitions', 'Scripts and transactions that lock keys of several partitions appear here.')];
  const costs = ['>Per second', '>Steps each', '>Time each', '>Share of steps', ''];
  return [
    h('p', 'lead', 'A step is a request to a partition. Keys with the same hash tag share a partition, and need no steps.'),
    ...scripts.length === 0 ? [] :
      [table(['Script or function', ...costs], scripts.map((row) => [scriptName(row.script), ...spanningCost(row)]))],
    ...prefixes.length === 0 ? [] : [table(['Prefix', ...costs], prefixes.map((row) => [prefixName(row.prefix), ...spanningCost(row)]))]];
}

/** @param {Spanning} report */
const keptTogether = ({together = []}) => together.length === 0 ? [] :
  [table(['Keys kept together', 'State'], together.map((row) => [prefixName(row.pattern), row.state]))];

/** @returns {import('./dom.js').Page} */
export function cachePage() {
  const head = sizing();
  const [hot, large, prefix, across, gain] = [pending(), pending(), pending(), pending(), pending()];
  const tags = tagsCard();
  const showsData = session.showsData;
  let [surveyedMs, isComplete] = [-Infinity, true];

  async function refresh() {
    await head.refresh();
    if (!showsData) return;
    /** @param {HTMLElement} box @param {string} topic @param {(report: any) => import('./dom.js').Child[]} render */
    const report = (box, topic, render) => show(box, async () => {
      const reply = await call('CACHE.REPORT', topic);
      isComplete &&= !!reply.complete;
      return asFarAsKnown(reply, reply.keys ?? reply.prefixes, () => render(reply));
    });
    const wasComplete = isComplete;
    isComplete = true;
    await report(hot, 'HOT', ({keys}) => [hotKeys(keys)]);
    await show(across, async () => {
      const reply = await call('CACHE.REPORT', 'SPANNING');
      return [missingNodes(await namesOf(reply['missing-nodes'])), ...spanning(reply), ...keptTogether(reply)];
    });
    if (performance.now() - surveyedMs < SURVEY_MS && isComplete === wasComplete) return;
    const isFirst = surveyedMs === -Infinity;
    surveyedMs = performance.now();
    await report(large, 'LARGE', (reply) => [largeKeys(reply.keys), basisOf(reply, 'Others may be missing.')]);
    await report(prefix, 'PREFIXES', (reply) => [prefixes(reply.prefixes, isSampled(reply) ? '≈ ' : '', Boolean(reply.complete)), basisOf(reply, 'A rare prefix may be missing.')]);
    await report(gain, 'COMPRESSION', compression);
    if (isFirst) await tags.count();
  }
  const reports = !showsData ? card('Hot keys, large keys, prefixes and tags', null, dataIsOff()) : h('div', 'pairs',
      card('Hot keys', 'lower bounds, from samples of the last minute', hot), card('Large keys', null, large), card('Prefixes', 'reads from samples', prefix),
      tags.element);
  return {
    content: [...head.content, reports,
      ...showsData ? [card('Compression', 'from samples', gain), card('Across partitions', 'about the last minute', across)] : []],
    refresh,
    close: head.close,
  };
}
