// A command that does the same with each of its keys (MGET, DEL: kEachKey), taken apart by
// partition: so clients that know nothing of clusters can name any keys (cluster-forward). Each
// part is atomic, the whole is not. Pure.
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
  std::vector<std::string_view> args;  // The command's name, and what belongs to these keys.
  std::vector<size_t> positions;       // Of these keys among all keys of the command.
};

// In the order in which the partitions' first keys come. Arguments that do not fit the command make
// one part, whose handler refuses them.
std::vector<KeyPart> SplitKeys(const Command& command, std::span<const std::string_view> args,
                               const discovery::PartitionMap& map);

// The command's reply, from those of its parts; `positions` are the parts'.
std::string JoinReplies(const Command& command, std::span<const std::vector<size_t>> positions,
                        std::span<const std::string> replies);

}  // namespace server
