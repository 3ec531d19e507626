// Tests each rule of the core with a message that would break it.
#include "raft/core/core.h"

#include <doctest/doctest.h>

namespace {

using namespace raft;

struct NoLog : LogReader {
  std::optional<Term> TermAt(Index) const override { return std::nullopt; }
  std::vector<Entry> Read(Index, size_t) const override { return {}; }
};

// Node 1 of three, following node 2 in term 1 with the log 1/1, 1/2, 1/3, committed up to 1.
struct Follower {
  explicit Follower(const Configuration& members = {{1, 2, 3}, {}, {}})
      : core({.id = 1}, {.snapshot = {{}, members}}, log) {
    core.Tick(1000);
    core.Step(2, Append{.term = 1, .commit = 1, .entries = Entries(1, 1, 3)});
    Take();
    core.StoredUpTo(3);
  }
  static std::vector<Entry> Entries(Term term, Index first, Index last) {
    std::vector<Entry> entries;
    for (Index i = first; i <= last; ++i)
      entries.push_back({term, i, EntryKind::kCommands, nullptr});
    return entries;
  }
  Core::Output& Take() {
    core.TakeOutput(output);
    return output;
  }
  template <typename Reply>
  Reply LastReply() {
    Take();
    REQUIRE_FALSE(output.messages.empty());
    return std::get<Reply>(output.messages.back().message);
  }
  NoLog log;
  Core core;
  Core::Output output;
};

}  // namespace

TEST_CASE("core: an append that comes late or twice cuts nothing off") {
  Follower f;
  f.core.Step(2, Append{.term = 1, .prev = {1, 1}, .commit = 1, .entries = f.Entries(1, 2, 2)});
  CHECK(f.core.last() == Position{1, 3});
  CHECK(f.LastReply<AppendReply>().match == 2);
  CHECK_FALSE(f.output.truncation);
}

TEST_CASE("core: only what was compared with the leader's log is committed") {
  Follower f;
  f.core.Step(3, Append{.term = 2, .prev = {1, 1}, .commit = 3});
  CHECK(f.core.commit() == 1);
  CHECK(f.LastReply<AppendReply>().match == 1);
}

TEST_CASE("core: a member that is told of more than it has says that it forgot") {
  Follower f;
  f.core.Step(2, Heartbeat{.term = 1, .commit = 3, .round = 1});
  CHECK_FALSE(f.Take().forgot);
  CHECK(f.core.commit() == 3);
  f.core.Step(2, Heartbeat{.term = 1, .commit = 4, .round = 2});
  CHECK(f.core.HasOutput());
  CHECK(f.Take().forgot);
  CHECK(f.core.commit() == 3);
}

TEST_CASE("core: a keep-alive goes to the current leader, and confirms no round") {
  Follower f;
  f.core.Step(2, Heartbeat{.term = 1, .commit = 1, .round = 9});
  f.core.Step(3, Append{.term = 2, .prev = {1, 1}, .commit = 1});
  const std::vector<Core::Envelope> said = f.core.KeepAlives();
  REQUIRE(said.size() == 1);
  CHECK(said[0].to == 3);
  CHECK(std::get<HeartbeatReply>(said[0].message).round == 0);
}

TEST_CASE("core: a deaf follower does not campaign until it could have heard its leader") {
  Follower f;
  f.core.Step(2, Heartbeat{.term = 1, .commit = 1, .round = 1});
  f.core.SetDeaf(true);
  uint64_t now_ms = 100'000;
  while (now_ms < 110'000) f.core.Tick(now_ms += 10);
  CHECK(f.core.leader() == 2);
  f.core.SetDeaf(false);
  while (now_ms < 111'000) f.core.Tick(now_ms += 10);
  CHECK(f.core.role() == Role::kPreCandidate);
}

TEST_CASE("core: a conflict replaces the entry and all that follow") {
  Follower f;
  f.core.Step(3, Append{.term = 2, .prev = {1, 1}, .commit = 1, .entries = f.Entries(2, 2, 2)});
  CHECK(f.core.last() == Position{2, 2});
  const auto truncation = f.Take().truncation;
  REQUIRE(truncation);
  CHECK(truncation->last_kept == 1);
}

TEST_CASE("core: who was a member before a truncation counts for who may have its entries") {
  const auto truncated = [](const Configuration& members, bool joint_is_replaced) {
    Follower f(members);
    if (joint_is_replaced) {
      const Configuration joint{{1, 2, 4}, {1, 2, 3}, {}};
      f.core.Step(2, Append{.term = 1,
                            .prev = {1, 3},
                            .entries = {Entry{
                                1, 4, EntryKind::kConfiguration,
                                std::make_shared<const std::string>(EncodeConfiguration(joint))}}});
      f.Take();
    }
    f.core.Step(3, Append{.term = 2, .prev = {1, 1}, .commit = 1, .entries = f.Entries(2, 2, 2)});
    const auto truncation = f.Take().truncation;
    REQUIRE(truncation);
    return truncation->ours_alone;
  };
  CHECK(truncated({{1, 2, 3}, {}, {}}, false));
  CHECK_FALSE(truncated({{1, 2, 3}, {}, {}}, true));
  CHECK_FALSE(truncated({{1, 2, 3}, {}, {4}}, false));
  CHECK_FALSE(truncated({{1, 2, 3, 4, 5}, {}, {}}, false));
}

TEST_CASE("core: what would truncate a committed entry is ignored") {
  Follower f;
  f.core.Step(3, Append{.term = 2, .prev = {0, 0}, .commit = 1, .entries = f.Entries(2, 1, 1)});
  CHECK(f.core.last() == Position{1, 3});
}

TEST_CASE("core: entries that are received and not stored are not acknowledged at once") {
  Follower f;
  f.core.Step(2, Append{.term = 1, .prev = {1, 3}, .entries = f.Entries(1, 4, 4)});
  f.Take();
  REQUIRE(f.output.messages.size() == 1);
  CHECK(f.output.messages[0].promise);
}

TEST_CASE("core: a forced vote still needs a log that is as complete") {
  Follower f;
  f.core.Step(3, VoteRequest{.term = 2, .last = {1, 2}, .forced = true});
  CHECK_FALSE(f.LastReply<VoteReply>().granted);
  f.core.Step(3, VoteRequest{.term = 3, .last = {1, 3}, .forced = true});
  CHECK(f.LastReply<VoteReply>().granted);
  CHECK(f.output.messages.back().promise);
  CHECK(f.output.hard_state == HardState{3, 3});
  f.core.Step(2, VoteRequest{.term = 3, .last = {9, 9}, .forced = true});
  CHECK_FALSE(f.LastReply<VoteReply>().granted);
}

TEST_CASE("core: nobody gets a vote while a leader may hold a lease on us") {
  Follower f;
  CHECK_FALSE(f.core.Step(3, PreVoteRequest{.term = 2, .last = {1, 9}}));
  CHECK_FALSE(f.core.Step(3, VoteRequest{.term = 2, .last = {1, 9}}));
  CHECK(f.core.term() == 1);
  f.core.Suspect(2);  // The suspicion may be wrong, so the lease must expire first.
  CHECK_FALSE(f.core.Step(3, PreVoteRequest{.term = 2, .last = {1, 9}}));
  f.core.Tick(1499);
  CHECK_FALSE(f.core.Step(3, PreVoteRequest{.term = 2, .last = {1, 9}}));
  f.core.Tick(1500);
  CHECK(f.core.Step(3, PreVoteRequest{.term = 2, .last = {1, 9}}));
}

TEST_CASE("core: a newer term does not end the lease that an older leader has on us") {
  Follower f;
  f.core.Step(3, PreVoteReply{.term = 5, .granted = false});
  REQUIRE(f.core.term() == 5);
  CHECK_FALSE(f.core.Step(3, VoteRequest{.term = 6, .last = {1, 9}}));
}

TEST_CASE("core: a vote is kept over a restart") {
  NoLog log;
  Core core({.id = 1},
            {.hard_state = {.term = 5, .voted_for = 2}, .snapshot = {{}, {{1, 2, 3}, {}, {}}}},
            log);
  core.Tick(1000);
  core.Tick(1500);  // An older leader's lease has expired. No node campaigns earlier.
  Core::Output output;
  const auto grants = [&](NodeId to) {
    REQUIRE(core.Step(to, VoteRequest{.term = 5, .last = {1, 9}}));
    core.TakeOutput(output);
    return std::get<VoteReply>(output.messages.back().message).granted;
  };
  REQUIRE(core.term() == 5);
  CHECK_FALSE(grants(3));
  CHECK(grants(2));
}

TEST_CASE("core: an answer of an earlier term counts for nothing") {
  NoLog log;
  Core core({.id = 1}, {.snapshot = {{}, {{1, 2, 3}, {}, {}}}}, log);
  for (uint64_t now_ms = 1000; core.role() == Role::kFollower; now_ms += 10) core.Tick(now_ms);
  REQUIRE(core.Step(2, PreVoteReply{.term = 1, .granted = true}));
  REQUIRE(core.Step(2, VoteReply{.term = 1, .granted = true}));
  REQUIRE(core.role() == Role::kLeader);
  Core::Output output;
  core.TakeOutput(output);
  core.StoredUpTo(1);
  CHECK_FALSE(core.Step(2, AppendReply{.term = 0, .match = 1}));
  CHECK(core.commit() == 0);
  CHECK(core.Step(2, AppendReply{.term = 1, .match = 1}));
  CHECK(core.commit() == 1);
}

TEST_CASE("core: a snapshot inside the log keeps what follows") {
  Follower f;
  CHECK_FALSE(f.core.SnapshotInstalled({{1, 2}, {{1, 2, 3}, {}, {}}}));
  CHECK(f.core.last() == Position{1, 3});
  CHECK(f.core.commit() == 2);
}

TEST_CASE("core: a snapshot beside or beyond the log replaces it, a late one does nothing") {
  Follower f;
  CHECK(f.core.SnapshotInstalled({{2, 3}, {{1, 2}, {}, {}}}));
  CHECK(f.core.last() == Position{2, 3});
  CHECK(f.core.configuration() == Configuration{{1, 2}, {}, {}});
  CHECK_FALSE(f.core.SnapshotInstalled({{1, 1}, {{1, 2, 3}, {}, {}}}));
  CHECK(f.core.commit() == 3);
}

TEST_CASE("core: a write that ends after its entries were truncated stands for the rest") {
  Follower f;
  f.core.Step(2, Append{.term = 1, .prev = {1, 3}, .entries = f.Entries(1, 4, 6)});
  f.Take();
  f.core.Step(3, Append{.term = 2, .prev = {1, 4}, .entries = f.Entries(2, 5, 6)});
  f.core.StoredUpTo(6);  // Completes the first append.
  CHECK(f.core.log().stored() == 4);
}

namespace {

Configuration WithLearners(size_t count) {
  Configuration configuration{{1, 2, 3}, {}, {}};
  for (size_t i = 0; i < count; ++i) configuration.learners.push_back(100 + i);
  return configuration;
}

}  // namespace

TEST_CASE("core: who is sent a snapshot that it has says how far it is") {
  Follower f;
  CHECK(f.core.SnapshotInstalled({{2, 5}, {{1, 2}, {}, {}}}));
  f.Take();
  f.core.Step(2, SnapshotChunk{.term = 2, .info = {{2, 5}, {{1, 2}, {}, {}}}});
  const auto reply = f.LastReply<AppendReply>();
  CHECK(reply.match == 5);
  CHECK_FALSE(reply.rejected);
}

TEST_CASE("core: a configuration of many learners comes back from its bytes as it was") {
  for (const size_t count : {0u, 1u, 127u, 128u, 255u, 256u, 1000u}) {
    CAPTURE(count);
    const Configuration configuration = WithLearners(count);
    CHECK(IsSound(configuration));
    const std::string bytes = EncodeConfiguration(configuration);
    CHECK(DecodeConfiguration(bytes) == configuration);
    CHECK_FALSE(DecodeConfiguration(bytes.substr(0, bytes.size() - 1)));
    CHECK_FALSE(DecodeConfiguration(bytes + "x"));
  }
}

TEST_CASE("core: more voters or learners than the bounds are refused") {
  CHECK_FALSE(IsSound(WithLearners(1001)));
  Configuration voters;
  for (NodeId id = 1; id <= kVotersMax; ++id) voters.voters.push_back(id);
  CHECK(IsSound(voters));
  voters.voters.push_back(kVotersMax + 1);
  CHECK_FALSE(IsSound(voters));
  // Encodings with 1,001 learners, and with a count below 128 in the long form.
  std::string bytes = EncodeConfiguration(WithLearners(1000));
  bytes[1 + 3 * 8 + 1 + 1] = static_cast<char>(1001 & 0xFF);
  CHECK_FALSE(DecodeConfiguration(bytes + "12345678"));
  CHECK_FALSE(DecodeConfiguration(std::string("\x80\x01", 2) + "12345678" + std::string(2, 0)));
}

TEST_CASE("core: a leader of a thousand learners knows each of them") {
  NoLog log;
  Core core({.id = 1, .campaigns_first = true}, {.snapshot = {{}, {{1}, {}, {}}}}, log);
  Core::Output output;
  core.Tick(1000);
  core.TakeOutput(output);
  core.StoredUpTo(1);
  REQUIRE(core.OwnTermCommitted());
  Configuration target{{1}, {}, {}};
  for (NodeId id = 2; id <= 1001; ++id) target.learners.push_back(id);
  REQUIRE(core.ProposeConfiguration(target));
  core.TakeOutput(output);
  core.StoredUpTo(2);
  REQUIRE(core.followers().size() == 1000);
  CHECK_FALSE(core.IsActive(777));
  core.Tick(1060);
  core.TakeOutput(output);
  // A probe that ends where the learner's log does, then an acknowledgement.
  core.Step(777, AppendReply{.term = 1, .match = 2});
  CHECK(core.IsActive(777));
  CHECK(core.IsCaughtUp(777, 0));
  CHECK_FALSE(core.IsCaughtUp(778, 100));
  core.Tick(1060 + 500);  // One step: the process was paused and could not receive.
  CHECK(core.IsActive(777));
  for (uint64_t now_ms = 1570; now_ms <= 2020; now_ms += 10) core.Tick(now_ms);
  CHECK_FALSE(core.IsActive(777));
  CHECK_FALSE(core.IsCaughtUp(777, 0));
}
