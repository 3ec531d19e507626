#include "storage/rdb/payload.h"

#include "storage/rdb/crc64.h"
#include "storage/rdb/format.h"
#include "storage/rdb/reader.h"

namespace storage::rdb {
namespace {

constexpr size_t kFooterBytes = sizeof(uint16_t) + sizeof(uint64_t);

}  // namespace

void SealPayload(std::string& payload) {
  const uint16_t version = VersionFor(static_cast<ValueType>(payload[0]));
  payload.append(reinterpret_cast<const char*>(&version), sizeof(version));
  const uint64_t checksum = Crc64(payload);
  payload.append(reinterpret_cast<const char*>(&checksum), sizeof(checksum));
}

std::optional<Payload> OpenPayload(std::string_view payload) {
  if (payload.size() < kFooterBytes) return std::nullopt;
  const size_t value_size = payload.size() - kFooterBytes;
  Reader footer(payload.substr(value_size));
  const auto version = footer.Take<uint16_t>();
  const auto checksum = footer.Take<uint64_t>();
  if (checksum != Crc64(payload.substr(0, payload.size() - sizeof(checksum)))) return std::nullopt;
  return Payload{payload.substr(0, value_size), version};
}

}  // namespace storage::rdb
