// What the keyspace needs of every family. The commands come from
// tests/compatibility/families/samples.
#include <algorithm>
#include <fstream>
#include <set>

#include "base/ascii.h"
#include "resp/split_args.h"
#include "server/call/family.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/family_value.h"
#include "tests/unit/commands/commands_harness.h"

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
  const storage::Item* item = replica.keyspace.database(0).Find(replica.keyspace.Hash("k"));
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

TEST_CASE("every family: no value is stored before the cluster has adopted the feature") {
  AtEachStage([](Replica& leader, const Sample& sample, int round) {
    if (round > 1) return;
    Replica old(2);
    old.log.adopted = {};
    CHECK(old.Lead(sample.First()).starts_with("-TRYAGAIN"));
    CHECK(old.Lead({"restore", "k", "0", PayloadOf(leader)}).starts_with("-TRYAGAIN"));
    for (const Words& words : sample.Round(round)) (void)old.Lead(words);
    CHECK(old.keyspace.size() == 0);
    CHECK(old.log.wanted.Has(FamilyOf(ItemOf(leader).family().type()).feature));
  });
}

}  // namespace
}  // namespace server::every_family
