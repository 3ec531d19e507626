#include "server/transfer/redis/rdb_loader.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "server/transfer/redis/load_errors.h"

namespace server {
namespace {

LoadOptions WithMemory(LoadOptions options, base::BudgetRef memory) {
  if (options.memory.may_refuse()) options.memory = memory;
  return options;
}

}  // namespace

RdbLoader::RdbLoader(FileInput& input, PatientBudget& memory, const LoadOptions& options,
                     LoadProgress& progress, RedisData& data)
    : options_(options),
      data_(data),
      walking_(WithMemory(options, memory)),
      walker_(input, walking_, data.warnings, &data.indexes),
      inserter_(options, walker_.decoding(), progress, data) {}

storage::Status RdbLoader::Load() {
  if (storage::Status status = walker_.ReadHeader(); !status) return status;
  storage::Status read = ReadRecords();
  // The inserter's error comes first, because it concerns an earlier offset.
  if (storage::Status status = inserter_.Flush(); !status) return status;
  if (inserter_.empty_keys() > 0) {
    walker_.Warn("empty collections were skipped: " + std::to_string(inserter_.empty_keys()));
  }
  data_.position = MasterPosition::Decode(replication_id_ + " " + replication_offset_ + " " +
                                          std::to_string(data_.stream_database));
  return read;
}

storage::Status RdbLoader::ReadRecords() {
  using Record = RdbWalker::Record;
  while (true) {
    const storage::Result<Record> record = walker_.Next();
    if (!record) return std::unexpected(record.error());
    if (*record == Record::kEnd) return {};
    if (*record == Record::kAux) {
      LoadAux(walker_.aux_name(), walker_.text());
    } else if (storage::Status status = *record == Record::kKey ? LoadKey() : LoadFunction();
               !status) {
      return status;
    }
  }
}

storage::Status RdbLoader::LoadKey() {
  const RdbWalker::Key& key = walker_.key();
  const bool expired = key.expire_at_ms != storage::kNoExpiry && key.expire_at_ms < options_.now_ms;
  const RdbKeyInfo info{.offset = key.offset,
                        .expire_at_ms = key.expire_at_ms,
                        .access = AccessOf(key),
                        .database = key.database,
                        .type = key.type,
                        .is_left_out = expired && !options_.keeps_expired && !is_aof_base_};
  if (!key.tags.empty()) inserter_.TagNext(key.tags);
  if (const std::optional<std::string_view> value = walker_.TakeEncodedValue()) {
    return inserter_.AddEncoded(info, key.name, *value);
  }
  storage::Result<storage::ItemPtr> item = walker_.TakeItem();
  if (!item) return std::unexpected(item.error());
  return inserter_.AddDecoded(info, std::move(*item));
}

storage::Status RdbLoader::LoadFunction() {
  const std::string_view command[] = {"function", "load", walker_.text()};
  const std::string error = ApplyFunctionCommand(command, data_.libraries);
  if (error.empty()) return {};
  return LoadErrorAt(storage::Code::kInvalid, walker_.record_offset(),
                     "the function library " + QuotedExcerpt(command[2]) + " is refused with " +
                         QuotedExcerpt(error) + "; delete it in Redis and save again");
}

void RdbLoader::LoadAux(std::string_view name, std::string_view value) {
  if (name == "lua") data_.scripts.emplace_back(value);
  if (name == "repl-id") replication_id_ = value;
  if (name == "repl-offset") replication_offset_ = value;
  if (name == "aof-base" || name == "aof-preamble") is_aof_base_ = value == "1";
  if (name == "repl-stream-db") {
    const int index = base::ParseNumber<int>(value).value_or(0);
    if (index >= 0 && index < storage::kDatabases) data_.stream_database = index;
  }
}

uint32_t RdbLoader::AccessOf(const RdbWalker::Key& key) const {
  const storage::AccessClock& clock = options_.access_clock;
  if (key.frequency && clock.counts()) return clock.WithFrequency(*key.frequency);
  if (!key.idle_s || clock.counts()) return clock.OfNew();
  // The clock has 24 bits. A key at its limit would soon wrap around and look new.
  constexpr uint64_t kIdleSecondsMax = 0xf00000;
  return (clock.OfNew() - static_cast<uint32_t>(std::min(*key.idle_s, kIdleSecondsMax))) & 0xffffff;
}

}  // namespace server
