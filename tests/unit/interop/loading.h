// Shared by the tests of RDB and append-only files.
#pragma once

#include <doctest/doctest.h>

#include <fstream>
#include <initializer_list>
#include <string>

#include "resp/split_args.h"
#include "storage/types/collections.h"
#include "tests/unit/interop/memory_files.h"
#include "tests/unit/storage/temporary_directory.h"

namespace server {

using namespace std::string_literals;

inline std::string Aof(std::initializer_list<std::string_view> commands) {
  std::string bytes;
  for (const std::string_view line : commands) bytes += AsResp(resp::SplitArgs(line).value());
  return bytes;
}

// The checksum is off. The tests write records with octal escapes, which end after three digits.
inline std::string Rdb(const std::string& records, const std::string& header = "REDIS0010") {
  return header + records + '\xff' + std::string(8, '\0');
}

inline storage::Result<RedisData> LoadPath(const std::string& path,
                                           const LoadOptions& options = {
                                               .memory = base::kUnlimitedMemory}) {
  LoadProgress progress;
  auto data = LoadRedisData(path, options, progress);
  if (data) CHECK(progress.keys == data->keyspace->size());
  return data;
}

inline storage::Result<RedisData> LoadAof(const std::string& bytes,
                                          const LoadOptions& options = {
                                              .memory = base::kUnlimitedMemory}) {
  const TemporaryDirectory directory;
  std::ofstream(directory.path() + "/a.aof") << bytes;
  return LoadPath(directory.path() + "/a.aof", options);
}

inline RedisData Loaded(storage::Result<RedisData> result) {
  if (!result) FAIL(result.error().what);
  return std::move(*result);
}

inline void CheckRefused(const storage::Result<RedisData>& result, const std::string& part) {
  CAPTURE(part);
  REQUIRE_FALSE(result.has_value());
  CHECK_MESSAGE(result.error().what.find(part) != std::string::npos, result.error().what);
}

inline std::string DigestOf(const RedisData& data) {
  return storage::Digest(*data.keyspace).ToHex();
}
inline std::string DigestAfter(std::initializer_list<std::string_view> commands) {
  return DigestOf(Loaded(LoadAof(Aof(commands))));
}

inline const storage::Item& ItemOf(const RedisData& data, std::string_view key, int database = 0) {
  const storage::Item* item =
      data.keyspace->database(database).FindLoaded(data.keyspace->Hash(key));
  REQUIRE(item != nullptr);
  return *item;
}

}  // namespace server
