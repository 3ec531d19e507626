#include "server/shard/peers/sent_scripts.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "base/little_endian.h"
#include "server/scripting/library.h"

namespace server {
namespace {

constexpr size_t kKeptMax = 10'000;

// Counts a use. Returns false if this node has evicted the script, as the peer may have too.
bool UseScript(const std::weak_ptr<scripting::Library::Entry>& known,
               const scripting::Library& library) {
  const scripting::Library::EntryPtr entry = known.lock();
  return entry && library.Use(*entry);
}

}  // namespace

bool SentScripts::Concern(const PartitionCall& call) {
  return std::ranges::any_of(call.steps, [](const PartitionCall::Step& step) {
    if (step.command == nullptr) return false;
    return step.command->verb() == Verb::kRunSource || step.command->verb() == Verb::kRunDigest;
  });
}

SentScripts::Completion SentScripts::Complete(uint32_t partition, const PartitionCall& call,
                                              scripting::Library& library) {
  if (std::exchange(generation_, library.generation()) != library.generation()) Forget();
  Completion completed;
  for (size_t i = 0; i < call.steps.size(); ++i) {
    const PartitionCall::Step& step = call.steps[i];
    if (step.command == nullptr) continue;
    if (step.command->verb() == Verb::kRunSource) Learn(step.args[1], library);
    if (step.command->verb() != Verb::kRunDigest) continue;

    if (digests_.size() >= kKeptMax) Forget();
    std::string key;
    key.reserve(scripting::Digest::kSize + sizeof(partition));
    base::PutInteger(partition, key.append(step.args[1]));
    const auto sent = digests_.find(key);
    if (!call.transaction && sent != digests_.end() && UseScript(sent->second, library)) continue;
    const scripting::Library::EntryPtr source = library.FindEntry(step.args[1]);
    if (source == nullptr) continue;
    if (call.pipeline) {  // It runs on one leader, so it needs each source once.
      if (std::ranges::count(completed.sources, source) == 0) completed.sources.push_back(source);
      continue;
    }
    if (!call.transaction) {
      digests_.insert_or_assign(std::move(key), source);
      completed.sources.push_back(source);
      continue;
    }
    // Transactions always carry the source, because NOSCRIPT is costly to find in their replies.
    if (!completed.call) completed.call = call;
    PartitionCall::Step& whole = completed.call->steps[i];
    whole.command = FindCommand(step.command->Has(kMayWrite) ? "eval" : "eval_ro");
    std::vector<std::string_view> args = step.views();
    args[0] = whole.command->name;
    args[1] = *source->source;
    whole.args = base::PackedStrings(args);
  }
  return completed;
}

void SentScripts::Learn(std::string_view source, scripting::Library& library) {
  if (learnt_.size() >= kKeptMax) learnt_.clear();
  if (source.size() > scripting::Library::kEvictableBytesMax) return;
  Known& known = learnt_[std::hash<std::string_view>()(source)];
  if (UseScript(known, library)) return;
  known = library.Add(scripting::Digest(source).hex(), std::make_shared<const std::string>(source),
                      scripting::Library::Origin::kEval);
}

void SentScripts::Forget() {
  digests_.clear();
  learnt_.clear();
}

}  // namespace server
