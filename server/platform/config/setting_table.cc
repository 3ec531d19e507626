#include "server/platform/config/setting_table.h"

#include <algorithm>

#include "server/platform/config/setting_rows.h"

namespace server {

std::span<const SettingTopic> SettingTopics() {
  static const SettingTopic kTopics[] = {
      {"Network", setting_rows::NetworkRows()},
      {"Clients", setting_rows::ClientRows()},
      {"Access", setting_rows::AccessRows()},
      {"TLS", setting_rows::TlsRows()},
      {"Process", setting_rows::ProcessRows()},
      {"Logging", setting_rows::LoggingRows()},
      {"Storage", setting_rows::StorageRows()},
      {"Memory", setting_rows::MemoryRows()},
      {"Encodings", setting_rows::EncodingRows()},
      {"Cluster", setting_rows::ClusterRows()},
      {"Discovery", setting_rows::DiscoveryRows()},
      {"Failover", setting_rows::FailoverRows()},
      {"Sentinel", setting_rows::SentinelRows()},
      {"Replication with Redis", setting_rows::ReplicationRows()},
  };
  return kTopics;
}

std::span<const Setting> AllSettings() {
  static const std::vector<Setting> kSettings = [] {
    std::vector<Setting> all;
    for (const SettingTopic& topic : SettingTopics()) {
      all.insert(all.end(), topic.settings.begin(), topic.settings.end());
    }
    all.insert(all.end(), ForeignSettings().begin(), ForeignSettings().end());
    const std::vector<Setting> removed = setting_rows::RemovedRows();
    all.insert(all.end(), removed.begin(), removed.end());
    return all;
  }();
  return kSettings;
}

bool IsClusterSetting(const Setting& setting) {
  const auto has_it = [&setting](const std::vector<Setting>& rows) {
    return std::ranges::find(rows, setting.name, &Setting::name) != rows.end();
  };
  if (setting.name == "node-zone") return false;  // Clients read it.
  // Replication with Redis uses these two.
  if (setting.name == "min-replicas-to-write" || setting.name == "discovery-dns-servers")
    return false;
  return has_it(setting_rows::ClusterRows()) || has_it(setting_rows::DiscoveryRows()) ||
         has_it(setting_rows::FailoverRows());
}

bool IsSharedSetting(std::string_view name) {
  const Setting* setting = FindSetting(name);
  return setting != nullptr && setting->when == When::kShared;
}

std::optional<std::string_view> CacheDefaultOf(const Setting& setting) {
  constexpr std::pair<std::string_view, std::string_view> kCacheDefaults[] = {
      {"maxmemory-process", "90%"},
      {"maxmemory-policy", "allkeys-lhd"},
      {"activedefrag", "yes"},
      {"active-defrag-ignore-bytes", "2mb"},
      {"active-defrag-threshold-lower", "5"},
      {"active-defrag-threshold-upper", "30"},
      {"http-tags", "yes"},
      {"heal-with-misses", "yes"},
      {"appendonly", "no"},
      {"save", ""},
      {"rdb-save", "no"},
      // These matter with `appendonly yes`.
      {"appendfsync", "everysec"},
      {"wal-segment-size", "8mb"},
      {"checkpoint-wal-size", "64mb"},
  };
  for (const auto& [name, value] : kCacheDefaults) {
    if (name == setting.name) return value;
  }
  return std::nullopt;
}

}  // namespace server
