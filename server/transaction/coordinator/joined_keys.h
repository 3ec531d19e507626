// Finds the patterns of keys that a coordinator's clients often use together across partitions.
// They are the candidates for the home slot (docs/internals/slots.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/home_keys.h"

namespace server {

class JoinedKeys {
 public:
  void Add(std::string_view key);
  // Returns the most used patterns that `home` lacks, in ascending order. Call it regularly,
  // because it also ages the counts.
  std::vector<std::string> Frequent(const discovery::HomeKeys& home, uint64_t now_ms);

 private:
  struct Uses {
    uint64_t count = 0;
    bool is_frequent = false;
  };

  void Count(std::string_view pattern);

  std::map<std::string, Uses, std::less<>> uses_;
  uint64_t halved_ms_ = 0;
};

}  // namespace server
