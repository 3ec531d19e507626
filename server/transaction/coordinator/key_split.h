// Splits a kEachKey command such as MGET or DEL by partition.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/partition_map.h"
#include "server/call/command.h"

namespace server {

struct KeyPart {
  uint32_t partition = 0;
  // The command's name, these keys with their values, and what follows all keys, such as a path.
  std::vector<std::string_view> args;
  std::vector<size_t> positions;  // Their indexes among the command's keys.
};

// The parts are ordered by their first keys. Malformed arguments yield
// one part, whose handler refuses them.
std::vector<KeyPart> SplitKeys(const Command& command, std::span<const std::string_view> args,
                               const discovery::PartitionMap& map);

// Combines the replies of the parts, given their `positions`.
std::string JoinReplies(const Command& command, std::span<const std::vector<size_t>> positions,
                        std::span<const std::string> replies);

}  // namespace server
