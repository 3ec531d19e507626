#include "server/interop/rdb_loader.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "server/interop/load_errors.h"
#include "server/interop/rdb_format.h"
#include "storage/rdb/value_size.h"

namespace server {
namespace {

// The upper 54 bits of a module id are nine characters.
std::string ModuleName(uint64_t id) {
  constexpr std::string_view kAlphabet =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name += kAlphabet[id >> shift & 63];
  return name;
}

// Module data is a sequence of tagged values.
void SkipModuleData(storage::rdb::Reader& in) {
  enum Tag : uint64_t { kEndTag, kSignedTag, kUnsignedTag, kFloatTag, kDoubleTag, kStringTag };
  for (uint64_t tag = in.TakeLength(); tag != kEndTag; tag = in.TakeLength()) {
    if (tag == kSignedTag || tag == kUnsignedTag) in.TakeLength();
    if (tag == kFloatTag) in.Take<float>();
    if (tag == kDoubleTag) in.Take<double>();
    if (tag == kStringTag) in.TakeStringView();
    if (tag > kStringTag) in.Fail();
  }
}

void SkipLengths(storage::rdb::Reader& in, int count) {
  for (int i = 0; i < count; ++i) in.TakeLength();
}

// Other negative times have passed too, but would overflow calculations.
int64_t LoadedDeadline(int64_t at_ms) {
  return at_ms == storage::kNoExpiry ? at_ms : std::max<int64_t>(at_ms, 1);
}

}  // namespace

bool HasRdbMagic(std::string_view head) {
  return head.starts_with("REDIS") || head.starts_with("VALKEY");
}

RdbLoader::RdbLoader(FileInput& input, const LoadOptions& options, LoadProgress& progress,
                     RedisData& data)
    : input_(input),
      in_(input.reader()),
      options_(options),
      data_(data),

      decoding_{.hash_seed = options.hash_seed, .thresholds = options.thresholds},
      access_(options.access_clock.OfNew()),
      inserter_(decoding_, progress, data) {}

storage::Status RdbLoader::Load() {
  if (storage::Status status = ReadHeader(); !status) return status;
  storage::Status read = ReadRecords();
  // The inserter's error comes first, because it concerns an earlier offset.
  if (storage::Status status = inserter_.Flush(); !status) return status;
  if (inserter_.empty_keys() > 0) {
    Warn("empty collections were skipped: " + std::to_string(inserter_.empty_keys()));
  }
  data_.position = MasterPosition::Decode(replication_id_ + " " + replication_offset_ + " " +
                                          std::to_string(data_.stream_database));
  return read;
}

storage::Status RdbLoader::ReadRecords() {
  while (true) {
    record_offset_ = input_.offset();
    const auto first_byte = in_.Take<uint8_t>();
    if (RdbOpcode{first_byte} == RdbOpcode::kEnd) return ReadChecksum();
    if (storage::Status status = ReadRecord(first_byte); !status) return status;
    if (!in_.ok()) return Damaged(DescribeRecord());
  }
}

// Future versions are accepted, because they still write most of today's types.
storage::Status RdbLoader::ReadHeader() {
  const std::string head = input_.Peek();
  if (input_.error()) return tl::unexpected(*input_.error());
  if (HasRdbMagic(head)) {
    const std::string_view header = in_.TakeBytes(kRdbHeaderBytes);
    if (!in_.ok()) return Damaged("the header");
    const bool is_valkey = header.starts_with("VALKEY");
    const uint16_t version =
        base::ParseNumber<uint16_t>(header.substr(is_valkey ? 6 : 5)).value_or(0);
    decoding_.version = version;
    if (version > 0 && is_valkey == (version >= storage::rdb::kFirstOfValkey)) return {};
  }
  return LoadErrorAt(storage::Code::kInvalid, 0, DescribeWrongFile(head, "an RDB file"));
}

// The caller checks whether the reader has failed.
storage::Status RdbLoader::ReadRecord(uint8_t first_byte) {
  if (RdbOpcode{first_byte} < RdbOpcode::kNoEviction) return ReadKey(first_byte);
  switch (RdbOpcode{first_byte}) {
    case RdbOpcode::kDeadlineMs:
      expire_at_ms_ = LoadedDeadline(in_.Take<int64_t>());
      return {};
    case RdbOpcode::kDeadlineSeconds:
      expire_at_ms_ = LoadedDeadline(int64_t{in_.Take<int32_t>()} * 1000);
      return {};
    case RdbOpcode::kIdle:
      SetIdle(in_.TakeLength());
      return {};
    case RdbOpcode::kFrequency:
      SetFrequency(in_.Take<uint8_t>());
      return {};
    case RdbOpcode::kResizeDb:
      SkipLengths(in_, 2);
      return {};
    case RdbOpcode::kSlotInfo:
      SkipLengths(in_, 3);
      return {};
    case RdbOpcode::kAux:
      ReadAux();
      return {};
    case RdbOpcode::kModuleAux:
      Warn("the global data of module type " + ModuleName(in_.TakeLength()) + " was skipped");
      SkipModuleData(in_);
      return {};
    case RdbOpcode::kSelectDb:
      return ReadDatabase();
    case RdbOpcode::kFunction:
      return ReadFunction();
    default:
      return ReadDialectRecord(first_byte);
  }
}

// Reads the opcodes that differ between Redis and Valkey.
storage::Status RdbLoader::ReadDialectRecord(uint8_t first_byte) {
  const RdbOpcode opcode{first_byte};
  const bool is_valkey = decoding_.version >= storage::rdb::kFirstOfValkey;
  const bool is_redis_8 = !is_valkey && decoding_.version >= storage::rdb::kVersionOfDeadlines;
  if (is_valkey && opcode == RdbOpcode::kSlotImport) {
    in_.TakeStringView();
    for (uint64_t left = in_.TakeLength(); left > 0 && in_.ok(); --left) SkipLengths(in_, 2);
    Warn("the file was saved during a slot import, so it may lack keys of the imported slots");
  } else if (is_redis_8 && opcode == RdbOpcode::kKeyMetadata) {
    for (uint64_t left = in_.TakeLength(); left > 0 && in_.ok(); --left) {
      in_.Take<uint32_t>();
      SkipModuleData(in_);
    }
    Warn("metadata that modules had attached to keys was skipped");
  } else if (is_redis_8 && opcode == RdbOpcode::kHashTemplate) {
    templates_.TakeTemplate(in_);
  } else if (is_redis_8 && opcode == RdbOpcode::kNoEviction) {
    Warn("keys that were exempt from eviction can be evicted here");
  } else {
    return LoadErrorAt(
        storage::Code::kInvalid, record_offset_,
        DescribeRecord() + " has the unknown opcode " + std::to_string(first_byte) +
            "; if Redis loads the file, copy its keys with loomcache-copy-from-redis --scan, "
            "otherwise restore it from a backup");
  }
  return {};
}

storage::Status RdbLoader::ReadKey(uint8_t type) {
  namespace rdb = storage::rdb;
  const std::string_view key = in_.TakeStringView();
  if (!in_.ok()) return {};
  key_ = key;
  const int64_t at_ms = std::exchange(expire_at_ms_, storage::kNoExpiry);
  const bool expired = at_ms != storage::kNoExpiry && at_ms < options_.now_ms;
  const RdbKeyInfo info{.offset = record_offset_,
                        .expire_at_ms = at_ms,
                        .access = std::exchange(access_, options_.access_clock.OfNew()),
                        .database = database_,
                        .type = rdb::ValueType{type},
                        .is_left_out = expired && !options_.keeps_expired && !is_aof_base_};
  if (const std::optional<size_t> size = rdb::EncodedValueSize(info.type, in_.rest())) {
    return inserter_.AddEncoded(info, *key_, in_.TakeBytes(*size));
  }
  // A value that extends beyond the buffer is decoded while it is read.
  decoding_.expire_at_ms = at_ms;
  storage::ItemPtr item = rdb::HashTemplates::AreUsedBy(type, decoding_.version)
                              ? templates_.TakeHash(type, *key_, in_, decoding_)
                              : rdb::DecodeItemOfType(rdb::ValueType{type}, *key_, in_, decoding_);
  if (!item) return RefuseKey(type);
  return inserter_.AddDecoded(info, std::move(item));
}

storage::Status RdbLoader::ReadDatabase() {
  const uint64_t index = in_.TakeLength();
  if (std::cmp_greater_equal(index, options_.databases)) {
    return LoadErrorAt(storage::Code::kInvalid, record_offset_,
                       DescribeMissingDatabase(index, options_.databases));
  }
  database_ = static_cast<int>(index);
  return {};
}

storage::Status RdbLoader::ReadFunction() {
  const std::string_view command[] = {"function", "load", in_.TakeStringView()};
  if (!in_.ok()) return {};
  const std::string error = ApplyFunctionCommand(command, data_.libraries);
  if (error.empty()) return {};
  return LoadErrorAt(storage::Code::kInvalid, record_offset_,
                     "the function library " + QuotedExcerpt(command[2]) + " is refused with " +
                         QuotedExcerpt(error) + "; delete it in Redis and save again");
}

storage::Status RdbLoader::ReadChecksum() {
  if (decoding_.version < kRdbVersionOfChecksums) return {};
  record_offset_ = input_.offset();
  const uint64_t computed = input_.Checksum();
  const auto stored = in_.Take<uint64_t>();
  if (!in_.ok()) return Damaged("the checksum");
  if (stored == computed || stored == 0) return {};  // Redis writes 0 with `rdbchecksum no`.
  if (options_.checks_checksum)
    return DamagedRdb(record_offset_, "the checksum does not match, so the file is damaged");
  Warn("the checksum does not match; the file was loaded because rdbchecksum is no");
  return {};
}

void RdbLoader::ReadAux() {
  const std::string name = in_.TakeString();
  const std::string_view value = in_.TakeStringView();
  if (name == "lua") data_.scripts.emplace_back(value);
  if (name == "repl-id") replication_id_ = value;
  if (name == "repl-offset") replication_offset_ = value;
  if (name == "aof-base" || name == "aof-preamble") is_aof_base_ = value == "1";
  if (name == "repl-stream-db") {
    const int index = base::ParseNumber<int>(value).value_or(0);
    if (index >= 0 && index < storage::kDatabases) data_.stream_database = index;
  }
}

void RdbLoader::SetIdle(uint64_t seconds) {
  // The clock has 24 bits. A key at its limit would soon wrap around and look new.
  constexpr uint64_t kIdleSecondsMax = 0xf00000;
  if (options_.access_clock.counts()) return;
  const auto idle = static_cast<uint32_t>(std::min(seconds, kIdleSecondsMax));
  access_ = (options_.access_clock.OfNew() - idle) & 0xffffff;
}

void RdbLoader::SetFrequency(uint8_t counter) {
  if (options_.access_clock.counts()) access_ = options_.access_clock.WithFrequency(counter);
}

void RdbLoader::Warn(std::string warning) {
  constexpr size_t kWarningsMax = 32;
  if (data_.warnings.size() >= kWarningsMax || std::ranges::count(data_.warnings, warning) > 0)
    return;
  data_.warnings.push_back(std::move(warning));
}

storage::Status RdbLoader::RefuseKey(uint8_t type) {
  const std::string key = DescribeKey(key_.value_or(""), database_);
  std::string unknown =
      storage::rdb::UnknownType(std::string(1, static_cast<char>(type)), decoding_.version);
  if (unknown.empty() || storage::rdb::HashTemplates::AreUsedBy(type, decoding_.version)) {
    if (input_.error() || input_.truncated()) return Damaged("the value of " + key);
    return DamagedValue(record_offset_,
                        "the value of " + key + " is damaged, or has a string of more than 512 MB");
  }
  const bool is_module = type == 6 || type == 7;
  if (is_module) unknown += " named " + ModuleName(in_.TakeLength());
  return LoadErrorAt(storage::Code::kInvalid, record_offset_,
                     key + " has the unsupported type " + unknown +
                         "; delete or convert such keys in Redis and save again, or restore a "
                         "backup if the file is damaged");
}

storage::Status RdbLoader::Damaged(const std::string& part) const {
  if (input_.error()) return tl::unexpected(*input_.error());
  const std::string what = input_.truncated()
                               ? "the file is truncated or damaged: it ends after " +
                                     std::to_string(input_.size()) + " bytes, in " + part
                               : part + " is damaged, or has a string of more than 512 MB";
  return DamagedRdb(record_offset_, what);
}

std::string RdbLoader::DescribeRecord() const {
  return key_ ? "a record after key " + QuotedExcerpt(*key_) : "a record before the first key";
}

}  // namespace server
