// The shared settings whose right value depends on a node's memory or disk.
#pragma once

#include <algorithm>
#include <string_view>

namespace server {

inline constexpr std::string_view kSettingsOfMachines[] = {"maxmemory",
                                                           "maxmemory-process",
                                                           "maxmemory-work",
                                                           "maxmemory-clients",
                                                           "maxclients",
                                                           "repl-backlog-size",
                                                           "tiering",
                                                           "tiering-max-disk",
                                                           "tiering-max-write-rate",
                                                           "appendfsync",
                                                           "save",
                                                           "rdb-save",
                                                           "stop-writes-on-bgsave-error"};

inline bool DescribesMachine(std::string_view setting) {
  return std::ranges::count(kSettingsOfMachines, setting) > 0;
}

}  // namespace server
