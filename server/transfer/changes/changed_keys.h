// The keys that changes have touched since a base. Only these take memory during a restore; the
// others pass from the base to the result as bytes.
//
// Each change comes twice. First all are surveyed, then the base's changed keys are inserted, and
// then all changes are applied.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "discovery/home_keys.h"
#include "server/call/command.h"
#include "server/transfer/changes/change_effects.h"
#include "server/transfer/redis/base_mark.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/value_codec.h"

namespace server {

class ChangedKeys {
 public:
  using Status = ChangeStatus;
  enum class Fate { kUnchanged, kChanged, kFlushed };

  Status Survey(const LoggedChange& change);
  Fate FateOf(int database, std::string_view key) const;

  void Insert(int database, storage::ItemPtr item, storage::Tags tags);
  Status AddStaged(const StagedRow& row);

  Status Apply(const LoggedChange& change);
  const storage::Keyspace& keyspace() const { return keyspace_; }

 private:
  using Effect = std::span<const std::string_view>;
  static constexpr int kAllDatabases = -1;

  Status Run(const Command& command, Effect effect, int database, int64_t now_ms);
  Status SwapSome(Effect effect, std::string_view text);  // `text` is a KeySet.
  std::vector<std::string> NamesIn(int database, const discovery::KeySet& keys) const;

  storage::Keyspace keyspace_{/*hash_seed=*/0};
  std::unordered_set<uint64_t> hashes_;  // Of the names, in any database. A collision does no harm.
  bool has_unnamed_ = false;             // Any key may be needed.
  std::map<std::pair<int, std::string>, discovery::KeySet> flushes_;  // By database and text.
  std::string staged_row_;
  std::string reply_;
};

}  // namespace server
