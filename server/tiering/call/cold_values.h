// The values on disk that a command needs (docs/internals/tiering.md). A handler's caller loads
// those of its keys first, so that handlers find only values in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "base/memory_budget.h"
#include "server/call/command.h"
#include "storage/keyspace/keyspace.h"
#include "storage/result.h"

namespace server {

struct KeyUse {
  const Command& command;
  std::span<const std::string_view> args;
  int database;
  const storage::HashedKey* first_key = nullptr;  // That of args[1], if it is known.
  int64_t expiry_ms = 0;  // A read deletes a key that has expired by then, and needs no value.
};

// A script counts as using the keys that it declares.
void ForEachColdValue(storage::Keyspace& keyspace, const KeyUse& use,
                      base::FunctionRef<void(storage::Item&)> visit);
bool HasColdValue(storage::Keyspace& keyspace, const KeyUse& use);

// Loads the values for one command, transaction or script, as long as the process has room.
class ValueLoader {
 public:
  explicit ValueLoader(base::MemoryBudget* memory = nullptr) : memory_(memory) {}

  // Both wait for the disk unless the values are at hand.
  storage::Status Load(storage::Keyspace& keyspace, int database, storage::Item& item);
  storage::Status Load(storage::Keyspace& keyspace, const KeyUse& use);

  void set_counts_hits(bool counts) { counts_hits_ = counts; }  // As keyspace_hits: only reads.

 private:
  base::MemoryBudget* memory_;
  bool counts_hits_ = false;
  size_t unasked_bytes_ = 0;
};

// No client sees it: the command runs again; see storage::ValueTier::Misses.
inline constexpr std::string_view kMissedValuesError = "TRYAGAIN The values are still on disk";

// The error reply for a failure of Load.
std::string LoadError(const storage::Error& error);

}  // namespace server
