// CPU lists as in Redis's *_cpulist settings: "0,2,4-7,8-15:2", where ":2" is a step.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

namespace server {

inline constexpr int kCpusMax = 1024;  // The capacity of cpu_set_t.

// Returns nullopt if the text is malformed. An empty text gives an empty list.
std::optional<std::vector<int>> ParseCpuList(std::string_view text);

}  // namespace server
