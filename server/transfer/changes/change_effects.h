// The effects of a LoggedChange, for a keyspace that holds the keys of all partitions.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/call/command.h"
#include "server/transfer/changes/logged_change.h"

namespace server {

using ChangeStatus = std::expected<void, std::string>;

struct ChangeEffect {
  const Command* command;
  std::vector<std::string_view>& args;
  std::string_view raw;  // Empty if `args` are not those of the log.
  int database;
  int64_t now_ms;
};
using EffectVisitor = base::FunctionRef<ChangeStatus(const ChangeEffect&)>;

// `effects` is as in effect_batch.h, without markers, and not empty.
ChangeStatus ForEachEffectIn(std::string_view effects, EffectVisitor visit);
// The same, but a flush deletes only the keys that its partition had, and a staged value has its
// NameInPartition. A swap of some keys has no such form, and stays as it is.
ChangeStatus ForEachPortableEffectOf(const LoggedChange& change, EffectVisitor visit);

inline bool IsFlush(const Command& command) {
  return command.verb() == Verb::kFlushAll || command.verb() == Verb::kFlushDatabase;
}
// Whether it flushes or swaps, but not the keys of all slots.
bool ConcernsSomeSlots(const LoggedChange& change);

}  // namespace server
