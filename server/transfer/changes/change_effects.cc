#include "server/transfer/changes/change_effects.h"

#include <optional>

#include "discovery/home_keys.h"
#include "server/call/staged_names.h"
#include "server/partition/execution/effect_batch.h"
#include "server/transfer/redis/load_errors.h"

namespace server {

ChangeStatus ForEachEffectIn(std::string_view effects, EffectVisitor visit) {
  EffectBatchReader reader(effects);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    const Command* command = CommandOf(effect.args);
    if (command == nullptr || command->handler == nullptr || database >= storage::kDatabases ||
        !ArityFits(*command, effect.args.size()))
      return std::unexpected("only a newer release can apply " + QuotedExcerpt(effect.args[0]));
    if (auto status = visit({command, effect.args, effect.raw, database, reader.now_ms()}); !status)
      return status;
  }
  if (!reader.valid()) return std::unexpected("a change is malformed");
  return {};
}

ChangeStatus ForEachPortableEffectOf(const LoggedChange& change, EffectVisitor visit) {
  const bool is_partial = ConcernsSomeSlots(change);
  return ForEachEffectIn(change.effects, [&](ChangeEffect effect) {
    const Verb verb = effect.command->verb();
    std::string word;
    if (verb == Verb::kStage || verb == Verb::kStoreStaged) {
      std::string_view& name = effect.args[verb == Verb::kStage ? 1 : 2];
      name = word = commands::NameInPartition(name, change.partition);
      effect.raw = {};
    } else if (is_partial && IsFlush(*effect.command)) {
      effect.args = {"keys.flush", change.keys};
      if (verb == Verb::kFlushDatabase)
        effect.args.push_back(word = std::to_string(effect.database));
      effect.command = CommandOf(effect.args);
      effect.raw = {};
    } else if (is_partial && effect.command->Has(kAllKeys) && effect.command->Has(kOwnEffect)) {
      if (effect.args.size() == 2) effect.args.emplace_back("*");
      effect.args.push_back(change.keys);
      effect.raw = {};
    }
    return visit(effect);
  });
}

bool ConcernsSomeSlots(const LoggedChange& change) {
  if (change.keys.empty()) return false;
  const std::optional<discovery::KeySet> keys = discovery::KeySet::Parse(change.keys);
  return !keys || keys->slots != discovery::SlotSet::All();
}

}  // namespace server
