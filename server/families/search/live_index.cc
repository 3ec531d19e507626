#include "server/families/search/live_index.h"

#include <utility>

namespace server::search {
namespace {

constexpr int64_t kLookupWork = 150;
constexpr size_t kKeysPerScan = 8;

size_t BacklogBytes(std::string_view key) { return key.size() + 88; }

}  // namespace

LiveIndex::LiveIndex(IndexDefinition definition, SchemaPtr schema, storage::Keyspace& keyspace,
                     int64_t now_ms)
    : used_ms(now_ms),
      definition_(std::move(definition)),
      schema_(std::move(schema)),
      keyspace_(keyspace),
      table_(std::make_shared<indexes::KeyTable>(schema_, keyspace.hash_seed())) {}

void LiveIndex::OnChange(std::string_view key) {
  if (!schema_->Covers(key)) return;
  const auto next = changed_.lower_bound(key);
  if (next != changed_.end() && *next == key) return;
  order_.push_back(changed_.emplace_hint(next, key));
  backlog_bytes_ += BacklogBytes(key);
}

void LiveIndex::OnReplaced() {
  keyspace_.AddGarbage(
      std::exchange(table_, std::make_shared<indexes::KeyTable>(schema_, keyspace_.hash_seed())));
  table_id = 0;
  build_cursor_ = 0;
  scanned_ = 0;
}

int64_t LiveIndex::Update(std::string_view key, int64_t now_ms) {
  const storage::Item* item = keyspace_.database(0).Find(keyspace_.Hash(key));
  const uint64_t work = item != nullptr ? table_->Put(*item, now_ms) : table_->Remove(key);
  return kLookupWork + static_cast<int64_t>(work);
}

int64_t LiveIndex::ApplyChanges(int64_t now_ms, int64_t work) {
  while (work > 0 && !order_.empty()) {
    const auto key = order_.front();
    order_.pop_front();
    work -= Update(*key, now_ms);
    if (table_->Contains(*key)) used_ms = now_ms;
    backlog_bytes_ -= BacklogBytes(*key);
    changed_.erase(key);
  }
  while (work > 0) {
    const std::optional<std::string> key = table_->NextExpired(now_ms);
    if (!key) break;
    work -= Update(*key, now_ms);
  }
  return work;
}

int64_t LiveIndex::Build(int64_t now_ms, int64_t work) {
  const auto visit = [&](const storage::Item& item) {
    ++scanned_;
    work -= kLookupWork / 3;
    if (schema_->Covers(item.key())) work -= static_cast<int64_t>(table_->Put(item, now_ms));
  };
  while (work > 0 && build_cursor_) {
    const uint64_t next = keyspace_.database(0).Scan(*build_cursor_, kKeysPerScan, visit);
    build_cursor_ = next != 0 ? std::optional(next) : std::nullopt;
    work -= kLookupWork;
  }
  return work;
}

int64_t LiveIndex::Link(int64_t work) {
  while (work > 0 && table_->unlinked() != 0) work -= static_cast<int64_t>(table_->LinkOne());
  return work;
}

size_t LiveIndex::CountUnscanned() const {
  if (is_built()) return 0;
  const size_t keys = keyspace_.database(0).size();
  return keys > scanned_ ? keys - scanned_ : 1;
}

}  // namespace server::search
