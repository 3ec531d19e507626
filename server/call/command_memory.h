// Asks the budget for the memory of one handler, before the handler replies or changes data
// (docs/internals/command-memory.md). Small commands only add and compare a few numbers.
#pragma once

#include <cstddef>
#include <string_view>

#include "base/memory_budget.h"
#include "server/call/call.h"

namespace server {

inline constexpr std::string_view kNoMemoryToWriteError =
    "OOM The server lacks the memory to write so much at once: do it in several steps, or raise "
    "maxmemory-work";

// Estimates what a table takes for each element, beside the element's own bytes.
inline constexpr size_t kElementOverheadBytes = 64;
// The allocator rounds a size up by at most a quarter.
constexpr size_t CopyBytes(std::string_view text) { return text.size() + text.size() / 4; }

// Memory that is needed at the same time, in bytes.
struct MemoryNeed {
  size_t used = 0;    // The handler frees it.
  size_t stored = 0;  // The keys keep it.
  size_t logged = 0;  // Effects, which the log and replication copy.
  size_t built = 0;   // Like `stored`, but only the other replicas have yet to allocate it.

  size_t sum() const { return used + stored + logged + built; }
};

// After one refusal it refuses everything, so a loop may leave the error to Check.
//
// A handler must ask before it changes anything. A single command has no savepoint, so nothing
// would undo its changes before it runs again.
class CommandMemory {
 public:
  explicit CommandMemory(Call& call) : call_(call) {}

  // Reserves memory that the caller allocates next, and keeps as long as this object.
  bool Add(size_t bytes) {
    added_bytes_ += bytes;
    if (added_bytes_ > held_.bytes() + base::kUnreservedBytes) Hold();
    return !refused_;
  }
  // The same for one more element of a vector, which may have to move. The element copies `text`.
  bool AddTo(const auto& vector, std::string_view text = {}) {
    if (vector.size() == vector.capacity()) Allows({.used = 2 * vector.size() * sizeof vector[0]});
    return Add(sizeof vector[0] + CopyBytes(text));
  }

  // Whether there is memory for this too. It reserves nothing.
  bool Allows(const MemoryNeed& need) {
    if (need.sum() > base::kUnreservedBytes) Ask(need);
    return !refused_;
  }
  // The same for a need that grows with each call. Most calls do not ask.
  bool AllowsGrowing(const MemoryNeed& need) {
    if (need.sum() > asked_bytes_ + base::kUnreservedBytes) Ask(need);
    return !refused_;
  }
  // Like Allows, but replies with an OOM error if it returns false. The command may run again
  // once there is room.
  [[nodiscard]] bool Check(const MemoryNeed& need = {}) { return Allows(need) || Fail(); }
  bool refused() const { return refused_; }

 private:
  void Hold();
  void Ask(const MemoryNeed& need);
  void AskAsReplica(size_t bytes);
  bool Fail();

  Call& call_;
  base::Reservation held_;
  size_t added_bytes_ = 0;
  size_t asked_bytes_ = 0;
  size_t wanted_bytes_ = 0;  // After a refusal: estimates all that the command needs.
  bool refused_ = false;
};

// Writer::Expect, unless the reply is small or the command cannot be refused.
inline bool MayReply(Call& call, size_t bytes) {
  if (bytes <= base::kUnreservedBytes || !call.memory().may_refuse() || call.reply.Expect(bytes))
    return true;
  call.reply.EndReply();
  return false;
}

// What the readers of a frozen value note, in order to preserve `count` of its elements.
inline size_t BytesToPreserve(const storage::Keyspace& keyspace, const void* value_address,
                              size_t count) {
  return 3 * kElementOverheadBytes / 2 * count * keyspace.CountReaders(value_address);
}

// Call::MayStore for a string that a write extends to `size`. `item` may be null.
bool MayExtendString(Call& call, const storage::Item* item, size_t size);

}  // namespace server
