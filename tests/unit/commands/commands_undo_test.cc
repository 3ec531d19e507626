// An undo log takes back whatever commands do, also amid checkpoints and digest walks.
#include <algorithm>
#include <map>
#include <memory>
#include <memory_resource>
#include <set>

#include "server/call/family.h"
#include "storage/checkpoint/capture.h"
#include "storage/keyspace/digest.h"
#include "storage/keyspace/digest_walk.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/counted_memory.h"
#include "storage/types/stream.h"
#include "tests/harness/seed.h"
#include "tests/unit/commands/command_generator.h"
#include "tests/unit/commands/commands_harness.h"
#include "tests/unit/fixed_budget.h"

namespace server {
namespace {

// What clients can see of each key besides its contents, and the exact form of small values.
std::map<std::string, std::string> FormsOf(const storage::Keyspace& keyspace) {
  std::map<std::string, std::string> forms;
  for (const int index : keyspace.databases_in_use()) {
    keyspace.database(index).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      std::string& form = forms[std::to_string(index) + "/" + std::string(item.key())];
      form = item.loaded().encoding();
      if (item.type() != storage::Type::kString && form != "listpack" && form != "intset") return;
      form += " " + std::to_string(item.memory_bytes()) + " ";
      storage::EncodeValue(item.loaded(), form);
    });
  }
  return forms;
}

void CheckAccounts(const storage::Keyspace& keyspace) {
  size_t bytes = 0;
  for (const int index : keyspace.databases_in_use()) {
    const storage::Database& database = keyspace.database(index);
    size_t expiring = 0;
    size_t hashes = 0;
    size_t hidden = 0;
    size_t tagged = 0;
    database.Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      bytes += item.memory_bytes();
      if (item.expires()) ++expiring;
      if (item.hidden()) ++hidden;
      if (item.note().tags.Has("a")) ++tagged;
      if (item.type() == storage::Type::kHash && item.loaded().hash().deadlines() != nullptr)
        ++hashes;
    });
    REQUIRE(database.expiring_size() == expiring);
    REQUIRE(database.hashes_expiring_size() == hashes);
    REQUIRE(database.hidden_size() == hidden);
    database.ScanTagged("a", 0, [&tagged](const storage::ItemHead&) {
      --tagged;
      return true;
    });
    REQUIRE(tagged == 0);
    bytes += database.table_bytes();
  }
  REQUIRE(keyspace.memory_bytes() == bytes);
}

// Takes one checkpoint and one digest after another, and compares each with the state at its start.
class Readers : public storage::ChangeObserver, public storage::CheckpointWriter {
 public:
  explicit Readers(storage::Keyspace& keyspace) : keyspace_(keyspace) {
    keyspace.set_observer(this);
  }

  void BeginIfIdle() {
    if (!capture_) {
      capture_ = storage::Capture::Begin(keyspace_, /*everything=*/false);
      captured_ = storage::Digest(keyspace_);
      writing_ = stored_;
    }
    if (!walk_) {
      walk_ = std::make_unique<storage::DigestWalk>(
          keyspace_, 1, [](std::string_view) { return size_t{0}; }, base::kUnlimitedMemory);
      walked_ = storage::Digest(keyspace_);
    }
  }

  void Step(Generator& generator) {
    if (generator.Below(300) == 0) capture_.reset();  // The checkpoint fails.
    if (capture_) REQUIRE(capture_->Next(generator.Below(400)).WriteTo(*this));
    if (capture_ && capture_->done()) EndCheckpoint();
    if (!walk_ || generator.Below(4) != 0) return;
    walk_->Step(1);
    if (!walk_->done()) return;
    REQUIRE(walk_->digests()[0] == walked_);
    walk_.reset();
    ++walks;
  }

  void OnChange(int database, const storage::HashedKey& key) override {
    if (walk_) walk_->BeforeChange(database, key);
  }
  void OnClear(int database) override {
    if (walk_) walk_->BeforeClear(database);
  }

  storage::Status Put(const storage::CheckpointRow& row) override {
    value_.resize(row.offset);
    value_ += row.value;
    if (row.continues) return {};
    const auto item = storage::DecodeValue(row.key, value_, 0);
    REQUIRE(item);
    writing_[{row.database, std::string(row.key)}] = storage::Digest(row.database, **item);
    return {};
  }
  storage::Status Delete(int database, uint64_t, std::string_view key) override {
    writing_.erase({database, std::string(key)});
    return {};
  }
  storage::Status DeleteDatabase(int database) override {
    std::erase_if(writing_, [database](const auto& row) { return row.first.first == database; });
    return {};
  }
  uint64_t bytes() const override { return 0; }
  storage::Status Finish(const storage::CheckpointInfo&) override { return {}; }
  storage::Status Ingest() override { return {}; }

  int checkpoints = 0;
  int walks = 0;

 private:
  using Rows = std::map<std::pair<int, std::string>, storage::KeyspaceDigest>;

  void EndCheckpoint() {
    storage::KeyspaceDigest sum;
    for (const auto& [key, digest] : writing_) sum.Add(digest);
    REQUIRE(sum == captured_);
    stored_ = writing_;
    capture_->Succeed();
    capture_.reset();
    ++checkpoints;
  }

  storage::Keyspace& keyspace_;
  std::string value_;
  std::unique_ptr<storage::Capture> capture_;
  std::unique_ptr<storage::DigestWalk> walk_;
  storage::KeyspaceDigest captured_;
  storage::KeyspaceDigest walked_;
  Rows stored_;
  Rows writing_;
};

// Gives some of the generator's keys a value in a large encoding, all of one type.
void Restock(Replica& replica, Generator& generator, int database) {
  const size_t type = generator.Below(7);
  for (int i = 0; i < 4; ++i) {
    const std::string key = "key" + std::to_string(generator.Below(8));
    const auto run = [&](const Words& words) { replica.Lead(words, 2, database); };
    run({"del", key});
    if (type == 0) run({"set", key, std::string(440 + generator.Below(200), 's')});
    if (type == 1) run({"pfadd", key, "a"});
    if (type == 1) run({"pfdebug", "todense", key});
    if (type == 2) run({"rpush", key, "a", std::string(8150, 'l')});
    if (type == 6) run({"xgroup", "create", key, "g", "0", "mkstream"});
    for (const std::string& member : Words{"a", "b", "c", "d", "a", std::string(100, 'm')}) {
      if (type == 2) run({generator.Below(4) == 0 ? "lpush" : "rpush", key, member});
      if (type == 3) run({"sadd", key, member});
      if (type == 4) run({"zadd", key, std::to_string(generator.Below(3)), member});
      if (type == 5) run({"hset", key, member, "1"});
    }
    // A removal then takes whole blocks, or several batches of nodes.
    for (size_t left = generator.Below(2) * 12; left > 0; --left) {
      const std::string text(generator.Below(5000), 'b');
      if (type == 2) run({generator.Below(2) == 0 ? "lpush" : "rpush", key, text, "a"});
      if (type == 6) run({"xadd", key, "0-*", "field", text});
      if (type != 4 || i != 0) continue;
      Words add = {"zadd", key};
      for (size_t n = 0; n < 30; ++n)
        add.insert(add.end(), {std::to_string(n % 3), std::to_string(30 * left + n)});
      run(add);
    }
    if (generator.Below(3) == 0) run({"cache.tag", key, "a"});
  }
}

// Removes a part of any size from one of the generator's keys in database 0, if its type allows.
Words SomeRemoval(Replica& replica, Generator& generator) {
  const std::string key = "key" + std::to_string(generator.Below(8));
  const std::string type = replica.Lead({"type", key});
  const auto below = [&generator](size_t limit) { return std::to_string(generator.Below(limit)); };
  std::vector<Words> removals = {{"xtrim", key, "maxlen", below(12)}};
  if (type == "+list\r\n") {
    removals = {{"ltrim", key, below(12), "-" + below(12)},
                {"lpop", key, below(12)},
                {"rpop", key, below(12)},
                {"lrem", key, "-" + below(6), "a"}};
  }
  if (type == "+zset\r\n") {
    removals = {{"zremrangebyrank", key, below(100), "-" + below(100)},
                {"zpopmin", key, below(200)},
                {"zpopmax", key, below(200)}};
  }
  return removals[generator.Below(removals.size())];
}

TEST_CASE("undo: random commands leave no trace, and kept ones are as without the log") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Generator generator(seed);
  Replica leader(1);
  Replica follower(2);
  Readers readers(leader.keyspace);
  const auto some_database = [&generator] { return generator.Below(10) == 0 ? 300 : 0; };
  for (int round = 0; round < 2000; ++round) {
    if (round % 5 == 0) Restock(leader, generator, some_database());
    follower.Apply(leader.log.Take());
    readers.BeginIfIdle();
    const storage::KeyspaceDigest digest = storage::Digest(leader.keyspace);
    const auto forms = FormsOf(leader.keyspace);
    const uint64_t changes = leader.keyspace.changes();
    storage::UndoLog undo(leader.keyspace);
    std::string script;
    for (size_t left = 1 + generator.Below(30); left > 0; --left) {
      Words words = generator.Next(leader.now_ms);
      if (generator.Below(6) == 0) words = SomeRemoval(leader, generator);
      if (generator.Below(200) == 0) words = {generator.Below(3) == 0 ? "flushall" : "flushdb"};
      if (generator.Below(200) == 0) words = {"swapdb", "0", "300"};
      script += Joined(words).substr(0, 60) + "; ";
      leader.Lead(words, 2, some_database());
      if (generator.Below(4) == 0) readers.Step(generator);
    }
    CAPTURE(script);
    if (generator.Below(4) != 0) {
      undo.Undo();
      leader.log.Take();
      REQUIRE(undo.empty());
      REQUIRE(storage::Digest(leader.keyspace) == digest);
      REQUIRE(FormsOf(leader.keyspace) == forms);
      REQUIRE(leader.keyspace.changes() == changes);
    }
    follower.Apply(leader.log.Take());
    REQUIRE(storage::Digest(leader.keyspace) == storage::Digest(follower.keyspace));
    CheckAccounts(leader.keyspace);
    leader.now_ms += static_cast<int64_t>(generator.Below(100));
  }
  CHECK(readers.checkpoints > 50);
  CHECK(readers.walks > 50);
}

TEST_CASE("undo: the random commands include every write command") {
  // The test above adds the first two. RESTORE only deletes and inserts a key.
  std::set<std::string> covered = {"flushall", "flushdb", "restore", "restore-asking"};
  Generator generator(1);
  for (int i = 0; i < 10'000; ++i) covered.insert(generator.Next(0)[0]);
  for (const Command* command : AllCommands()) {
    if ((command->flags & kWrite) == 0 || command->handler == nullptr) continue;
    if (FamilyOf(*command) != nullptr) continue;                      // See tests/unit/families.
    if (command->name.find('.') != std::string_view::npos) continue;  // Not for clients.
    CHECK_MESSAGE(covered.contains(std::string(command->name)), command->name);
  }
}

const void* ValueAddress(const storage::Item& item) {
  if (item.type() == storage::Type::kString) return item.string().data();
  if (item.type() != storage::Type::kHash) return item.value_address();
  storage::IntegerBuffer digits;
  return item.hash().Get("e9", digits)->data();
}

TEST_CASE("undo: a large value is never copied, and takes about as much memory afterwards") {
  const auto numbered = [](Words words, const std::string& before, int first, int end) {
    for (int i = first; i < end; ++i) {
      if (!before.empty()) words.push_back(before);
      words.push_back("e" + std::to_string(i));
    }
    return words;
  };
  Words fields = {"hset", "k"};
  for (int i = 0; i < 5000; ++i) fields.insert(fields.end(), {"e" + std::to_string(i), "v"});
  const std::vector<std::vector<Words>> cases = {
      {{"set", "k", std::string(100'000, 'v')},
       {"setrange", "k", "9", "x"},
       {"append", "k", "y"},
       {"setbit", "k", "9999999", "1"}},
      {numbered({"rpush", "k"}, "", 0, 20'000),
       {"lpop", "k", "2500"},
       {"lset", "k", "7000", "x"},
       {"linsert", "k", "before", "e9000", "y"},
       {"lrem", "k", "0", "e12000"},
       {"ltrim", "k", "500", "-3000"},
       {"lpush", "k", "z"}},
      {numbered({"sadd", "k"}, "", 0, 5000),
       {"spop", "k", "900"},
       numbered({"sadd", "k"}, "", 5000, 5200)},
      {numbered({"zadd", "k"}, "1", 0, 5000), {"zincrby", "k", "2", "e5"}, {"zpopmin", "k", "900"}},
      {fields,
       {"hset", "k", "e1", "w", "new", "w"},
       {"hexpire", "k", "9", "fields", "1", "e2"},
       {"hdel", "k", "e2"}}};
  const std::vector<Words> endings = {
      {"del", "k"},         {"set", "k", "v"}, {"rename", "k", "other"}, {"move", "k", "1000"},
      {"expire", "k", "9"}, {"flushall"},      {"swapdb", "0", "1"}};
  for (const std::vector<Words>& commands : cases) {
    CAPTURE(commands[0][0]);
    Replica replica(1);
    replica.Lead(commands[0]);
    const auto item = [&] {
      return replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash("k"));
    };
    const void* address = ValueAddress(*item());
    const size_t bytes = item()->memory_bytes();
    const storage::KeyspaceDigest digest = storage::Digest(replica.keyspace);
    storage::UndoLog undo(replica.keyspace);
    for (const Words& ending : endings) {
      CAPTURE(ending[0]);
      for (const Words& words : std::span(commands).subspan(1))
        REQUIRE(!replica.Lead(words).starts_with('-'));
      REQUIRE(!replica.Lead(ending).starts_with('-'));
      undo.Undo();
      REQUIRE(storage::Digest(replica.keyspace) == digest);
      CHECK(ValueAddress(*item()) == address);
      CHECK(item()->memory_bytes() <= bytes + bytes / 8);
      CheckAccounts(replica.keyspace);
    }
  }
}

// The address of the middle element of a collection. Null for a set.
const void* MiddleAddress(const storage::Item& item) {
  const void* address = nullptr;
  storage::IntegerBuffer digits;
  if (item.type() == storage::Type::kList)
    address = item.list().At(item.list().size() / 2, digits)->data();
  if (item.type() == storage::Type::kSortedSet) {
    const size_t rank = item.sorted_set().size() / 2;
    item.sorted_set().ForRange(rank, rank, /*reverse=*/false, [&](std::string_view member, double) {
      address = member.data();
      return false;
    });
  }
  if (item.type() == storage::Type::kHash) address = item.hash().Get("1000", digits)->data();
  if (item.type() == storage::Type::kStream) {
    const auto blocks = item.stream().blocks();
    address = blocks[blocks.size() / 2].BytesOf(0, 1).data();
  }
  return address;
}

constexpr size_t kBulkElements = 2000;
constexpr size_t kBulkElementBytes = 1000;

// Fills the replica, and returns commands that each remove most of one value.
std::vector<Words> PrepareBulkRemovals(Replica& replica) {
  const std::string text(kBulkElementBytes, 'x');
  Words srem = {"srem", "set"};
  Words hdel = {"hdel", "hash"};
  for (size_t i = 0; i < kBulkElements; ++i) {
    const std::string number = std::to_string(i);
    replica.Lead({"rpush", "list", text + number});
    replica.Lead({"rpush", "equal", text});
    replica.Lead({"zadd", "zset", number, text + number});
    replica.Lead({"xadd", "stream", "*", "field", text});
    replica.Lead({"sadd", "set", srem.emplace_back(text + number)});
    replica.Lead({"hset", "hash", hdel.emplace_back(number), text});
  }
  return {{"ltrim", "list", "0", "2"},
          {"ltrim", "list", "-3", "-1"},
          {"ltrim", "list", "1", "0"},
          {"lpop", "list", "1500"},
          {"rpop", "list", "1500"},
          {"lrem", "equal", "0", text},
          {"zremrangebyscore", "zset", "3", "1900"},
          {"zremrangebyrank", "zset", "0", "-1"},
          {"zpopmax", "zset", "1500"},
          {"xtrim", "stream", "maxlen", "3"},
          srem,
          hdel};
}

TEST_CASE("undo: a removal in bulk takes over what it removes, and asks for no memory") {
  Replica replica(1);
  const std::vector<Words> removals = PrepareBulkRemovals(replica);
  const storage::KeyspaceDigest digest = storage::Digest(replica.keyspace);
  FixedBudget none(0);
  for (const Words& words : removals) {
    CAPTURE(Joined(words).substr(0, 40));
    const auto item = [&] {
      return replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash(words[1]));
    };
    const void* const address = MiddleAddress(*item());
    const bool asks = words[0].find("pop") != std::string::npos || words[0] == "lrem";
    replica.memory = asks ? base::kUnlimitedMemory : base::BudgetRef(none);
    const size_t bytes = replica.keyspace.memory_bytes();
    storage::CountedMemory journal;
    std::pmr::memory_resource* const usual = std::pmr::set_default_resource(&journal);
    storage::UndoLog undo(replica.keyspace);
    std::pmr::set_default_resource(usual);
    REQUIRE(!replica.Lead(words).starts_with('-'));
    CHECK(replica.keyspace.memory_bytes() < bytes - kBulkElements / 2 * kBulkElementBytes);
    CHECK(journal.bytes() < kBulkElements * kBulkElementBytes / 16);
    undo.Undo();
    REQUIRE(storage::Digest(replica.keyspace) == digest);
    // LREM frees the elements, and keeps one of them.
    if (words[0] != "lrem") CHECK(MiddleAddress(*item()) == address);
    CheckAccounts(replica.keyspace);
  }
}

TEST_CASE("undo: what has to be copied back is reserved until the undo") {
  Replica replica(1);
  std::vector<Words> removals = PrepareBulkRemovals(replica);
  removals.push_back({"xadd", "stream", "maxlen", "3", "*", "field", "value"});
  Words& hset = removals.emplace_back(Words{"hset", "hash"});
  for (size_t i = 0; i < kBulkElements; ++i) hset.insert(hset.end(), {std::to_string(i), "v"});
  const storage::KeyspaceDigest digest = storage::Digest(replica.keyspace);
  FixedBudget budget(0);
  replica.memory = budget;
  for (const Words& words : removals) {
    CAPTURE(Joined(words).substr(0, 40));
    std::unique_ptr<storage::FrozenValue> reader;
    if (words[0] != "lrem") {
      reader = storage::FrozenValue::Freeze(
          replica.keyspace,
          *replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash(words[1])));
    }
    storage::UndoLog undo(replica.keyspace);
    budget.bytes_max = kBulkElements / 2 * kBulkElementBytes;
    CHECK(replica.Lead(words).starts_with('-'));
    CHECK(undo.empty());
    budget.bytes_max = 64 << 20;
    CHECK(!replica.Lead(words).starts_with('-'));
    CHECK(budget.held_bytes > kBulkElements / 2 * kBulkElementBytes);
    undo.Undo();
    CHECK(budget.held_bytes == 0);
    REQUIRE(storage::Digest(replica.keyspace) == digest);
  }

  // Small removals add up.
  storage::UndoLog undo(replica.keyspace);
  const Words one = {"lrem", "equal", "1", std::string(kBulkElementBytes, 'x')};
  for (int i = 0; i < 500; ++i) replica.Lead(one);
  CHECK(budget.held_bytes > 400 * kBulkElementBytes);
}

}  // namespace
}  // namespace server
