// Finds a page of keys by pattern and type.
import {Cut, onKeys, pipeline, session} from './server.js';

const KEYS_PER_PAGE = 50;
const SCANNED_AT_ONCE_MAX = 5000;
// Most searches end before that, and need no progress.
const SCANNED_QUIETLY = 1000;

/** @typedef {{pattern: Bytes, name: Bytes, type: string}} Search `name` is the same text, taken as the name of a key. */

/** @param {Search} search */
export const isExactName = ({pattern}) => !/[*?[\\]/.test(pattern);

/**
 * A name may also look like a pattern, as `list[0]` does.
 * @param {Search} search
 * @returns {Promise<Bytes[]>}
 */
async function findByName({pattern, name, type}) {
  if (pattern.includes('*')) return [];
  const [kind] = await pipeline([['TYPE', name]], {database: session.database});
  if (kind instanceof Error && isExactName({pattern, name, type})) throw kind;
  return typeof kind === 'string' && kind !== 'none' && (!type || kind === type) ? [name] : [];
}

/**
 * Scans until the page is full. SCAN cannot stop within a reply, so a page may be somewhat longer than asked.
 * @param {Search} search
 * @param {string} cursor
 * @param {(found: Bytes[], scanned: number, total: number | null) => boolean} onProgress It returns false to stop.
 */
export async function findPage(search, cursor, onProgress) {
  const keys = new Set(cursor === '0' ? await findByName(search) : []);
  if (isExactName(search)) return {next: '0', keys: [...keys]};
  const filter = ['MATCH', search.pattern, ...search.type ? ['TYPE', search.type] : []];
  /** @type {number | null | undefined} */
  let total;
  for (let scanned = 0; ;) {
    const wanted = keys.size === 0 ? scanned : Math.ceil((KEYS_PER_PAGE - keys.size) * scanned / keys.size);
    const count = Math.min(SCANNED_AT_ONCE_MAX, Math.max(KEYS_PER_PAGE, Math.min(wanted, scanned)));
    const [[next, found]] = await onKeys(['SCAN', cursor, 'COUNT', count, ...filter]);
    for (const key of found) if (!(key instanceof Cut)) keys.add(key);
    [cursor, scanned] = [next, scanned + count];
    if (cursor === '0' || keys.size >= KEYS_PER_PAGE) break;
    if (scanned < SCANNED_QUIETLY) continue;
    if (total === undefined) total = await onKeys(['DBSIZE']).then(([size]) => size, () => null);
    if (!onProgress([...keys].sort(), scanned, total ?? null)) break;
  }
  return {next: cursor, keys: [...keys].sort()};
}
