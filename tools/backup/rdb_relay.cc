#include "tools/backup/rdb_relay.h"

#include <algorithm>
#include <cassert>

#include "base/parse_number.h"
#include "server/transfer/redis/rdb_format.h"
#include "server/transfer/redis/rdb_keys.h"
#include "storage/rdb/crc64.h"
#include "storage/rdb/format.h"
#include "storage/rdb/reader.h"
#include "storage/rdb/writer.h"

namespace backup {

RdbRelay::RdbRelay(uint64_t size, const Fields& fields, std::string records)
    : size_(size), fields_(std::move(records)) {
  for (const auto& [name, value] : fields) server::AppendRdbAux(fields_, name, value);
}

// The name, the length of the digits, the digits, and the opcode that ends the file.
constexpr size_t kTailBytes = server::kRdbAuxMissing.size() + 1 + server::kRdbMissingDigits + 1;

uint64_t RdbRelay::MissingKeys() const {
  if (tail_.size() != kTailBytes || !tail_.starts_with(server::kRdbAuxMissing)) return 0;
  return base::ParseNumber<uint64_t>(
             tail_.substr(server::kRdbAuxMissing.size() + 1, server::kRdbMissingDigits))
      .value_or(0);
}

bool RdbRelay::NeedsNewerRedis() const {
  constexpr std::string_view kMagic = "REDIS";
  return header_.starts_with(kMagic) &&
         base::ParseNumber<uint16_t>(header_.substr(kMagic.size())) >=
             storage::rdb::kVersionOfDeadlines;
}

Result<std::string> RdbRelay::Pass(std::string_view bytes) {
  assert(bytes.size() <= missing());
  constexpr uint64_t kTrailerBytes = sizeof(uint64_t);
  if (size_ <= server::kRdbHeaderBytes + kTrailerBytes) return Fail("the server sent no RDB file");
  const uint64_t body_left = std::max(missing(), kTrailerBytes) - kTrailerBytes;
  std::string_view body = bytes.substr(0, body_left);
  trailer_ += bytes.substr(body.size());
  received_ += bytes.size();
  tail_ += body.substr(body.size() - std::min(body.size(), kTailBytes));
  tail_.erase(0, tail_.size() - std::min(tail_.size(), kTailBytes));
  input_checksum_ = storage::rdb::Crc64(body, input_checksum_);

  std::string out;
  if (header_.size() < server::kRdbHeaderBytes) {
    const std::string_view part = body.substr(0, server::kRdbHeaderBytes - header_.size());
    header_ += part;
    body.remove_prefix(part.size());
    if (header_.size() < server::kRdbHeaderBytes) return out;
    if (!header_.starts_with("REDIS") && !header_.starts_with("VALKEY"))
      return Fail("the server sent no RDB file");
    out = header_ + fields_;
  }
  out += body;
  output_checksum_ = storage::rdb::Crc64(out, output_checksum_);
  if (missing() > 0) return out;
  if (storage::rdb::Reader(trailer_).Take<uint64_t>() != input_checksum_)
    return Fail("the file was damaged on its way from the server: its checksum does not match");
  storage::rdb::AppendFixed(out, output_checksum_);
  return out;
}

}  // namespace backup
