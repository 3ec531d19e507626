#include "discovery/dns_message.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/ascii.h"

namespace discovery {
namespace {

constexpr uint16_t kTypeSrv = 33;
constexpr uint16_t kTypeCname = 5;
constexpr uint16_t kClassInternet = 1;
constexpr size_t kHeaderBytes = 12;
constexpr size_t kNameBytesMax = 255;
constexpr size_t kRecordsMax = 1024;   // More nodes than a cluster can have.
constexpr uint32_t kTtlMax = 604'800;  // A week (RFC 8767). A TTL with the top bit set is 0.

// After reading past the end, it returns only zeros and good() is false.
class Reader {
 public:
  Reader(std::span<const uint8_t> message, size_t at) : message_(message), at_(at) {}

  bool good() const { return good_; }
  size_t at() const { return at_; }

  uint16_t U16() {
    const uint16_t high = U8();
    return static_cast<uint16_t>(high << 8 | U8());
  }
  uint32_t U32() {
    const uint32_t high = U16();
    return high << 16 | U16();
  }
  void Skip(size_t bytes) {
    good_ = good_ && bytes <= message_.size() - at_;
    if (good_) at_ += bytes;
  }

  // Reads a possibly compressed name. Pointers must point backwards, which rules out loops.
  std::string Name() {
    std::string name;
    size_t at = at_;
    size_t pointed_from = at_;
    bool jumped = false;
    while (good_) {
      if (at >= message_.size()) return Bad();
      const size_t length = message_[at];
      if (length >= 0xC0) {
        if (at + 1 >= message_.size()) return Bad();
        const size_t target = (length & 0x3F) << 8 | message_[at + 1];
        if (target >= pointed_from) return Bad();
        if (!jumped) at_ = at + 2;
        jumped = true;
        at = pointed_from = target;
        continue;
      }
      if (length > 63 || at + 1 + length > message_.size()) return Bad();
      if (length == 0) break;
      if (!name.empty()) name += '.';
      for (size_t i = 1; i <= length; ++i) {
        name += base::ToLower(static_cast<char>(message_[at + i]));
      }
      if (name.size() > kNameBytesMax) return Bad();
      at += 1 + length;
    }
    if (!jumped) at_ = at + 1;
    return name;
  }

 private:
  std::string Bad() {
    good_ = false;
    return {};
  }
  uint8_t U8() {
    good_ = good_ && at_ < message_.size();
    return good_ ? message_[at_++] : uint8_t{0};
  }

  std::span<const uint8_t> message_;
  size_t at_;
  bool good_ = true;
};

// Other characters would confuse logs and resolvers.
bool IsHostName(const std::string& name) {
  return std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_';
  });
}

SrvAnswer Malformed() { return {.outcome = Lookup::kFailed, .why = "the answer is malformed"}; }

SrvAnswer WithoutRecords(unsigned response_code) {
  if (response_code == 0) return {.outcome = Lookup::kNoRecords, .why = "there are no records"};
  if (response_code == 3) return {.outcome = Lookup::kNoSuchName, .why = "there is no such name"};
  return {.outcome = Lookup::kFailed,
          .why = "the server answers with code " + std::to_string(response_code)};
}

}  // namespace

SrvAnswer ReadSrvAnswer(std::span<const uint8_t> message) {
  if (message.size() < kHeaderBytes) return Malformed();
  Reader reader(message, 2);
  const uint16_t flags = reader.U16();
  const bool is_answer = (flags & 0x8000) != 0;
  const unsigned response_code = flags & 0xF;
  const uint16_t questions = reader.U16();
  const uint16_t answers = reader.U16();
  reader.Skip(4);
  if (!is_answer) return Malformed();
  if (response_code != 0) return WithoutRecords(response_code);

  for (uint16_t i = 0; i < questions && reader.good(); ++i) {
    reader.Name();
    reader.Skip(4);
  }
  SrvAnswer answer{.outcome = Lookup::kFound, .ttl_s = kTtlMax};
  for (uint16_t i = 0; i < answers && reader.good(); ++i) {
    reader.Name();
    const uint16_t type = reader.U16();
    const uint16_t record_class = reader.U16();
    const uint32_t ttl = reader.U32();
    const uint16_t bytes = reader.U16();
    const size_t end = reader.at() + bytes;
    const bool is_srv = type == kTypeSrv && record_class == kClassInternet;
    if (is_srv || type == kTypeCname) {
      answer.ttl_s = std::min(answer.ttl_s, ttl > INT32_MAX ? 0U : ttl);
    }
    if (!is_srv) {
      reader.Skip(bytes);
      continue;
    }
    reader.Skip(4);  // Priority and weight.
    const uint16_t port = reader.U16();
    SrvRecord record{.target = reader.Name(), .port = port};
    if (!reader.good() || reader.at() != end) return Malformed();
    if (!IsHostName(record.target)) return Malformed();
    const auto known = std::find(answer.records.begin(), answer.records.end(), record);
    const bool is_new = known == answer.records.end() && answer.records.size() < kRecordsMax;
    if (is_new) answer.records.push_back(std::move(record));
  }
  if (!reader.good()) return Malformed();
  return answer.records.empty() ? WithoutRecords(0) : answer;
}

}  // namespace discovery
