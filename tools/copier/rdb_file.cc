#include "tools/copier/rdb_file.h"

#include <utility>

#include "server/transfer/redis/file_input.h"
#include "server/transfer/redis/rdb_format.h"
#include "server/transfer/redis/rdb_walker.h"
#include "storage/keyspace/note.h"
#include "storage/rdb/crc64.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/payload.h"
#include "tools/copier/keyspace.h"

namespace copier {
namespace {

namespace rdb = storage::rdb;
using server::RdbWalker;

constexpr size_t kSealBytes = sizeof(uint16_t) + sizeof(uint64_t);

// Names an old version that has the type, because Redis refuses versions newer than its own.
void Seal(std::string& payload, uint16_t file_version) {
  const rdb::ValueType type{static_cast<uint8_t>(payload.front())};
  uint16_t version = file_version;
  if (type <= rdb::ValueType::kStreamListpacks3) version = 11;
  if (type <= rdb::ValueType::kStreamListpacks2) version = 10;
  if (type <= rdb::ValueType::kStreamListpacks) version = 9;
  rdb::AppendFixed(payload, version);
  rdb::AppendFixed(payload, rdb::Crc64(payload));
}

// Returns an empty payload for an empty collection, which old versions of Redis saved.
storage::Result<std::string> TakePayload(RdbWalker& walker, server::FileInput& input,
                                         const storage::File& file, bool refuses_other_modules) {
  std::string payload(1, static_cast<char>(walker.key().type));
  const uint64_t start = input.offset();
  if (const std::optional<std::string_view> value = walker.TakeEncodedValue()) {
    if (value->size() == 1 && value->front() == 0 && walker.key().type != rdb::ValueType::kString) {
      return std::string();
    }
    payload.reserve(1 + value->size() + kSealBytes);
    Seal(payload += *value, walker.decoding().version);
    return payload;
  } else if (walker.key().type == rdb::ValueType::kModule) {
    const std::string unknown = walker.SkipModuleValue();
    if (refuses_other_modules && !unknown.empty())
      return std::unexpected(walker.RefuseModuleKey(unknown));
    if (!input.reader().ok()) return std::string();
  } else {
    const storage::Result<storage::ItemPtr> item = walker.TakeItem();
    if (!item) return std::unexpected(item.error());
    if ((*item)->is_empty_collection()) return std::string();
    if (walker.uses_template()) {  // No payload can refer to the file's templates.
      payload.clear();
      rdb::EncodeItem(**item, payload);
      rdb::SealPayload(payload);
      return payload;
    }
  }
  // The original bytes keep what our encoder would drop, such as a consumer's second time.
  const size_t size = 1 + input.offset() - start;
  payload.reserve(size + kSealBytes);  // Otherwise Seal would copy the value.
  payload.resize(size);
  const storage::Result<size_t> read = file.ReadAt(start, &payload[1], payload.size() - 1);
  if (!read) return std::unexpected(read.error());
  if (*read != payload.size() - 1) {
    return std::unexpected(storage::Error{storage::Code::kIo, "the file shrank while it was read"});
  }
  Seal(payload, walker.decoding().version);
  return payload;
}

RdbKey KeyOf(const RdbWalker::Key& found, std::string payload) {
  RdbKey key;
  key.database = found.database;
  key.name = found.name;
  if (found.expire_at_ms != storage::kNoExpiry) key.expire_at_ms = found.expire_at_ms;
  storage::Tags(found.tags).ForEach([&](std::string_view tag) { key.tags.emplace_back(tag); });
  key.payload = std::move(payload);
  if (found.idle_s) key.usage = {"IDLETIME", std::to_string(*found.idle_s)};
  if (found.frequency) key.usage = {"FREQ", std::to_string(*found.frequency)};
  key.offset = found.offset;
  return key;
}

}  // namespace

storage::Result<RdbSummary> ReadRdb(const storage::File& file, const RdbVisitor& visitor) {
  server::LoadProgress progress;
  server::FileInput input(file, progress);
  return ReadRdb(file, input, visitor);
}

storage::Result<RdbSummary> ReadRdb(const storage::File& file, server::FileInput& input,
                                    const RdbVisitor& visitor) {
  RdbSummary summary;
  const server::LoadOptions options{.memory = base::kUnlimitedMemory};
  RdbWalker walker(input, options, summary.warnings, visitor.indexes);
  storage::Status status = walker.ReadHeader();
  while (status) {
    const storage::Result<RdbWalker::Record> record = walker.Next();
    if (!record) return std::unexpected(record.error());
    switch (*record) {
      case RdbWalker::Record::kEnd:
        summary.size = input.offset();
        return summary;
      case RdbWalker::Record::kAux:
        if (walker.aux_name() == server::kRdbAuxSlots) summary.slots = walker.text();
        if (visitor.aux) status = visitor.aux(walker.aux_name(), walker.text());
        break;
      case RdbWalker::Record::kFunction:
        if (visitor.library) status = visitor.library(walker.text());
        break;
      case RdbWalker::Record::kKey: {
        storage::Result<std::string> payload =
            TakePayload(walker, input, file, visitor.refuses_other_modules);
        if (!payload) return std::unexpected(payload.error());
        if (payload->empty()) break;
        ++summary.keys;
        if (!visitor.key) break;
        RdbKey key = KeyOf(walker.key(), std::move(*payload));
        status = visitor.key(key);
      }
    }
  }
  return std::unexpected(status.error());
}

RdbVisitor RestoreInto(Batcher& batcher, server::LibraryCodes& libraries, Report& report) {
  const auto add_library = [&](std::string_view code) {
    const std::string error = ChangeLibraries({"function", "load", std::string(code)}, libraries);
    if (!error.empty()) report.failed_others["functions"] = error;
    return storage::Status();
  };
  const auto add_key = [&](RdbKey& key) -> storage::Status {
    if (report.stopped()) return std::unexpected(storage::Error{storage::Code::kIo, "stopped"});
    Command command = TakeRestoreCommand(key);
    command.offset = static_cast<int64_t>(key.offset);
    command.tags = std::move(key.tags);
    batcher.Add(std::move(command));
    return {};
  };
  return {.library = add_library, .key = add_key};
}

Command TakeRestoreCommand(RdbKey& key) {
  Command command = Restore({key.database, key.name}, std::move(key.payload), key.expire_at_ms);
  command.words.insert(command.words.end(), key.usage.begin(), key.usage.end());
  return command;
}

}  // namespace copier
