// The checksum of RDB data: CRC-64 with the Jones polynomial, as in Redis.
#pragma once

#include <cstdint>
#include <string_view>

namespace storage::rdb {

uint64_t Crc64(std::string_view bytes);

}  // namespace storage::rdb
