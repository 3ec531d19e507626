// A sequential model of one Redis object: each command's effect and reply. It is kept simple so
// that it is easy to trust.
//
//   string   SET v [NX|XX]   GET   GETSET v   SETNX v   INCR   DECR   INCRBY n   DECRBY n
//            APPEND v
//   list     RPUSH v...   LPUSH v...   RPOP   LPOP   LLEN   LRANGE (the whole list)
//   set      SADD v...   SREM v...   SCARD   SISMEMBER v   SMEMBERS
//   bank     OPEN name balance...              creates or resets accounts          -> OK
//            TRANSFER from to amount           one MULTI, balances may go negative -> from,to after
//            TRANSFER from to amount CHECKED   the same; refuses to overdraw       -> or "refused"
//            BALANCES [name...]                of the named, or all by name        -> 5,(nil),7
//   any      DEL   EXISTS   TYPE
//
// Replies are the canonical text of history.h. OK is "OK", an error (of type, or not an integer)
// "(error)". The reply to TRANSFER may also be recorded as "OK": done, balances not looked at.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace linearizability {

using Command = std::vector<std::string>;

// The value of a key, or the balances of a bank.
using List = std::deque<std::string>;
using Set = std::set<std::string>;
using Bank = std::map<std::string, int64_t>;
using State = std::variant<std::monostate, std::string, List, Set, Bank>;

// Whether the model supports the command with these arguments.
bool IsKnown(const Command& command);

// Whether the command never changes the state. Requires IsKnown.
bool IsRead(const Command& command);

// The reply to a command in a state, and its effect on the state. Both require IsKnown.
std::string Reply(const Command& command, const State& state);
void Apply(const Command& command, State& state);

// Whether `recorded` is an acceptable form of the model's reply.
bool Agrees(const Command& command, const std::string& answered, const std::string& recorded);

// A 128-bit hash of a state. Collisions are negligible.
struct Fingerprint {
  uint64_t low = 0;
  uint64_t high = 0;
  bool operator==(const Fingerprint&) const = default;
};
Fingerprint FingerprintOf(const State& state);

// For reports. Truncates long states.
std::string ToString(const State& state);

}  // namespace linearizability
