#include "server/transaction/workspace/operation_log.h"

#include <algorithm>
#include <utility>

namespace server {
namespace {

// Copying this many bytes of a value takes about as long as a round trip, or as applying an effect.
constexpr uint64_t kBytesPerTrial = 16 << 10;
constexpr uint64_t kBytesPerEffect = 256;
// Most scripts need no more trials of one key, and then never copy its value.
constexpr int kFreeTrials = 8;

bool IsSimilar(const Operation& one, const Operation& other) {
  return one.resp_version == other.resp_version && one.command.args[0] == other.command.args[0] &&
         one.command.args.size() == other.command.args.size();
}

}  // namespace

void OperationLog::BeginRun() {
  Rewind();
  ++run_;
}

void OperationLog::Rewind() {
  for (const KeyName& name : std::exchange(pending_keys_, {})) {
    History& history = histories_.at(name);
    history.operations.resize(history.results.size());
    history.is_pending = false;
  }
  pending_count_ = 0;
}

const OperationResult* OperationLog::Add(const KeyName& name, Operation operation,
                                         uint32_t access) {
  History& history = histories_[name];
  if (std::exchange(history.run, run_) != run_) history.next = 0;
  if (!history.is_pending) {
    if (history.next < history.results.size() && history.operations[history.next] == operation)
      return &history.results[history.next++];
    history.operations.resize(history.next);
    history.results.resize(history.next);
    history.writes.erase(std::ranges::lower_bound(history.writes, history.next),
                         history.writes.end());
    history.is_pending = true;
    history.access = access;
    pending_keys_.push_back(name);
  }
  history.operations.push_back(std::move(operation));
  ++pending_count_;
  return nullptr;
}

const std::string* OperationLog::FindSimilarReply(const KeyName& name) const {
  constexpr size_t kRecent = 16;
  constexpr size_t kReplyBytesMax = 256;  // Each wrong guess wastes work in proportion to it.
  const History& history = histories_.at(name);
  const size_t count = history.results.size();
  for (size_t i = count; i > count - std::min(count, kRecent); --i) {
    const std::string& reply = history.results[i - 1].reply;
    if (reply.size() <= kReplyBytesMax &&
        IsSimilar(history.operations[i - 1], history.operations.back()))
      return &reply;
  }
  return nullptr;
}

bool OperationLog::PrefersCopy(const KeyName& name, uint64_t memory_bytes) const {
  return histories_.at(name).repeated_bytes > memory_bytes;
}

Trial OperationLog::TrialFor(const KeyName& name, uint64_t size) {
  History& history = histories_.at(name);
  Trial trial{{name.first, name.second, size}, history.access};
  uint64_t bytes = kBytesPerTrial;
  for (const size_t index : history.writes) {
    const OperationResult& result = history.results[index];
    trial.effects.insert(trial.effects.end(), result.effects.begin(), result.effects.end());
    bytes += kBytesPerEffect + result.bytes();
  }
  if (++history.trials > kFreeTrials) history.repeated_bytes += bytes;
  trial.operations.assign(history.operations.begin() + std::ssize(history.results),
                          history.operations.end());
  return trial;
}

void OperationLog::Accept(TrialResult trial) {
  const auto found = histories_.find({trial.of.database, trial.of.key});
  if (found == histories_.end()) return;
  History& history = found->second;
  for (OperationResult& result : trial.results) {
    if (history.results.size() == history.operations.size()) return;
    if (!result.effects.empty()) history.writes.push_back(history.results.size());
    history.results.push_back(std::move(result));
  }
}

}  // namespace server
