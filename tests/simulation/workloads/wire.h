// The client's side of RESP. It shares no code with the server, whose output it checks.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sim {

using Words = std::vector<std::string>;

std::string ToResp(const Words& words);
std::string ToInline(const Words& words);  // The words must not contain quotes or line breaks.

// Returns the size of the first reply: 0 if it is incomplete, and nullopt if it is malformed.
std::optional<size_t> CheckedReplySize(std::string_view bytes);

}  // namespace sim
