// One row of the command table describes a command completely. Dispatch, routing and COMMAND all
// read it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/call/features.h"

namespace server {

class Call;
struct SessionCall;

// Flags for dispatch. COMMAND INFO derives its flag names from them (command_info.cc).
enum Flag : uint32_t {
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
};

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
  uint32_t flags = 0;
  KeySpec keys;
  Handler handler = nullptr;
  SessionHandler session = nullptr;
  std::string_view group;    // "string", "generic" ... as COMMAND DOCS names it.
  std::string_view since;    // Redis version.
  std::string_view summary;  // One line.
  std::span<const Command> subcommands = {};
  // Refused until the cluster has adopted this. A new command needs a feature if older versions
  // could not apply its effects.
  Feature needs = Feature::kNone;
};

constexpr bool IsInternal(const Command& command) { return (command.flags & kInternal) != 0; }

// Case-insensitive lookups that return null for an unknown name. Subcommands are found through
// their container. Internal commands are found too, so look up a client's words in CommandNames.
const Command* FindCommand(std::string_view name);
const Command* FindSubcommand(const Command& container, std::string_view name);
// All rows, in one visible list (command_table.cc).
std::span<const Command* const> AllCommands();
// The same without the internal ones.
std::span<const Command* const> PublicCommands();

// Whether `count` arguments (the name included) fit the row's arity.
constexpr bool ArityFits(const Command& command, size_t count) {
  return command.arity >= 0 ? count == static_cast<size_t>(command.arity)
                            : count >= static_cast<size_t>(-command.arity);
}

}  // namespace server
