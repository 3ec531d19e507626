// JSON for reports and probes. The JSON data type and Lua's cjson have printers of their own, which
// write the same bytes as Redis's. This header is slow to compile: no other header includes it.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace base {

using Json = nlohmann::ordered_json;

// One line of ASCII, which is safe on a terminal. Bytes that are not UTF-8 become U+FFFD.
inline std::string ToText(const Json& json) {
  return json.dump(/*indent=*/-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace);
}

}  // namespace base
