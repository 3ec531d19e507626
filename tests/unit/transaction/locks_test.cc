// Claims, LockTable and LockQueue.
#include <doctest/doctest.h>

#include "server/partition/participant/lock_queue.h"
#include "tests/simulation/random.h"
#include "tests/unit/transaction/calls.h"

namespace server {
namespace {

Claim Reading(std::vector<std::string> keys) { return {.keys = std::move(keys)}; }
Claim Writing(std::vector<std::string> keys) { return {.keys = std::move(keys), .writes = true}; }

Claim RandomClaim(sim::Random& random) {
  Claim claim{.all = random.Percent(10), .writes = random.Percent(50)};
  for (uint64_t count = random.Between(1, 3); count > 0; --count)
    claim.keys.push_back(std::to_string(random.Below(12)));
  return claim;
}

bool Overlap(const Claim& one, const Claim& other) {
  const bool share_key = std::ranges::find_first_of(one.keys, other.keys) != one.keys.end();
  return (one.writes || other.writes) && (one.all || other.all || share_key);
}

// Transaction n has the id {1, n}, and is older than n + 1.
struct Locks {
  explicit Locks(LockQueue::Options options = {}) : queue(table, options) {}

  static Rank RankOf(uint64_t n) { return {static_cast<int64_t>(n), {1, n}}; }
  LockHolder& Hold(uint64_t n, Claim claim) {
    return table.Add({.id = {1, n}, .rank = RankOf(n), .claim = std::move(claim)}, /*term=*/1);
  }
  bool Holds(uint64_t n) { return table.Find({1, n}) != nullptr; }

  // Both return true if they wait. `served` gets their names.
  bool Lock(uint64_t n, const Claim& claim) {
    const auto grant = [this, n, claim] {
      LockHolder* holder = table.Find({1, n});
      holder != nullptr ? table.Extend(*holder, claim) : void(Hold(n, claim));
    };
    Deferred step;
    step.answer = [this, n, grant](const Outcome& outcome) {
      served.push_back(std::to_string(n) + outcome.reply.substr(0, 9));
      if (!outcome.is_error()) grant();
    };
    const bool waits = queue.Delay(step, {.id = {1, n}, .rank = RankOf(n), .lock = {claim}}, 0);
    if (!waits) grant();
    return waits;
  }
  bool Submit(uint64_t client, const std::vector<std::string>& commands) {
    PartitionCall call = CallWith(commands);
    call.caller.client = client;
    Deferred command = DeferredOf(std::move(call), 0);
    command.answer = [this, name = commands[0]](const Outcome& outcome) {
      served.push_back(name + outcome.reply.substr(0, 9));
    };
    return queue.Delay(command, 0);
  }

  std::vector<std::string> Serve() {
    queue.Serve([](const Deferred&) { return true; },
                [](const Deferred& command) { command.answer({}); });
    return std::exchange(served, {});
  }
  std::vector<std::string> Release(uint64_t n) {
    table.Release({1, n});
    return Serve();
  }

  Claims claims{0};
  LockTable table{claims};
  LockQueue queue;
  std::vector<std::string> served;
};

using Names = std::vector<std::string>;

}  // namespace

TEST_CASE("claims: the index finds exactly the owners that conflict") {
  for (const uint64_t seed : sim::Seeds(20)) {
    CAPTURE(seed);
    sim::Random random(seed);
    Claims claims(seed);
    std::map<uint64_t, Claim> model;
    for (int i = 0; i < 200; ++i) {
      const uint64_t owner = random.Below(6);
      const auto [entry, is_new] = model.try_emplace(owner, RandomClaim(random));
      is_new ? claims.Add(owner, entry->second) : claims.Remove(owner, entry->second);
      if (!is_new) model.erase(entry);

      const Claim asked = RandomClaim(random);
      std::set<uint64_t> expected, found;
      bool key_conflicts = false;
      for (const auto& [each, claim] : model) {
        if (Overlap(asked, claim)) expected.insert(each);
        key_conflicts |= Overlap({{asked.keys[0]}, false, asked.writes}, claim);
      }
      claims.AnyConflict(asked, [&](uint64_t each) { return found.insert(each), false; });
      REQUIRE(found == expected);
      REQUIRE(claims.Conflicts(asked.keys[0], asked.writes) == key_conflicts);
      REQUIRE(claims.empty() == model.empty());
    }
  }
}

TEST_CASE("locks: a ticket is void once the locks were lost or prepared") {
  Locks locks;
  const uint64_t first = locks.Hold(1, Writing({"a"})).ticket;
  CHECK(locks.table.Find({1, 1}, first) != nullptr);
  locks.Release(1);
  LockHolder& again = locks.Hold(1, Writing({"a"}));
  CHECK(locks.table.Find({1, 1}, first) == nullptr);
  again.decider = 0;
  CHECK(locks.table.Find({1, 1}, again.ticket) == nullptr);

  Locks next_leader;
  CHECK(next_leader.table.Add({.id = {1, 1}}, /*term=*/2).ticket != first);
}

TEST_CASE("locks: a release frees the keys that were added later") {
  Locks locks;
  locks.table.Extend(locks.Hold(1, Writing({"a"})), {{"a", "b"}, /*all=*/true, /*writes=*/true});
  CHECK(locks.claims.Covers("c"));
  locks.Release(1);
  locks.Hold(2, Writing({"z"}));
  CHECK_FALSE(locks.claims.Conflicts(Writing({"a", "b", "c"})));
}

TEST_CASE("locks: an older transaction wounds a younger one unless that is prepared") {
  Locks locks;
  locks.Hold(5, Writing({"a"}));
  locks.Hold(6, Writing({"b"})).decider = 0;
  CHECK_FALSE(locks.Lock(4, Writing({"a"})));
  CHECK_FALSE(locks.Holds(5));
  CHECK(locks.Lock(3, Writing({"a", "b"})));
  CHECK(locks.Serve().empty());
  CHECK(locks.Holds(4));  // Wounding it would not help yet.
  CHECK(locks.Release(6) == Names{"3"});
  CHECK_FALSE(locks.Holds(4));
}

TEST_CASE("locks: a later attempt replaces an earlier one but not the other way round") {
  Locks locks;
  locks.Hold(5, Writing({"a"}));
  CHECK_FALSE(locks.table.MakeWayFor(Writing({"a"}), Locks::RankOf(5), {1, 4}));
  CHECK(locks.table.MakeWayFor(Writing({"a"}), Locks::RankOf(5), {1, 6}));
  CHECK_FALSE(locks.Holds(5));
}

TEST_CASE("lock queue: readers share a key but do not starve a writer") {
  Locks locks;
  CHECK_FALSE(locks.Lock(1, Reading({"a"})));
  CHECK_FALSE(locks.Lock(2, Reading({"a"})));
  CHECK_FALSE(locks.Submit(7, {"get a"}));
  CHECK(locks.Submit(7, {"incr a"}));
  CHECK(locks.Lock(3, Reading({"a"})));
  CHECK(locks.Release(1).empty());
  CHECK(locks.Release(2) == Names{"incr a", "3"});
}

TEST_CASE("lock queue: a client's commands keep their order and other clients pass") {
  Locks locks;
  locks.Lock(1, Writing({"a"}));
  CHECK(locks.Submit(7, {"get a"}));
  CHECK(locks.Submit(7, {"get b"}));
  CHECK_FALSE(locks.Submit(8, {"get b"}));
  CHECK(locks.Serve().empty());
  CHECK(locks.Release(1) == Names{"get a", "get b"});
  CHECK(locks.queue.empty());
}

TEST_CASE("lock queue: a holder that needs more keys passes those that wait for it") {
  Locks locks;
  locks.Lock(1, Writing({"a"}));
  CHECK(locks.Lock(2, Writing({"a", "b"})));
  CHECK(locks.Submit(7, {"del a b"}));
  CHECK(locks.Serve().empty());
  CHECK(locks.Lock(1, Writing({"b"})));
  CHECK(locks.Serve() == Names{"1"});
  CHECK(locks.Release(1) == Names{"2"});
  CHECK(locks.Release(2) == Names{"del a b"});
}

TEST_CASE("lock queue: a scan waits only for transactions that were prepared before") {
  Locks locks;
  locks.Lock(1, Writing({"a"}));
  locks.Lock(2, Writing({"b"}));
  locks.table.Find({1, 1})->decider = 0;
  CHECK(locks.Submit(7, {"dbsize"}));
  CHECK_FALSE(locks.Lock(3, Writing({"c"})));
  locks.table.Find({1, 3})->decider = 0;
  CHECK(locks.Serve().empty());
  CHECK(locks.Release(1) == Names{"dbsize"});
}

TEST_CASE("lock queue: a transaction that begins with a scan still waits for its keys") {
  Locks locks;
  locks.Lock(1, Writing({"a"}));
  CHECK(locks.Submit(7, {"dbsize", "get a"}));
  CHECK(locks.Serve().empty());
  CHECK(locks.Release(1) == Names{"dbsize"});
}

TEST_CASE("lock queue: waiting is bounded in number and time") {
  Locks locks({.waiters_max = 2});
  locks.Lock(1, Writing({"a"}));
  locks.Lock(2, Writing({"a"}));
  locks.Submit(7, {"get a"});
  locks.Submit(8, {"incr a"});
  locks.queue.Tick(LockQueue::kWaitMsMax - 1);
  CHECK(locks.Serve() == Names{"incr a-TRYAGAIN"});
  locks.queue.Tick(LockQueue::kWaitMsMax);
  CHECK(locks.Serve() == Names{"2-TRYAGAIN", "get a-TRYAGAIN"});
  CHECK_FALSE(locks.Submit(7, {"get b"}));
}

}  // namespace server
