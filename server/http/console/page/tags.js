// The card of the tags with the most keys. The server keeps only hashes of tags in its index, so the page asks keys for theirs.
import {escaped, unescaped} from './bytes.js';
import {ask, button, card, done, empty, field, fill, h, input, meter, pending, showLatest, table} from './dom.js';
import * as format from './format.js';
import {Failure, checked, may, onKeys, pipeline, session} from './server.js';

const SAMPLE_KEYS = 1000;
const BATCH_KEYS = 100;
// RANDOMKEY asks every partition, so a large cluster gets a smaller sample.
const SAMPLE_MS = 3000;
// Scaling up a tag that was seen less often would make a tag of one key look large.
const SIGHTINGS_MIN = 3;

/** @returns {AsyncGenerator<any[]>} Batches of keys. */
async function* allKeys() {
  let cursor = '0';
  do {
    const [[next, keys]] = await onKeys(['SCAN', cursor, 'COUNT', BATCH_KEYS]);
    while (keys.length > 0) yield keys.splice(0, BATCH_KEYS);
    cursor = next;
  } while (cursor !== '0');
}

/** The start of a SCAN would be no sample: it lies in one partition. */
async function* randomKeys() {
  const endMs = performance.now() + SAMPLE_MS;
  for (let drawn = 0; drawn < SAMPLE_KEYS && performance.now() < endMs; drawn += BATCH_KEYS) {
    yield await onKeys(...Array.from({length: BATCH_KEYS}, () => ['RANDOMKEY']));
  }
}

async function countTags() {
  const [total] = await onKeys(['DBSIZE']);
  /** @type {Map<Bytes, number>} */
  const counts = new Map();
  const seen = new Set();
  for await (const batch of total > SAMPLE_KEYS ? randomKeys() : allKeys()) {
    const keys = batch.filter((key) => typeof key === 'string' && !seen.has(key) && seen.add(key));
    const replies = await pipeline(keys.map((key) => ['CACHE.TAGS', key]), {database: session.database});
    const allowed = replies.filter((reply) => !(reply instanceof Failure && reply.message.startsWith('NOPERM')));
    if (allowed.length === 0) checked(replies[0]);
    for (const tag of allowed.flatMap(checked)) counts.set(tag, (counts.get(tag) ?? 0) + 1);
    // Each denial is an entry in ACL LOG.
    if (allowed.length < replies.length || seen.size > SAMPLE_KEYS) return {counts, inspected: seen.size, total};
  }
  return {counts, inspected: seen.size, total: total > SAMPLE_KEYS ? total : seen.size};
}

export function tagsCard() {
  const [list, outcome, actions] = [pending(), h('div'), h('span')];

  /** @param {Bytes} tag */
  function invalidate(tag) {
    const name = input({value: escaped(tag), required: ''});
    ask('Invalidate a tag', [field('Tag', name), h('p', 'muted', `This deletes every key of database ${session.database} that has the tag.`)],
        'Invalidate', async () => {
          const [deleted] = await onKeys(['CACHE.INVALIDATE', unescaped(name.value)]);
          fill(outcome, done(`Invalidated ${format.plural(deleted, 'key')}.`));
          count();
        }, 'danger');
  }

  /** @returns {Promise<void>} */
  const count = () => showLatest(list, async () => {
    const [mayInvalidate] = await may(['CACHE.INVALIDATE', 'tag']);
    fill(actions, mayInvalidate && button('Invalidate a tag…', () => invalidate(''), 'quiet'));
    const {counts, inspected, total} = await countTags();
    const isExact = inspected >= total;
    const largest = [...counts].filter(([, keys]) => isExact || keys >= SIGHTINGS_MIN).sort((a, b) => b[1] - a[1]).slice(0, 10);
    const rows = largest.map(([tag, keys]) => [
      h('code', 'name', escaped(tag)), isExact ? format.count(keys) : `about ${format.count(Number((keys * total / inspected).toPrecision(2)))}`,
      meter(keys / largest[0][1]), mayInvalidate && button('Invalidate', () => invalidate(tag), 'quiet')]);
    const none = counts.size === 0 ? empty('No tags found', 'CACHE.SET and CACHE.TAG add tags.') : empty('No large tags', 'All tags in the sample are rare.');
    const basis = `From ${isExact ? '' : `${format.count(inspected)} of `}the ${format.plural(total, 'key')} of database ${session.database}`;
    return [rows.length === 0 ? none : table(['Tag', '>Keys', '', '>'], rows), h('footer', {}, h('span', 'muted', basis), button('Count again', count, 'quiet'))];
  });
  return {element: card('Largest tags', actions, outcome, list), count};
}
