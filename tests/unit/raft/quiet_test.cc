// The fast paths of a quiet group (raft/core/core_quiet.cc) must match the full paths. Two copies
// of a core take one path each, and must stay indistinguishable.
#include <doctest/doctest.h>

#include <deque>
#include <map>
#include <sstream>

#include "raft/codec.h"
#include "raft/core/core.h"
#include "tests/simulation/random.h"

namespace {

using namespace raft;

struct NothingStored : LogReader {
  std::optional<Term> TermAt(Index) const override { return std::nullopt; }
  std::vector<Entry> Read(Index, size_t) const override { return {}; }
};

constexpr uint64_t kElectionMs = 500;

std::string Text(const std::vector<Core::Envelope>& messages) {
  std::string text;
  for (const Core::Envelope& envelope : messages) {
    text += std::to_string(envelope.to) + (envelope.promise ? " promises " : " ");
    Encode(envelope.message, text);
  }
  return text;
}

// Describes all observable state of a core. Some of it is found by probing a copy.
std::string Describe(const Core& core, uint64_t now_ms) {
  std::ostringstream text;
  text << static_cast<int>(core.role()) << ' ' << core.term() << ' ' << core.leader() << ' '
       << core.commit() << ' ' << core.last().index << ' ' << core.HasOutput() << ' '
       << core.ReadConfirmed();
  for (NodeId id = 1; id <= 3; ++id) text << core.IsActive(id) << core.IsCaughtUp(id, 0);
  text << Text(core.KeepAlives());
  for (uint64_t later = 0; later < 2 * kElectionMs; later += 30) {
    text << core.WantsTick(now_ms + later) << core.HasReadLease(now_ms + later);
    // Probe whether it would grant a vote, and how it reacts when all peers fall silent.
    Core asked = core;
    for (uint64_t ms = 0; ms <= later; ms += 30) asked.Tick(now_ms + ms);
    const NodeId other = core.id() == 3 ? 2 : 3;
    text << asked.Step(other, PreVoteRequest{.term = asked.term() + 1, .last = {99, 99}});
    Core::Output output;
    asked.TakeOutput(output);
    text << Text(output.messages);
  }
  return text.str();
}

// Three members. Messages and ticks take the fast path wherever it applies.
class Group {
 public:
  explicit Group(uint64_t seed) : random_(seed) {
    for (NodeId id = 1; id <= 3; ++id) {
      cores_.emplace(std::piecewise_construct, std::forward_as_tuple(id),
                     std::forward_as_tuple(
                         Core::Options{.id = id, .seed = seed, .election_timeout_ms = kElectionMs},
                         Core::Restored{.snapshot = {{}, {{1, 2, 3}, {}, {}}}}, log_));
    }
  }

  void Run(size_t steps) {
    for (size_t i = 0; i < steps; ++i) {
      now_ms_ += random_.Percent(2) ? random_.Below(600) : random_.Below(8);
      const NodeId id = 1 + random_.Below(3);
      if (random_.Percent(30)) Tick(id);
      if (random_.Percent(1)) cores_.at(id).Propose(EntryKind::kCommands, nullptr);
      if (random_.Percent(1) && random_.Percent(20)) cores_.at(id).TransferLeadership(1 + id % 3);
      if (random_.Percent(1) && random_.Percent(20)) cores_.at(id).Suspect(cores_.at(id).leader());
      TakeAll(id);
      if (!letters_.empty()) Deliver();
    }
  }

  size_t quiet_beats = 0;
  size_t quiet_answers = 0;
  size_t quiet_replies = 0;

 private:
  struct Letter {
    NodeId from;
    NodeId to;
    Message message;
  };

  void Tick(NodeId id) {
    Core& core = cores_.at(id);
    // A follower that hears its leader has nothing to do.
    if (core.HearsItsLeader(now_ms_)) {
      Core long_way = core;
      long_way.Tick(now_ms_);
      CHECK(long_way.HasOutput() == core.HasOutput());
      CHECK(long_way.role() == core.role());
    }
    Core long_way = core;
    std::vector<Core::Envelope> sent;
    if (!core.BeatQuietly(now_ms_, sent)) return core.Tick(now_ms_);
    long_way.Tick(now_ms_);
    Core::Output output;
    long_way.TakeOutput(output);
    CHECK_FALSE(output.hard_state.has_value());
    CHECK_FALSE(output.role_changed);
    CHECK(output.entries.empty());
    CHECK(Text(sent) == Text(output.messages));
    CHECK(Describe(core, now_ms_) == Describe(long_way, now_ms_));
    Post(id, sent);
    quiet_beats += !sent.empty();
  }

  void Deliver() {
    const size_t at = random_.Below(std::min<size_t>(3, letters_.size()));
    const Letter letter = letters_[at];
    if (!random_.Percent(10)) letters_.erase(letters_.begin() + static_cast<std::ptrdiff_t>(at));
    if (random_.Percent(5)) return;  // Lost, or delivered twice.
    Core& core = cores_.at(letter.to);
    TakeAll(letter.to);
    Core long_way = core;
    if (const auto* heartbeat = std::get_if<Heartbeat>(&letter.message)) {
      const auto answer = core.AnswerQuietly(now_ms_, letter.from, *heartbeat);
      if (answer) {
        ++quiet_answers;
        return Compare(core, long_way, letter, {{letter.from, *answer, false}});
      }
    } else if (const auto* reply = std::get_if<HeartbeatReply>(&letter.message)) {
      if (core.TakeQuietly(now_ms_, letter.from, *reply)) {
        ++quiet_replies;
        return Compare(core, long_way, letter, {});
      }
    }
    core.Tick(now_ms_);
    core.Step(letter.from, letter.message);
  }

  void Compare(const Core& core, Core& long_way, const Letter& letter,
               const std::vector<Core::Envelope>& sent) {
    long_way.Tick(now_ms_);
    CHECK(long_way.Step(letter.from, letter.message));
    Core::Output output;
    long_way.TakeOutput(output);
    CHECK_FALSE(output.hard_state.has_value());
    CHECK_FALSE(output.role_changed);
    CHECK_FALSE(output.truncation.has_value());
    CHECK(output.entries.empty());
    CHECK(output.snapshots_needed.empty());
    CHECK(Text(sent) == Text(output.messages));
    CHECK(Describe(core, now_ms_) == Describe(long_way, now_ms_));
    Post(letter.to, sent);
  }

  void TakeAll(NodeId id) {
    Core& core = cores_.at(id);
    while (core.HasOutput()) {
      Core::Output output;
      core.TakeOutput(output);
      Post(id, output.messages);
      if (!output.entries.empty()) core.StoredUpTo(output.entries.back().index);
    }
  }

  void Post(NodeId from, const std::vector<Core::Envelope>& messages) {
    for (const Core::Envelope& envelope : messages) {
      letters_.push_back({from, envelope.to, envelope.message});
    }
  }

  NothingStored log_;
  sim::Random random_;
  std::map<NodeId, Core> cores_;
  std::deque<Letter> letters_;
  uint64_t now_ms_ = 1000;
};

}  // namespace

TEST_CASE("core: the short ways of a quiet group do what the long ones do") {
  size_t beats = 0;
  size_t answers = 0;
  size_t replies = 0;
  for (const uint64_t seed : sim::Seeds(4)) {
    CAPTURE(seed);
    Group group(seed);
    group.Run(2000);
    beats += group.quiet_beats;
    answers += group.quiet_answers;
    replies += group.quiet_replies;
  }
  CHECK(beats > 100);
  CHECK(answers > 100);
  CHECK(replies > 100);
}
