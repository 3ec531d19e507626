// The settings whose values appear neither in messages nor in the list of processes.
#pragma once

#include <algorithm>
#include <string_view>

#include "base/ascii.h"

namespace server {

inline bool NamesSecret(std::string_view setting) {
  // The list includes Redis settings that have no effect here. A user's rules hold passwords.
  constexpr std::string_view kNames[] = {"requirepass",
                                         "masterauth",
                                         "primaryauth",
                                         "user",
                                         "cluster-secret",
                                         "tls-key-file-pass",
                                         "tls-client-key-file-pass",
                                         "sentinel-requirepass"};
  return std::ranges::any_of(
      kNames, [&](std::string_view name) { return base::EqualsIgnoreCase(setting, name); });
}

}  // namespace server
