#include "server/families/search/gathering.h"

#include <algorithm>
#include <map>
#include <utility>

#include "discovery/slots.h"
#include "resp/memory_errors.h"
#include "server/api/scatter.h"
#include "server/call/protocol_version.h"
#include "server/call/replies.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/step_040.h"

namespace server::search {
namespace {

constexpr uint32_t kRoundWork = 500'000;  // Of one step in each partition together.
constexpr uint32_t kStepWorkMin = 100'000;
constexpr int64_t kMemoryPollMs = 20;
constexpr int64_t kStepRetryMs = 100;
constexpr int64_t kMemoryWaitMsMax = 20'000;

void AddCounts(const queries::TextCounts& part, queries::TextCounts& sum) {
  sum.documents += part.documents;
  sum.words += part.words;
  sum.matches.resize(std::max(sum.matches.size(), part.matches.size()));
  for (size_t i = 0; i < part.matches.size(); ++i) sum.matches[i] += part.matches[i];
}

bool HasProgressed(const StepCursor& from, const StepReply& reply) {
  if (reply.total != 0) return true;
  if (reply.next.table_id != from.table_id) return false;  // The work has started again.
  return reply.state == StepReply::State::kBuilding || reply.next.backlog < from.backlog ||
         reply.next.position.next != from.position.next;
}

class Rounds final : public Scatter<StepReply, StepCursor> {
 public:
  Rounds(Services& node, Gathering gathering)
      : Scatter(node, {.timeout_ms = gathering.timeout_ms, .tries_max = 3, .defers = true}),
        node_(node),
        gathering_(std::move(gathering)) {
    memory() = queries::QueryMemory(node.state.memory);
  }

 private:
  queries::QueryMemory& memory() const { return gathering_.receiver->memory; }
  bool lacks_memory() const { return step_lacks_memory_ || memory().refused(); }

  // Returns no partitions while it waits for memory.
  std::vector<uint32_t> Begin() override {
    if (step_lacks_memory_) return {};
    if (next_selection_) return BeginWithKeys(*std::exchange(next_selection_, std::nullopt));
    keys_.clear();
    if (first_selection_)
      gathering_.request.selection = *std::exchange(first_selection_, std::nullopt);
    StepRequest& request = gathering_.request;
    request.task = gathering_.needs_counts ? Task::kCountText : task_;
    request.work = std::max(kRoundWork / map().partitions(), kStepWorkMin);
    request.counts.clear();
    request.bound.clear();
    counts_ = {};
    gathering_.receiver->Restart();
    const base::Grant grant = memory().Restart();
    if (grant == base::Grant::kNever) waited_ms_ = kMemoryWaitMsMax;
    if (grant != base::Grant::kYes) return {};
    const size_t bytes = base::EncodeFields(request).size() * map().partitions();
    if (!memory().Hold(queries::QueryMemory::kRequests, bytes)) return {};
    std::vector<uint32_t> owners = AssignKeys(gathering_.keys);
    return owners.empty() || gathering_.needs_counts ? AllPartitions() : owners;
  }

  std::vector<uint32_t> BeginWithKeys(queries::Selection selection) {
    first_selection_ = std::exchange(gathering_.request.selection, std::move(selection));
    gathering_.request.bound.clear();
    return AssignKeys(std::exchange(gathering_.request.selection.in_keys, {}));
  }

  // Returns the partitions that have any of them.
  std::vector<uint32_t> AssignKeys(std::vector<std::string> all) {
    for (std::string& key : all) {
      const uint32_t partition = map().OwnerOf(key);
      keys_[partition].push_back(std::move(key));
    }
    std::vector<uint32_t> partitions;
    partitions.reserve(keys_.size());
    for (const auto& [partition, keys] : keys_) partitions.push_back(partition);
    return partitions;
  }

  void AwaitMemory() {
    gathering_.receiver->Restart();
    memory().Release();
    const int64_t pause_ms = step_lacks_memory_ ? kStepRetryMs : kMemoryPollMs;
    waited_ms_ += pause_ms;
    if (waited_ms_ > kMemoryWaitMsMax) return Answer(Timeout());
    node_.scheduler.After(pause_ms, [this, self = shared_from_this()] {
      step_lacks_memory_ = false;
      Start();
    });
  }

  Deferred Ask(const Step& step) override {
    gathering_.request.cursor = step.cursor;
    if (!keys_.empty()) {
      // A partition that is asked only for its counts gets a foreign key, because none means all.
      const auto own = keys_.find(step.partition);
      gathering_.request.selection.in_keys =
          own != keys_.end() ? own->second : std::vector{keys_.begin()->second.front()};
    }
    const Command& row = *FindCommand(task_ == Task::kDelete ? "ft.deletion-step" : "ft.step");
    PartitionCall call = PeerCallOf(row, is_for_040_ ? EncodeStepFor040(gathering_.request)
                                                     : base::EncodeFields(gathering_.request));
    SetCaller(call, gathering_.caller, /*may_span=*/false);
    return Wrap(step, std::move(call));
  }

  Next Take(const Step& step, StepReply reply) override {
    if (task_ == Task::kDelete && HasProgressed(step.cursor, reply)) RenewDeadline();
    is_building_ = reply.state == StepReply::State::kBuilding;
    if (reply.state == StepReply::State::kLost) Restart();
    if (restarts()) return std::nullopt;
    if (gathering_.request.task == Task::kCountText) {
      AddCounts(reply.counts, counts_);
    } else if (const auto taken = gathering_.receiver->Take(reply, gathering_.request); !taken) {
      memory().refused() ? Restart() : Answer(Outcome::Refused(taken.error()));
    }
    return reply.state != StepReply::State::kDone ? Next(reply.next) : std::nullopt;
  }

  void OnFailure(Outcome error) override {
    if (resp::WantedMemoryOf(error.reply) == 0) return Answer(std::move(error));
    step_lacks_memory_ = true;
    Restart();
  }

  void EndRound() override {
    if (lacks_memory()) return AwaitMemory();
    if (std::exchange(gathering_.request.task, task_) != task_) {
      gathering_.request.counts = {counts_};
      return StartRound();
    }
    if (gathering_.sequel) return gathering_.sequel();
    Receiver::Sequel sequel = gathering_.receiver->EndRound();
    if (sequel.yields) return Yield();
    if (sequel.selection)
      (sequel.restarts ? first_selection_ : next_selection_) = std::move(sequel.selection);
    if (sequel.restarts || next_selection_) return Start();
    std::string reply = gathering_.receiver->Finish();
    memory().refused() ? AwaitMemory() : Answer(Outcome::Replied(std::move(reply)));
  }

  void Yield() {
    node_.scheduler.Defer([this, self = shared_from_this()] {
      if (!MustStop()) EndRound();
    });
  }

  bool IsCancelled() const override {
    return gathering_.client != 0 && !node_.clients.AddressOf(gathering_.client);
  }

  Outcome Timeout() const override {
    if (lacks_memory()) return Outcome::Refused(queries::NoMemory().error());
    return is_building_ ? Outcome::Refused("TRYAGAIN The index is still being built")
                        : Scatter::Timeout();
  }

  Services& node_;
  Gathering gathering_;
  const Task task_ = gathering_.request.task;
  const bool is_for_040_ = node_.topology()->protocol_version <= kProtocolOf040;
  queries::TextCounts counts_;
  bool is_building_ = false;
  bool step_lacks_memory_ = false;
  int64_t waited_ms_ = 0;  // For memory.

  // For the round of Receiver::Sequel. If that round is abandoned, the first one is repeated too.
  std::optional<queries::Selection> next_selection_;
  std::optional<queries::Selection> first_selection_;
  std::map<uint32_t, std::vector<std::string>> keys_;  // By partition.
};

}  // namespace

void Gather(SessionCall& call, Gathering gathering) {
  SetClient(call, gathering);
  Gather(call.node, std::move(gathering), call.session.DeferOutcome());
}

void SetClient(const SessionCall& call, Gathering& gathering) {
  gathering.request.command = call.command.name;
  gathering.request.alias = AliasUseOf(call, gathering.request.index);
  gathering.caller.rights = call.session.login.rights;
  // The session of a relayed command is not among the node's clients.
  if (call.node.clients.AddressOf(call.session.id)) gathering.client = call.session.id;
}

void Gather(Services& services, Gathering gathering) {
  const OnOutcome answer = ReplyTo(std::move(gathering.answer));
  Gather(services, std::move(gathering), answer);
}

void Gather(Services& services, Gathering gathering, OnOutcome done) {
  std::make_shared<Rounds>(services, std::move(gathering))->Run(std::move(done));
}

}  // namespace server::search
