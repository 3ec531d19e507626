// Where XREAD and XREADGROUP name their keys: the first half of what follows STREAMS.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace server::commands {

bool XReadKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);
bool XReadGroupKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);

}  // namespace server::commands
