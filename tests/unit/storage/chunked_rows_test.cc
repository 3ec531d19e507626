#include <doctest/doctest.h>
#include <rocksdb/db.h>

#include <filesystem>
#include <map>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/checkpoint_store_codec.h"
#include "storage/checkpoint/checkpoint_store_database.h"
#include "storage/checkpoint/chunk_list.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/collections.h"
#include "storage/types/stream.h"
#include "tests/harness/seed.h"
#include "tests/unit/storage/temporary_directory.h"

namespace storage::chunked_rows_test {
namespace {

using Kind = CheckpointStore::Kind;
using RowId = std::tuple<int, uint64_t, std::string>;
using Rows = std::map<RowId, std::string>;

std::string RandomBytes(std::mt19937_64& random, size_t size) {
  std::vector<uint64_t> words(size / 8 + 1);
  for (uint64_t& word : words) word = random();
  return {reinterpret_cast<const char*>(words.data()), size};
}

// An empty value deletes.
Status WriteRow(CheckpointWriter& writer, const RowId& id, const std::string& value) {
  const auto& [database, hash, key] = id;
  if (value.empty()) return writer.Delete(database, hash, key);
  const size_t step = value.size() % 3 == 0 ? value.size() : 1000 + value.size() % 300'000;
  Status status;
  for (size_t at = 0; status && at < value.size(); at += step) {
    status = writer.Put({hash, database, key, std::string_view(value).substr(at, step), at,
                         at + step < value.size()});
  }
  return status;
}

std::unique_ptr<CheckpointWriter> Prepare(CheckpointStore& store, Kind kind, const Rows& rows,
                                          const std::set<int>& cleared = {}) {
  auto writer = store.NewWriter(0, kind).value();
  for (const int database : cleared) REQUIRE(writer->DeleteDatabase(database));
  for (const auto& [id, value] : rows) REQUIRE(WriteRow(*writer, id, value));
  REQUIRE(writer->Finish({}));
  return writer;
}

Rows ReadAll(CheckpointReader& reader) {
  Rows rows;
  while (const std::optional<CheckpointRow> row = reader.Next().value()) {
    std::string& value = rows[RowId(row->database, row->hash, row->key)];
    REQUIRE(row->offset == value.size());
    REQUIRE(row->value.size() <= kCheckpointPieceBytes);
    value += row->value;
    REQUIRE(row->continues == (value.size() < row->size));
  }
  return rows;
}

bool Holds(CheckpointStore& store, const Rows& rows) {
  return ReadAll(*store.NewReader(0).value()) == rows;
}

// Checks that the lists name exactly the stored chunks, and belong to large rows. Returns the
// format version.
int Audit(const std::string& directory, const Rows& rows) {
  const auto database = CheckpointDatabase::OpenReadOnly(directory).value();
  const std::shared_ptr<CheckpointFamily> family = database->Find(0);
  const std::unique_ptr<rocksdb::Iterator> at(family->database().NewIterator({}, family->handle()));
  std::set<std::string> stored;
  std::set<std::string> named;
  int version = 0;
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    const std::string key = at->key().ToString();
    if (key.starts_with(kChunkPrefix)) stored.insert(key);
    if (key == kInfoKey) version = static_cast<unsigned char>(at->value()[7]);
    if (!key.starts_with(kChunkListPrefix)) continue;
    const ChunkList list = ChunkList::Decode(at->value().ToStringView()).value();
    const std::string address = key.substr(1);
    for (const uint64_t number : list.Numbers()) named.insert(ChunkKey(address, number));
    const CheckpointRow row = DecodeRowKey(address).value();
    const size_t size = rows.at({row.database, row.hash, list.key}).size();
    CHECK(size >= kChunkedValueBytesMin);
    size_t unused = 0;
    for (const StoredChunk& chunk : list.unused) unused += chunk.size;
    CHECK(unused <= size / 8);
  }
  CHECK((stored == named));
  CHECK(version == (stored.empty() ? 1 : 3));
  return version;
}

std::string Changed(std::mt19937_64& random, std::string value) {
  const uint64_t kind = random() % 12;
  if (kind == 0) return {};
  if (kind == 1) return "small";
  if (kind == 2) return std::string(kChunkedValueBytesMin + random() % 2, '\0');
  if (kind == 3 || value.size() < 100)
    return RandomBytes(random, kChunkedValueBytesMin + random() % 400'000);
  if (kind == 4) return value.substr(0, value.size() * 7 / 8);
  if (kind == 5) return value;
  return value.replace(random() % value.size(), random() % 50, RandomBytes(random, random() % 50));
}

TEST_CASE("chunks: random checkpoints, failures and restarts match a model, and leak nothing") {
  const uint64_t seed = tests::Seed(1);
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  const TemporaryDirectory directory;
  const CheckpointStore::Options options = {.file_bytes = 300'000,
                                            .memory = base::kUnlimitedMemory};
  auto store = CheckpointStore::Open(directory.path(), options).value();
  REQUIRE(Prepare(*store, Kind::kIncremental, {})->Ingest());
  const std::vector<RowId> ids = {{0, 0, ""},  {0, 7, "a"},          {0, 7, "ab"},
                                  {1, 7, "a"}, {1, UINT64_MAX, "z"}, {200, 7, "a"}};
  Rows model;
  for (int round = 0; round < 60; ++round) {
    CAPTURE(round);
    const Kind kind = random() % 15 == 0 ? Kind::kFull : Kind::kIncremental;
    std::set<int> cleared;
    for (const int database : {0, 1, 200}) {
      if (random() % 10 == 0) cleared.insert(database);
    }
    Rows next = kind == Kind::kFull ? Rows() : model;
    std::erase_if(next, [&](const auto& row) { return cleared.contains(std::get<0>(row.first)); });
    Rows changes;
    for (const RowId& id : ids) {
      if (random() % 2 == 0) continue;
      next[id] = changes[id] = Changed(random, model.contains(id) ? model[id] : "");
      if (next[id].empty()) next.erase(id);
    }
    {
      const auto earlier = store->NewReader(0).value();
      const auto writer = Prepare(*store, kind, changes, cleared);
      const bool fails = random() % 6 == 0;
      if (!fails) REQUIRE(writer->Ingest());
      REQUIRE((ReadAll(*earlier) == model));
      if (!fails) model = next;
    }
    REQUIRE(Holds(*store, model));
    if (random() % 3 != 0) continue;
    store.reset();
    Audit(directory.path(), model);
    store = CheckpointStore::Open(directory.path(), options).value();
    for (const auto& [id, value] : model) {
      const auto& [database, hash, key] = id;
      REQUIRE((store->NewReader(0).value()->Find(database, hash, key).value() == value));
    }
  }
  REQUIRE(Prepare(*store, Kind::kIncremental, {}, {0, 1, 200})->Ingest());
  store.reset();
  CHECK(Audit(directory.path(), {}) == 1);
}

TEST_CASE("chunks: they do not depend on where the pieces break") {
  std::mt19937_64 random(1);
  const std::string value = RandomBytes(random, 1 << 20) + std::string(1 << 20, 'x');
  std::set<std::string> lists;
  for (const size_t step : {999, 256 << 10, 2 << 20}) {
    Chunker chunker(ChunkList{"key"});
    std::vector<Chunker::Added> added;
    for (size_t at = 0; at < value.size(); at += step)
      chunker.Add(value.substr(at, step), false, added);
    chunker.Add("", true, added);
    lists.insert(chunker.list().Encode());
  }
  CHECK(lists.size() == 1);
}

TEST_CASE("chunks: a value whose new ones cannot wait in memory still loses its old ones") {
  std::mt19937_64 random(1);
  const TemporaryDirectory directory;
  Rows rows;
  for (int round = 0; round < 2; ++round) {
    for (const int database : {0, 1, 2, 3, 4})
      rows[{database, 1, "a"}] = RandomBytes(random, database % 2 == 0 ? 1 << 20 : 5 << 20);
    {
      const auto store = CheckpointStore::Open(directory.path()).value();
      REQUIRE(Prepare(*store, Kind::kIncremental, rows, {0, 4})->Ingest());
      CHECK(Holds(*store, rows));
    }
    Audit(directory.path(), rows);
  }
}

TEST_CASE("chunks: a checkpoint that ends within a value is refused") {
  const TemporaryDirectory directory;
  const auto store = CheckpointStore::Open(directory.path()).value();
  const auto writer = store->NewWriter(0, Kind::kFull).value();
  REQUIRE(writer->Put({.key = "a", .value = "begun", .continues = true}));
  CHECK(!writer->Finish({}));
}

TEST_CASE("chunks: the parts of a full checkpoint have them too") {
  std::mt19937_64 random(1);
  const TemporaryDirectory directory;
  const Rows rows = {{{0, 1, "a"}, RandomBytes(random, 2 << 20)},
                     {{0, 2, "b"}, "small"},
                     {{0, 3, "c"}, RandomBytes(random, 1 << 20)}};
  {
    const auto store = CheckpointStore::Open(directory.path()).value();
    const auto writer = store->NewWriter(0, Kind::kFull).value();
    for (auto row = rows.rbegin(); row != rows.rend(); ++row) {
      REQUIRE(writer->WritePart(
          [&](CheckpointWriter& part) { return WriteRow(part, row->first, row->second); }));
    }
    REQUIRE(writer->Finish({.snapshot = {}, .master_position = "position"}));
    REQUIRE(writer->Ingest());
  }
  CHECK(Audit(directory.path(), rows) == 3);
  const auto store = CheckpointStore::OpenReadOnly(directory.path()).value();
  CHECK(Holds(*store, rows));
  CHECK(store->Info(0).value().value().master_position == "position");
}

TEST_CASE("chunks: a checkpoint is refused if another has replaced the one that it adds to") {
  std::mt19937_64 random(1);
  const TemporaryDirectory directory;
  const auto store = CheckpointStore::Open(directory.path()).value();
  const Rows large = {{{0, 1, "a"}, RandomBytes(random, 1 << 20)}};
  const Rows small = {{{0, 1, "a"}, "small"}};
  for (const Kind kind : {Kind::kIncremental, Kind::kFull}) {
    REQUIRE(Prepare(*store, Kind::kIncremental, large)->Ingest());
    const auto late = Prepare(*store, Kind::kIncremental, large);
    REQUIRE(Prepare(*store, kind, small)->Ingest());
    CHECK(!late->Ingest());
    CHECK(Holds(*store, small));
  }
}

TEST_CASE("chunks: a list that is cut off or too large is refused") {
  ChunkList list{.key = "key", .seed = 1, .used = {{0, 100, {}}, {1, 200, {}}}};
  const std::string bytes = list.Encode();
  CHECK(ChunkList::Decode(bytes).value().Encode() == bytes);
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK(!ChunkList::Decode(bytes.substr(0, size)));
  list.used[0].size = kCheckpointPieceBytes + 1;
  CHECK(!ChunkList::Decode(list.Encode()));
}

// Returns the size of the checkpoint's files.
uint64_t TakeCheckpoint(Keyspace& keyspace, CheckpointStore& store) {
  const auto capture = Capture::Begin(keyspace, /*everything=*/false);
  const auto writer = store.NewWriter(0, Kind::kIncremental).value();
  while (!capture->done()) REQUIRE(capture->Next(128 << 10).WriteTo(*writer));
  REQUIRE(writer->Finish({}));
  REQUIRE(writer->Ingest());
  capture->Succeed();
  return writer->bytes();
}

void AddElement(Item& item, uint64_t number, const std::string& text) {
  const std::string name = "field:" + std::to_string(number);
  if (item.type() == Type::kHash) item.hash().Set(name, text);
  if (item.type() == Type::kSet) item.set().Add(text);
  if (item.type() == Type::kSortedSet) item.sorted_set().Set(text, text[0]);
  if (item.type() == Type::kList) item.list().PushFront(text);
  const std::string_view pair[] = {name, text};
  if (item.type() == Type::kStream) item.stream().Append({number + 1, 0}, pair);
}

// Returns the sizes of the first checkpoint, and of one after each further element.
std::vector<uint64_t> Measure(Type type, uint64_t elements, size_t element_bytes, int changes,
                              const std::string& directory) {
  std::mt19937_64 random(1);
  const auto store = CheckpointStore::Open(directory).value();
  Keyspace keyspace(1);
  Database& database = keyspace.database(0);
  const HashedKey key = keyspace.Hash("key");
  Item* item = database.Create(key, type);
  std::vector<uint64_t> sizes;
  for (uint64_t number = 0; changes-- >= 0; ++elements) {
    database.BeginChange(item, key);
    while (number < elements) AddElement(*item, number++, RandomBytes(random, element_bytes));
    database.EndChange(item, key);
    sizes.push_back(TakeCheckpoint(keyspace, *store));
  }
  Rows rows;
  EncodeValue(*item, rows[{0, key.hash, "key"}]);
  CHECK(Holds(*store, rows));
  return sizes;
}

TEST_CASE("chunks: one more element in a large collection writes a small part of it") {
  for (const Type type : {Type::kHash, Type::kSet, Type::kSortedSet, Type::kList, Type::kStream}) {
    CAPTURE(static_cast<int>(type));
    const TemporaryDirectory directory;
    const std::vector<uint64_t> sizes = Measure(type, 30'000, 200, 2, directory.path());
    CHECK(sizes[0] > 5'000'000);
    CHECK(sizes[1] < 500'000);
    CHECK(sizes[2] < 500'000);
  }
}

// A measurement: run it with --no-skip.
TEST_CASE("chunks: bytes written for a hash of two million fields" * doctest::skip()) {
  const TemporaryDirectory directory;
  std::string sizes;
  for (const uint64_t size : Measure(Type::kHash, 2'000'000, 16, 12, directory.path()))
    sizes += " " + std::to_string(size);
  // A compaction would have merged the small files.
  sizes += "; files:";
  for (const auto& file : std::filesystem::directory_iterator(directory.path())) {
    if (file.path().extension() == ".sst")
      sizes += " " + file.path().stem().string() + "=" + std::to_string(file.file_size());
  }
  MESSAGE("checkpoints:", sizes);
}

}  // namespace
}  // namespace storage::chunked_rows_test
