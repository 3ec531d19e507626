// The cold or compressed values that a command needs (docs/internals/tiering.md). A handler's
// caller loads those of its keys first, so that handlers find only plain values in memory.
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
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/result.h"

namespace server {

struct KeyUse {
  const Command& command;
  std::span<const std::string_view> args;
  int database;
  const storage::HashedKey* first_key = nullptr;  // That of args[1], if it is known.
  int64_t expiry_ms = 0;  // A read deletes a key that has expired by then, and needs no value.
};

// The database that MOVE or COPY writes to. For any other effect, it is the effect's own.
int TargetDatabaseOf(const KeyUse& effect);

bool NeedsValue(const KeyUse& use, const storage::ItemHead& cold);
// A script counts as using the keys that it declares. It also visits lost values that the command
// does not need, but should wait for.
void ForEachValueToLoad(storage::Keyspace& keyspace, const KeyUse& use,
                        base::FunctionRef<void(storage::ItemHead&)> visit);
// The same without compressed values, for which nothing has to wait.
void ForEachColdValue(storage::Keyspace& keyspace, const KeyUse& use,
                      base::FunctionRef<void(storage::ItemHead&)> visit);
bool HasColdValue(storage::Keyspace& keyspace, const KeyUse& use);

// storage::ValueTier::Load for all keys of an effect.
storage::Status LoadValuesOf(const KeyUse& effect, storage::Keyspace& keyspace,
                             const storage::LoadBudget& memory);

// After that has failed: whether more is wrong than a bad block. It waits for the disk.
bool HasUnreadableFile(const KeyUse& effect, storage::Keyspace& keyspace);

// The existence and the deadline of a key with a lost value are guesses. Call this before each
// effect, so that a wrong guess does not stop the effect.
void PrepareLostKeys(const KeyUse& effect, storage::Keyspace& keyspace);
// Whether the effect needs the values of several keys, so that one lost value costs others.
bool CombinesValues(const KeyUse& effect);
// Visits the keys that the effect may change.
void ForEachResultOf(const KeyUse& effect,
                     base::FunctionRef<void(int database, std::string_view key)> visit);
// Replaces an effect that needs an unreadable value. Skipping it would bring back the old values.
void LoseResultsOf(const KeyUse& effect, storage::Keyspace& keyspace);

// No client sees it: the command runs again; see storage::ValueTier::Misses.
inline constexpr std::string_view kMissedValuesError = "TRYAGAIN The values are still on disk";

// The error reply for a failure of Load.
std::string LoadError(const storage::Error& error);

}  // namespace server
