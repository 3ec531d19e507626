#include "server/families/search/replica_indexes.h"

#include <algorithm>
#include <utility>

namespace server::search {
namespace {

// Writers that outrun the index have to wait for it. Otherwise its memory would be counted late,
// and the next query would do all the work.
int64_t OverdueWork(size_t backlog) {
  constexpr size_t kFreeKeys = 256;
  constexpr size_t kWorkPerKey = 4000;
  constexpr size_t kWorkMax = 10'000'000;
  return static_cast<int64_t>(
      std::min((std::max(backlog, kFreeKeys) - kFreeKeys) * kWorkPerKey, kWorkMax));
}

}  // namespace

ReplicaIndexes& ReplicaIndexes::Of(storage::Keyspace& keyspace) {
  storage::Database& database = keyspace.database(0);
  if (database.key_index() == nullptr)
    database.set_key_index(std::make_unique<ReplicaIndexes>(keyspace));
  return static_cast<ReplicaIndexes&>(*database.key_index());
}

ReplicaIndexes* ReplicaIndexes::Follow(storage::Keyspace& keyspace,
                                       const DefinitionSet& definitions, int64_t now_ms) {
  storage::Database& database = keyspace.database(0);
  const auto first = definitions.all.lower_bound(kIndexPrefix);
  const bool has_any = first != definitions.all.end() && first->first.starts_with(kIndexPrefix);
  if (!has_any && database.key_index() == nullptr) return nullptr;

  ReplicaIndexes& indexes = Of(keyspace);
  if (indexes.revision_ != definitions.revision || indexes.is_ahead_)
    indexes.Match(definitions, now_ms);
  if (has_any || !indexes.all_.empty()) return &indexes;
  database.set_key_index(nullptr);
  return nullptr;
}

void ReplicaIndexes::Match(const DefinitionSet& definitions, int64_t now_ms) {
  constexpr int64_t kAheadMsMax = 10'000;  // A recovery from quorum loss may lose a definition.
  revision_ = definitions.revision;
  is_ahead_ = false;
  aliases_.clear();
  for (const std::string& entry : definitions.NamesWith(kAliasPrefix))
    aliases_[entry.substr(kAliasPrefix.size())] = definitions.Find(entry)->bytes;
  std::erase_if(all_, [&](const std::shared_ptr<LiveIndex>& index) {
    const IndexDefinition& own = index->definition();
    if (FindIndex(definitions, own.name) == own) return false;
    const bool stays = own.revision > definitions.revision && now_ms - index->used_ms < kAheadMsMax;
    is_ahead_ = is_ahead_ || stays;
    if (!stays) keyspace_.AddGarbage(index);
    return !stays;
  });
  for (const std::string& entry : definitions.NamesWith(kIndexPrefix)) {
    const auto definition = FindIndex(definitions, entry.substr(kIndexPrefix.size()));
    // If this version cannot read a definition, its queries get the error.
    if (definition && Find(*definition) == nullptr) (void)Add(*definition, now_ms);
  }
  AccountMemory();
}

LiveIndex* ReplicaIndexes::Find(const IndexDefinition& definition) const {
  const auto found = std::ranges::find(all_, definition, &LiveIndex::definition);
  return found != all_.end() ? found->get() : nullptr;
}

queries::Result<LiveIndex*> ReplicaIndexes::Add(const IndexDefinition& definition, int64_t now_ms) {
  queries::Result<SchemaPtr> schema = SchemaOf(definition.bytes);
  if (!schema) return tl::unexpected(schema.error());
  all_.push_back(std::make_shared<LiveIndex>(definition, std::move(*schema), keyspace_, now_ms));
  return all_.back().get();
}

queries::Result<LiveIndex*> ReplicaIndexes::Open(const IndexDefinition& definition,
                                                 int64_t now_ms) {
  if (LiveIndex* index = Find(definition)) return index;
  if (revision_ >= definition.revision && SchemaOf(definition.bytes))
    return tl::unexpected<std::string>(
        "TRYAGAIN The index was dropped or altered during the query");
  is_ahead_ = true;
  return Add(definition, now_ms);
}

bool ReplicaIndexes::HasMoved(const AliasUse& alias, std::string_view index_name) const {
  if (alias.name.empty() || revision_ <= alias.revision) return false;
  const auto found = aliases_.find(alias.name);
  return found == aliases_.end() || found->second != index_name;
}

bool ReplicaIndexes::Advance(int64_t now_ms, int64_t work, bool may_grow) {
  for (size_t i = 0; i < all_.size() && work > 0; ++i) {
    LiveIndex& index = *all_[next_++ % all_.size()];
    index.ApplyChanges(now_ms, OverdueWork(index.backlog()));
    work = index.ApplyChanges(now_ms, work);
    if (may_grow) work = index.Link(index.Build(now_ms, work));
  }
  AccountMemory();
  return work <= 0;
}

void ReplicaIndexes::AccountMemory() {
  accounted_bytes_ = 0;
  for (const auto& index : all_) accounted_bytes_ += index->memory_bytes();
  keyspace_.database(0).set_key_index_bytes(accounted_bytes_);
}

void ReplicaIndexes::OnChange(std::string_view key) {
  for (const auto& index : all_) index->OnChange(key);
}

// The note of the change is not counted here, or evicting could raise the memory.
void ReplicaIndexes::BeforeEviction(std::string_view key) {
  for (const auto& index : all_) {
    if (!index->schema().Covers(key)) continue;
    const size_t before = index->memory_bytes();
    index->table().Remove(key);
    accounted_bytes_ = std::max(accounted_bytes_ + index->memory_bytes(), before) - before;
  }
  keyspace_.database(0).set_key_index_bytes(accounted_bytes_);
}

void ReplicaIndexes::OnReplaced() {
  for (const auto& index : all_) index->OnReplaced();
  AccountMemory();
}

}  // namespace server::search
