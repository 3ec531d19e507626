#include "server/tiering/call/cold_values.h"

#include <algorithm>

#include "base/ascii.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "storage/tier/keyspace/value_tier.h"

namespace server {
namespace {

bool UsesValues(const Command& command, std::span<const std::string_view> args) {
  if (command.Has(kNeedsNoValue | kBlindWrite | kPubSub | kTransaction)) return false;
  switch (command.verb()) {
    case Verb::kSetString:  // The options GET, IFEQ, IFNE, IFDEQ and IFDNE read the old value.
      return std::ranges::any_of(args.subspan(std::min<size_t>(args.size(), 3)), [](auto option) {
        return base::EqualsIgnoreCase(option, "get") ||
               base::EqualsIgnoreCase(option.substr(0, 2), "if");
      });
    case Verb::kSetIfAllAbsent:
    case Verb::kHideKey:
    case Verb::kNoteKey:
    case Verb::kSparesValue:
      return false;
    default:
      return true;
  }
}

}  // namespace

void ForEachColdValue(storage::Keyspace& keyspace, const KeyUse& use,
                      base::FunctionRef<void(storage::ItemHead&)> visit) {
  if (!keyspace.has_cold_values() || !UsesValues(use.command, use.args)) return;
  const bool skips_expired = use.command.Has(kFast) && use.command.Has(kRead);
  storage::Database& database = keyspace.database(use.database);
  (void)ForEachKey(use.command, use.args, [&](std::string_view key) {
    const bool is_hashed = use.first_key != nullptr && use.first_key->key.data() == key.data();
    storage::ItemHead* item = database.Find(is_hashed ? *use.first_key : keyspace.Hash(key));
    if (item == nullptr || !item->is_cold()) return;
    const bool has_expired = item->expires() && item->discard_at_ms() < use.expiry_ms;
    if (!skips_expired || !has_expired) visit(*item);
  });
}

bool HasColdValue(storage::Keyspace& keyspace, const KeyUse& use) {
  bool has_cold = false;
  ForEachColdValue(keyspace, use, [&has_cold](storage::ItemHead&) { has_cold = true; });
  return has_cold;
}

storage::Status LoadValuesOf(const KeyUse& effect, storage::Keyspace& keyspace,
                             const storage::LoadBudget& memory) {
  storage::Status status;
  ForEachColdValue(keyspace, effect, [&](storage::ItemHead& item) {
    if (status)
      status = keyspace.tier().Load(effect.database, item, memory, storage::Urgency::kScan);
  });
  return status;
}

std::string LoadError(const storage::Error& error) {
  if (error.code == storage::Code::kNoMemory) return std::string(commands::kNoMemoryForCommand);
  return storage::IsDamage(error)
             ? "ERR The value is damaged on disk: write the key again, or delete it"
             : "TRYAGAIN The value cannot be read from disk now";
}

}  // namespace server
