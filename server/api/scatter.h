// Asks several partitions under one map of the slots (docs/internals/slots.md). A subclass supplies
// the requests and merges the replies. Create it with make_shared, and call Run.
//
// Under two maps, a key that moves could count twice or not at all. So if a step is misrouted, all
// replies are dropped, and the work starts again under the next map.
#pragma once

#include <cassert>
#include <cstdint>
#include <memory>
#include <numeric>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/field_codec.h"
#include "server/api/rerouting.h"

namespace server {

struct ScatterOptions {
  static constexpr int64_t kDefaultTimeoutMs = 30'000;

  int64_t timeout_ms = kDefaultTimeoutMs;
  int tries_max = 1;        // Of a step that has found no leader or whose outcome is unknown.
  int64_t pause_ms = 0;     // Between steps. 0: until the end of the event loop iteration.
  bool defers = false;      // The first step of a round pauses too.
  bool follows_map = true;  // If not, a misrouted step is a failure.
};

struct ScatterNode {
  const discovery::PartitionMap& map;
  const IterationTime& time;
  Scheduler& scheduler;
  PartitionsApi& partitions;
};

// `Reply` is std::string for a reply in RESP, or a message that arrives in a bulk string.
template <typename Reply = std::string, typename Cursor = std::monostate>
class Scatter : public std::enable_shared_from_this<Scatter<Reply, Cursor>> {
 public:
  virtual ~Scatter() = default;

  // Calls `answer` once, possibly before it returns.
  void Run(OnOutcome answer) {
    answer_ = std::move(answer);
    Start();
    // The deadline is checked between steps. Only a short timeout needs a timer, because one step
    // may wait for a whole election.
    if (!answer_ || options_.timeout_ms >= ScatterOptions::kDefaultTimeoutMs) return;
    on_.scheduler.After(options_.timeout_ms, [weak = this->weak_from_this()] {
      if (const auto self = weak.lock()) self->Answer(self->Timeout());
    });
  }
  bool ended() const { return !answer_; }

 protected:
  struct Step {
    uint32_t partition = 0;
    size_t index = 0;  // In the result of Begin.
    Cursor cursor = {};
  };
  using Next = std::optional<Cursor>;  // Empty: the partition has finished the round.

  Scatter(ScatterNode on, ScatterOptions options) : on_(on), options_(options) {}
  explicit Scatter(Services& node, ScatterOptions options = {})
      : Scatter({node.state.partition_map, node.state.time, node.scheduler, node.partitions},
                options) {}

  // Forgets all replies and returns the partitions to ask. It runs again for each new map().
  virtual std::vector<uint32_t> Begin() = 0;
  virtual Deferred Ask(const Step& step) = 0;
  virtual Next Take(const Step& step, Reply reply) = 0;
  // All partitions have finished or failed. It continues with Answer, StartRound or Start.
  virtual void EndRound() = 0;
  virtual void OnFailure(Outcome error) { Answer(std::move(error)); }
  virtual bool IsCancelled() const { return false; }
  virtual Outcome Timeout() const { return Outcome::Refused("ERR Timeout limit was reached"); }

  // Ends the work: no step is sent or taken afterwards. Only the first call counts.
  void Answer(Outcome outcome) {
    if (answer_) std::exchange(answer_, nullptr)(std::move(outcome));
  }
  void Start() {
    if (MustStop()) return;
    map_ = on_.map;
    restarts_ = is_misrouted_ = false;
    asked_ = Begin();
    StartRound();
  }
  // Asks the same partitions again, under the same map.
  void StartRound() {
    assert(unfinished_ == 0);
    const size_t count = unfinished_ = asked_.size();
    if (count == 0) return EndRound();
    for (size_t i = 0; i < count; ++i)
      options_.defers ? SendLater({asked_[i], i}, 1) : Send({asked_[i], i}, 1);
  }
  // Abandons the round. Start follows once the steps in flight have ended.
  void Restart() { restarts_ = true; }
  bool restarts() const { return restarts_; }
  // For work that grows with the data: a step has made progress, so the timeout starts again.
  void RenewDeadline() {
    assert(options_.timeout_ms >= ScatterOptions::kDefaultTimeoutMs);  // There is no timer.
    began_ms_ = on_.time.monotonic_ms;
  }

  const discovery::PartitionMap& map() const { return map_; }
  std::vector<uint32_t> AllPartitions() const {
    std::vector<uint32_t> all(map_.partitions());
    std::iota(all.begin(), all.end(), 0U);
    return all;
  }
  // As DeferredOf, but the call need not be copied to get its epoch.
  Deferred Wrap(const Step& step, PartitionCall call) const {
    call.caller.slot_epoch = map_.EpochOf(step.partition);
    return DeferredOf(std::move(call), /*slot=*/0);
  }
  // Answers if the work was cancelled or has timed out.
  bool MustStop() {
    if (IsCancelled()) Answer(Outcome::Refused("ERR The request was cancelled"));
    if (std::cmp_greater(on_.time.monotonic_ms - began_ms_, options_.timeout_ms)) Answer(Timeout());
    return !answer_;
  }

 private:
  void Later(std::function<void()> task) {
    options_.pause_ms == 0 ? on_.scheduler.Defer(std::move(task))
                           : on_.scheduler.After(options_.pause_ms, std::move(task));
  }

  void SendLater(const Step& step, int tries) {
    Later([self = this->shared_from_this(), step, tries] {
      self->MustStop() || self->restarts_ ? self->EndPartition() : self->Send(step, tries);
    });
  }

  void Send(const Step& step, int tries) {
    if (!answer_) return;
    Deferred command = Ask(step);
    SetSlotEpoch(command, map_.EpochOf(step.partition));
    command.answer = [self = this->shared_from_this(), step, tries](Outcome outcome) {
      if (self->answer_) self->OnStep(step, tries, std::move(outcome));
    };
    on_.partitions.Submit(step.partition, std::move(command));
  }

  void OnStep(const Step& step, int tries, Outcome outcome) {
    if (outcome.status == Outcome::Status::kMisrouted && options_.follows_map) {
      restarts_ = is_misrouted_ = true;
    } else if (!outcome.is_final() && tries < options_.tries_max) {
      return SendLater(step, tries + 1);
    } else if (outcome.is_error()) {
      OnFailure(std::move(outcome));
    } else if (std::optional<Reply> reply = Decode(std::move(outcome.reply)); !reply) {
      OnFailure(Outcome::Of(Outcome::Status::kUnsupported, "TRYAGAIN A partition did not answer"));
    } else if (const Next next = Take(step, std::move(*reply))) {
      return SendLater({step.partition, step.index, *next}, 1);
    }
    EndPartition();
  }

  static std::optional<Reply> Decode(std::string reply) {
    if constexpr (std::is_same_v<Reply, std::string>) {
      return reply;
    } else {
      const std::optional<std::string_view> bulk = resp::BulkOf(reply);
      return bulk ? base::DecodeFields<Reply>(*bulk) : std::nullopt;
    }
  }

  void EndPartition() {
    assert(unfinished_ > 0);
    if (--unfinished_ > 0 || !answer_) return;
    if (!restarts_) return EndRound();
    const auto self = this->shared_from_this();
    if (!is_misrouted_) return Later([self] { self->Start(); });
    AwaitNextMap(on_.map, map_.version(), SoonOn(on_.scheduler),
                 {[self] { self->Start(); }, std::bind_front(&Scatter::Answer, self)});
  }

  const ScatterNode on_;
  const ScatterOptions options_;
  uint64_t began_ms_ = on_.time.monotonic_ms;
  discovery::PartitionMap map_ = on_.map;
  OnOutcome answer_;  // Null once the work has ended.
  std::vector<uint32_t> asked_;
  size_t unfinished_ = 0;
  bool restarts_ = false;
  bool is_misrouted_ = false;
};

}  // namespace server
