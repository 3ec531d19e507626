// The Overview page: the verdict, the main figures, and charts of the last hour for all nodes or for one.
import {readable} from './bytes.js';
import {LineChart} from './charts.js';
import {badge, card, fill, h, missingNodes, pending, problem, select, show, tile} from './dom.js';
import * as format from './format.js';
import {rememberNodes} from './lifeline.js';
import {checked, pipeline} from './server.js';

const HOUR_MS = 3600000;

/** @typedef {(sample: Sample, seconds: number) => number | null} Reading */
/** @type {{title: string, format: format.Format, scale?: {max?: number, binary?: boolean}, lines: Record<string, Reading>}[]} */
const CHARTS = [
  {title: 'Commands', format: format.compact, lines: {'per second': (s, seconds) => s.commands / seconds}},
  {title: 'Latency', format: format.nanoseconds, lines: {p99: (s) => s['p99-ns'], p50: (s) => s['p50-ns']}},
  {title: 'Hits', format: format.percent, scale: {max: 1}, lines: {'of reads': (s) => s.hits + s.misses ? s.hits / (s.hits + s.misses) : null}},
  {
    title: 'Memory', format: format.size, scale: {binary: true},
    lines: {resident: (s) => s['memory-bytes'], data: (s) => s['data-bytes'], limit: (s) => s['data-limit-bytes']},
  },
  {title: 'Evictions', format: format.compact, lines: {'per second': (s, seconds) => s.evictions / seconds}},
  {title: 'Clients', format: format.compact, lines: {connected: (s) => s.clients}},
];

/**
 * The sentence that says whether all is well, and the findings that it leaves out.
 * @param {Status} status
 */
export function verdict(status, withFindings = true) {
  const others = withFindings ? status.findings.slice(status.verdict === 'ok' ? 0 : 1) : [];
  return h('section', `verdict ${status.verdict}`,
      h('p', 'sentence', h('span', {class: 'sign', role: 'img', 'aria-label': status.verdict}, status.verdict === 'ok' ? '✓' : '!'),
          readable(status.summary)),
      others.length > 0 && h('ul', {}, ...others.map((finding) => h('li', {}, badge(finding.severity, finding.severity),
          h('span', {}, `${readable(finding.text)} `, h('span', 'muted', readable(finding.remedy)))))));
}

/**
 * The fullest node is the first to evict or to refuse writes.
 * @param {ClusterNode[]} nodes
 */
function fullnessTile(nodes) {
  const share = (/** @type {ClusterNode} */ node) => (node['data-bytes'] ?? 0) / (node['data-limit-bytes'] ?? NaN);
  const [fullest] = nodes.filter((node) => node['data-limit-bytes']).sort((a, b) => share(b) - share(a));
  if (!fullest) return tile('Memory full', '–', 'no limit is set');
  return tile('Memory full', format.percent(share(fullest)),
      `${format.size(fullest['data-bytes'])} of ${format.size(fullest['data-limit-bytes'])}${nodes.length > 1 ? ' on the fullest node' : ''}`);
}

/** @param {Sample[]} samples @param {number} intervalMs */
function hitTile(samples, intervalMs) {
  const sum = (/** @type {'hits' | 'misses'} */ name) => samples.reduce((total, sample) => total + sample[name], 0);
  const reads = sum('hits') + sum('misses');
  return tile('Hit rate', format.percent(sum('hits') / reads), `of ${format.compact(reads)} reads in ${format.seconds(samples.length * intervalMs / 1000)}`);
}

/** @param {Status} status @param {HTMLElement} hits */
function tiles({cluster, nodes, findings, 'time-ms': now}, hits) {
  const isPartial = findings.some((finding) => finding.code === 'no-leader');
  const versions = [...new Set(nodes.flatMap((node) => node.version ? [readable(node.version)] : []))];
  const copies = cluster['replication-factor'];
  return h('div', 'tiles',
      tile('Nodes up', `${nodes.filter((node) => node.health === 'up').length} of ${nodes.length}`,
          `version ${versions.join(', ')}${cluster.mode === 'single' ? '' : `, protocol ${cluster['protocol-version']}`}`),
      tile('Partitions', format.count(cluster.partitions), cluster.mode === 'single' ? 'single server' : `${format.plural(copies, 'replica')} each`),
      tile('Keys', format.count(cluster.keys),
          isPartial ? 'as far as known without a leader' : `${format.size(cluster['data-bytes'])} ${cluster.mode === 'single' ? 'of data' : 'in one copy'}`),
      fullnessTile(nodes), hits,
      cluster.standby ? standbyTile(cluster.standby, now) : backupTile(cluster, now));
}

/** @param {NonNullable<Status['cluster']['standby']>} standby @param {number} now */
function standbyTile({state, 'until-ms': until}, now) {
  const lag = until === 0 ? 'No copy' : `${format.seconds(Math.max(now - until, 0) / 1000)} behind`;
  return tile('Standby', lag, state);
}

/** @param {Status['cluster']} cluster @param {number} now */
function backupTile({'last-backup': backup, 'continuous-backups': continuous}, now) {
  const ago = (/** @type {number} */ time) => `${format.seconds(Math.max(now - time, 0) / 1000)} ago`;
  if (continuous.length > 0) return tile('Last backup', ago(Math.max(...continuous.map((each) => each['until-ms']))), 'continuous');
  return backup ? tile('Last backup', ago(backup['time-ms']), format.size(backup.bytes)) : tile('Last backup', 'None', 'none is recorded');
}

/** @param {number} min @param {number} max @returns {import('./charts.js').Axis} */
function timeAxis(min, max) {
  const step = 1000 * ([15, 30, 60, 120, 300].find((seconds) => (max - min) / 1000 / seconds <= (seconds < 60 ? 3 : 5)) ?? 900);
  const ticks = [];
  for (let tick = Math.ceil(min / step) * step; tick <= max; tick += step) ticks.push(tick);
  return {min, max, ticks, title: format.clock, format: (ms) => format.clock(ms).slice(0, step < 60000 ? 8 : 5)};
}

/**
 * A missing sample breaks the line.
 * @param {Sample[]} samples
 * @param {number} intervalMs
 * @param {Reading} read
 */
function pointsOf(samples, intervalMs, read) {
  return samples.flatMap((sample, i) => {
    const point = {x: sample['time-ms'], y: read(sample, intervalMs / 1000)};
    return i > 0 && point.x - samples[i - 1]['time-ms'] > intervalMs ? [{x: point.x - intervalMs, y: null}, point] : [point];
  });
}

/**
 * Replacing the options would close an open menu, so they change only with the names.
 * @param {HTMLSelectElement} menu
 * @param {Bytes[]} names
 * @param {Bytes} chosen Empty for all nodes.
 */
function offerNodes(menu, names, chosen) {
  const values = [...new Set(['', ...names, chosen])];
  menu.hidden = names.length < 2 && !chosen;
  if (values.join() === [...menu.options].map((option) => option.value).join()) return;
  fill(menu, ...values.map((value) => h('option', {value}, readable(value) || 'All nodes')));
  menu.value = chosen;
}

/** @param {URLSearchParams} parameters @returns {import('./dom.js').Page} */
export function overviewPage(parameters) {
  /** @type {Sample[]} */
  let samples = [];
  let intervalMs = 5000;
  let requests = 0;
  const node = select('Node', [['', 'All nodes']]);
  offerNodes(node, [], parameters.get('node') ?? '');
  const head = pending();
  const note = h('div');
  const hits = h('div', 'holder', hitTile([], 0));
  const range = select('Period', [['60', 'Last hour'], ['15', 'Last 15 minutes'], ['5', 'Last 5 minutes']]);
  const charts = CHARTS.map((spec) => ({spec, chart: new LineChart(spec.title, spec.format, spec.scale), legend: h('span', 'legend')}));
  const grid = h('div', 'charts', ...charts.map(({spec, chart, legend}) => card(spec.title, legend, chart.element)));

  function draw() {
    const end = samples.at(-1)?.['time-ms'] ?? Date.now();
    const shown = samples.filter((sample) => sample['time-ms'] >= end - Number(range.value) * 60000);
    fill(hits, hitTile(shown, intervalMs));
    const axis = timeAxis(Math.min(shown[0]?.['time-ms'] ?? end, end - 30000), end);
    for (const {spec, chart, legend} of charts) {
      const series = Object.entries(spec.lines)
          .map(([label, read]) => ({label, points: pointsOf(shown, intervalMs, read), dashed: label === 'limit'}))
          .filter((each) => !each.dashed || each.points.some((point) => point.y !== null));
      chart.draw(series, axis);
      fill(legend, ...series.map((each, i) =>
        h('span', `series-${i}`, h('b', {}, spec.format(each.points.at(-1)?.y ?? null)), ` ${each.label}`)));
    }
  }
  range.addEventListener('change', draw);
  node.addEventListener('change', () => {
    samples = [];
    draw();
    refresh().catch((error) => fill(note, problem(error)));
  });

  async function refresh() {
    const since = samples.at(-1)?.['time-ms'] ?? 0;
    const request = ++requests;
    const [status, history] = await pipeline([
      ['OVERVIEW', 'STATUS', 'BRIEF'], ['OVERVIEW', 'HISTORY', 'SINCE', since, ...node.value ? ['NODE', node.value] : []]]);
    await show(head, () => {
      rememberNodes(checked(status));
      return [verdict(status), tiles(status, hits)];
    });
    if (request !== requests) return undefined;  // The samples may be those of another node.
    offerNodes(node, status.nodes?.map((/** @type {ClusterNode} */ each) => each.name) ?? [], node.value);
    grid.hidden = history instanceof Error;
    if (grid.hidden) return fill(note, problem(history));
    intervalMs = history['interval-ms'];
    samples = [...samples, ...history.samples].filter((sample) => sample['time-ms'] > history['time-ms'] - HOUR_MS);
    fill(note, missingNodes(history['missing-nodes']) || samples.length === 0 && h('div', 'notice', 'The first sample arrives within seconds.'));
    return draw();
  }
  return {
    content: [head, h('div', 'bar', h('h2', {}, 'Activity'), h('div', 'bar', node, range)), note, grid],
    refresh,
    close: () => charts.forEach(({chart}) => chart.close()),
  };
}
