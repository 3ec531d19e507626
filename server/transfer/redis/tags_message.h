// Carries a key's tags in the replication stream. All replicas get the same bytes, so the tags are
// the argument of a PING, which Redis ignores:
//   "loomcache-tags" | key | tag ...    (the key and each tag behind its size as a varint)
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/keyspace/note.h"
#include "storage/types/varint.h"

namespace server {

inline constexpr std::string_view kTagsMessagePrefix = "loomcache-tags";

inline std::string TagsMessage(std::string_view key, storage::Tags tags) {
  std::string message(kTagsMessagePrefix);
  storage::AppendString(message, key);
  message += tags.bytes();
  return message;
}

// Returns the command that adds the tags, or nothing for any other message. It views `message`.
inline std::vector<std::string_view> CommandOfTagsMessage(std::string_view message) {
  if (!message.starts_with(kTagsMessagePrefix)) return {};
  message.remove_prefix(kTagsMessagePrefix.size());
  std::vector<std::string_view> args = {"cache.tag"};
  while (!message.empty()) {
    const std::optional<std::string_view> word = storage::TakeString(message);
    if (!word || args.size() == 2 + storage::kTagsMax) return {};
    args.push_back(*word);
  }
  if (args.size() < 3) return {};
  return args;
}

}  // namespace server
