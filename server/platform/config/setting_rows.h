// The rows of the settings table by topic, and helpers for writing them.
#pragma once

#include <cstdint>
#include <type_traits>
#include <vector>

#include "server/platform/config/setting_table.h"

namespace server::setting_rows {

inline constexpr int64_t kIntMax = INT32_MAX;
inline constexpr int64_t kMegabyte = 1 << 20;
inline constexpr int64_t kGigabyte = 1 << 30;

template <auto kField>
EnumKind Enum(std::span<const std::string_view> names) {
  return {names, [](const Settings& settings) { return static_cast<int>(settings.*kField); },
          [](Settings& settings, int value) {
            settings.*kField = static_cast<std::remove_cvref_t<decltype(settings.*kField)>>(value);
          }};
}

// server_rows.cc
std::vector<Setting> NetworkRows();
std::vector<Setting> ClientRows();
std::vector<Setting> AccessRows();
std::vector<Setting> TlsRows();
std::vector<Setting> ProcessRows();
std::vector<Setting> LoggingRows();

// data_rows.cc
std::vector<Setting> StorageRows();
std::vector<Setting> MemoryRows();
std::vector<Setting> EncodingRows();

// replication_rows.cc
std::vector<Setting> ReplicationRows();

// cluster_rows.cc
std::vector<Setting> ClusterRows();
std::vector<Setting> SentinelRows();
std::vector<Setting> DiscoveryRows();
std::vector<Setting> FailoverRows();

// removed_rows.cc
std::vector<Setting> RemovedRows();

}  // namespace server::setting_rows
