// What INFO shows, gathered from all shards.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/node/node.h"

namespace server {

struct Node::InfoParts {
  struct DatabaseCount {
    uint64_t keys = 0;
    uint64_t expires = 0;
    uint64_t ttl_weighted = 0;
  };
  // 0 for what no shard has named.
  uint64_t sum(std::string_view name) const {
    const auto found = sums.find(name);
    return found == sums.end() ? 0 : found->second;
  }
  void AddDatabase(std::string_view name, std::string_view counts);  // See DescribeDatabases.

  std::map<int, DatabaseCount> databases;
  std::map<std::string, uint64_t, std::less<>> sums;
  std::set<std::string> tracked_prefixes;
  uint64_t largest_input_bytes = 0;  // Of one client.
  uint64_t largest_output_bytes = 0;
  std::vector<std::string> peers;  // As INFO shows them, like the next ones.
  std::vector<std::pair<std::string, std::string>> rebalance;
  std::vector<std::vector<CommandStat>> commands;  // By shard.
  ErrorCounts errors;
  MemoryReport memory;
  ClientRoute client;
};

}  // namespace server
