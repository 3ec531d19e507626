#include "server/transaction/pipelines/combiner.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <utility>

#include "server/transaction/pipelines/combined_plan.h"

namespace server {
namespace {

// New writes are collected while this many runs are in transactions that started recently. Fewer
// clients do not wait for each other, and nobody waits long for a transaction that is stuck.
constexpr size_t kRunsToCollectBehind = 4;
constexpr uint64_t kCollectMsMax = 20;
// The clients of a transaction often send their next commands at once. Waiting for them halves the
// number of transactions, each of which takes several syncs.
constexpr uint64_t kLingerMs = 2;
constexpr size_t kCombinedBytesMax = 4 << 20;

// A transaction has one of each.
auto KindOf(const RunPtr& run) {
  return std::tuple(run->writes(), run->options.caller.resp_version, run->options.caller.touches);
}

}  // namespace

void Combiner::Add(RunPtr run) {
  waiting_.push_back(std::move(run));
  Schedule();
}

void Combiner::Schedule() {
  if (waiting_.empty() || std::exchange(scheduled_, true)) return;
  context_.sender.Post([this] { StartWaiting(); });
}

void Combiner::StartWaiting() {
  scheduled_ = false;
  const bool collects = ShouldCollect();
  std::map<decltype(KindOf(nullptr)), std::pair<std::vector<RunPtr>, size_t>> groups;
  for (RunPtr& run : std::exchange(waiting_, {})) {
    if (run->way() == CommandRun::Way::kAlone) {
      Start({std::move(run)}, /*holds_back=*/false);
    } else if (collects && run->writes()) {
      waiting_.push_back(std::move(run));
    } else {
      auto& [runs, bytes] = groups[KindOf(run)];
      bytes += run->commands().bytes();
      runs.push_back(std::move(run));
      if (bytes < kCombinedBytesMax) continue;
      Start(std::exchange(runs, {}), /*holds_back=*/true);
      bytes = 0;
    }
  }
  for (auto& [kind, group] : groups) {
    if (!group.first.empty()) Start(std::move(group.first), /*holds_back=*/true);
  }
  if (waiting_.empty() || std::exchange(has_timer_, true)) return;
  context_.sender.After(kCollectMsMax, [this] {
    has_timer_ = false;
    Schedule();
  });
}

bool Combiner::ShouldCollect() {
  const uint64_t now_ms = context_.env.time.monotonic_ms;
  std::erase_if(unfinished_,
                [now_ms](const auto& each) { return now_ms >= each.second.at_ms + kCollectMsMax; });
  if (now_ms < linger_until_ms_ && waiting_.size() < expected_runs_) return true;
  size_t runs = 0;
  for (const auto& [number, started] : unfinished_) runs += started.runs;
  return runs >= kRunsToCollectBehind;
}

void Combiner::OnAnswered(uint64_t number) {
  const auto answered = unfinished_.extract(number);
  if (answered && answered.mapped().runs >= kRunsToCollectBehind) {
    expected_runs_ = waiting_.size() + answered.mapped().runs;
    linger_until_ms_ = context_.env.time.monotonic_ms + kLingerMs;
    context_.sender.After(kLingerMs, [this] { Schedule(); });
    if (context_.env.tick_after) context_.env.tick_after(kLingerMs);
  }
  Schedule();
}

void Combiner::Start(std::vector<RunPtr> runs, bool holds_back) {
  const uint64_t number = ++last_started_;
  if (holds_back && runs[0]->writes()) {
    unfinished_[number] = {context_.env.time.monotonic_ms, runs.size()};
    expected_runs_ = 0;
  }
  context_.counts.combined_runs += runs.size();
  const uint64_t version = std::ranges::min(runs, {}, &CommandRun::map_version)->map_version();
  const auto plan = std::make_shared<CombinedPlan>(
      std::move(runs),
      CombinedPlan::Context{down_, context_.env.workspace.memory, [this](std::vector<RunPtr> part) {
                              Start(std::move(part), /*holds_back=*/false);
                            }});
  const auto answer = [this, plan, number, version](const Outcome& outcome) {
    OnAnswered(number);
    if (outcome.status != Outcome::Status::kMisrouted) return plan->End(outcome);
    context_.sender.AwaitNextMap(version, {[plan] { plan->End(Outcome::Misrouted()); },
                                           [plan](const Outcome& error) { plan->End(error); }});
  };
  std::make_shared<SpanningTransaction>(
      context_, SpanningCall{.call = plan->Describe(), .answer = answer}, plan, version)
      ->Attempt();
}

}  // namespace server
