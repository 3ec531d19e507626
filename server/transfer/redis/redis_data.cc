#include "server/transfer/redis/redis_data.h"

#include <memory>
#include <string>
#include <vector>

#include "server/transfer/redis/aof_replay.h"
#include "server/transfer/redis/file_input.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/rdb_loader.h"
#include "server/transfer/redis/redis_files.h"

namespace server {
namespace {

RedisData BeginLoading(const LoadOptions& options, LoadProgress& progress) {
  progress.bytes = 0;
  progress.keys = 0;
  RedisData data;
  data.indexes = SourceIndexes({}, options.for_replica);
  data.keyspace = std::make_unique<storage::Keyspace>(options.hash_seed);
  return data;
}

// Cleans up after loading the parts of an append-only file.
void DeleteExpiredKeys(const LoadOptions& options, RedisData& data) {
  constexpr size_t kKeysPerScan = 256;
  if (options.keeps_expired) return;
  storage::Keyspace& keyspace = *data.keyspace;
  for (const int index : keyspace.databases_in_use()) {
    storage::Database& database = keyspace.database(index);
    uint64_t cursor = 0;
    do {
      std::vector<std::string> expired;
      cursor = database.ScanExpiring(cursor, kKeysPerScan, [&](const storage::ItemHead& item) {
        if (item.expire_at_ms() < options.now_ms) expired.emplace_back(item.key());
      });
      for (const std::string& key : expired) database.Delete(keyspace.Hash(key));
      data.expired_keys += expired.size();
    } while (cursor != 0);
  }
  keyspace.TakeGarbage();
}

// Redis ignores such bytes too. `redis-cli --rdb -` leaves the end mark of a transfer there.
void WarnOfTrailingBytes(const FileInput& input, RedisData& data) {
  if (input.at_end()) return;
  data.warnings.push_back(std::to_string(input.size() - input.offset()) +
                          " bytes after the end of the RDB data were ignored");
}

bool BeginsWithCommands(std::string_view head) {
  return head.starts_with('*') || head.starts_with('#');
}

storage::Status ReplayCommands(FileInput& input, bool is_last, const LoadOptions& options,
                               LoadProgress& progress, RedisData& data) {
  data.position.reset();
  data.keyspace->set_access_clock(&options.access_clock);
  storage::Status status = AofReplay(options, progress, data).Replay(input, is_last);
  data.keyspace->set_access_clock(nullptr);
  if (status && is_last) DeleteExpiredKeys(options, data);
  return status;
}

storage::Status LoadRedisFile(RedisFile& file, bool is_last, const LoadOptions& options,
                              LoadProgress& progress, RedisData& data) {
  PatientBudget memory(options.memory);
  FileInput input(*file.file, progress);
  const std::string head = input.Peek();
  if (input.error()) return std::unexpected(*input.error());
  if (BeginsWithCommands(head) || (head.empty() && file.is_aof)) {
    return ReplayCommands(input, is_last, options, progress, data);
  }
  if (!HasRdbMagic(head)) {
    return LoadErrorAt(storage::Code::kInvalid, 0,
                       DescribeWrongFile(head, "an RDB file or an append-only file"));
  }
  LoadOptions rdb_options = options;
  rdb_options.keeps_expired |= file.is_aof;
  if (file.is_aof) rdb_options.may_evict = false;
  RdbLoader loader(input, memory, rdb_options, progress, data);
  if (storage::Status status = loader.Load(); !status) return status;
  file.is_aof = file.is_aof || loader.is_aof_base() || BeginsWithCommands(input.Peek());
  if (input.error()) return std::unexpected(*input.error());
  if (!file.is_aof) {
    WarnOfTrailingBytes(input, data);
    return {};
  }
  if (data.expired_keys + data.evicted_keys == 0)
    return ReplayCommands(input, is_last, options, progress, data);
  // Redis has appended commands to a renamed dump.rdb. They may need the keys that were left out.
  data = BeginLoading(options, progress);
  return LoadRedisFile(file, is_last, options, progress, data);
}

}  // namespace

storage::Result<RedisData> LoadRdb(const storage::File& file, const LoadOptions& options,
                                   LoadProgress& progress) {
  RedisData data = BeginLoading(options, progress);
  PatientBudget memory(options.memory);
  FileInput input(file, progress);
  progress.total_bytes = input.size();
  RdbLoader loader(input, memory, options, progress, data);
  if (storage::Status status = loader.Load(); !status) return std::unexpected(status.error());
  if (loader.is_aof_base()) DeleteExpiredKeys(options, data);
  data.indexes.AddWarnings(data.warnings);
  WarnOfTrailingBytes(input, data);
  progress.keys = data.keyspace->size();
  return data;
}

storage::Result<RedisData> LoadRedisData(const std::string& path, const LoadOptions& options,
                                         LoadProgress& progress) {
  storage::Result<std::vector<RedisFile>> files = OpenRedisFiles(path);
  if (!files) return std::unexpected(files.error());
  uint64_t total_bytes = 0;
  for (const RedisFile& each : *files) total_bytes += each.file->Size().value_or(0);
  progress.total_bytes = total_bytes;
  RedisData data = BeginLoading(options, progress);
  for (RedisFile& each : *files) {
    const storage::Status status =
        LoadRedisFile(each, &each == &files->back(), options, progress, data);
    if (status) continue;
    return std::unexpected(
        storage::Error{status.error().code, each.name + ": " + status.error().what});
  }
  data.indexes.AddWarnings(data.warnings);
  progress.keys = data.keyspace->size();
  return data;
}

}  // namespace server
