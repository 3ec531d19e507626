// Finds a consumer group from a key argument and the group name that follows it, and computes its
// progress. Progress is counted in entries ever added to the stream, and is unknown if entries
// ahead of the group were deleted. The rules are those of Redis 8.8.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/call/call.h"
#include "storage/types/stream.h"

namespace server::commands {

struct GroupName {
  std::string_view key;
  std::string_view group;
};

struct FoundGroup {
  bool ok = true;  // False after an error reply: the key holds another type.
  storage::HashedKey key = {};
  storage::Item* item = nullptr;  // Null: there is no such key.
  storage::Stream* stream = nullptr;
  storage::StreamGroup* group = nullptr;  // Null: there is no such group.

  GroupName name(const Call& call) const { return {key.key, call.args[group_at]}; }
  size_t group_at = 0;
};
FoundGroup FindGroup(Call& call, size_t key_at);
// For commands that begin with a key and an existing group. `group` is null after an error reply.
FoundGroup RequireGroup(Call& call);

// Redis's two error texts. `in` is appended to the first.
std::string NoSuchKeyOrGroup(const GroupName& name, std::string_view in = "");
std::string NoSuchGroup(const GroupName& name);

// Records that the next entry, `id`, was delivered to the group.
void Advance(const storage::Stream& stream, storage::StreamGroup& group, storage::StreamId id);

// The time since the entry's last delivery. For a released entry, that was at the epoch.
int64_t IdleMsOf(const Call& call, const storage::PendingEntry& entry);
// The test of XCLAIM, XAUTOCLAIM and XPENDING, which a released entry always passes.
bool IsIdle(const Call& call, const storage::PendingEntry& entry, int64_t idle_min_ms);

// The number of undelivered entries, or nullopt if it is unknown.
std::optional<int64_t> LagOf(const storage::Stream& stream, const storage::StreamGroup& group);

}  // namespace server::commands
