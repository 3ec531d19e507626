#include "storage/rdb/crc64.h"

#include <array>
#include <cstring>

namespace storage::rdb {
namespace {

constexpr uint64_t kPolynomial = 0x95ac9329ac4bc9b5u;  // 0xad93d23594c935a9, lowest bit first.

// kTables[k][b] is the contribution of byte b when k more bytes follow it (slicing-by-8).
constexpr auto kTables = [] {
  std::array<std::array<uint64_t, 256>, 8> tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc & 1) != 0 ? crc >> 1 ^ kPolynomial : crc >> 1;
    tables[0][byte] = crc;
  }
  for (size_t k = 1; k < 8; ++k) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint64_t crc = tables[k - 1][byte];
      tables[k][byte] = tables[0][crc & 0xff] ^ crc >> 8;
    }
  }
  return tables;
}();

}  // namespace

uint64_t Crc64(std::string_view bytes) {
  uint64_t crc = 0;
  while (bytes.size() >= 8) {
    uint64_t word;
    std::memcpy(&word, bytes.data(), sizeof(word));
    word ^= crc;
    crc = 0;
    for (size_t i = 0; i < 8; ++i) crc ^= kTables[7 - i][word >> (8 * i) & 0xff];
    bytes.remove_prefix(8);
  }
  for (const char byte : bytes) {
    crc = kTables[0][(crc ^ static_cast<uint8_t>(byte)) & 0xff] ^ crc >> 8;
  }
  return crc;
}

}  // namespace storage::rdb
