// One row of the command table describes a command completely. Dispatch, routing and COMMAND all
// read it.
#pragma once

#include <cassert>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace server {

class Call;
struct SessionCall;

// Any number of Flags, and at most one Verb.
using Flags = uint64_t;

// What the engine knows about a command. COMMAND INFO derives its flag names from some of these
// (command_info.cc).
enum Flag : Flags {
  kWrite = 1u << 0,         // May change data: runs on the leader only, never on a follower.
  kRead = 1u << 1,          // "readonly": reads keys. Neither kWrite nor kRead: touches no keys.
  kGrows = 1u << 2,         // "denyoom"
  kFast = 1u << 3,          // "fast"
  kAdmin = 1u << 4,         // "admin"
  kPubSub = 1u << 5,        // "pubsub"
  kNoScript = 1u << 6,      // "noscript"
  kBlocking = 1u << 7,      // "blocking"
  kLoading = 1u << 8,       // "loading": allowed while the node loads.
  kStale = 1u << 9,         // "stale"
  kNoAuth = 1u << 10,       // "no_auth"
  kNoMulti = 1u << 11,      // "no_multi": refused inside MULTI.
  kMovableKeys = 1u << 12,  // "movablekeys": key positions depend on the arguments.
  kAllKeys = 1u << 13,      // Acts on the whole keyspace of this node (DBSIZE, KEYS, FLUSHALL ...).
  kDangerous = 1u << 14,    // ACL category @dangerous beyond what kAdmin implies.
  kNoAsyncLoading = 1u << 15,
  kSkipMonitor = 1u << 16,
  kSkipSlowlog = 1u << 17,
  kAllowBusy = 1u << 18,
  kTransaction = 1u << 19,  // MULTI, EXEC, DISCARD, WATCH, UNWATCH: ACL category @transaction.
  kConnection = 1u << 20,   // ACL category @connection.
  kSortedOutput = 1u << 21,
  kAdminCategory = 1u << 22,    // ACL categories of kAdmin without its flag: LASTSAVE, ROLE.
  kEachKey = 1u << 23,          // Treats keys independently, so it can be split by partition.
  kNoTouch = 1u << 24,          // Does not count as an access of the key for eviction.
  kNoMandatoryKeys = 1u << 25,  // "no_mandatory_keys"
  kMayWrite = 1u << 26,         // Whether it writes is known only after it runs: scripts.
  kAsking = 1u << 27,           // "asking"
  kInternal = 1u << 28,         // Only the node itself sends it. Unknown to clients and scripts.
  kNeedsLoop = 1u << 29,        // Replies after other events, which a script cannot wait for.
  // Changes a stream's groups or counters, but none of its entries. As in Redis, that triggers
  // neither WATCH nor CLIENT TRACKING and wakes no blocked client, unless it creates the key.
  kKeepsWatches = 1u << 30,
  kEndsWaits = 1u << 31,  // Wakes blocked clients in spite of kKeepsWatches.

  kNeverQueued = 1ull << 32,      // Runs at once after MULTI.
  kAllowSubscribed = 1ull << 33,  // A RESP2 subscriber can tell its reply from a message.
  kAllowReplica = 1ull << 34,     // A Redis replica may send it on its link.
  kAllowSentinel = 1ull << 35,    // Runs on the Sentinel port.
  kAllowOneRedis = 1ull << 36,    // A cluster command that the view as one Redis does not hide.
  kScripting = 1ull << 37,        // Runs or manages scripts or functions.
  kKeepsCaching = 1ull << 38,     // CLIENT CACHING applies to the command after this one.
  kPrepares = 1ull << 39,         // A session command on which later commands on keys may depend.
  kMayReplicate = 1ull << 40,     // Not kWrite, but Redis may log it, and pauses it with writes.
  kFastIfShort = 1ull << 41,      // Not kFast, but takes long only with large arguments.
  kNeedsNoValue = 1ull << 42,     // Uses only the existence, type and deadline of its keys.
  kBlindWrite = 1ull << 43,       // Replies OK whatever its keys hold, if it is well-formed.
  kKeyPatterns = 1ull << 44,      // Its options BY and GET name further keys.
  kReadsIfGet = 1ull << 45,       // Needs the right to read only with the option GET.
  kWritesByOption = 1ull << 46,   // Needs the right to write only with the option SET or INCRBY.
  kNewerEffect = 1ull << 47,      // It may be in the log, although Redis 7.0 does not know it.
  kReadsClock = 1ull << 48,       // A script that is run again must get the same reply.
  kReturnsValues = 1ull << 49,    // A write whose reply may hold values or elements of its keys.
  kRelayed = 1ull << 50,          // Another node may run it here for its client; see RelayApi.
  kReadsIfFresh = 1ull << 51,     // With kWrite: only a read while its key is fresh (lease_read.h).
  kNamesDatabase = 1ull << 52,    // An argument may name another database for its key.
  kOwnEffect = 1ull << 53,        // It is in the log, but means nothing to a Redis replica.
  kMayGrow = 1ull << 54,          // Keys are evicted before it, but only its handler may refuse it.
  kRevealsNoData = 1ull << 55,    // Changes nothing, and replies with no key, value or key prefix.
  kOwnConnection = 1ull << 56,    // Changes how its connection replies, or trusts its address.
  kPacks = 1ull << 57,  // Its arguments take no more memory in the key than in the request.
};

// What a command does, where the engine must treat that in a way of its own.
enum class Verb : uint8_t {
  kPlain,
  kSetString,    // SET, whose options decide whether its reply is known in advance.
  kSparesValue,  // It replaces the values of its keys, or uses only their heads.
  kRestore,      // Like kSparesValue. It may exceed the limit of a store by a little.
  kCopyStrings,  // It replies with whole strings, and can do so without loading compressed ones.
  kMeasure,      // It replies with the length of a value.
  kMoveKey,      // It gives a value another name or database.
  kSetDeadline,  // It takes memory only for a key that has no deadline yet.
  kScanMembers,  // Its cursor is valid only on the replica that has returned it.

  // They steer a connection or a replication stream.
  kMulti,
  kExec,
  kWatch,
  kSelect,
  kPing,
  kConfigureReplica,
  kListNodes,
  kTrack,  // It decides which of the later reads are tracked.

  // The first argument is a script, its digest or a function's name.
  kRunSource,
  kRunDigest,
  kRunFunction,

  kLoadScript,
  kFlushScripts,
  kManageFunctions,

  // The arguments are channels: the first one, all of them, or patterns.
  kPublish,
  kSubscribe,
  kSubscribePatterns,

  // With kAllKeys. The verb says how the parts of several partitions combine.
  kCountKeys,
  kListKeys,
  kScanKeys,
  kPickKey,
  kFlushDatabase,
  kFlushAll,
  kSwapDatabases,

  // They choose among several keys or move between them, and can be rewritten to commands on one
  // key each. With kBlocking, the verb says which type they wait for.
  kListPop,
  kListMove,
  kSortedSetPop,
  kSetMove,
  kSetIfAllAbsent,
  kStreamRead,
  kGroupRead,

  kLeaseKey,  // Waits for any change of its key. It may create the key, but only hidden.
  kHideKey,   // An effect, which a Redis replica gets as DEL.
  kNoteKey,   // An effect, of which a replica gets the tags; see tags_message.h.

  kStage,        // An effect that changes a staged value, and no key.
  kStoreStaged,  // An effect, after which a Redis replica needs a full sync.

  kAdminister,  // It changes the server or the cluster, or deletes or copies keys in bulk.

  kQuery,      // It works after its handler has returned, so it is timed until its reply.
  kQueryStep,  // An internal read that runs as background work.
};

// The verb takes the highest bits, so that a row can say `kWrite | kFast | Verb::kSetMove`.
inline constexpr int kVerbShift = 58;
constexpr Flags operator|(Flags flags, Verb verb) {
  assert(flags >> kVerbShift == 0);  // A command has one verb.
  return flags | static_cast<Flags>(verb) << kVerbShift;
}

// Appends the argument indexes of all keys, for commands whose keys follow a keyword (GEORADIUS's
// STORE, MIGRATE's KEYS). Returns false if the arguments are invalid.
using KeyFinder = bool (*)(std::span<const std::string_view> args, std::vector<size_t>& indexes);

// First, last and step, as in COMMAND's reply. first == 0 means no keys, and last < 0 counts from
// the end. `count_at` is the index of an argument that counts the keys after it (SINTERCARD). These
// keys come after the ones from first to last. If `find` is set, the other fields serve only
// COMMAND's reply.
struct KeySpec {
  int first = 0;
  int last = 0;
  int step = 0;
  int count_at = 0;
  KeyFinder find = nullptr;
};

// Runs on the partition's thread, and uses only the call.
using Handler = void (*)(Call& call);
// Runs on the connection's thread: PING, CLIENT, CONFIG, INFO, MULTI ...
using SessionHandler = void (*)(SessionCall& call);

// A command sets `handler`, `session` or both. With both, it normally runs in the session, but runs
// in order on the partition within a transaction or script. A container such as CONFIG lists its
// `subcommands`, and has a handler only if it can run without a subcommand.
struct Command {
  std::string_view name;  // Lower case; a subcommand is "config|get".
  int arity = 0;          // Counts the name itself; -N means "N or more".
  Flags flags = 0;
  KeySpec keys;
  Handler handler = nullptr;
  SessionHandler session = nullptr;
  std::string_view group;    // "string", "generic" ... as COMMAND DOCS names it.
  std::string_view since;    // Redis version.
  std::string_view summary;  // One line.
  std::span<const Command> subcommands = {};
  std::string_view granted_as = {};  // It has no ACL right of its own, but needs this command's.
  size_t string_at = 0;  // The argument that becomes the first key's whole value, or 0; see Upload.
  // A cluster refuses it until all nodes speak this protocol_version. Only a client's own command
  // is checked, so it needs kNoScript.
  uint32_t protocol_version = 0;

  // Whether it has any of these flags.
  constexpr bool Has(Flags any) const { return (flags & any) != 0; }
  constexpr Verb verb() const { return static_cast<Verb>(flags >> kVerbShift); }
};

constexpr bool MayChangeKeys(const Command& command) { return command.Has(kWrite | kMayWrite); }
// Whether the audit trail records it.
constexpr bool IsAudited(const Command& command) {
  const Verb verb = command.verb();
  return verb == Verb::kAdminister || verb == Verb::kFlushAll || verb == Verb::kFlushDatabase ||
         verb == Verb::kSwapDatabases || verb == Verb::kFlushScripts ||
         (verb == Verb::kManageFunctions && command.Has(kWrite));
}
constexpr bool IsInternal(const Command& command) { return (command.flags & kInternal) != 0; }
// A sharded channel takes the place of a key, because it determines the slot.
constexpr bool UsesShardedChannels(const Command& command) {
  return command.Has(kPubSub) && command.keys.first > 0;
}

// Case-insensitive lookups that return null for an unknown name. Subcommands are found through
// their container. Internal commands are found too, so look up a client's words in CommandNames.
const Command* FindCommand(std::string_view name);
const Command* FindSubcommand(const Command& container, std::string_view name);
// False if the command only reads its key with this number, which counts from 0.
bool MayChangeKey(const Command& command, size_t number);

// All rows, in one visible list (server/families/command_table.cc).
std::span<const Command* const> AllCommands();
// The same without the internal ones.
std::span<const Command* const> PublicCommands();

// Whether `count` arguments (the name included) fit the row's arity.
constexpr bool ArityFits(const Command& command, size_t count) {
  return command.arity >= 0 ? count == static_cast<size_t>(command.arity)
                            : count >= static_cast<size_t>(-command.arity);
}

// `command` is the row of args[0], or null. Returns null for an unknown command or subcommand.
inline const Command* SubcommandOf(const Command* command, std::span<const std::string_view> args) {
  if (command == nullptr || command->subcommands.empty() || args.size() < 2) return command;
  return FindSubcommand(*command, args[1]);
}

inline const Command* CommandOf(std::span<const std::string_view> args) {
  return SubcommandOf(FindCommand(args[0]), args);
}

}  // namespace server
