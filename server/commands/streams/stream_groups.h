// Finds a consumer group from a key argument and the group name that follows it.
#pragma once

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

}  // namespace server::commands
