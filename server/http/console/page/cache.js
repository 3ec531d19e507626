// The Cache page: the miss ratio against memory, hot keys, large keys, prefixes, tags, and what spans partitions.
import {escaped, unescaped} from './bytes.js';
import {LineChart} from './charts.js';
import {ask, button, card, dataIsOff, empty, field, fill, h, input, meter, missingNodes, pending, show, table} from './dom.js';
import * as format from './format.js';
import {keyLink} from './keys.js';
import {call, checked, onKeys, pipeline, session} from './server.js';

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

/** @param {{curve: CurvePoint[], 'miss-ratio': number}} report @param {LineChart} chart */
function missCurve(report, chart) {
  const at = (/** @type {number} */ size) => report.curve.find((point) => point.size === size);
  const [half, now, twice] = [at(0.5), at(1), at(2)];
  chart.element.hidden = !now;
  if (!half || !now || !twice) return [empty('No estimate yet', 'The curve appears when clients have read enough keys.')];
  const memory = (/** @type {number} */ x) => format.size(now.bytes * 2 ** x);
  const label = (/** @type {number} */ x) => x === 0 ? `${memory(x)} (now)` : memory(x);
  chart.draw([{label: 'misses', dots: true, points: report.curve.map((point) => ({x: Math.log2(point.size), y: point['miss-ratio']}))}],
      {min: -3, max: 3, ticks: [-3, -2, -1, 0, 1, 2, 3], format: label, title: label});
  // The curve is an estimate, and its error must not suggest that more memory causes more misses.
  const measured = report['miss-ratio'];
  return [h('p', 'lead', h('b', {}, format.percent(measured)),
      ` of reads miss. With twice the memory, about ${format.percent(Math.min(measured, twice['miss-ratio']))} would miss, ` +
      `and with half of it, ${format.percent(Math.max(measured, half['miss-ratio']))}.`)];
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

/** @param {Prefix[]} rows */
const prefixes = (rows) => rows.length === 0 ? empty('No keys', 'A prefix is the start of a key up to its first colon.') :
  table(['Prefix', '>Keys', '>Size', '>Reads', '>Hits'], rows.map((row) => [
    prefixName(row.prefix), format.count(row.keys), format.size(row.bytes),
    format.compact(row.hits + row.misses), format.percent(row.hits / (row.hits + row.misses))]));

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

/** @param {Bytes} tag @param {HTMLElement} outcome @param {number} database */
function invalidate(tag, outcome, database) {
  const name = input({value: escaped(tag), required: ''});
  ask('Invalidate a tag', [field('Tag', name), h('p', 'muted', `This deletes every key of database ${database} that has the tag.`)],
      'Invalidate', async () => {
        const [deleted] = await pipeline([['CACHE.INVALIDATE', unescaped(name.value)]], {database});
        fill(outcome, h('div', {class: 'notice ok', role: 'status'}, `Invalidated ${format.plural(checked(deleted), 'key')}.`));
      }, 'danger');
}

/**
 * The server keeps no ranking of tags, so this lists those of the reported keys.
 * @param {ReportedKey[]} reported
 * @param {HTMLElement} outcome
 */
async function tags(reported, outcome) {
  const keys = [...new Set(reported.filter((row) => row.db === session.database).map((row) => row.key))];
  /** @type {Map<Bytes, number>} */
  const counts = new Map();
  for (const tag of (await onKeys(...keys.map((key) => ['CACHE.TAGS', key]))).flat()) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  if (counts.size === 0) return empty('No tags found', 'None of the hottest and largest keys has a tag. CACHE.SET and CACHE.TAG add tags.');
  return table(['Tag', '>Hot or large keys', '>'], [...counts].sort((a, b) => b[1] - a[1]).slice(0, 10).map(([tag, number]) =>
    [h('code', 'name', escaped(tag)), format.count(number), button('Invalidate', () => invalidate(tag, outcome, session.database), 'quiet')]));
}

/** @returns {import('./dom.js').Page} */
export function cachePage() {
  const chart = new LineChart('Miss ratio against memory', format.percent);
  const [curve, hot, large, prefix, tagged, across, outcome] = [pending(), pending(), pending(), pending(), pending(), pending(), h('div')];
  const showsData = session.showsData;
  let surveyedMs = -Infinity;
  chart.element.hidden = true;

  async function refresh() {
    const [misses] = await pipeline([['CACHE.REPORT', 'MISSES']]);
    await show(curve, async () => [missingNodes(await namesOf(checked(misses)['missing-nodes'])), ...missCurve(misses, chart)]);
    if (!showsData) return;
    /** @type {ReportedKey[]} */
    const reported = [];
    const top = async (/** @type {string} */ topic) => {
      const {keys} = await call('CACHE.REPORT', topic, 'COUNT', 64);
      reported.push(...keys);
      return keys.slice(0, 10);
    };
    await show(hot, async () => [hotKeys(await top('HOT'))]);
    await show(across, async () => {
      const report = await call('CACHE.REPORT', 'SPANNING');
      return [missingNodes(await namesOf(report['missing-nodes'])), ...spanning(report)];
    });
    if (performance.now() - surveyedMs < SURVEY_MS) return;
    surveyedMs = performance.now();
    await show(large, async () => [largeKeys(await top('LARGE'))]);
    await show(prefix, async () => [prefixes((await call('CACHE.REPORT', 'PREFIXES')).prefixes)]);
    await show(tagged, async () => [await tags(reported, outcome)]);
  }
  const reports = !showsData ? card('Hot keys, large keys, prefixes and tags', null, dataIsOff()) : h('div', 'pairs',
      card('Hot keys', 'about the last minute', hot), card('Large keys', 'from samples', large), card('Prefixes', 'from samples', prefix),
      card('Tags', button('Invalidate a tag…', () => invalidate('', outcome, session.database), 'quiet'), outcome, tagged));
  return {
    content: [card('Miss ratio against memory', 'one copy of each key', curve, chart.element), reports,
      ...showsData ? [card('Across partitions', 'about the last minute', across)] : []],
    refresh,
    close: () => chart.close(),
  };
}
