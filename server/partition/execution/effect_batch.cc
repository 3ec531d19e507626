#include "server/partition/execution/effect_batch.h"

#include <algorithm>
#include <cassert>
#include <charconv>
#include <cstring>
#include <limits>
#include <utility>

#include "base/little_endian.h"
#include "server/call/call.h"
#include "server/partition/execution/database_field.h"

namespace server {
namespace {

constexpr char kVersion = 1;
constexpr char kVersionWithStamp = 2;
constexpr size_t kHeaderBytes = 1 + sizeof(int64_t);
constexpr size_t kEffectHeaderBytesMax = 3 + sizeof(uint32_t);
constexpr char kMarkerTag = '\xff';
constexpr size_t kPieceBytes = 16 << 20;
// A batch reserves the size of the last one, up to this. A smaller entry keeps the unused space.
constexpr size_t kExpectedBytesMax = 64 << 10;

char* PutLineEnd(char* at) { return std::copy_n("\r\n", 2, at); }

char* PutLength(char sigil, size_t length, char* at) {
  constexpr size_t kDigitsMax = 20;
  *at++ = sigil;
  if (length >= 10) return PutLineEnd(std::to_chars(at, at + kDigitsMax, length).ptr);
  *at++ = static_cast<char>('0' + length);
  return PutLineEnd(at);
}

// Logged commands have already passed the client limits.
resp::Parser::Limits NoLimits() {
  resp::Parser::Limits limits;
  limits.bulk_bytes_max = std::numeric_limits<int64_t>::max() / 4;
  return limits;
}

}  // namespace

size_t EffectBytesMax(std::span<const std::string_view> args) {
  size_t bytes = kEffectHeaderBytesMax + LoggedBytes({});  // Includes the array header.
  for (const std::string_view arg : args) bytes += LoggedBytes(arg);
  return bytes;
}

void EffectBatch::Reserve(size_t bytes) {
  if (!pieces_.empty()) return;  // Take will copy them.
  bytes_.reserve(bytes_.size() + kHeaderBytes + bytes);
  reserved_end_ = bytes_.size() + bytes;
}

void EffectBatch::EndReservation() {
  // The log's memory counts capacities. No memory was asked for the copy of a large batch.
  constexpr size_t kCopiedBytesMax = 512 << 10;
  const size_t reserved = std::exchange(reserved_end_, 0);
  if (bytes() < reserved / 8 || bytes() < std::min(reserved / 2, kCopiedBytesMax))
    bytes_.shrink_to_fit();
}

void EffectBatch::Grow(size_t size) {
  if (bytes_.size() + size <= bytes_.capacity()) return;
  if (bytes_.size() > kPieceBytes / 2) {
    pieces_bytes_ += bytes_.size();
    pieces_.push_back(std::exchange(bytes_, {}));
  }
  // The margin lets a few small effects follow a large one without a copy in Take.
  bytes_.reserve(std::max(kPieceBytes, bytes_.size() + size + (64 << 10)));
}

void EffectBatch::BeginEffect(int database, size_t size, int64_t now_ms) {
  if (empty()) {
    const size_t expected = std::max(last_taken_bytes_, std::min(size, kPieceBytes / 2));
    bytes_.reserve(expected + std::min(expected, kExpectedBytesMax) / 4);
    bytes_.push_back(kVersion);
    bytes_.append(reinterpret_cast<const char*>(&now_ms), sizeof now_ms);
  }
  if (bytes_.size() + size > kPieceBytes) [[unlikely]]
    Grow(kEffectHeaderBytesMax + size);
  assert(size <= std::numeric_limits<uint32_t>::max());
  database == kMarkerDatabase ? bytes_.push_back(kMarkerTag) : PutDatabase(database, bytes_);
  base::PutInteger(static_cast<uint32_t>(size), bytes_);
}

void EffectBatch::AddRaw(int database, std::string_view resp_command, int64_t now_ms) {
  BeginEffect(database, resp_command.size(), now_ms);
  bytes_.append(resp_command);
}

void EffectBatch::AddCommand(int database, std::span<const std::string_view> args, int64_t now_ms) {
  const size_t size_max = EffectBytesMax(args) - kEffectHeaderBytesMax;
  BeginEffect(database, size_max, now_ms);  // The size is corrected below.
  const size_t start = bytes_.size();
  bytes_.resize_and_overwrite(start + size_max, [&](char* bytes, size_t) {
    char* at = PutLength('*', args.size(), bytes + start);
    for (const std::string_view arg : args)
      at = PutLineEnd(std::ranges::copy(arg, PutLength('$', arg.size(), at)).out);
    return static_cast<size_t>(at - bytes);
  });
  const size_t size = bytes_.size() - start;
  assert(size <= std::numeric_limits<uint32_t>::max());
  const auto size32 = static_cast<uint32_t>(size);
  std::memcpy(bytes_.data() + start - sizeof size32, &size32, sizeof size32);
}

void EffectBatch::Truncate(size_t bytes) {
  while (bytes < pieces_bytes_) {
    bytes_ = std::move(pieces_.back());
    pieces_.pop_back();
    pieces_bytes_ -= bytes_.size();
  }
  const bool frees_most = bytes_.size() > 2 * (bytes - pieces_bytes_) + kExpectedBytesMax;
  bytes_.resize(bytes - pieces_bytes_);
  if (frees_most) bytes_.shrink_to_fit();
  EndReservation();
}

void EffectBatch::EndWith(base::Stamp stamp) {
  assert(!empty());
  (pieces_.empty() ? bytes_ : pieces_.front()).front() = kVersionWithStamp;
  base::PutInteger(stamp, bytes_);
}

std::string EffectBatch::Take() {
  last_taken_bytes_ = std::min(bytes(), kExpectedBytesMax);
  reserved_end_ = 0;
  if (pieces_.empty()) return std::exchange(bytes_, {});
  std::string payload;
  payload.reserve(bytes());
  for (std::string& piece : pieces_) payload += std::exchange(piece, {});  // Frees each at once.
  payload += std::exchange(bytes_, {});
  pieces_.clear();
  pieces_bytes_ = 0;
  return payload;
}

EffectBatchReader::EffectBatchReader(std::string_view payload) : parser_(NoLimits()) {
  if (payload.size() >= kHeaderBytes + sizeof stamp_ && payload[0] == kVersionWithStamp) {
    stamp_ = base::Reader(payload.substr(payload.size() - sizeof stamp_)).Take<base::Stamp>();
    payload.remove_suffix(sizeof stamp_);
  } else if (payload.size() < kHeaderBytes || payload[0] != kVersion) {
    return;
  }
  std::memcpy(&now_ms_, payload.data() + 1, sizeof now_ms_);
  rest_ = payload.substr(kHeaderBytes);
  valid_ = true;
}

bool EffectBatchReader::Next(int& database, resp::Parser::Command& command) {
  if (!valid_ || rest_.empty()) return false;
  valid_ = false;
  const bool is_marker = rest_.front() == kMarkerTag;
  base::Reader in(rest_.substr(is_marker ? 1 : 0));
  database = is_marker ? kMarkerDatabase : TakeDatabase(in);
  const auto size = in.Take<uint32_t>();
  const std::string_view effect = in.TakeBytes(size);
  if (!in.ok()) return false;
  parser_.Feed(effect);
  rest_.remove_prefix(rest_.size() - in.rest());
  // An effect must be exactly one RESP array. `raw` is empty for inline commands.
  valid_ = parser_.Next(command) == resp::Parser::Outcome::kCommand && !command.args.empty() &&
           command.raw.size() == size;
  return valid_;
}

}  // namespace server
