#include "tools/copier/live_copy.h"

#include <algorithm>
#include <map>
#include <optional>

#include "tools/copier/follower.h"
#include "tools/copier/indexes.h"

namespace copier {
namespace {

constexpr int kSurveyMs = 250;
constexpr int kIdleMs = 5;
constexpr int64_t kSourceUnavailableMsMax = 60'000;

using Positions = std::map<std::string, Position>;  // By the text of the master's slots.

bool HaveSameHistories(const Positions& one, const Positions& other) {
  return std::ranges::equal(one, other, [](const auto& left, const auto& right) {
    return left.first == right.first && left.second.replication_id == right.second.replication_id;
  });
}

class LiveCopy {
 public:
  explicit LiveCopy(const Sides& sides)
      : sides_(sides), source_(sides.source), report_(sides.report) {}
  std::string Run(bool follows);

 private:
  bool GoesOn();
  bool All(base::FunctionRef<bool(Follower&)> holds);
  std::optional<Positions> SurveyIfDue();
  Result<Positions> Survey();
  Status Adopt(const Source::Masters& masters);
  void Tolerate(const client::Error& error);
  void GiveUp(const client::Error& error);
  void Step(const Positions* goals = nullptr);
  size_t CountDoubtful();
  bool IsInStep();
  std::string DescribeLag();
  void Follow();
  Positions CurrentPositions();
  Positions FinalPositions();
  bool Reach(const Positions& goals);

  const Sides sides_;
  Source& source_;
  Report& report_;
  std::map<std::string, Follower> followers_;  // By the text of their slots.
  bool has_written_ = false;
  int64_t next_survey_ms_ = 0;
  std::optional<int64_t> unavailable_since_ms_;
  std::string refusal_;
};

std::string LiveCopy::Run(bool follows) {
  const auto has_snapshot = [](Follower& each) { return each.link().state().transfer != nullptr; };
  while (GoesOn() && (followers_.empty() || !All(has_snapshot))) {
    SurveyIfDue();
    report_.Progress("waiting for a snapshot");
    SleepMs(kIdleMs);
  }
  if (!GoesOn()) return report_.stopped() ? "" : refusal_;
  has_written_ = true;
  while (GoesOn() && !All([](Follower& each) { return each.has_loaded(); })) Step();
  if (follows) Follow();
  for (bool has_reached = false; GoesOn() && !has_reached;) has_reached = Reach(FinalPositions());
  if (!refusal_.empty()) report_.Stop(refusal_ + ": allow it and begin anew, or use --scan");
  std::string offsets = "offsets";
  for (auto& [slots, follower] : followers_) {
    offsets += " " + follower.master().ToString() + "=" + std::to_string(follower.offset());
    follower.link().Stop();
  }
  if (report_.stopped()) return "";
  // Each master of a Redis cluster has all definitions.
  CopyIndexes(source_, followers_.begin()->second.applier().indexes(), sides_.keyspace.target(),
              report_);
  report_.Say("done", offsets);
  return "";
}

bool LiveCopy::GoesOn() {
  for (auto& [slots, follower] : followers_) {
    const std::optional<client::Error> failure = follower.link().state().failure;
    if (failure && failure->code == Code::kRefused) refusal_ = failure->what;
    if (failure && failure->code != Code::kRefused) report_.Stop(failure->what);
  }
  return refusal_.empty() && !report_.stopped();
}

bool LiveCopy::All(base::FunctionRef<bool(Follower&)> holds) {
  return std::ranges::all_of(followers_, [&](auto& each) { return holds(each.second); });
}

// Returns nothing if a master is unavailable, or was asked only recently.
std::optional<Positions> LiveCopy::SurveyIfDue() {
  if (SteadyMs() < next_survey_ms_) return std::nullopt;
  const Result<Positions> positions = Survey();
  next_survey_ms_ = SteadyMs() + kSurveyMs;
  if (!positions) {
    Tolerate(positions.error());
    return std::nullopt;
  }
  unavailable_since_ms_.reset();
  for (const auto& [slots, position] : *positions) followers_.at(slots).Observe(position);
  return *positions;
}

Result<Positions> LiveCopy::Survey() {
  const Result<Source::Masters> masters = source_.FindMasters();
  if (!masters) return std::unexpected(masters.error());
  if (Status adopted = Adopt(*masters); !adopted) return std::unexpected(adopted.error());
  Positions positions;
  for (auto& [slots, follower] : followers_) {
    const Result<Position> position = source_.AskPosition(follower.master(), follower.slots());
    if (!position) return std::unexpected(position.error());
    positions[slots] = *position;
  }
  return positions;
}

Status LiveCopy::Adopt(const Source::Masters& masters) {
  std::map<std::string, Address> wanted;
  for (const auto& [address, slots] : masters) wanted[slots.ToString()] = address;
  const auto is_gone = [&](const auto& each) { return !wanted.contains(each.first); };
  // LoomCache starts a new stream whenever a node's slots change. Redis moves keys between streams
  // instead, and nothing orders the deletion in one against the writes in the other.
  if (!followers_.empty() && !source_.is_loomcache() &&
      (wanted.size() != followers_.size() || std::ranges::any_of(followers_, is_gone))) {
    return Fail(Code::kInvalid, std::string(kSlotsMoved) + kBeginAnew);
  }
  for (const auto& [slots, address] : wanted) {
    if (followers_.contains(slots) && followers_.at(slots).master() == address) continue;
    if (Status checked = RefuseTarget(sides_, address); !checked) return checked;
  }
  if (report_.stopped()) return Fail(Code::kInvalid, "stopped");
  std::erase_if(followers_, is_gone);
  for (const auto& [address, slots] : masters) {
    Follower& follower =
        followers_.try_emplace(slots.ToString(), sides_, slots, address, has_written_)
            .first->second;
    if (follower.master() == address) continue;
    Warn(address.ToString() + " has replaced the master " + follower.master().ToString());
    follower.link().Redirect(address);
  }
  return {};
}

void LiveCopy::Tolerate(const client::Error& error) {
  if (error.code == Code::kInvalid) {
    report_.Stop(error.what);
  } else if (HasCode(error, "ERR") || HasCode(error, "NOPERM")) {
    refusal_ = "the old server does not show its masters and offsets (" + error.what + ")";
  } else if (!unavailable_since_ms_) {
    unavailable_since_ms_ = SteadyMs();
    Warn("waiting for the old server: " + error.what);
  } else if (SteadyMs() > *unavailable_since_ms_ + kSourceUnavailableMsMax) {
    GiveUp(error);
  }
}

void LiveCopy::GiveUp(const client::Error& error) {
  report_.Stop("the old server has been unavailable for " +
               std::to_string(kSourceUnavailableMsMax / 1000) + " s (" + error.what + ")" +
               kBeginAnew);
}

void LiveCopy::Step(const Positions* goals) {
  if (goals == nullptr) SurveyIfDue();
  bool has_worked = false;
  for (auto& [slots, follower] : followers_) {
    has_worked |=
        !report_.stopped() && follower.Step(goals != nullptr ? &goals->at(slots) : nullptr);
  }
  if (has_worked && All([](Follower& each) { return each.has_loaded(); })) {
    server::LibraryCodes libraries;
    for (auto& [slots, follower] : followers_) {
      libraries.insert(follower.applier().libraries().begin(),
                       follower.applier().libraries().end());
    }
    sides_.keyspace.InstallLibraries(libraries);
  }
  if (has_worked || !IsInStep()) report_.Progress(DescribeLag());
  if (!has_worked) SleepMs(kIdleMs);
}

size_t LiveCopy::CountDoubtful() {
  size_t count = 0;
  for (auto& [slots, follower] : followers_) count += follower.applier().repairs().doubtful();
  return count;
}

bool LiveCopy::IsInStep() {
  constexpr size_t kDoubtfulInStep = 5000;
  return All([](Follower& each) { return each.lag_ms().value_or(INT64_MAX) <= kInStepLagMs; }) &&
         CountDoubtful() <= kDoubtfulInStep;
}

std::string LiveCopy::DescribeLag() {
  int64_t bytes = 0;
  int64_t ms = 0;
  for (auto& [slots, follower] : followers_) {
    bytes += follower.lag_bytes();
    ms = std::max(ms, follower.lag_ms().value_or(INT64_MAX));
  }
  std::string text = "lag " + std::to_string(bytes) + " bytes";
  if (ms != INT64_MAX) {
    const int64_t tenths = (ms + 99) / 100;
    text +=
        " and at most " + std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
  }
  return CountDoubtful() == 0 ? text
                              : text + ", " + std::to_string(CountDoubtful()) + " keys to repair";
}

void LiveCopy::Follow() {
  while (GoesOn() && !IsInStep()) Step();
  if (!GoesOn()) return;
  report_.BeginFollowing(DescribeLag());
  for (bool was_in_step = true; GoesOn() && report_.follows();) {
    Step();
    if (was_in_step == IsInStep()) continue;
    was_in_step = !was_in_step;
    report_.Say(was_in_step ? "caught up" : "behind", DescribeLag());
  }
}

Positions LiveCopy::CurrentPositions() {
  for (next_survey_ms_ = 0; GoesOn(); SleepMs(kIdleMs)) {
    if (std::optional<Positions> positions = SurveyIfDue()) return *positions;
  }
  return {};
}

// Without the wait, the copy could keep half of a transaction whose coordinator has just died.
Positions LiveCopy::FinalPositions() {
  const int64_t end_ms = SteadyMs() + kSourceUnavailableMsMax;
  Positions positions = CurrentPositions();
  while (GoesOn() && source_.is_loomcache() && source_.is_cluster()) {
    Status waited;
    All([&](Follower& each) {
      return (waited = source_.WaitForTransactions(each.master(), end_ms)).has_value();
    });
    if (!waited && SteadyMs() >= end_ms) GiveUp(waited.error());
    if (!waited) SleepMs(kSurveyMs);
    const Positions before = std::exchange(positions, CurrentPositions());
    if (waited && HaveSameHistories(before, positions)) break;
  }
  return positions;
}

// Applies the streams up to the goals. Returns false if a master's history has changed meanwhile. A
// repair yields current values, so it moves the goal if clients still write.
bool LiveCopy::Reach(const Positions& goals) {
  constexpr int kRepairsAtEnd = 10;
  const auto is_goal = [](const auto& follower, const auto& goal) {
    return follower.first == goal.first;
  };
  for (int repairs = 0; GoesOn();) {
    if (!HaveSameHistories(SurveyIfDue().value_or(goals), goals) ||
        !std::ranges::equal(followers_, goals, is_goal)) {
      return false;
    }
    Step(&goals);
    if (!std::ranges::all_of(
            followers_, [&](auto& each) { return each.second.HasReached(goals.at(each.first)); }))
      continue;
    for (auto& [slots, follower] : followers_) {
      if (repairs == 0) follower.applier().DoubtAtEnd(follower.master());
    }
    const size_t count = CountDoubtful();
    if (count == 0) return true;
    for (auto& [slots, follower] : followers_) follower.Repair();
    if (CountDoubtful() == 0 && ++repairs == kRepairsAtEnd) {
      Warn("clients still write to the old server, so " + std::to_string(count) +
           " keys are newer than the final offsets");
      return true;
    }
  }
  return false;
}

}  // namespace

std::string CopyAsReplica(const Sides& sides, bool follows) { return LiveCopy(sides).Run(follows); }

}  // namespace copier
