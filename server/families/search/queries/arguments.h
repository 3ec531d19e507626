// What the parsers of schemas and of queries share: numbers, and the texts of their errors.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/families/search/queries/schema.h"

namespace server::queries {

// Accepts a sign and infinity, but not NaN.
std::optional<double> ParseReal(std::string_view text);

// `name` is for the error. Both bounds are included.
Result<uint64_t> ParseCount(std::string_view name, std::string_view text, uint64_t min,
                            uint64_t max);
Result<double> ParseAmount(std::string_view name, std::string_view text, double min, double max);

std::string Quoted(std::string_view text);  // A client's text in an error, cut if it is long.
std::string NotSupported(std::string_view what);
std::string TooMany(std::string_view what, uint64_t limit);

}  // namespace server::queries
