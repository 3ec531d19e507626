// Checks the arguments that the cache commands share.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "resp/writer.h"

namespace server::commands {

inline constexpr int64_t kCacheTimeMsMax = int64_t{1} << 42;  // 139 years.

// Returns nullopt after an error reply, which names `what`.
std::optional<int64_t> ParseMilliseconds(resp::Writer& reply, std::string_view what,
                                         std::string_view text, int64_t least,
                                         int64_t most = kCacheTimeMsMax);

// Returns the error, or an empty view.
std::string_view WhyNoTag(std::string_view tag);
// Adds tags to the bytes of a storage::Tags. Returns the error, or an empty view.
std::string_view AddTags(std::span<const std::string_view> tags, std::string& bytes);

}  // namespace server::commands
