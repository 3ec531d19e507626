// The values that INFO has gathered, and the functions that format them.
#pragma once

#include <sys/resource.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "server/info/node_status.h"
#include "server/info/shard_info.h"
#include "server/info/stats_sampler.h"

namespace server {

std::string HumanBytes(uint64_t bytes);  // "1.38M"

// A section of INFO's text: its title, and lines "name:value".
class InfoSection {
 public:
  explicit InfoSection(std::string_view title) : text_("# " + std::string(title) + "\r\n") {}

  template <typename T>
  void Add(std::string_view name, const T& value) {
    text_ += name;
    text_ += ':';
    if constexpr (std::is_convertible_v<T, std::string_view>) {
      text_ += std::string_view(value);
    } else {
      text_ += std::to_string(value);
    }
    text_ += "\r\n";
  }
  void AddBytes(const std::string& name, uint64_t bytes) {  // Adds a "_human" field too.
    Add(name, bytes);
    Add(name + "_human", HumanBytes(bytes));
  }
  void AddLines(std::string_view lines) { text_ += lines; }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

// The values that only the home shard can read.
struct HomeInfo {
  StatsSampler::Values sampled;
  rusage thread_usage{};
  std::vector<PeerStatus> peers;
  std::optional<RebalanceStatus> rebalance;
  ReplicationStatus replication;
};

struct InfoParts {
  uint64_t Sum(uint64_t ShardInfo::*field) const {
    uint64_t sum = 0;
    for (const ShardInfo& shard : shards) sum += shard.*field;
    return sum;
  }
  uint64_t Max(uint64_t ShardInfo::*field) const {
    uint64_t max = 0;
    for (const ShardInfo& shard : shards) max = std::max(max, shard.*field);
    return max;
  }

  bool sees_one_redis() const;
  bool sees_cluster() const;

  Shard& caller;  // The sections are formatted on its thread.
  ClientRoute client;
  bool hides_sizes = false;  // See InfoQuery, as for the next.
  std::optional<std::string> only_user = {};
  NodeSummary node = {};
  HomeInfo home = {};
  MemoryReport memory = {};
  std::vector<ShardInfo> shards = {};
  std::map<uint32_t, std::string> databases = {};  // As in ShardInfo.
};

// Completes `databases` with the partitions that other nodes lead. It takes a second at most.
void AskLeadersForDatabases(const std::shared_ptr<InfoParts>& parts, std::function<void()> done);

// Each returns an empty string if the settings disable its section.
std::string ServerSection(const InfoParts& parts);
std::string ClientsSection(const InfoParts& parts);
std::string MemorySection(const InfoParts& parts);
std::string PersistenceSection(const InfoParts& parts);
std::string StatsSection(const InfoParts& parts);
std::string ReplicationSection(const InfoParts& parts);
std::string CpuSection(const InfoParts& parts);
std::string ThreadsSection(const InfoParts& parts);
std::string ModulesSection(const InfoParts& parts);
std::string CommandstatsSection(const InfoParts& parts);
std::string UserstatsSection(const InfoParts& parts);
std::string ErrorstatsSection(const InfoParts& parts);
std::string LatencystatsSection(const InfoParts& parts);
std::string ClusterSection(const InfoParts& parts);
std::string HealthSection(const InfoParts& parts);
std::string TransactionsSection(const InfoParts& parts);
std::string KeyspaceSection(const InfoParts& parts);

}  // namespace server
