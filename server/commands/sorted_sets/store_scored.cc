#include "server/commands/sorted_sets/store_scored.h"

#include <vector>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"

namespace server::commands {

void StoreScored(Call& call, std::span<const Scored> members, const ScoredStoreOptions& options,
                 CommandMemory& memory) {
  MemoryNeed need;
  for (const auto& [member, score] : members) AddScoredNeed(member, options.logs_result, need);
  if (!memory.Check(need)) return;
  std::vector<std::string> scores;
  std::vector<std::string_view> effect;
  if (options.logs_result) {
    scores.reserve(members.size());  // `effect` holds views into it.
    effect = {"zadd", call.args[1]};
    for (const auto& [member, score] : members) {
      effect.insert(effect.end(), {scores.emplace_back(FormatScore(score)), member});
    }
    if (!EffectFitsLog(call, effect)) return call.reply.Error(kTooMuchAtOnce);
  }
  const ResultKind kind = {.type = storage::Type::kSortedSet,
                           .event_class = KeyEvent::kSortedSet,
                           .event = options.event};
  const auto fill = [&](storage::Item& item) {
    item.sorted_set().Expect(members.size(), options.longest, call.thresholds());
    for (const auto& [member, score] : members) {
      item.sorted_set().Set(member, score, call.thresholds());
    }
  };
  StoreResult(call, call.args[1], kind, members.size(), fill, effect);
}

}  // namespace server::commands
