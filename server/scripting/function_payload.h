// The payload of FUNCTION DUMP and RESTORE: library sources in the RDB format of Redis 7.0.
//
//   for each library: 245 u8 | string (storage/rdb/format.h)
//   then the footer of storage/rdb/payload.h
#pragma once

#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <vector>

#include "server/scripting/function_set.h"

namespace server::scripting {

std::string EncodeFunctions(const FunctionSet& functions);
// Returns the sources, or an error reply's text. `payload` is untrusted.
tl::expected<std::vector<std::string>, std::string> DecodeFunctions(std::string_view payload);

}  // namespace server::scripting
