#include "tools/copier/rdb_file.h"

#include <doctest/doctest.h>

#include "tests/unit/interop/loading.h"

namespace copier {
namespace {

TEST_CASE("copier: the payloads of real servers' files restore what the server loads from them") {
  for (const std::string peer : {"redis-6.2", "redis-7.0", "redis-8.8", "valkey-9.1"}) {
    CAPTURE(peer);
    const std::string path = LOOM_CORPUS "/rdb_file/" + peer + ".rdb";
    std::string commands;
    const auto restore = [&](RdbKey& key) {
      client::AppendCommand(commands, {"SELECT", std::to_string(key.database)});
      client::AppendCommand(commands, TakeRestoreCommand(key).words);
      return storage::Status();
    };
    const RdbSummary summary =
        ReadRdb(*storage::SystemDisk().Open(path).value(), {.key = restore}).value();
    const server::RedisData loaded = server::Loaded(server::LoadPath(path));
    CHECK(summary.keys == loaded.keyspace->size());
    CHECK(server::DigestOf(server::Loaded(server::LoadAof(commands))) == server::DigestOf(loaded));
  }
}

TEST_CASE("copier: a value larger than the buffer keeps its bytes, tags and deadline") {
  using namespace std::string_literals;
  const std::string value = "\200\0\20\0\0"s + std::string(1 << 20, 'v');
  const std::string bytes = server::Rdb(
      "\372\17loomcache-slots\0010\372\16loomcache-tags\2\1t\374\5\0\0\0\0\0\0\0\0\1a"s + value);
  const TemporaryDirectory directory;
  const std::string path = directory.path() + "/a.rdb";
  std::ofstream(path) << bytes;
  RdbKey found;
  const auto keep = [&](RdbKey& key) {
    found = key;
    return storage::Status();
  };
  const RdbSummary summary =
      ReadRdb(*storage::SystemDisk().Open(path).value(), {.key = keep}).value();
  CHECK(summary.slots == "0");
  CHECK(summary.size == bytes.size());
  CHECK(found.tags == client::Words{"t"});
  CHECK(found.expire_at_ms == 5);
  CHECK(found.payload.starts_with('\0' + value));

  std::ofstream(path) << bytes.substr(0, 5000);
  CHECK(ReadRdb(*storage::SystemDisk().Open(path).value()).error().what.find("truncated") !=
        std::string::npos);
}

}  // namespace
}  // namespace copier
