// What the keyspace needs of every family. The commands come from
// tests/compatibility/families/samples.
#include <algorithm>
#include <fstream>
#include <random>
#include <set>

#include "base/ascii.h"
#include "resp/split_args.h"
#include "server/call/family.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_codec.h"
#include "storage/rdb/module_data.h"
#include "storage/types/family_value.h"
#include "tests/harness/seed.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/fixed_budget.h"

namespace server::every_family {
namespace {

constexpr int kRounds = 12;

// Commands on the key "k". The first creates the value, and the others are repeated.
class Sample {
 public:
  explicit Sample(const Family& family) {
    std::ifstream file(std::string(LOOM_SAMPLES "/") + std::string(family.category) + ".txt");
    for (std::string line; std::getline(file, line);) lines_.push_back(line);
    REQUIRE(lines_.size() > 1);
  }

  Words First() const { return WordsOf(lines_[0], 0); }
  std::vector<Words> Round(int round) const {
    std::vector<Words> commands;
    for (size_t i = 1; i < lines_.size(); ++i) commands.push_back(WordsOf(lines_[i], round));
    return commands;
  }

 private:
  static Words WordsOf(std::string line, int round) {
    for (size_t at = line.find('%'); at != std::string::npos; at = line.find('%'))
      line.replace(at, 1, std::to_string(round));
    return resp::SplitArgs(line).value_or(Words());
  }

  std::vector<std::string> lines_;
};

std::string Succeed(Replica& replica, const Words& words) {
  const std::string reply = replica.Lead(words);
  REQUIRE_MESSAGE(!reply.starts_with('-'), words[0], ": ", reply);
  return reply;
}

std::string Play(Replica& replica, const Sample& sample, int round) {
  std::string replies;
  for (const Words& words : sample.Round(round)) replies += Succeed(replica, words);
  return replies;
}

const storage::Item& ItemOf(Replica& replica) {
  const storage::Item* item = replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash("k"));
  REQUIRE(item != nullptr);
  return *item;
}

std::string DigestOf(const Replica& replica) { return storage::Digest(replica.keyspace).ToHex(); }

std::string PayloadOf(Replica& replica) {
  const std::string bulk = replica.Lead({"dump", "k"});
  const size_t begin = bulk.find('\n') + 1;
  return bulk.substr(begin, bulk.size() - begin - 2);
}

// Calls `check` for each family: once with a new value, and again after each round.
void AtEachStage(base::FunctionRef<void(Replica&, const Sample&, int next_round)> check) {
  for (const Family* family : AllFamilies()) {
    if (family->types.empty()) continue;
    CAPTURE(family->category);
    const Sample sample(*family);
    Replica leader(1);
    Succeed(leader, sample.First());
    for (int round = 1; round <= kRounds; ++round) {
      CAPTURE(round);
      check(leader, sample, round);
      Play(leader, sample, round);
    }
  }
}

TEST_CASE("every family: a follower has the leader's value") {
  std::unique_ptr<Replica> follower;
  AtEachStage([&](Replica& leader, const Sample&, int round) {
    if (round == 1) follower = std::make_unique<Replica>(2);
    follower->Apply(leader.log.Take());
    REQUIRE(DigestOf(*follower) == DigestOf(leader));
  });
}

TEST_CASE("every family: a value from a checkpoint goes on like the original") {
  AtEachStage([](Replica& leader, const Sample& sample, int round) {
    std::string row;
    storage::EncodeValue(ItemOf(leader), row);
    storage::Result<storage::ItemPtr> item = storage::DecodeValue("k", row, 2);
    REQUIRE(item);
    Replica loaded(2);
    loaded.keyspace.database(0).Insert(loaded.keyspace.Hash("k"), item->release());
    REQUIRE(DigestOf(loaded) == DigestOf(leader));

    const std::string before = DigestOf(leader);
    storage::UndoLog undo(leader.keyspace);
    (void)leader.log.Take();
    Play(leader, sample, round);
    loaded.Apply(leader.log.Take());
    REQUIRE(DigestOf(loaded) == DigestOf(leader));
    undo.Undo();
    REQUIRE(DigestOf(leader) == before);
  });
}

TEST_CASE("every family: DUMP and RESTORE, COPY and RENAME keep the value") {
  AtEachStage([](Replica& leader, const Sample&, int) {
    Replica restored(2);
    Succeed(restored, {"restore", "k", "0", PayloadOf(leader)});
    REQUIRE(DigestOf(restored) == DigestOf(leader));
    CHECK(restored.Lead({"type", "k"}) ==
          "+" + std::string(ItemOf(leader).family().type().name) + "\r\n");
    REQUIRE(restored.Lead({"copy", "k", "copy"}) == ":1\r\n");
    Succeed(restored, {"rename", "copy", "k"});
    REQUIRE(DigestOf(restored) == DigestOf(leader));
  });
}

TEST_CASE("every family: SCAN finds a value by its type, in any letter case") {
  AtEachStage([](Replica& leader, const Sample&, int round) {
    if (round > 1) return;
    const std::string name(ItemOf(leader).family().type().name);
    for (const std::string& type : {name, base::ToLower(name), base::ToUpper(name)})
      CHECK(leader.Lead({"scan", "0", "type", type}) == "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n");
    CHECK(leader.Lead({"scan", "0", "type", "string"}) == "*2\r\n$1\r\n0\r\n*0\r\n");
  });
}

TEST_CASE("every family: the keyspace accounts for a value's memory") {
  AtEachStage([](Replica& leader, const Sample&, int) {
    CHECK(ItemOf(leader).family().memory_bytes() >= sizeof(storage::FamilyValue));
    CHECK(leader.keyspace.database(0).item_bytes() == ItemOf(leader).memory_bytes());
  });
}

TEST_CASE("every family: a value that is cut short is refused") {
  AtEachStage([](Replica& leader, const Sample&, int round) {
    if (round > 3) return;
    std::string row;
    storage::EncodeValue(ItemOf(leader), row);
    for (size_t size = 0; size < row.size(); size += 1 + row.size() / 50)
      CHECK_FALSE(storage::DecodeValue("k", std::string_view(row).substr(0, size), 2));
  });
}

TEST_CASE("every family: commands refuse a key of another type, and leave it alone") {
  AtEachStage([](Replica&, const Sample& sample, int round) {
    if (round > 1) return;
    Replica other(2);
    Succeed(other, {"set", "k", "text"});
    for (const Words& words : sample.Round(round)) {
      if (FindCommand(words[0])->Has(kWrite))
        CHECK_MESSAGE(other.Lead(words).starts_with('-'), words[0]);
    }
    CHECK(other.Lead({"get", "k"}) == "$4\r\ntext\r\n");
  });
}

using Kind = storage::FamilyView::Kind;

Words PiecesOf(const storage::FamilyValue& value, Kind kind) {
  Words pieces;
  const auto add = [&](std::string_view piece) { pieces.emplace_back(piece); };
  kind == Kind::kDigest ? value.Digest(add) : value.FamilyValue::Digest(add);
  return pieces;
}

struct Reading {
  Reading(const storage::FamilyValue& value, Kind kind)
      : view(value.Freeze(kind)), expected(PiecesOf(value, kind)) {}

  // Returns true after the last piece, and has then compared them.
  bool Step() {
    const bool done = view->Next([&](std::string_view piece) {
      if (pieces.empty() || !view->is_one_piece()) pieces.emplace_back();
      pieces.back() += piece;
    });
    if (done) REQUIRE((pieces == expected));
    return done;
  }
  void Finish() {
    while (!Step()) {
    }
  }

  std::unique_ptr<storage::FamilyView> view;
  Words expected;
  Words pieces;
};

class ChunksInMemory final : public storage::StoredChunks {
 public:
  explicit ChunksInMemory(const Words& pieces) : pieces_(pieces) {}
  size_t count() const override { return pieces_.size() - 1; }
  std::string_view Read(size_t index, size_t offset, size_t size) override {
    return last_ = pieces_.at(index + 1).substr(offset, size);
  }

 private:
  const Words& pieces_;
  std::string last_;
};

void CheckBuilderAndExport(const storage::FamilyValue& value) {
  Words pieces = PiecesOf(value, Kind::kEncoding);
  const auto builder = value.type().build(pieces[0]);
  for (size_t added = 0; added < value.chunk_count(); ++added) {
    REQUIRE(builder->Add(pieces[added + 1]));
    for (const size_t index : {added / 2, added}) {
      std::string chunk;
      builder->EncodeChunk(index, chunk);
      REQUIRE((chunk == pieces[index + 1]));
    }
  }
  const storage::FamilyValuePtr built = builder->Finish();
  REQUIRE((built != nullptr && PiecesOf(*built, Kind::kEncoding) == pieces));
  if (value.type().stored_to_rdb == nullptr) return;

  std::string bytes;
  storage::rdb::ModuleWriter out(bytes, storage::rdb::Compression::kNone);
  value.WriteRdb(out);
  const std::string expected = std::exchange(bytes, {});
  ChunksInMemory chunks(pieces);
  REQUIRE(value.type().stored_to_rdb(pieces[0], chunks, out));
  REQUIRE((bytes == expected));
  pieces.back().pop_back();
  CHECK_FALSE(value.type().stored_to_rdb(pieces[0], chunks, out));
}

TEST_CASE("every family: frozen views keep their moment through random commands and undo") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  for (const Family* family : AllFamilies()) {
    if (family->types.empty()) continue;
    CAPTURE(family->category);
    const Sample sample(*family);
    Replica leader(1);
    Succeed(leader, sample.First());
    std::vector<Reading> readings;
    for (int round = 1; round <= 200; ++round) {
      const auto freeze = [&] {
        const Kind kind = random() % 2 == 0 ? Kind::kEncoding : Kind::kDigest;
        if (random() % 10 == 0) readings.emplace_back(ItemOf(leader).family(), kind);
      };
      freeze();
      std::optional<storage::UndoLog> undo;
      if (random() % 4 == 0) undo.emplace(leader.keyspace);
      for (const Words& words : sample.Round(static_cast<int>(random() % 500))) {
        if (random() % 4 != 0) (void)leader.Lead(words);
      }
      if (undo && random() % 4 == 0) (void)leader.Lead(sample.First());  // It may replace all.
      freeze();
      if (undo) undo->Undo();
      std::erase_if(readings,
                    [&](Reading& reading) { return random() % 3 == 0 && reading.Step(); });
      if (round % 50 == 0) CheckBuilderAndExport(ItemOf(leader).family());
    }
    for (Reading& reading : readings) reading.Finish();
  }
}

std::string ArrayOf(int count, const std::string& element) {
  std::string text = "[";
  for (int i = 0; i < count; ++i) text.append(element).push_back(i + 1 < count ? ',' : ']');
  return text;
}

TEST_CASE("families: a view keeps about 100 bytes for a small write into a large value") {
  const Words cases[][2] = {
      {{"bf.reserve", "k", "0.01", "1000000"}, {"bf.add", "k"}},
      {{"cf.reserve", "k", "1000000"}, {"cf.add", "k"}},
      {{"cms.initbydim", "k", "100000", "4"}, {"cms.incrby", "k", "1"}},
      {{"topk.reserve", "k", "10", "50000", "4", "0.9"}, {"topk.add", "k"}},
      {{"json.set", "k", "$", ArrayOf(1000, "[0,\"" + std::string(1200, 'x') + "\"]")},
       {"json.set", "k", "1000"}}};
  for (const auto& [create, write] : cases) {
    Replica leader(1);
    Succeed(leader, create);
    Reading reading(ItemOf(leader).family(), Kind::kDigest);
    for (int i = 0; i < 1000; ++i) {
      Words words = write;
      words.insert(words.begin() + 2, std::string("$[").append(std::to_string(i)).append("][0]"));
      Succeed(leader, words);
    }
    CHECK(reading.view->preserved_bytes() < 120'000);
    reading.Finish();
    CHECK(reading.view->preserved_bytes() == 0);
    CheckBuilderAndExport(ItemOf(leader).family());
    Replica restored(2);
    Succeed(restored, {"restore", "k", "0", PayloadOf(leader)});
    CHECK(DigestOf(restored) == DigestOf(leader));
  }
}

TEST_CASE("families: a command that lacks memory is refused without a change") {
  const std::string many = ArrayOf(50'000, "1");
  const std::string wide = '"' + std::string(5000, 'x') + '"';
  Replica leader(1);
  Succeed(leader, {"bf.reserve", "bloom", "1e-9", "2", "expansion", "32768"});
  Succeed(leader, {"cms.initbydim", "cms", "100000", "1"});
  Succeed(leader, {"json.mset", "many", "$", many, "few", "$", ArrayOf(100, "[1]")});
  Succeed(leader, {"vadd", "set", "values", "1", "1", "a", "setattr", many});
  const std::string before = DigestOf(leader);
  FixedBudget budget(100'000);
  leader.memory = budget;
  const Words refused[] = {{"bf.reserve", "k", "0.01", "1000000"},
                           {"bf.madd", "bloom", "a", "b", "c"},
                           {"cf.reserve", "k", "1000000"},
                           {"cms.initbydim", "k", "100000", "4"},
                           {"cms.merge", "cms", "1", "cms", "weights", "2"},
                           {"topk.reserve", "k", "100000"},
                           {"json.set", "k", "$", many},
                           {"json.set", "few", "$[*]", wide},
                           {"json.mset", "k", "$", "1", "few", "$[*]", wide},
                           {"json.arrappend", "few", "$[*]", wide},
                           {"json.del", "many", "$[1:]"},
                           {"json.get", "few", "indent", wide},
                           {"json.mget", "many", "many", "$"},
                           {"json.resp", "many"},
                           {"vsim", "set", "ele", "a", "filter", ".a"},
                           {"vrandmember", "set", "-100000"}};
  for (const Words& words : refused)
    CHECK_MESSAGE(leader.Lead(words).starts_with("-OOM"), words[0]);
  const storage::UndoLog undo(leader.keyspace);
  CHECK(leader.Lead({"json.clear", "many"}).starts_with("-OOM"));
  CHECK(DigestOf(leader) == before);
}

TEST_CASE("families: CF.INSERT builds the same filter as one CF.ADD for each item") {
  for (const std::string suffix : {"", "nx"}) {
    Replica single(1);
    Replica batched(2);
    for (Replica* each : {&single, &batched})
      Succeed(*each, {"cf.reserve", "k", "16", "expansion", "2"});
    Words insert = {"cf.insert" + suffix, "k", "items"};
    for (int i = 0; i < 900; ++i)
      Succeed(single, {"cf.add" + suffix, "k", insert.emplace_back(std::to_string(i % 700))});
    Succeed(batched, insert);
    CHECK(DigestOf(batched) == DigestOf(single));
  }
}

TEST_CASE("families: a cuckoo filter that may not grow takes no item of the command") {
  Replica leader(1);
  FixedBudget budget(100'000);
  leader.memory = budget;
  Succeed(leader, {"cf.reserve", "k", "64", "bucketsize", "1", "expansion", "32768"});
  const std::string before = DigestOf(leader);
  CHECK(leader.Lead({"cf.insert", "k", "items", "a", "a", "a", "b"}).starts_with("-OOM"));
  CHECK(DigestOf(leader) == before);
  Succeed(leader, {"cf.insert", "k", "items", "a", "b"});
  Replica follower(2);
  follower.Apply(leader.log.Take());
  CHECK(DigestOf(follower) == DigestOf(leader));
}

TEST_CASE("every family: a checkpoint reads a staged value to its end, finished or refused") {
  AtEachStage([](Replica& leader, const Sample& sample, int round) {
    Replica target(2);
    storage::StagedValue staged(target.keyspace, "name");
    staged.Begin(0);
    Words parts(1);
    for (uint64_t at = 0; (at = storage::EncodeValuePart(ItemOf(leader), at, parts.back())) != 0;)
      parts.emplace_back();
    const bool is_cut = round % 2 == 0 && parts.size() > 1;
    if (is_cut) parts.pop_back();
    for (const std::string& part : parts) REQUIRE(staged.Add(part));

    const storage::Item* unfinished =
        target.keyspace.database(storage::kLedgerDatabase)
            .FindLoaded(target.keyspace.Hash("staged-value-part.vname"));
    REQUIRE(unfinished != nullptr);
    std::string expected;
    storage::EncodeValue(*unfinished, expected);
    CHECK(storage::DecodeValue("k", expected, 3));
    const auto frozen = storage::FrozenValue::Freeze(target.keyspace, *unfinished);
    if (auto item = staged.Take("k"); !is_cut) {
      target.keyspace.database(0).Insert(target.keyspace.Hash("k"), item.value().release());
      REQUIRE(DigestOf(target) == DigestOf(leader));
      Play(target, sample, round);
    } else if (item) {
      staged.Discard(std::move(*item));
    }
    target.keyspace.ClearAll();
    target.keyspace.TakeGarbage();
    std::string read;
    REQUIRE(frozen->Encode(SIZE_MAX, read));
    CHECK((read == expected));
  });
}

}  // namespace
}  // namespace server::every_family
