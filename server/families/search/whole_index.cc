#include "server/families/search/whole_index.h"

#include <algorithm>
#include <utility>

#include "server/api/services.h"
#include "server/call/replies.h"

namespace server::search {
namespace {

class StatusReceiver final : public Receiver {
 public:
  using Finisher = std::function<std::string(const IndexStatus&, uint64_t count)>;

  explicit StatusReceiver(Finisher finish) : finish_(std::move(finish)) {}

  void Restart() override {
    sum_ = {};
    count_ = 0;
  }

  queries::Result<void> Take(StepReply& reply, StepRequest& /*request*/) override {
    count_ += reply.total;
    if (reply.state != StepReply::State::kDone) return {};
    IndexStatus& part = reply.status;
    sum_.keys += part.keys;
    sum_.unscanned += part.unscanned;
    sum_.unlinked += part.unlinked;
    sum_.memory_bytes += part.memory_bytes;
    sum_.idle_ms = std::min(sum_.idle_ms, part.idle_ms);
    sum_.failures += part.failures;
    if (part.last_failure.empty() || sum_.last_failure == kIndexStopped) return {};
    sum_.last_failure = std::move(part.last_failure);
    sum_.last_failed_key = std::move(part.last_failed_key);
    return {};
  }

  std::string Finish() override { return finish_(sum_, count_); }

 private:
  const Finisher finish_;
  IndexStatus sum_;
  uint64_t count_ = 0;
};

}  // namespace

void ChangeCatalog(Services& services, DefinitionEdit edit, Answer answer) {
  services.config.ChangeDefinitions(std::move(edit), commands::AnswerOkOrError(std::move(answer)));
}

void DropDefinition(Services& services, IndexDefinition index, const AliasUse& alias,
                    Answer answer) {
  const std::string name = alias.name.empty() ? index.name : alias.name;
  const auto edit = [index = std::move(index),
                     name](const DefinitionSet& present) -> DefinitionChanges {
    if (FindIndex(present, name) != index) return std::unexpected(std::string(kUnknownIndex));
    std::vector<DefinitionChange> changes;
    for (std::string& entry : EntriesOf(present, index.name))
      changes.push_back({std::move(entry), std::nullopt});
    return changes;
  };
  ChangeCatalog(services, edit, std::move(answer));
}

void DropWithKeys(Services& services, const IndexDefinition& index, const AliasUse& alias,
                  const Caller& caller, Answer answer, std::string_view command) {
  Gathering gathering = DescriptionOf(index, /*finish=*/nullptr);
  gathering.request.task = Task::kDelete;
  gathering.request.alias = alias;
  gathering.request.command = command;
  gathering.request.selection.count = queries::kAllHits;
  gathering.caller = caller;
  gathering.answer = answer;
  gathering.sequel = [&services, index, alias, answer = std::move(answer)] {
    DropDefinition(services, index, alias, answer);
  };
  Gather(services, std::move(gathering));
}

Gathering DescriptionOf(IndexDefinition index,
                        std::function<std::string(const IndexStatus&, uint64_t count)> finish) {
  Gathering gathering;
  gathering.request = {.task = Task::kDescribe, .index = std::move(index)};
  gathering.request.selection.query.text = "*";
  gathering.receiver = std::make_shared<StatusReceiver>(std::move(finish));
  return gathering;
}

}  // namespace server::search
