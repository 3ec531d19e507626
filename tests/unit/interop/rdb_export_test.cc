#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/full_checkpoint.h"
#include "storage/checkpoint/read_ahead.h"
#include "tests/unit/interop/loading.h"

namespace server {
namespace {

// It spans many buffers, batches and slices.
RedisData LargeData() {
  RedisData data = Loaded(LoadAof(Aof({"hset h a b", "sadd s a"})));
  storage::Keyspace& keyspace = *data.keyspace;
  const storage::HashedKey key = keyspace.Hash("list");
  storage::ItemPtr list(storage::ItemFactory::NewCollection(key.key, storage::Type::kList, 0));
  for (int i = 0; i < 12000; ++i) {
    const std::string name = std::to_string(i);
    keyspace.database(i % 3).PutStringUntil(keyspace.Hash(name), name + std::string(i % 1000, 'v'),
                                            i % 2 == 0 ? i + 1 : storage::kNoExpiry);
    list->list().PushBack(name + std::string(200, 'e'));
  }
  keyspace.database(0).Insert(key, list.release());
  keyspace.database(0).PutString(keyspace.Hash("long"), std::string(500'000, 'l'));
  return data;
}

TEST_CASE("export: 1,024 checkpoints make one file, of version 12 only for field deadlines") {
  for (const std::string peer : {"redis-7.0", "valkey-9.1"}) {
    const RedisData data = Loaded(LoadPath(LOOM_CORPUS "/rdb_file/" + peer + ".rdb"));
    const MasterPosition position{std::string(40, 'a'), 1LL << 40, 3};
    MemoryFile file;
    const auto size = ExportKeyspace(
        *data.keyspace, file,
        {.libraries = data.libraries, .position = position, .memory = base::kUnlimitedMemory},
        1024);
    CHECK(size.value() == file.bytes.size());
    CHECK(file.bytes.starts_with(peer == "redis-7.0" ? "REDIS0010" : "REDIS0012"));
    CHECK(IsOwnRdb(file));
    const RedisData again = Loaded(LoadBytes(file.bytes));
    CHECK(DigestOf(again) == DigestOf(data));
    CHECK(again.libraries == data.libraries);
    CHECK(again.position == position);
  }
  CHECK_FALSE(IsOwnRdb(MemoryFile(Rdb("\0\15loomcache-ver\1x"s))));
  CHECK_FALSE(IsOwnRdb(MemoryFile()));
}

TEST_CASE("export: values are compressed on request, and keys never") {
  const std::string key(50, 'k');
  const std::string value(50, 'v');
  const RedisData data =
      Loaded(LoadAof(AsResp({"set", key, value}) + AsResp({"rpush", "l", value})));
  for (const bool compresses : {false, true}) {
    MemoryFile file;
    REQUIRE(ExportKeyspace(*data.keyspace, file,
                           {.compresses = compresses, .memory = base::kUnlimitedMemory}));
    CHECK(file.bytes.find(key) != std::string::npos);
    CHECK((file.bytes.find(value) == file.bytes.rfind(value)) == compresses);
  }
}

TEST_CASE("export: a large file is written and read in small steps, each of which may fail") {
  const RedisData data = LargeData();
  MemoryFile file;
  REQUIRE(ExportKeyspace(*data.keyspace, file,
                         {.compresses = false, .memory = base::kUnlimitedMemory}));
  CHECK(file.unsynced == 0);
  CHECK(file.unsynced_max < 3 << 20);
  LoadProgress progress;
  CHECK(DigestOf(Loaded(LoadRdb(file, {.memory = base::kUnlimitedMemory}, progress))) ==
        DigestOf(data));
  CHECK(progress.bytes == file.bytes.size());
  CHECK(file.read_max < 1 << 20);
  CheckRefused(LoadBytes("REDIS0010\20\1k\1x" + file.bytes.substr(9)), "offset 9: the value");
  file.fails_beyond = 6 << 20;
  CheckRefused(LoadRdb(file, {.memory = base::kUnlimitedMemory}, progress), "unreadable");
  progress.cancelled = true;
  CheckRefused(LoadRdb(file, {.memory = base::kUnlimitedMemory}, progress), "cancelled");
  CHECK_FALSE(ExportKeyspace(*data.keyspace, file,
                             {.compresses = false, .memory = base::kUnlimitedMemory}));
}

TEST_CASE("export: any number of threads writes the same file") {
  const RedisData data = LargeData();
  const auto bytes_with = [&](size_t threads) {
    MemoryFile file;
    REQUIRE(ExportKeyspace(*data.keyspace, file,
                           {.threads = threads, .memory = base::kUnlimitedMemory}, /*parts=*/2));
    return file.bytes;
  };
  const std::string alone = bytes_with(0);
  CHECK(DigestOf(Loaded(LoadBytes(alone))) == DigestOf(data));
  for (const size_t threads : {1U, 2U, 4U}) CHECK((bytes_with(threads) == alone));
}

// Fails after some rows.
class FailingRows final : public KeyspaceRows {
 public:
  FailingRows(const storage::Keyspace& keyspace, size_t rows)
      : KeyspaceRows(keyspace, 0, 1, /*piece_bytes=*/100'000), rows_left_(rows) {}

  storage::Result<std::optional<storage::CheckpointRow>> Next() override {
    if (rows_left_ == 0) return std::unexpected(storage::Error{storage::Code::kIo, "unreadable"});
    --rows_left_;
    return KeyspaceRows::Next();
  }

 private:
  size_t rows_left_;
};

TEST_CASE("read ahead: it returns every row, and then the end or the error") {
  const RedisData data = LargeData();
  for (const size_t good_rows : {size_t{0}, size_t{3}, size_t{9000}, SIZE_MAX}) {
    CAPTURE(good_rows);
    FailingRows plain(*data.keyspace, good_rows);
    const auto ahead = storage::ReadAhead(std::make_unique<FailingRows>(*data.keyspace, good_rows));
    const auto fields = [](const storage::CheckpointRow& row) {
      return std::tie(row.database, row.key, row.value, row.offset, row.continues, row.size);
    };
    auto expected = plain.Next();
    auto found = ahead->Next();
    for (; expected && *expected; expected = plain.Next(), found = ahead->Next())
      REQUIRE((found && *found && fields(**found) == fields(**expected)));
    REQUIRE(found.has_value() == expected.has_value());
    CHECK((!found || !*found));
  }
}

TEST_CASE("full checkpoint: it replaces the old one and cleans all keys, unless it is cancelled") {
  const TemporaryDirectory directory;
  const auto store = storage::CheckpointStore::Open(directory.path()).value();
  const auto stored_digest = [&](bool cancelled = false) {
    CheckpointReaders readers;
    readers.push_back(store->NewReader(0).value());
    MemoryFile file;
    ExportProgress progress{.cancelled = cancelled};
    const auto size =
        ExportRdb(std::move(readers), {.memory = base::kUnlimitedMemory}, file, progress);
    return size ? DigestOf(Loaded(LoadBytes(file.bytes))) : "failed";
  };
  const RedisData old = Loaded(LoadAof(Aof({"set old 1"})));
  const RedisData data = LargeData();
  const auto dirty_keys = [&] {
    const auto capture = storage::Capture::Begin(*data.keyspace, /*everything=*/false);
    size_t rows = 0;
    while (!capture->done()) rows += capture->Next(SIZE_MAX).rows();
    return rows;
  };
  REQUIRE(
      storage::WriteFullCheckpoint(*old.keyspace, *store, 0, {}, false, base::kUnlimitedMemory));
  CHECK_FALSE(
      storage::WriteFullCheckpoint(*data.keyspace, *store, 0, {}, true, base::kUnlimitedMemory));
  CHECK(dirty_keys() == data.keyspace->size());
  CHECK(stored_digest() == DigestOf(old));
  REQUIRE(
      storage::WriteFullCheckpoint(*data.keyspace, *store, 0, {}, false, base::kUnlimitedMemory));
  CHECK(dirty_keys() == 0);
  CHECK(stored_digest() == DigestOf(data));
  CHECK(stored_digest(/*cancelled=*/true) == "failed");
}

}  // namespace
}  // namespace server
