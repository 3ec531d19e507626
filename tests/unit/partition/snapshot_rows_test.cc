#include "server/partition/replica/snapshot_rows.h"

#include <doctest/doctest.h>

#include "storage/keyspace/database_numbers.h"
#include "tests/simulation/memory_store.h"

namespace server {
namespace {

constexpr storage::PartitionId kSentPartition = 3;

void Fill(sim::MemoryStore& store) {
  auto writer = *store.NewWriter(kSentPartition, storage::CheckpointStore::Kind::kFull);
  uint64_t hash = 0;
  for (const size_t size : {0, 1, 16, 17, 18, 300, 5000, 3}) {
    REQUIRE(writer->Put({.hash = ++hash,
                         .database = static_cast<int>(hash / 4),
                         .key = "key" + std::to_string(hash),
                         .value = std::string(size, static_cast<char>('a' + hash))}));
  }
  REQUIRE(writer->Put({.hash = ++hash, .database = 15, .key = "", .value = ""}));
  REQUIRE(writer->Finish({}));
  REQUIRE(writer->Ingest());
}

}  // namespace

TEST_CASE("snapshot rows: pieces of any size make up the same rows, also of larger values") {
  sim::MemoryStore store;
  Fill(store);
  for (const size_t piece_bytes : {1, 2, 17, 18, 100, 1000, 4999, 1 << 20}) {
    CAPTURE(piece_bytes);
    const auto reader = *store.NewReader(kSentPartition);
    SnapshotRowCutter cutter(*reader);
    SnapshotRowJoiner joiner;
    sim::MemoryStore::Rows rows;
    while (!cutter.done()) {
      std::string piece;
      REQUIRE(cutter.Fill(piece, piece_bytes));
      CHECK(piece.size() < piece_bytes + 17);  // A header is not cut.
      REQUIRE(joiner.Add(piece, [&](const storage::CheckpointRow& row) {
        rows[{row.database, row.hash, std::string(row.key)}] = row.value;
        return storage::Status();
      }));
    }
    CHECK(joiner.whole());
    CHECK(rows == store.Find(kSentPartition)->rows);
  }
}

TEST_CASE("snapshot rows: the ledger and high databases keep their numbers") {
  for (const int database : {127, storage::kLedgerDatabase, 128, 254, 1023}) {
    sim::MemoryStore store;
    auto writer = *store.NewWriter(kSentPartition, storage::CheckpointStore::Kind::kFull);
    REQUIRE(writer->Put({.hash = 1, .database = database, .key = "k", .value = "v"}));
    REQUIRE(writer->Finish({}));
    REQUIRE(writer->Ingest());
    const auto reader = *store.NewReader(kSentPartition);
    std::string all;
    REQUIRE(SnapshotRowCutter(*reader).Fill(all, 1 << 20));
    if (database == storage::kLedgerDatabase) CHECK(all[8] == '\x80');  // As in 0.1.0.
    SnapshotRowJoiner joiner;
    sim::MemoryStore::Rows rows;
    for (const char& byte : all) {
      REQUIRE(joiner.Add({&byte, 1}, [&](const storage::CheckpointRow& row) {
        rows[{row.database, row.hash, std::string(row.key)}] = row.value;
        return storage::Status();
      }));
    }
    CHECK(rows == store.Find(kSentPartition)->rows);
  }
}

TEST_CASE("snapshot rows: a large value is passed on in pieces, also from 4 GiB") {
  struct OneValue final : storage::CheckpointReader {
    const storage::CheckpointInfo& info() const override { return about; }
    storage::Result<std::optional<storage::CheckpointRow>> Next() override {
      row.offset += row.value.size();
      row.value = std::string_view(piece).substr(0, row.size - row.offset);
      row.continues = row.offset + row.value.size() < row.size;
      return row.value.empty() ? std::nullopt : std::optional(row);
    }
    storage::CheckpointInfo about;
    std::string piece = std::string(100'000, 'v');
    storage::CheckpointRow row{.database = 200, .key = "key", .value = {}};
  };
  for (const uint64_t size : {uint64_t{2} << 20, uint64_t{UINT32_MAX}, uint64_t{5} << 30}) {
    OneValue reader;
    reader.row.size = size;
    SnapshotRowCutter cutter(reader);
    SnapshotRowJoiner joiner;
    uint64_t offset = 0;
    while (!cutter.done() && offset < 3 << 20) {
      std::string bytes;
      REQUIRE(cutter.Fill(bytes, offset == 0 ? 1 : 70'000));
      REQUIRE(joiner.Add(bytes, [&](const storage::CheckpointRow& row) {
        CHECK((row.key == "key" && row.database == 200 && row.size == size));
        CHECK(row.offset == offset);
        offset += row.value.size();
        CHECK(row.continues == (offset < size));
        return storage::Status();
      }));
    }
    CHECK(offset >= 2 << 20);
    CHECK(joiner.whole() == (offset == size));
  }
}

TEST_CASE("snapshot rows: a stream that ends within a row is not whole") {
  sim::MemoryStore store;
  Fill(store);
  const auto reader = *store.NewReader(kSentPartition);
  SnapshotRowCutter cutter(*reader);
  std::string all;
  REQUIRE(cutter.Fill(all, 1 << 20));
  const auto ignore = [](const storage::CheckpointRow&) { return storage::Status(); };
  for (const size_t missing : {1, 16, 17, 30}) {
    CAPTURE(missing);
    SnapshotRowJoiner joiner;
    REQUIRE(joiner.Add(std::string_view(all).substr(0, all.size() - missing), ignore));
    CHECK(joiner.whole() == (missing == 17));  // The last row is a header alone.
  }
}

}  // namespace server
