// The keys of XREAD and XREADGROUP are the first half of the arguments after STREAMS.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

namespace server::commands {

bool XReadKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);
bool XReadGroupKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);

}  // namespace server::commands
