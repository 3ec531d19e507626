#include "server/families/search/gathering.h"

#include <algorithm>
#include <utility>

#include "server/api/scatter.h"
#include "server/commands/session/session_call.h"

namespace server::search {
namespace {

constexpr uint32_t kRoundWork = 500'000;  // Of one step in each partition together.
constexpr uint32_t kStepWorkMin = 100'000;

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
        clients_(node.clients),
        gathering_(std::move(gathering)) {}

 private:
  std::vector<uint32_t> Begin() override {
    StepRequest& request = gathering_.request;
    request.task = gathering_.needs_counts ? Task::kCountText : task_;
    request.work = std::max(kRoundWork / map().partitions(), kStepWorkMin);
    request.counts.clear();
    request.bound.clear();
    counts_ = {};
    gathering_.receiver->Restart();
    return AllPartitions();
  }

  Deferred Ask(const Step& step) override {
    gathering_.request.cursor = step.cursor;
    const Command& row = *FindCommand(task_ == Task::kDelete ? "ft.deletion-step" : "ft.step");
    PartitionCall call = PeerCallOf(row, base::EncodeFields(gathering_.request));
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
      Answer(Outcome::Refused(taken.error()));
    }
    return reply.state != StepReply::State::kDone ? Next(reply.next) : std::nullopt;
  }

  void EndRound() override {
    if (std::exchange(gathering_.request.task, task_) != task_) {
      gathering_.request.counts = {counts_};
      return StartRound();
    }
    if (gathering_.sequel) return gathering_.sequel();
    Answer(Outcome::Replied(gathering_.receiver->Finish()));
  }

  bool IsCancelled() const override {
    return gathering_.client != 0 && !clients_.AddressOf(gathering_.client);
  }

  Outcome Timeout() const override {
    return is_building_ ? Outcome::Refused("TRYAGAIN The index is still being built")
                        : Scatter::Timeout();
  }

  const ClientsApi& clients_;
  Gathering gathering_;
  const Task task_ = gathering_.request.task;
  queries::TextCounts counts_;
  bool is_building_ = false;
};

}  // namespace

void Gather(SessionCall& call, Gathering gathering) {
  gathering.request.command = call.command.name;
  gathering.request.alias = AliasUseOf(call, gathering.request.index);
  gathering.caller.rights = call.session.login.rights;
  // The session of a relayed command is not among the node's clients.
  if (call.node.clients.AddressOf(call.session.id)) gathering.client = call.session.id;
  std::make_shared<Rounds>(call.node, std::move(gathering))->Run(call.session.DeferOutcome());
}

void Gather(Services& services, Gathering gathering) {
  const OnOutcome answer = ReplyTo(std::move(gathering.answer));
  std::make_shared<Rounds>(services, std::move(gathering))->Run(answer);
}

}  // namespace server::search
