// Changes a key only if it still holds what the page has shown. A request of the console cannot WATCH, so a script compares and writes.
import {Cut, Failure, checked, pipeline, session} from './server.js';

// ARGV holds the number of checks, the checks, and the writes. A command is its number of words, and its words without the key.
// A check is a command, and the size and start of its expected reply. A forbidden write fails before any other has run.
const CHECK_AND_WRITE = `
local at = 2
local function run(call)
  local first = at + 1
  at = first + ARGV[at]
  return call(ARGV[first], KEYS[1], unpack(ARGV, first + 1, at - 1))
end
for _ = 1, ARGV[1] + 0 do
  local now = run(redis.call)
  while type(now) == 'table' do now = now[1] end
  now = now and tostring(now)
  if not now or #now ~= ARGV[at] + 0 or now:sub(1, #ARGV[at + 1]) ~= ARGV[at + 1] then return 'changed' end
  at = at + 2
end
local writes, reply = at, nil
while ARGV[at] do run(function(...) return redis.acl_check_cmd(...) or redis.call(...) end) end
at = writes
while ARGV[at] do reply = run(redis.call) end
return reply`;

/** @typedef {import('./server.js').Command} Command */
/** @typedef {{read: Command, shown: Bytes | Cut | number}} Check Of a reply that is a list, the first item counts. */

/** @param {Command} command */
const counted = (command) => [command.length, ...command];

/** @param {Check} check */
const wordsOf = ({read, shown}) => [...counted(read), shown instanceof Cut ? shown.size : String(shown).length, String(shown)];

/**
 * Returns the reply to the last write. All commands lack their first argument, the key.
 * @param {Bytes} key
 * @param {Check[]} checks
 * @param {Command[]} writes
 */
export async function guardedWrite(key, checks, ...writes) {
  const script = ['EVAL', CHECK_AND_WRITE, 1, key, checks.length, ...checks.flatMap(wordsOf), ...writes.flatMap(counted)];
  const [reply] = await pipeline([script], {database: session.database});
  if (reply instanceof Failure) reply.message = reply.message.replace(/ script: [0-9a-f]{40}.*$/, '');
  if (checked(reply) === 'changed') throw changedMeanwhile();
  return reply;
}

export const changedMeanwhile = () => new Failure('The value has changed since it was loaded. Reload it, and try again.');
