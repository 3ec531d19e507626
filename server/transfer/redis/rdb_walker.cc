#include "server/transfer/redis/rdb_walker.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/parse_number.h"
#include "server/transfer/redis/indexes/index_reader.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/rdb_format.h"
#include "storage/keyspace/note.h"
#include "storage/rdb/module_data.h"
#include "storage/rdb/value_size.h"

namespace server {
namespace {

using storage::rdb::ModuleName;
using storage::rdb::SkipModuleData;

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

RdbWalker::RdbWalker(FileInput& input, const LoadOptions& options,
                     std::vector<std::string>& warnings, SourceIndexes* indexes)
    : input_(input),
      in_(input.reader()),
      options_(options),
      warnings_(warnings),
      indexes_(indexes != nullptr ? *indexes : unwanted_indexes_),
      decoding_{.hash_seed = options.hash_seed,
                .thresholds = options.thresholds,
                .memory = options.memory} {
  in_.set_budget(decoding_.memory, decoding_.memory_use);
}

// Future versions are accepted, because they still write most of today's types.
storage::Status RdbWalker::ReadHeader() {
  const std::string head = input_.Peek();
  if (input_.error()) return std::unexpected(*input_.error());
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

storage::Result<RdbWalker::Record> RdbWalker::Next() {
  if (!in_.ok()) return Damaged("the value of " + DescribeKey(key_.name, key_.database));
  if (std::exchange(is_at_key_, false)) {
    key_.expire_at_ms = storage::kNoExpiry;
    key_.idle_s.reset();
    key_.frequency.reset();
    key_.tags.clear();
  }
  while (true) {
    record_offset_ = input_.offset();
    const auto first_byte = in_.Take<uint8_t>();
    const RdbOpcode opcode{first_byte};
    std::optional<Record> record;
    if (opcode < RdbOpcode::kNoEviction) {
      ReadKeyName(first_byte);
      record = Record::kKey;
    } else if (opcode == RdbOpcode::kAux) {
      if (ReadAux()) record = Record::kAux;
    } else if (opcode == RdbOpcode::kFunction) {
      text_ = in_.TakeStringView();
      record = Record::kFunction;
    } else if (opcode == RdbOpcode::kEnd) {
      if (storage::Status status = ReadChecksum(); !status) return std::unexpected(status.error());
      record = Record::kEnd;
    } else if (storage::Status status = ReadOtherRecord(first_byte); !status) {
      return std::unexpected(status.error());
    }
    if (!in_.ok()) return Damaged(DescribeRecord());
    if (record) return *record;
  }
}

// The caller checks whether the reader has failed.
storage::Status RdbWalker::ReadOtherRecord(uint8_t first_byte) {
  switch (RdbOpcode{first_byte}) {
    case RdbOpcode::kDeadlineMs:
      key_.expire_at_ms = LoadedDeadline(in_.Take<int64_t>());
      return {};
    case RdbOpcode::kDeadlineSeconds:
      key_.expire_at_ms = LoadedDeadline(int64_t{in_.Take<int32_t>()} * 1000);
      return {};
    case RdbOpcode::kIdle:
      key_.idle_s = in_.TakeLength();
      return {};
    case RdbOpcode::kFrequency:
      key_.frequency = in_.Take<uint8_t>();
      return {};
    case RdbOpcode::kResizeDb:
      SkipLengths(in_, 2);
      return {};
    case RdbOpcode::kSlotInfo:
      SkipLengths(in_, 3);
      return {};
    case RdbOpcode::kModuleAux:
      ReadModuleData();
      return {};
    case RdbOpcode::kSelectDb:
      return ReadDatabase();
    default:
      return ReadDialectRecord(first_byte);
  }
}

// Reads the opcodes that differ between Redis and Valkey.
storage::Status RdbWalker::ReadDialectRecord(uint8_t first_byte) {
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

void RdbWalker::ReadKeyName(uint8_t type) {
  const std::string_view name = in_.TakeStringView();
  if (!in_.ok()) return;
  key_.name = name;
  key_.offset = record_offset_;
  key_.type = storage::rdb::ValueType{type};
  is_at_key_ = true;
}

bool RdbWalker::uses_template() const {
  return storage::rdb::HashTemplates::AreUsedBy(static_cast<uint8_t>(key_.type), decoding_.version);
}

std::optional<std::string_view> RdbWalker::TakeEncodedValue() {
  const std::optional<size_t> size = storage::rdb::EncodedValueSize(key_.type, in_.rest());
  if (!size) return std::nullopt;
  return in_.TakeBytes(*size);
}

std::string RdbWalker::SkipModuleValue() {
  const uint64_t id = in_.TakeLength();
  SkipModuleData(in_);
  return in_.ok() ? storage::rdb::UnknownModuleType(id) : "";
}

// A value that extends beyond the buffer is decoded while it is read.
storage::Result<storage::ItemPtr> RdbWalker::TakeItem() {
  decoding_.expire_at_ms = key_.expire_at_ms;
  if (key_.type == storage::rdb::ValueType::kModule) {
    const uint64_t id = in_.TakeLength();
    const std::string unknown = in_.ok() ? storage::rdb::UnknownModuleType(id) : "";
    if (!unknown.empty()) {
      SkipModuleData(in_);
      return std::unexpected(RefuseModuleKey(unknown));
    }
    storage::ItemPtr item = storage::rdb::DecodeModuleItem(id, key_.name, in_, decoding_);
    if (!item) return std::unexpected(RefuseKey(""));
    return item;
  }
  const std::string type(1, static_cast<char>(key_.type));
  storage::ItemPtr item =
      uses_template()
          ? templates_.TakeHash(static_cast<uint8_t>(key_.type), key_.name, in_, decoding_)
          : storage::rdb::DecodeItemOfType(key_.type, key_.name, in_, decoding_);
  if (!item) return std::unexpected(RefuseKey(storage::rdb::UnknownType(type, decoding_.version)));
  return item;
}

storage::Status RdbWalker::ReadDatabase() {
  const uint64_t index = in_.TakeLength();
  if (std::cmp_greater_equal(index, options_.databases)) {
    return LoadErrorAt(storage::Code::kInvalid, record_offset_,
                       DescribeMissingDatabase(index, options_.databases));
  }
  key_.database = static_cast<int>(index);
  return {};
}

storage::Status RdbWalker::ReadChecksum() {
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

// Returns false if the field belongs to the next key.
bool RdbWalker::ReadAux() {
  aux_name_ = in_.TakeStringView();
  text_ = in_.TakeStringView();
  if (aux_name_ == kRdbAuxSlots && in_.ok()) {
    Warn("the file is not a whole cluster's: it holds only the slots " + QuotedExcerpt(text_) +
         ". The files of several nodes may overlap, and then some hold older values");
  }
  if (aux_name_ == kRdbAuxMissing && in_.ok()) {
    if (const uint64_t keys = base::ParseNumber<uint64_t>(text_).value_or(0); keys != 0)
      Warn("the file lacks " + std::to_string(keys) + " keys, which its server could not read");
  }
  if (aux_name_ == kRdbAuxDefinition && in_.ok()) ReadDefinition();
  if (aux_name_ != kRdbAuxTags) return true;
  ReadTags();
  return false;
}

void RdbWalker::ReadTags() {
  storage::rdb::Reader tags(text_);
  tags.set_budget(decoding_.memory, decoding_.memory_use);
  key_.tags.clear();
  for (size_t count = 1; !tags.rest().empty(); ++count) {
    const std::string_view tag = tags.TakeStringView();
    if (tag.empty() || tag.size() > storage::kTagBytesMax || count > storage::kTagsMax)
      return in_.Fail();
    storage::Tags::Add(tag, key_.tags);
  }
}

void RdbWalker::ReadDefinition() {
  constexpr size_t kBytesMax = 1 << 20;  // More than any family accepts.
  storage::rdb::Reader words(text_);
  words.set_budget(decoding_.memory, decoding_.memory_use);
  std::vector<std::string> command;
  for (size_t bytes = 0; !words.rest().empty();) {
    bytes += 1 + command.emplace_back(words.TakeString()).size();
    if (bytes > kBytesMax) words.Fail();
  }
  if (!words.ok()) return in_.Fail();
  indexes_.Define(command);
}

void RdbWalker::ReadModuleData() {
  const uint64_t id = in_.TakeLength();
  if (ReadSearchData(id, in_, indexes_)) return;
  Warn("the global data of module type " + ModuleName(id) + " was skipped");
  SkipModuleData(in_);
}

void RdbWalker::Warn(std::string warning) {
  constexpr size_t kWarningsMax = 32;
  if (warnings_.size() >= kWarningsMax || std::ranges::count(warnings_, warning) > 0) return;
  warnings_.push_back(std::move(warning));
}

storage::Error RdbWalker::RefuseKey(const std::string& unknown) {
  const std::string key = DescribeKey(key_.name, key_.database);
  if (unknown.empty() || uses_template()) {
    if (input_.error() || input_.truncated() || in_.lacks_memory())
      return Damaged("the value of " + key).error();
    return DamagedValue(record_offset_,
                        "the value of " + key + " is damaged, or has a string of more than 2 GB")
        .error();
  }
  return LoadErrorAt(storage::Code::kInvalid, record_offset_,
                     key + " has the unsupported type " + unknown +
                         "; delete or convert such keys in Redis and save again, or restore a "
                         "backup if the file is damaged")
      .error();
}

storage::Error RdbWalker::RefuseModuleKey(const std::string& unknown) {
  storage::Error error = RefuseKey(unknown);
  error.what += ". All that cannot be moved:" + ListUnsupported(unknown);
  return error;
}

// Begins with the current key, whose value is skipped.
std::string RdbWalker::ListUnsupported(std::string unknown) {
  constexpr size_t kListedTypesMax = 32;
  struct Keys {
    uint64_t count = 0;
    std::string first;
  };
  std::map<std::string, Keys> types;
  storage::Result<Record> record = Record::kKey;
  while (record && *record != Record::kEnd) {
    if (!unknown.empty()) {
      const bool is_listed = types.size() < kListedTypesMax || types.contains(unknown);
      Keys& keys = types[is_listed ? unknown : "7 (other modules)"];
      if (keys.count++ == 0) keys.first = DescribeKey(key_.name, key_.database);
      unknown.clear();
    }
    record = Next();
    if (!record || *record != Record::kKey) continue;
    if (key_.type == storage::rdb::ValueType::kModule) {
      unknown = SkipModuleValue();
    } else if (!TakeEncodedValue()) {
      if (const auto item = TakeItem(); !item) record = std::unexpected(item.error());
    }
  }
  std::string list;
  size_t number = 0;
  const auto add = [&](const std::string& what) {
    list += " (" + std::to_string(++number) + ") " + what + ".";
  };
  for (const auto& [type, keys] : types)
    add("keys of the type " + type + ": " + std::to_string(keys.count) + ", such as " + keys.first);
  for (const auto& [name, why] : indexes_.refusals()) add(why);
  if (!record) return list + " The list ends early, at " + record.error().what;
  return list +
         " To go on without these, start an empty server, and load everything else with "
         "loomcache-copy-from-redis";
}

std::unexpected<storage::Error> RdbWalker::Damaged(const std::string& part) const {
  if (input_.error()) return std::unexpected(*input_.error());
  if (in_.lacks_memory()) return NoMemoryToLoad(record_offset_, part);
  const std::string what = input_.truncated()
                               ? "the file is truncated or damaged: it ends after " +
                                     std::to_string(input_.size()) + " bytes, in " + part
                               : part + " is damaged, or has a string of more than 2 GB";
  return DamagedRdb(record_offset_, what);
}

std::string RdbWalker::DescribeRecord() const {
  return key_.offset != 0 ? "a record after key " + QuotedExcerpt(key_.name)
                          : "a record before the first key";
}

}  // namespace server
