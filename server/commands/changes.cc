#include "server/commands/changes.h"

#include <algorithm>
#include <cctype>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "server/api/scatter.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/errors.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/commands/overview/facts.h"
#include "server/partition/execution/change_messages.h"

namespace server::commands {
namespace {

constexpr ScatterOptions kChangesOptions{.tries_max = 3, .pause_ms = 1};

PartitionCall CallOfChanges(const ChangesStep& step) {
  PartitionCall call = PeerCallOf(kChangesStep, base::EncodeFields(step));
  SetCaller(call, {.forwards = true}, /*may_span=*/false);
  return call;
}

// Attaches to all partitions that have slots, or has all partitions forget.
class ReaderChange final : public Scatter<PartitionChanges> {
 public:
  ReaderChange(Services& node, ChangesStep step)
      : Scatter(node, kChangesOptions), step_(std::move(step)) {}

 private:
  std::vector<uint32_t> Begin() override {
    attachment_ = {.history = step_.history};
    std::vector<uint32_t> partitions = AllPartitions();
    std::erase_if(partitions, [this](uint32_t each) { return map().SlotsOf(each).empty(); });
    return partitions;
  }
  Deferred Ask(const Step& step) override { return Wrap(step, CallOfChanges(step_)); }
  Next Take(const Step& step, PartitionChanges changes) override {
    changes.attached.partition = step.partition;
    changes.attached.epoch = map().last_epoch();
    attachment_.positions.push_back(changes.attached);
    return std::nullopt;
  }
  void EndRound() override {
    std::string reply;
    resp::Writer(reply, 2).Bulk(base::EncodeFields(attachment_));
    Answer(Outcome::Replied(std::move(reply)));
  }

  const ChangesStep step_;
  Attachment attachment_;
};

class LogsRead final : public Scatter<> {
 public:
  LogsRead(Services& node, ChangesRequest request)
      : Scatter(node, kChangesOptions), node_(node), request_(std::move(request)) {}

 private:
  std::vector<uint32_t> Begin() override {
    replies_.assign(request_.partitions.size(), "");
    asked_.clear();
    std::vector<uint32_t> partitions;
    for (size_t index = 0; index < request_.partitions.size(); ++index) {
      const ReadPosition& after = request_.partitions[index].after;
      if (after.partition < map().groups()) {
        asked_.push_back(index);
        partitions.push_back(after.partition);
        continue;
      }
      PartitionChanges changes;  // It stays empty if this node has yet to learn of the partition.
      if (after.epoch <= map().last_epoch()) changes.status = PartitionChanges::Status::kRetired;
      resp::Writer(replies_[index], 2).Bulk(base::EncodeFields(changes));
    }
    return partitions;
  }
  Deferred Ask(const Step& step) override {
    return Wrap(step, CallOfChanges({ChangesStep::Kind::kRead, request_.name, request_.history,
                                     request_.awaited, request_.partitions[asked_[step.index]]}));
  }
  Next Take(const Step& step, std::string reply) override {
    replies_[asked_[step.index]] = std::move(reply);
    return std::nullopt;
  }
  void EndRound() override {
    std::string reply;
    resp::Writer writer(reply, 2);
    writer.Array(1 + replies_.size());
    writer.Integer(static_cast<int64_t>(node_.state.counters.clock.Now(node_.wall_ms())));
    for (std::string& each : replies_) reply += std::exchange(each, {});
    Answer(Outcome::Replied(std::move(reply)));
  }

  Services& node_;
  const ChangesRequest request_;
  std::vector<size_t> asked_;         // Indexes into the request.
  std::vector<std::string> replies_;  // In the order of the request.
};

bool IsWithinLimits(const ChangesRequest& request) {
  std::set<uint32_t> partitions;
  uint64_t bytes = 0;
  for (const WantedEntries& wanted : request.partitions) {
    if (wanted.after.partition >= discovery::kSlots) return false;
    if (!partitions.insert(wanted.after.partition).second) return false;
    bytes += std::min(wanted.bytes, kChangesBytesMax + 1);
  }
  return bytes <= kChangesBytesMax && request.name.size() <= kReaderNameBytesMax;
}

// Replies with an error if it returns false.
bool HasReaderName(SessionCall& call) {
  const std::string_view name = call.args[2];
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  };
  if (!name.empty() && name.size() <= kReaderNameBytesMax && std::ranges::all_of(name, is_allowed))
    return true;
  call.reply.Error("ERR A reader's name has up to 128 letters, digits, -, _ and .");
  return false;
}

// Likewise. Until then the node's map has one partition, whose epoch may be right by chance.
bool KnowsPartitions(SessionCall& call) {
  if (!call.node.state.clustered() || call.node.topology()->formed) return true;
  call.reply.Error("CLUSTERDOWN This node is in no cluster yet");
  return false;
}

// Without a time, it removes the record.
void RecordContinuousBackup(Services& node, std::string name, std::optional<uint64_t> until_ms,
                            std::function<void(std::string)> answer) {
  const auto edit = [name = std::move(name),
                     until_ms](const DefinitionSet& definitions) -> DefinitionChanges {
    std::vector<overview::ContinuousBackup> backups = overview::ContinuousBackupsIn(definitions);
    std::erase_if(backups, [&name](const auto& each) { return each.name == name; });
    if (until_ms && backups.size() >= kReadersMax) backups.erase(backups.begin());
    if (until_ms) backups.push_back({name, *until_ms});
    return std::vector<DefinitionChange>{
        {std::string(overview::kContinuousBackupsDefinition), overview::Pack(backups)}};
  };
  node.config.ChangeDefinitions(edit, AnswerOkOrError(std::move(answer)));
}

}  // namespace

void ChangesAttach(SessionCall& call) {
  if (!HasReaderName(call) || !KnowsPartitions(call)) return;
  ChangesStep step{ChangesStep::Kind::kAttach, std::string(call.args[2]),
                   call.node.state.counters.clock.Next(call.node.wall_ms())};
  std::make_shared<ReaderChange>(call.node, std::move(step))->Run(call.session.DeferOutcome());
}

void ChangesForget(SessionCall& call) {
  if (!HasReaderName(call) || !KnowsPartitions(call)) return;
  const std::string name(call.args[2]);
  std::make_shared<ReaderChange>(call.node, ChangesStep{ChangesStep::Kind::kForget, name})
      ->Run([&node = call.node, name, answer = call.session.DeferOutcome()](Outcome outcome) {
        if (outcome.is_error()) return answer(std::move(outcome));
        RecordContinuousBackup(node, name, std::nullopt, [answer](std::string reply) {
          answer(Outcome::Replied(std::move(reply)));
        });
      });
}

void ChangesRead(SessionCall& call) {
  std::optional<ChangesRequest> request = base::DecodeFields<ChangesRequest>(call.args[2]);
  if (!request || !IsWithinLimits(*request)) return call.reply.Error(kMalformedRequest);
  if (!KnowsPartitions(call)) return;
  std::make_shared<LogsRead>(call.node, std::move(*request))->Run(call.session.DeferOutcome());
}

void ChangesStored(SessionCall& call) {
  if (!HasReaderName(call)) return;
  const std::optional<uint64_t> until_ms = base::ParseNumber<uint64_t>(call.args[3]);
  if (!until_ms || *until_ms > INT64_MAX) return call.reply.Error(kNotAnInteger);
  RecordContinuousBackup(call.node, std::string(call.args[2]), until_ms, call.session.Defer());
}

}  // namespace server::commands
