// The trailer of a DUMP payload: the format version and a checksum.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace storage::rdb {

// Appends the trailer to the output of EncodeItem.
void SealPayload(std::string& payload);
struct Payload {
  std::string_view value;
  uint16_t version = 0;
};
// Returns nullopt if the payload is damaged.
std::optional<Payload> OpenPayload(std::string_view payload);

}  // namespace storage::rdb
