#include "server/shard/sent_scripts.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "server/scripting/library.h"

namespace server {
namespace {

constexpr size_t kKeptMax = 10'000;

}  // namespace

bool SentScripts::Concern(const PartitionCall& call) {
  return std::ranges::any_of(call.steps, [](const PartitionCall::Step& step) {
    if (step.command == nullptr) return false;
    return step.command->verb() == Verb::kRunSource || step.command->verb() == Verb::kRunDigest;
  });
}

std::optional<PartitionCall> SentScripts::Complete(const PartitionCall& call,
                                                   scripting::Library& library) {
  if (std::exchange(generation_, library.generation()) != library.generation()) Forget();
  std::optional<PartitionCall> completed;
  std::set<std::string> carried;
  for (size_t i = 0; i < call.steps.size(); ++i) {
    const PartitionCall::Step& step = call.steps[i];
    if (step.command == nullptr) continue;
    if (step.command->verb() == Verb::kRunSource) Learn(step.args[1], library);
    if (step.command->verb() != Verb::kRunDigest) continue;

    if (digests_.size() >= kKeptMax) Forget();
    std::string digest = base::ToLower(step.args[1]);
    // Transactions always carry the source, because NOSCRIPT is costly to find in their replies. A
    // pipeline runs on one leader, so it needs each source once.
    if (!call.transaction && digests_.contains(digest)) continue;
    if (call.pipeline && !carried.insert(digest).second) continue;
    const scripting::Library::Source source = library.Find(digest);
    if (source == nullptr) continue;
    if (!completed) completed = call;
    PartitionCall::Step& whole = completed->steps[i];
    whole.command = FindCommand(step.command->Has(kMayWrite) ? "eval" : "eval_ro");
    whole.args[0] = whole.command->name;
    whole.args[1] = *source;
    digests_.insert(std::move(digest));
  }
  return completed;
}

void SentScripts::Learn(const std::string& source, scripting::Library& library) {
  if (learnt_.size() >= kKeptMax) learnt_.clear();
  if (!learnt_.insert(std::hash<std::string>()(source)).second) return;
  library.Add(scripting::Digest(source).hex(), std::make_shared<const std::string>(source));
}

void SentScripts::Forget() {
  digests_.clear();
  learnt_.clear();
}

}  // namespace server
