// The Indexes page: all search indexes with their progress, and the fields, last failure and query box of the chosen one.
import {escaped, fromText, readable} from './bytes.js';
import {badge, card, dataIsOff, empty, facts, fill, form, h, input, meter, pager, pending, problem, show, showLatest, table, update} from './dom.js';
import {cellView} from './elements.js';
import * as format from './format.js';
import {keyLink} from './keys.js';
import {Cut, Failure, call, checked, pipeline, session} from './server.js';

// Each FT.INFO asks all partitions.
const INDEXES_PER_PAGE = 20;
const HITS_PER_PAGE = 10;
const FIELDS_PER_HIT = 12;

/** @param {IndexInfo} info */
const isStopped = (info) => info['Index Errors']['background indexing status'] !== 'OK';

/**
 * `indexing` is also set while recent writes wait, which is normal for a busy index.
 * @param {IndexInfo} info
 */
const isBuilding = (info) => !isStopped(info) && info.percent_indexed < 1;

/** @param {IndexInfo} info */
const stateOf = (info) => isStopped(info) ? badge('stopped', 'critical') : isBuilding(info) ? badge('building', 'info') : badge('ready', 'ok');

/** @param {IndexInfo} info */
const patternsOf = ({index_definition: {prefixes}}) => prefixes.map((prefix) => `${escaped(prefix)}*`).join(' ') || '*';

/** @param {Bytes} name @param {IndexInfo | Failure} info @param {boolean} isChosen */
function indexRow(name, info, isChosen) {
  const link = h('a', {class: 'name', href: `#indexes?${new URLSearchParams({name})}`, 'aria-current': String(isChosen)}, escaped(name) || '(empty name)');
  if (info instanceof Failure) return [link, '', h('span', 'wraps failed', info.message), badge('unknown', 'warning'), '', '', '', '', ''];
  const failures = info.hash_indexing_failures;
  const share = Math.floor(1000 * info.percent_indexed) / 1000;  // Only a complete index shows 100%.
  return [link, info.index_definition.key_type, h('code', 'name', patternsOf(info)), stateOf(info), format.percent(share),
    meter(share), format.count(info.num_docs), failures > 0 ? badge(format.count(failures), 'warning') : '0',
    format.size(info.total_index_memory_sz_mb * 2 ** 20)];
}

/** @param {IndexInfo} info */
function lastFailure(info) {
  const {'last indexing error': error, 'last indexing error key': key} = info['Index Errors'];
  if (isStopped(info)) return h('div', 'notice critical', 'The index has stopped for lack of memory. To have it built again, delete keys or raise the limit.');
  return info.hash_indexing_failures > 0 && h('div', 'notice warning', `${format.plural(info.hash_indexing_failures, 'failure')} to index a key.`,
      ...error === 'N/A' ? [] : [' The last one was ', keyLink(String(key), 0), `: ${readable(String(error))}`]);
}

/** @param {IndexField} field */
function fieldRow({identifier, attribute, type, flags, ...options}) {
  const words = [...Object.entries(options).filter(([, value]) => value !== '').map(([name, value]) => `${name.toUpperCase()} ${value}`), ...flags];
  return [cellView(attribute), cellView(identifier), badge(type), cellView(words.join('  '))];
}

/** @param {IndexInfo} info */
function description(info) {
  const {filter} = info.index_definition;
  const building = isBuilding(info) && h('div', 'notice info', 'The index is being built. A query waits for the build, and may time out.');
  return [building, lastFailure(info), facts([['Keys', h('code', {}, patternsOf(info))], ...filter ? [['Filter', cellView(filter)]] : [],
    ['Keys waiting', format.count(info.pending_keys)], ['Vectors waiting', format.count(info.unlinked_vectors)]]),
  table(['Field', 'Source', 'Type', 'Options'], info.attributes.map(fieldRow))];
}

/**
 * A vector in a hash would fill the row with escapes.
 * @param {Bytes | Cut} value
 */
function hitValue(value) {
  const size = value instanceof Cut ? value.size : value.length;
  return size > 32 && /[\0-\x08]/.test(String(value)) ? h('span', 'muted', `${format.size(size)}, binary`) : cellView(value);
}

/** @param {Hit} hit */
function hitRow({id, score, extra_attributes: values = {}}) {
  const fields = Object.entries(values);
  const shown = fields.slice(0, FIELDS_PER_HIT).map(([name, value]) => [escaped(name), hitValue(value ?? '')]);
  if (fields.length > shown.length) shown.push(['…', format.plural(fields.length - shown.length, 'more field')]);
  return [keyLink(String(id), 0), format.decimal(score), facts(shown)];
}

/** @param {Bytes} name */
function queryCard(name) {
  const typed = input({type: 'search', placeholder: 'Such as shoe @price:[0 100], or * for all documents', 'aria-label': 'Query'});
  const results = h('div', 'hits');
  /** @param {Bytes} query @param {number} first @returns {Promise<void>} */
  const search = (query, first) => showLatest(results, async () => {
    const {results: hits, total_results: total} = await call('FT.SEARCH', name, query, 'WITHSCORES', 'LIMIT', first, HITS_PER_PAGE, 'DIALECT', 2);
    if (hits.length === 0) return [empty(first === 0 ? 'No document matches' : 'No further document matches')];
    return [table(['Key', '>Score', 'Document'], hits.map(hitRow)), h('footer', {}, ...pager({first, size: HITS_PER_PAGE, total}, (next) => search(query, next)))];
  });
  return card('Query', 'FT.SEARCH, dialect 2',
      form('bar search padded', () => search(fromText(typed.value.trim() || '*'), 0), typed, h('button', 'primary', 'Search')), results);
}

/** @param {URLSearchParams} parameters @returns {import('./dom.js').Page} */
export function indexesPage(parameters) {
  if (!session.showsData) return {content: [card('Indexes', null, dataIsOff())]};
  const [list, described, detail] = [pending(), pending(), h('div', 'stack')];
  let chosen = parameters.get('name');
  /** @type {number | null} */
  let first = null;

  /** @param {number} next */
  function go(next) {
    first = next;
    refresh().catch((error) => fill(list, problem(error)));
  }

  async function refresh() {
    /** @type {Bytes[]} */
    const names = (await call('FT._LIST')).sort();
    if (names.length === 0) {
      chosen = null;
      fill(detail);
      fill(list, empty('No indexes', 'FT.CREATE defines an index over hashes or JSON documents.'));
      return;
    }
    const name = chosen ??= names[0];
    if (first === null || first >= names.length) first = Math.floor(Math.max(0, names.indexOf(name)) / INDEXES_PER_PAGE) * INDEXES_PER_PAGE;
    const page = {first, size: INDEXES_PER_PAGE, total: names.length};
    const shown = names.slice(first, first + INDEXES_PER_PAGE);
    const asked = [...new Set([...shown, name])];
    const infos = await pipeline(asked.map((each) => ['FT.INFO', each]));
    if (page.first !== first) return;
    update(list, table(['Name', 'On', 'Keys', 'State', '>Indexed', '', '>Documents', '>Failures', '>Memory'],
        shown.map((each, i) => indexRow(each, infos[i], each === name))), names.length > INDEXES_PER_PAGE && h('footer', {}, ...pager(page, go)));
    if (!detail.hasChildNodes()) fill(detail, card(`Index ${escaped(name)}`, null, described), queryCard(name));
    await show(described, () => description(checked(infos[asked.indexOf(name)])));
  }
  return {content: [card('All indexes', 'of database 0', list), detail], refresh: () => refresh().catch((error) => {
    list.querySelector('.loading')?.remove();
    throw error;
  })};
}
