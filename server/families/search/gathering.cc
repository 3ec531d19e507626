#include "server/families/search/gathering.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "server/api/rerouting.h"
#include "server/commands/session/session_call.h"

namespace server::search {
namespace {

constexpr uint32_t kRoundWork = 500'000;  // Of one step in each partition together.
constexpr uint32_t kStepWorkMin = 100'000;
constexpr int kTriesMax = 3;  // Each waits for an election.

std::optional<StepReply> StepReplyIn(std::string_view bulk) {
  const size_t begin = bulk.find('\n') + 1;
  if (!bulk.starts_with('$') || bulk.size() < begin + 2) return std::nullopt;
  return base::DecodeFields<StepReply>(bulk.substr(begin, bulk.size() - begin - 2));
}

void AddCounts(const queries::TextCounts& part, queries::TextCounts& sum) {
  sum.documents += part.documents;
  sum.words += part.words;
  sum.matches.resize(std::max(sum.matches.size(), part.matches.size()));
  for (size_t i = 0; i < part.matches.size(); ++i) sum.matches[i] += part.matches[i];
}

class Rounds : public std::enable_shared_from_this<Rounds> {
 public:
  Rounds(Services& node, Gathering gathering)
      : node_(node),
        gathering_(std::move(gathering)),
        task_(gathering_.request.task),
        began_ms_(node.state.time.monotonic_ms) {}

  // A step may wait for an election. That is shorter than the default, which so needs no timer.
  void WatchTimeout() {
    if (gathering_.timeout_ms >= kDefaultTimeoutMs) return;
    node_.scheduler.After(gathering_.timeout_ms, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Answer(self->error_ = self->TimeoutReply());
    });
  }

  void Start() {
    map_ = node_.state.partition_map;
    StepRequest& request = gathering_.request;
    request.work = std::max(kRoundWork / map_.partitions(), kStepWorkMin);
    request.counts.clear();
    request.bound.clear();
    counts_ = {};
    gathering_.receiver->Restart();
    StartRound(gathering_.needs_counts ? Task::kCountText : task_);
  }

 private:
  struct Progress {
    uint32_t partition = 0;
    StepCursor cursor = {};
    int tries = 1;
  };

  void StartRound(Task task) {
    gathering_.request.task = task;
    unfinished_ = map_.partitions();
    for (uint32_t id = 0, count = unfinished_; id < count; ++id) Continue({id});
  }

  void Send(const Progress& progress) {
    StepRequest& request = gathering_.request;
    request.cursor = progress.cursor;
    const Command& row = *FindCommand(task_ == Task::kDelete ? "ft.deletion-step" : "ft.step");
    PartitionCall call = PeerCallOf(row, base::EncodeFields(request));
    SetCaller(call, gathering_.caller, /*may_span=*/false);
    call.caller.slot_epoch = map_.EpochOf(progress.partition);
    Deferred command = DeferredOf(std::move(call), /*slot=*/0);
    command.answer = [self = shared_from_this(), progress](const Outcome& outcome) {
      self->OnOutcome(progress, outcome);
    };
    node_.partitions.Submit(progress.partition, std::move(command));
  }

  // Other clients run between two steps.
  void Continue(const Progress& progress) {
    node_.scheduler.Defer([self = shared_from_this(), progress] {
      self->MustStop() ? self->EndPartition() : self->Send(progress);
    });
  }

  bool MustStop() {
    if (gathering_.client != 0 && !node_.clients.AddressOf(gathering_.client))
      error_ = commands::ErrorReply("ERR The client has disconnected");
    return !error_.empty() || must_restart_ || is_misrouted_ || TimesOut();
  }

  void Answer(std::string reply) {  // Only the first one counts.
    if (const auto answer = std::exchange(gathering_.answer, nullptr)) answer(std::move(reply));
  }

  std::string TimeoutReply() const {
    return commands::ErrorReply(is_building_ ? "TRYAGAIN The index is still being built"
                                             : "ERR Timeout limit was reached");
  }

  bool TimesOut() {
    const uint64_t passed_ms = node_.state.time.monotonic_ms - began_ms_;
    if (passed_ms <= static_cast<uint64_t>(gathering_.timeout_ms)) return false;
    error_ = TimeoutReply();
    return true;
  }

  void OnOutcome(const Progress& progress, const Outcome& outcome) {
    if (std::optional<StepReply> reply = StepReplyIn(outcome.reply)) {
      Take(*reply);
      if (reply->state != StepReply::State::kDone)
        return Continue({progress.partition, reply->next});
    } else if (outcome.status == Outcome::Status::kMisrouted) {
      is_misrouted_ = true;
    } else if (outcome.status != Outcome::Status::kReplied &&
               outcome.status != Outcome::Status::kRefused && progress.tries < kTriesMax) {
      return Continue({progress.partition, progress.cursor, progress.tries + 1});
    } else {
      error_ = outcome.is_error() ? outcome.reply
                                  : commands::ErrorReply("TRYAGAIN A partition did not answer");
    }
    EndPartition();
  }

  void Take(StepReply& reply) {
    is_building_ = reply.state == StepReply::State::kBuilding;
    if (reply.state == StepReply::State::kLost) must_restart_ = true;
    if (must_restart_ || !error_.empty()) return;
    if (gathering_.request.task == Task::kCountText) return AddCounts(reply.counts, counts_);
    const queries::Result<void> taken = gathering_.receiver->Take(reply, gathering_.request);
    if (!taken) error_ = commands::ErrorReply(taken.error());
  }

  void EndPartition() {
    if (--unfinished_ > 0) return;
    const bool is_misrouted = std::exchange(is_misrouted_, false);
    const bool restarts = std::exchange(must_restart_, false) || is_misrouted;
    if (!error_.empty() || (restarts && TimesOut())) return Answer(error_);
    if (is_misrouted) {
      return AwaitNextMap(node_, map_.version(), [self = shared_from_this()](bool changed) {
        changed ? self->Start() : self->Answer(Outcome::WithoutMap().reply);
      });
    }
    if (restarts) return Start();
    if (gathering_.request.task == task_)
      return gathering_.sequel ? gathering_.sequel() : Answer(gathering_.receiver->Finish());
    gathering_.request.counts = {counts_};
    StartRound(task_);
  }

  Services& node_;
  Gathering gathering_;
  const Task task_;
  const uint64_t began_ms_;
  discovery::PartitionMap map_;  // At the last start.
  queries::TextCounts counts_;
  uint32_t unfinished_ = 0;
  bool is_building_ = false;
  bool is_misrouted_ = false;
  bool must_restart_ = false;
  std::string error_;  // A reply.
};

}  // namespace

void Gather(SessionCall& call, Gathering gathering) {
  gathering.request.command = call.command.name;
  gathering.request.alias = AliasUseOf(call, gathering.request.index);
  gathering.caller.rights = call.session.login.rights;
  // The session of a relayed command is not among the node's clients.
  if (call.node.clients.AddressOf(call.session.id)) gathering.client = call.session.id;
  gathering.answer = call.session.Defer();
  Gather(call.node, std::move(gathering));
}

void Gather(Services& services, Gathering gathering) {
  const auto rounds = std::make_shared<Rounds>(services, std::move(gathering));
  rounds->WatchTimeout();
  rounds->Start();
}

}  // namespace server::search
