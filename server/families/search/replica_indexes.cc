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

ReplicaIndexes* ReplicaIndexes::Follow(storage::Keyspace& keyspace, const ParsedCatalogPtr& catalog,
                                       int64_t now_ms) {
  storage::Database& database = keyspace.database(0);
  if (catalog->indexes().empty() && database.key_index() == nullptr) return nullptr;
  ReplicaIndexes& indexes = Of(keyspace);
  if (indexes.catalog_ != catalog || indexes.all_.size() > indexes.matched())
    indexes.Match(catalog, now_ms);
  if (!indexes.all_.empty()) return &indexes;
  database.set_key_index_bytes(0);
  database.set_key_index(nullptr);
  return nullptr;
}

void ReplicaIndexes::Match(const ParsedCatalogPtr& catalog, int64_t now_ms) {
  constexpr int64_t kAheadMsMax = 10'000;  // A recovery from quorum loss may lose a definition.
  catalog_ = catalog;
  for (Entry& old : std::exchange(all_, std::vector<Entry>(matched()))) {
    const IndexDefinition& own = old.index->definition();
    if (const std::optional<size_t> position = catalog->PositionOf(own)) {
      all_[*position].index = std::move(old.index);
    } else if (own.revision > catalog->definitions()->revision &&
               now_ms - old.index->used_ms < kAheadMsMax) {
      all_.push_back({std::move(old.index)});
    } else {
      old.index->Clear();
    }
  }
  active_.clear();
  bytes_ = build_progress_ = review_ms = 0;
  for (size_t i = 0; i < all_.size(); ++i) {
    if (!all_[i].index)
      all_[i].index = std::make_unique<LiveIndex>(catalog->indexes()[i], keyspace_, memory, now_ms);
    Account(all_[i]);
  }
}

std::optional<size_t> ReplicaIndexes::PositionOf(const IndexDefinition& definition) const {
  for (size_t i = matched(); i < all_.size(); ++i) {
    if (all_[i].index->definition() == definition) return i;
  }
  return catalog_ ? catalog_->PositionOf(definition) : std::nullopt;
}

queries::Result<LiveIndex*> ReplicaIndexes::Open(const IndexDefinition& definition,
                                                 int64_t now_ms) {
  CheckCandidates(0);
  if (const std::optional<size_t> position = PositionOf(definition))
    return all_[*position].index.get();
  const queries::Result<SchemaPtr> schema = SchemaOf(definition.bytes);
  if (!schema) return std::unexpected(schema.error());
  if (catalog_ && catalog_->definitions()->revision >= definition.revision)
    return std::unexpected<std::string>(
        "TRYAGAIN The index was dropped or altered during the query");
  auto parsed = std::make_shared<ParsedIndex>(ParsedIndex{definition, *schema});
  all_.push_back({std::make_unique<LiveIndex>(std::move(parsed), keyspace_, memory, now_ms)});
  Account(all_.back());
  return all_.back().index.get();
}

void ReplicaIndexes::Close(const LiveIndex& index) {
  if (const std::optional<size_t> position = PositionOf(index.definition()))
    Account(all_[*position]);
}

bool ReplicaIndexes::HasMoved(const AliasUse& alias, std::string_view index_name) const {
  if (alias.name.empty() || !catalog_ || catalog_->definitions()->revision <= alias.revision)
    return false;
  const Definition* found = catalog_->definitions()->Find(AliasEntry(alias.name));
  return found == nullptr || found->bytes != index_name;
}

void ReplicaIndexes::Activate(size_t position) {
  if (!std::exchange(all_[position].is_active, true)) active_.push_back(position);
}

void ReplicaIndexes::Account(Entry& entry) {
  LiveIndex& index = *entry.index;
  index.FreeUnused();
  const size_t bytes = index.memory_bytes();
  bytes_ += bytes - std::exchange(entry.bytes, bytes);
  keyspace_.database(0).set_key_index_bytes(bytes_);
  const uint64_t progress = index.is_built() && !index.is_stopped() ? 0 : 1 + index.scanned();
  build_progress_ += progress - std::exchange(entry.build_progress, progress);
  entry.due_ms = index.DueMs();
  if (!entry.is_active) due_ms_ = std::min(due_ms_, entry.due_ms);
  if (index.is_stopped() && !index.is_stopped_on_node) review_ms = 0;
}

bool ReplicaIndexes::Advance(int64_t now_ms, int64_t work) {
  CheckCandidates(0);
  if (due_ms_ <= now_ms) {
    due_ms_ = INT64_MAX;
    for (size_t i = 0; i < all_.size(); ++i) {
      if (all_[i].due_ms <= now_ms) Activate(i);
      if (!all_[i].is_active) due_ms_ = std::min(due_ms_, all_[i].due_ms);
    }
  }
  while (work > 0 && !active_.empty()) {
    const size_t position = active_.front();
    active_.pop_front();
    all_[position].is_active = false;
    LiveIndex& index = *all_[position].index;
    index.ApplyChanges(now_ms, OverdueWork(index.backlog()), LiveIndex::Pace::kBackground);
    work = index.ApplyChanges(now_ms, work, LiveIndex::Pace::kBackground);
    work = index.Link(index.Build(now_ms, work));
    if (work <= 0) Activate(position);
    Account(all_[position]);
  }
  return !active_.empty();
}

void ReplicaIndexes::ForEach(base::FunctionRef<void(LiveIndex& index)> visit) {
  for (Entry& entry : all_) {
    visit(*entry.index);
    Account(entry);
  }
}

void ReplicaIndexes::ForEachCovering(std::string_view key,
                                     base::FunctionRef<void(size_t position)> visit) const {
  if (catalog_) catalog_->ForEachCovering(key, visit);
  for (size_t i = matched(); i < all_.size(); ++i) {
    if (all_[i].index->schema().Covers(key)) visit(i);
  }
}

bool ReplicaIndexes::MayBeDocument(std::string_view key) const {
  const storage::ItemHead* item = keyspace_.database(0).Find(keyspace_.Hash(key));
  return item != nullptr &&
         (item->type() == storage::Type::kHash || item->type() == storage::Type::kFamily);
}

void ReplicaIndexes::Note(std::string_view key) {
  ForEachCovering(key, [&](size_t position) {
    all_[position].index->OnChange(key);
    Activate(position);
  });
}

void ReplicaIndexes::CheckCandidates(size_t kept) {
  for (; candidates_.size() > kept; candidates_.pop_front()) {
    if (MayBeDocument(candidates_.front())) Note(candidates_.front());
  }
}

// A key concerns the indexes only if it is a document before or after its change.
void ReplicaIndexes::OnChange(std::string_view key) {
  constexpr size_t kCandidateBytesMax = 1024;
  constexpr size_t kUnfinishedChanges = 16;  // A renaming announces two before it makes them.
  if (all_.size() == matched() && !(catalog_ && catalog_->Covers(key))) return;
  if (key.size() > kCandidateBytesMax || MayBeDocument(key)) return Note(key);
  CheckCandidates(kUnfinishedChanges);
  candidates_.emplace_back(key);
}

// The note of the change is not counted here, or evicting could raise the memory.
void ReplicaIndexes::BeforeEviction(std::string_view key) {
  if (!MayBeDocument(key)) return;
  ForEachCovering(key, [&](size_t position) {
    Entry& entry = all_[position];
    const size_t before = entry.index->memory_bytes();
    entry.index->BeforeEviction(key);
    const size_t bytes = std::max(entry.bytes + entry.index->memory_bytes(), before) - before;
    bytes_ += bytes - std::exchange(entry.bytes, bytes);
  });
  keyspace_.database(0).set_key_index_bytes(bytes_);
}

void ReplicaIndexes::OnReplaced() {
  ForEach([](LiveIndex& index) { index.Clear(); });
}

bool ReplicaIndexes::Defragment(storage::Mover& mover) {
  if (next_to_defragment_ >= all_.size()) {
    next_to_defragment_ = 0;
    return false;
  }
  Entry& entry = all_[next_to_defragment_];
  if (!entry.index->Defragment(mover)) ++next_to_defragment_;
  Account(entry);
  return true;
}

}  // namespace server::search
