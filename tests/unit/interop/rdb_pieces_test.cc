#include <atomic>
#include <random>
#include <thread>

#include "server/transfer/redis/transcoding/spool.h"
#include "storage/keyspace/note.h"
#include "storage/rdb/reader.h"
#include "storage/rdb/writer.h"
#include "storage/types/stream.h"
#include "tests/unit/fixed_budget.h"
#include "tests/unit/interop/loading.h"

namespace server {
namespace {

// Like a process that keeps all that it was granted.
struct FillingBudget : FixedBudget {
  using FixedBudget::FixedBudget;
  base::Grant Take(const Request& request) override {
    return FixedBudget::Take(request) == base::Grant::kYes ? base::Grant::kYes
                                                           : base::Grant::kNever;
  }
  void Return(base::MemoryUse /*use*/, size_t /*bytes*/) override {}
};

std::unique_ptr<storage::File> NewSpoolFile() { return std::make_unique<MemoryFile>(); }

void FillStreamAtRandom(storage::Stream& stream, std::mt19937_64& random) {
  constexpr std::string_view kPairs[] = {"field", "value"};
  constexpr std::string_view kNames[] = {"", "a", "b"};
  for (const std::string_view name : kNames) stream.AddGroup(name);
  for (uint64_t i = 1; i <= 300; ++i) {
    stream.Append({i, i % 3}, kPairs);
    storage::StreamGroup& group = *stream.FindGroup(kNames[random() % 2]);
    group.SetPending({{random() % 300, random()},
                      static_cast<int64_t>(random() % 4),
                      i,
                      &group.FindOrAddConsumer(kNames[random() % 3])});
    stream.TrackProducers().Add({kNames[1 + i % 2], std::to_string(random())}, {i, 0});
  }
}

// The file of whole values is the model.
void CheckExportInPieces(const storage::Keyspace& keyspace, const ExportOptions& options) {
  MemoryFile whole;
  REQUIRE(ExportKeyspace(keyspace, whole, options));
  const RedisData expected = Loaded(LoadBytes(whole.bytes));
  for (const size_t piece_bytes : {size_t{1}, size_t{97}}) {
    MemoryFile file;
    REQUIRE(ExportKeyspace(keyspace, file, options, 1, piece_bytes));
    CHECK(file.bytes.substr(0, 9) == whole.bytes.substr(0, 9));
    const RedisData loaded = Loaded(LoadBytes(file.bytes));
    CHECK(DigestOf(loaded) == DigestOf(expected));
    expected.keyspace->database(0).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      if (item.type() != storage::Type::kStream && !item.has_note()) return;
      std::string bytes[2];
      storage::EncodeValue(item.loaded(), bytes[0]);
      storage::EncodeValue(ItemOf(loaded, item.key()), bytes[1]);
      CHECK((bytes[0] == bytes[1]));
    });
  }
}

TEST_CASE("rdb pieces: values that are cut anywhere export like whole ones") {
  using storage::ItemFactory;
  using storage::Type;
  std::mt19937_64 random(47);
  storage::Keyspace keyspace(1);
  const auto insert = [&](storage::Item* item) {
    keyspace.database(0).Insert(keyspace.Hash(item->key()), item);
  };
  for (const Type type : {Type::kList, Type::kSet, Type::kSortedSet, Type::kHash, Type::kStream}) {
    for (const int count : {3, 1500}) {
      storage::Item* item = ItemFactory::NewCollection(std::to_string(random()), type, 1);
      for (int i = 0; i < count; ++i) {
        const std::string name = std::to_string(random() / 2);
        if (type == Type::kList) item->list().PushBack(name);
        if (type == Type::kSet) item->set().Add(name, {});
        if (type == Type::kSortedSet) item->sorted_set().Set(name, i / 4.0, {});
        if (type == Type::kHash) item->hash().Set(name, name + "v", {});
        if (type == Type::kHash && i % 4 == 3) item->hash().SetDeadline(name, 9000 - i);
      }
      if (type == Type::kStream && count > 3) FillStreamAtRandom(item->stream(), random);
      insert(item);
    }
  }
  const std::string note = storage::Note{.tags = storage::Tags("\3tag")}.Encode();
  insert(ItemFactory::WithNote(ItemFactory::NewString("tagged", "value", 5), note));
  insert(ItemFactory::WithNote(ItemFactory::NewString("hidden", "value", 0), note));
  CheckExportInPieces(keyspace, {.memory = base::kUnlimitedMemory});
  CheckExportInPieces(keyspace, {.now_s = 1'000'000, .memory = base::kUnlimitedMemory});
  CheckExportInPieces(keyspace, {.for_valkey = true, .memory = base::kUnlimitedMemory});
}

TEST_CASE("rdb pieces: families export like whole ones") {
  const RedisData data = Loaded(LoadAof(
      Aof({"json.set j $ [1,[2]]", "bf.reserve b 0.01 50000", "bf.add b x", "tdigest.create t"})));
  CheckExportInPieces(*data.keyspace, {.memory = base::kUnlimitedMemory});
}

TEST_CASE("rdb pieces: records are sorted through a file, which may fail") {
  for (const size_t fails_beyond : {SIZE_MAX, size_t{3} << 20}) {
    Spool spool([&] {
      auto file = std::make_unique<MemoryFile>();
      file->fails_beyond = fails_beyond;
      return file;
    });
    const auto text = [](uint64_t n) {
      return std::string(n == 7 ? 3 << 20 : n, static_cast<char>(n));
    };
    SortedRecords records(spool);
    for (uint64_t i = 0; i < 3001; ++i)
      records.Add({UINT64_MAX, i * 611 % 3001}, {text(i * 611 % 3001)});
    uint64_t next = 0;
    const bool merged = records.Merge([&](const SortedRecords::Key& key, std::string_view record) {
      const uint64_t expected = next++;
      return key[1] == expected && record == text(expected);
    });
    CHECK(merged == (fails_beyond == SIZE_MAX));
    CHECK(next == (merged ? 3001 : 0));
  }
}

TEST_CASE("rdb pieces: a compressed string is read in pieces, and damage is harmless") {
  std::mt19937_64 random(47);
  for (const size_t size : {size_t{65'537}, (size_t{2} << 20) + 1}) {
    std::string text(9000, 'x');
    while (text.size() < size) {
      text += std::to_string(random());
      const size_t distance = 1 + random() % (random() % 2 == 0 ? 9 : 9000);
      for (size_t left = random() % 400; left > 0; --left) text += text[text.size() - distance];
    }
    text.resize(size);
    std::string encoded;
    storage::rdb::AppendString(encoded, text);
    CHECK(encoded.size() < size / 2);
    CHECK((storage::rdb::Reader(encoded).TakeString() == text));
    for (int i = 0; i < 300 && size < 100'000; ++i) {
      std::string damaged = encoded;
      damaged[8 + random() % (damaged.size() - 8)] = static_cast<char>(random());
      storage::rdb::Reader in(damaged);
      const size_t read = in.TakeStringView().size();
      CHECK(read == (in.ok() ? size : 0));
    }
  }
}

TEST_CASE("rdb pieces: a load asks for memory within a value, and names the key") {
  const std::string text(3 << 20, 'x');
  for (const bool compresses : {false, true}) {
    for (const size_t elements : {size_t{0}, size_t{1}, size_t{3000}}) {
      storage::Keyspace keyspace(1);
      storage::Item* item = elements == 0
                                ? storage::ItemFactory::NewString("k", text, 5)
                                : storage::ItemFactory::NewCollection("k", storage::Type::kList, 1);
      for (size_t i = 0; i < elements; ++i)
        item->list().PushBack(text.substr(0, text.size() / elements));
      keyspace.database(0).Insert(keyspace.Hash("k"), item);
      MemoryFile file;
      REQUIRE(ExportKeyspace(
          keyspace, file,
          {.compresses = compresses, .memory = base::kUnlimitedMemory, .new_file = NewSpoolFile}));
      FillingBudget enough(elements == 0 ? 4 << 20 : 12 << 20);
      LoadProgress progress;
      CHECK(DigestOf(Loaded(LoadRdb(file, {.memory = enough}, progress))) ==
            storage::Digest(keyspace).ToHex());
      CHECK(file.read_max < 1 << 20);
      FillingBudget little(2 << 20);
      CheckRefused(LoadBytes(file.bytes, {.memory = little}),
                   "memory, which ran out at the value of key \"k\"");
      CHECK(ExportKeyspace(keyspace, file, {.memory = little}).has_value() == (elements != 1));
    }
  }
}

TEST_CASE("rdb pieces: values that are decoded ahead leave the memory to earlier ones") {
  struct Budget : base::MemoryBudget {
    base::Grant Take(const Request& request) override {
      if (std::this_thread::get_id() == loader) return base::Grant::kYes;
      if (request.bytes > state().limit_bytes / 64) ++large_requests_ahead;
      return refuses_ahead ? base::Grant::kLater : base::Grant::kYes;
    }
    void Settle(size_t /*bytes*/) override {}
    void Return(base::MemoryUse /*use*/, size_t /*bytes*/) override {}
    size_t SpareForReplicas() override { return 0; }
    State state() const override { return {.limit_bytes = 64 << 20}; }

    std::thread::id loader = std::this_thread::get_id();
    std::atomic<int> large_requests_ahead = 0;
    bool refuses_ahead = false;
  };
  storage::Keyspace keyspace(1);
  for (int i = 0; i < 80'000; ++i) {
    const std::string key = std::to_string(i);
    const std::string value(i % 2000 == 0 ? 2 << 20 : 10, 'x');
    keyspace.database(0).Insert(keyspace.Hash(key),
                                storage::ItemFactory::NewString(key, value, storage::kNoExpiry));
  }
  MemoryFile file;
  REQUIRE(ExportKeyspace(keyspace, file, {.compresses = true, .memory = base::kUnlimitedMemory}));
  for (const bool refuses_ahead : {false, true}) {
    Budget budget;
    budget.refuses_ahead = refuses_ahead;
    CHECK(DigestOf(Loaded(LoadBytes(file.bytes, {.memory = budget}))) ==
          storage::Digest(keyspace).ToHex());
    CHECK(budget.large_requests_ahead == 0);
  }
}

TEST_CASE("rdb pieces: a load outlasts a short lack of memory") {
  struct PurgingBudget : FixedBudget {
    using FixedBudget::FixedBudget;
    base::Grant Take(const Request& request) override {
      return ++requests < 5 ? base::Grant::kNever : FixedBudget::Take(request);
    }
    int requests = 0;
  };
  storage::Keyspace keyspace(1);
  keyspace.database(0).Insert(
      keyspace.Hash("k"),
      storage::ItemFactory::NewString("k", std::string(100'000, 'x'), storage::kNoExpiry));
  MemoryFile file;
  REQUIRE(ExportKeyspace(keyspace, file, {.memory = base::kUnlimitedMemory}));
  PurgingBudget budget(8 << 20);
  CHECK(DigestOf(Loaded(LoadBytes(file.bytes, {.memory = budget}))) ==
        storage::Digest(keyspace).ToHex());
}

TEST_CASE("rdb pieces: a command of an append-only file that does not fit is no damaged tail") {
  for (const size_t bytes : {size_t{500'000}, size_t{1'500'000}}) {
    FillingBudget budget(bytes);
    CheckRefused(LoadAof(AsResp({"set", "k", std::string(1'000'000, 'x')}),
                         {.corrupt_tail_bytes_max = UINT64_MAX, .memory = budget}),
                 "does not fit into memory");
  }
}

TEST_CASE("rdb pieces: a short command that expands beyond the memory ends the load") {
  FillingBudget budget(3 << 20);
  CheckRefused(LoadAof(Aof({"setrange k 9000000 x"}), {.memory = budget}),
               "ran out at the command \"setrange\"");
  CheckRefused(LoadAof(Aof({"setrange k 1700000 x", "copy k other"}), {.memory = budget}),
               "does not fit into memory");
}

TEST_CASE("rdb pieces: a save waits for memory that clients hold") {
  struct BusyBudget : FixedBudget {
    using FixedBudget::FixedBudget;
    base::Grant Take(const Request& request) override {
      return ++requests < 3 ? base::Grant::kLater : FixedBudget::Take(request);
    }
    int requests = 0;
  };
  storage::Keyspace keyspace(1);
  storage::Item* item = storage::ItemFactory::NewCollection("k", storage::Type::kList, 1);
  item->list().PushBack(std::string(2 << 20, 'x'));
  keyspace.database(0).Insert(keyspace.Hash("k"), item);
  MemoryFile file;
  BusyBudget budget(8 << 20);
  CHECK(ExportKeyspace(keyspace, file, {.memory = budget}).has_value());
  CHECK(budget.requests >= 3);
}

}  // namespace
}  // namespace server
