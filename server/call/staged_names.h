// A staged value's name is one of these prefixes, a number, a colon and its key.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace server::commands {

inline constexpr std::string_view kStagedByClient = "client ";
inline constexpr std::string_view kStagedByTransaction = "transaction ";

inline std::string_view KeyOfStaged(std::string_view name) {
  return name.substr(name.find(':') + 1);
}

// The name that the value has for a reader of the partition's log. Two partitions may stage a value
// of the same name while its key moves.
inline std::string NameInPartition(std::string_view name, uint32_t partition) {
  return std::string(name).insert(std::min(name.find(':'), name.size()),
                                  "@" + std::to_string(partition));
}

// Whether a standby has it from its source.
inline bool IsStagedBySource(std::string_view name) {
  return name.substr(0, name.find(':')).contains('@');
}

}  // namespace server::commands
