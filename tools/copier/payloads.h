// Looks into the payloads of DUMP, with the server's own decoder.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/keyspace/value_codec.h"

namespace copier {

// Returns null if the payload is damaged. A deadline of 0 is none.
storage::ItemPtr DecodePayload(std::string_view payload, int64_t deadline_ms = 0,
                               std::string_view key = "");

bool HoldsStream(std::string_view payload);
bool HoldsFieldDeadlines(std::string_view payload);
int64_t EarliestFieldDeadline(std::string_view payload);  // 0 for none.

// Returns a payload of the same dialect with other deadlines, or nullopt if it is damaged.
std::optional<std::string> WithFieldDeadlines(std::string_view payload,
                                              base::FunctionRef<int64_t(int64_t)> change);

}  // namespace copier
