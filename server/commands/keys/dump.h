// Commands that transfer values between servers, in Redis's serialisation format.
#pragma once

#include <string>

#include "server/call/command.h"
#include "server/call/protocol_version.h"
#include "server/commands/session/session_call.h"
#include "storage/keyspace/item.h"

namespace server::commands {

// Logs a value without field deadlines as RESTORE. Returns false if it does not fit.
bool LogAsRestore(Call& call, std::string_view key, const storage::Item& item);

void Dump(Call& call);
void DumpDigest(Call& call);
void Restore(Call& call);
void Migrate(SessionCall& call);  // migrate.cc
bool FindMigrateKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);

// Serialises a value for DUMP and RESTORE. `capacity` spares a large payload its copies.
std::string PayloadOf(const storage::Item& item, size_t capacity = 0);

// clang-format off
inline constexpr Command kDumpCommands[] = {
    {"dump", 2, kRead, {1, 1, 1}, Dump, nullptr,
     "generic", "2.6.0", "Serialises a value for RESTORE"},
    {"dump.digest", 2, kRead | kNoScript, {1, 1, 1}, DumpDigest, nullptr,
     "generic", "", "Computes a hash of a key with its value and deadline", {}, {}, 0,
     kProtocolOf050},
    {"restore", -4, kWrite | kGrows | kDangerous | Verb::kRestore, {1, 1, 1}, Restore, nullptr,
     "generic", "2.6.0", "Stores a value that DUMP has serialised"},
    {"restore-asking", -4, kWrite | kGrows | kDangerous | kAsking | Verb::kRestore, {1, 1, 1}, Restore, nullptr,
     "server", "3.0.0", "Like RESTORE, as MIGRATE of a Redis Cluster sends it"},
    {"migrate", -6, kWrite | kMovableKeys | kDangerous | kNeedsLoop, {3, 3, 1, 0, FindMigrateKeys},
     nullptr, Migrate, "generic", "2.6.0", "Moves or copies keys to another server"},
};
// clang-format on

}  // namespace server::commands
