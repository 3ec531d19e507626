#include "server/families/search/live_index.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/families/search/indexes/source.h"

namespace server::search {
namespace {

constexpr int64_t kLookupWork = 150;
constexpr size_t kKeysPerScan = 8;
constexpr size_t kReadAheadBytes = 1 << 20;  // Of cold documents. It asks for no memory.
constexpr size_t kLargeDocumentBytes = 16 << 10;
constexpr int64_t kBulkBytes = 1 << 20;  // A key that needs more is treated like a build.

size_t BacklogBytes(std::string_view key) { return key.size() + 88; }

// Indexing reads the whole document. With a delay in proportion to its size, a document that
// changes all the time takes a fixed share of the time.
int64_t DelayMs(size_t document_bytes) {
  return static_cast<int64_t>(std::min<size_t>(document_bytes / 256, 60'000));
}

double PerByte(double bytes, size_t of_bytes) {
  return bytes / static_cast<double>(std::max<size_t>(of_bytes, 1));
}

}  // namespace

base::Grant IndexMemory::Ask(base::MemoryUse use, size_t bytes) {
  constexpr size_t kUnaskedBytesMax = 256 << 10;
  if (unasked_bytes + bytes <= kUnaskedBytesMax) {
    unasked_bytes += bytes;
    return base::Grant::kYes;
  }
  // The tables report their growth after each operation, which may pass the mark.
  const base::Grant grant = base::Reservation(budget, use).GrowOrWait(bytes + 2 * kUnaskedBytesMax);
  if (grant == base::Grant::kYes) unasked_bytes = 0;
  return grant;
}

LiveIndex::LiveIndex(ParsedIndexPtr parsed, storage::Keyspace& keyspace, IndexMemory& memory,
                     int64_t now_ms)
    : used_ms(now_ms), parsed_(std::move(parsed)), keyspace_(keyspace), memory_(memory) {}

indexes::KeyTable& LiveIndex::table() {
  if (!table_) table_ = std::make_shared<indexes::KeyTable>(parsed_->schema, keyspace_.hash_seed());
  return *table_;
}

void LiveIndex::OnChange(std::string_view key) {
  if (is_stopped()) return;
  if (!backlog_) backlog_ = std::make_shared<Backlog>();
  const auto next = backlog_->keys.lower_bound(key);
  if (next != backlog_->keys.end() && *next == key) return;
  // The write cannot wait, and without the note the index would be wrong.
  const size_t bytes = BacklogBytes(key);
  const size_t total = memory_.backlog_bytes + bytes;
  constexpr size_t kStepBytes = 256 << 10;
  if (total / kStepBytes != memory_.backlog_bytes / kStepBytes &&
      !base::MayAllocate(memory_.budget, base::MemoryUse::kUpkeep, bytes + kStepBytes))
    return Stop();
  backlog_->order.push_back(backlog_->keys.emplace_hint(next, key));
  backlog_->bytes += bytes;
  memory_.backlog_bytes = total;
}

void LiveIndex::BeforeEviction(std::string_view key) {
  if (table_) table_->RemoveIfQuick(key);
}

void LiveIndex::Clear() {
  if (table_) keyspace_.AddGarbage(std::exchange(table_, nullptr));
  if (backlog_) {
    memory_.backlog_bytes -= backlog_->bytes;
    keyspace_.AddGarbage(std::exchange(backlog_, nullptr));
  }
  table_id = 0;
  build_cursor_ = 0;
  scanned_keys_.clear();
  scanned_values_.clear();
  awaited_.reset();
  scanned_ = refused_bytes_ = 0;
  key_growth_bytes_ = 0;
  is_built_ = false;
  refused_since_ms_.reset();
  EndDisplacing();
}

void LiveIndex::FreeUnused() {
  if (backlog() == 0) backlog_.reset();
  if (table_ && table_->is_unused()) table_.reset();
}

size_t LiveIndex::BytesOfKey(std::string_view key) const {
  const storage::ItemHead* item = keyspace_.database(0).Find(keyspace_.Hash(key));
  return item != nullptr ? item->full_bytes() : 0;
}

size_t LiveIndex::BytesOfAllKeys() const {
  const size_t bytes = keyspace_.full_bytes() + keyspace_.tally().saved_bytes;
  return bytes -
         std::min(bytes, keyspace_.database(0).table_bytes());  // These include the indexes.
}

void LiveIndex::Stop() {
  if (is_stopped()) return;
  need_ = std::make_unique<Need>();
  auto bytes = static_cast<double>(memory_bytes());
  if (large_key_) {
    const double growth = std::clamp(static_cast<double>(key_growth_bytes_), 0.0, bytes);
    need_->per_byte_of_large_key =
        PerByte(2 * growth + static_cast<double>(refused_bytes_), BytesOfKey(*large_key_));
    bytes -= growth;
  }
  if (scanned_ != 0)
    bytes += bytes * static_cast<double>(CountUnscanned()) / static_cast<double>(scanned_);
  need_->per_byte = PerByte(bytes, BytesOfAllKeys());
  need_->all_bytes = BytesOfAllKeys();
  Clear();
}

size_t LiveIndex::EstimateNeed() const {
  // New keys need not belong to the index. If they do, the next build corrects the estimate.
  const auto all_bytes = static_cast<double>(std::min(BytesOfAllKeys(), need_->all_bytes));
  const auto large_bytes = static_cast<double>(large_key_ ? BytesOfKey(*large_key_) : 0);
  return static_cast<size_t>(need_->per_byte * all_bytes +
                             need_->per_byte_of_large_key * large_bytes);
}

void LiveIndex::Resume(int64_t now_ms) {
  need_.reset();
  table_id = 0;
  large_key_.reset();
  used_ms = now_ms;
}

void LiveIndex::EndDisplacing() {
  if (displaced_bytes_ != 0) *node_displaced_bytes_ -= std::exchange(displaced_bytes_, 0);
}

// Ordinary changes complete writes that the node has admitted, so they get more memory and wait
// longer. A build that takes all memory therefore stops before the finished indexes do.
bool LiveIndex::Run(int64_t now_ms, int64_t& work, Operation operation) {
  constexpr int64_t kBulkWaitMs = 2000;
  constexpr int64_t kChangeWaitMs = 10'000;
  constexpr int64_t kBusyWaitMs = 40'000;  // Longer than a client may hold memory without progress.
  const bool is_bulk = !is_built_ || key_growth_bytes_ > kBulkBytes;
  const auto before = static_cast<int64_t>(table_bytes());
  base::Grant grant = base::Grant::kYes;
  const std::optional<uint64_t> done = operation([&](size_t bytes) {
    refused_bytes_ = bytes;
    const bool is_large = is_bulk || std::cmp_greater(bytes, kBulkBytes);
    const base::MemoryUse use = is_large ? base::MemoryUse::kWork : base::MemoryUse::kUpkeep;
    grant = memory_.Ask(is_built_ ? use : base::MemoryUse::kData, bytes);
    return grant == base::Grant::kYes;
  });
  const int64_t growth = static_cast<int64_t>(table_bytes()) - before;
  key_growth_bytes_ += growth;
  memory_.unasked_bytes += static_cast<size_t>(std::max<int64_t>(growth, 0));
  work -= static_cast<int64_t>(done.value_or(0));

  bool stops = false;
  if (done) {
    if (is_built_) refused_since_ms_.reset();  // Changes must not keep a stuck build waiting.
    refused_bytes_ = 0;
  } else {
    if (!refused_since_ms_) refused_since_ms_ = now_ms;
    const int64_t hopeless_ms = is_bulk ? kBulkWaitMs : kChangeWaitMs;
    stops = std::abs(now_ms - *refused_since_ms_) >=
            (grant == base::Grant::kLater ? kBusyWaitMs : hopeless_ms);
  }
  if ((is_bulk || growth > kBulkBytes) && memory_.displaced_bytes) {
    if (!node_displaced_bytes_) node_displaced_bytes_ = memory_.displaced_bytes;
    // Eviction shrinks the table too.
    const int64_t own = std::clamp<int64_t>(displaced_bytes_ + growth, 0, before + growth);
    const int64_t all = *node_displaced_bytes_ += own - std::exchange(displaced_bytes_, own);
    if (growth > 0 && all > memory_.displaced_bytes_max) stops = true;
  }
  if (stops) Stop();
  return done && !stops;
}

bool LiveIndex::Begin(std::string_view key, int64_t now_ms, int64_t& work) {
  const storage::ItemHead* item = keyspace_.database(0).Find(keyspace_.Hash(key));
  bool fits = item != nullptr && indexes::Source::Fits(schema(), *item, now_ms);
  storage::Result<storage::ReadItem> document;
  if (fits) {
    storage::ValueTier& tier = keyspace_.tier();
    awaited_ = item->is_cold() ? tier.Fetch(*item, storage::Urgency::kScan) : nullptr;
    if (tier.IsAtHand(*item)) {
      const storage::LoadBudget memory{memory_.budget, base::MemoryUse::kReplica};
      document = awaited_ ? tier.Read(*item, *awaited_, memory) : tier.Read(*item, memory);
      awaited_.reset();
    }
    if (!document) scanned_values_.clear();  // A handle would keep the failure at hand.
    if (awaited_ || (!document && document.error().code != storage::Code::kCorrupt)) {
      work = 0;
      return false;
    }
    fits = document.has_value();
  }
  if (fits && document->item->memory_bytes() >= kLargeDocumentBytes) large_key_ = key;
  work -= kLookupWork;
  return Run(now_ms, work, [&](indexes::MayAllocate may_allocate) -> std::optional<uint64_t> {
    if (!fits) return table_ ? table_->Remove(key) : 0;
    return may_allocate(0) ? table().Put(*document->item, now_ms, may_allocate) : std::nullopt;
  });
}

bool LiveIndex::Finish(int64_t now_ms, int64_t& work, Pace pace) {
  if (is_stopped()) return false;
  const auto next_part = [this](indexes::MayAllocate may) { return table_->Continue(may); };
  while (is_changing()) {
    if ((work <= 0 && pace != Pace::kWholeKeys) || !Run(now_ms, work, next_part)) return false;
  }
  large_key_.reset();
  key_growth_bytes_ = 0;
  if (is_built_) EndDisplacing();
  return work > 0;
}

bool LiveIndex::BeginNextChange(int64_t now_ms, int64_t& work, Pace pace) {
  const bool may_wait = pace == Pace::kBackground;
  const bool is_due = backlog_ && !backlog_->postponed.empty() &&
                      (!may_wait || backlog_->postponed.begin()->first <= now_ms);
  if (!is_due && (!backlog_ || backlog_->order.empty())) {
    const std::optional<std::string> expired = table_ ? table_->NextExpired(now_ms) : std::nullopt;
    return expired && Begin(*expired, now_ms, work);
  }
  Backlog& backlog = *backlog_;
  const auto key = is_due ? backlog.postponed.begin()->second : backlog.order.front();
  const size_t bytes = may_wait && !is_due ? BytesOfKey(*key) : 0;
  if (bytes >= kLargeDocumentBytes && table_ && table_->Contains(*key)) {
    backlog.postponed.emplace(now_ms + DelayMs(bytes), key);
    backlog.order.pop_front();
    work -= kLookupWork;
    used_ms = now_ms;
    return true;
  }
  if (!Begin(*key, now_ms, work)) return false;
  if (table_ && table_->Contains(*key)) used_ms = now_ms;
  if (is_due) {
    backlog.postponed.erase(backlog.postponed.begin());
  } else {
    backlog.order.pop_front();
  }
  backlog.bytes -= BacklogBytes(*key);
  memory_.backlog_bytes -= BacklogBytes(*key);
  backlog.keys.erase(key);
  return true;
}

int64_t LiveIndex::ApplyChanges(int64_t now_ms, int64_t work, Pace pace) {
  while (Finish(now_ms, work, pace) && BeginNextChange(now_ms, work, pace)) continue;
  return work;
}

int64_t LiveIndex::Build(int64_t now_ms, int64_t work) {
  size_t read_bytes = 0;
  const auto visit = [&](const storage::ItemHead& item) {
    ++scanned_;
    work -= kLookupWork / 3;
    if (schema().Covers(item.key()) && indexes::Source::Fits(schema(), item, now_ms)) {
      scanned_keys_.emplace_back(item.key());
      if (!item.is_cold() || item.location().has_blocks || read_bytes >= kReadAheadBytes) return;
      read_bytes += item.location().value_bytes();
      scanned_values_.push_back(keyspace_.tier().Fetch(item, storage::Urgency::kScan));
    }
  };
  while (!is_built_ && Finish(now_ms, work, Pace::kQuery)) {
    if (!scanned_keys_.empty()) {
      if (!Begin(scanned_keys_.back(), now_ms, work)) break;
      scanned_keys_.pop_back();
    } else if (build_cursor_) {
      scanned_values_.clear();
      read_bytes = 0;
      const size_t count = keyspace_.has_cold_values() ? 4 * kKeysPerScan : kKeysPerScan;
      const uint64_t next = keyspace_.database(0).Scan(*build_cursor_, count, visit);
      build_cursor_ = next != 0 ? std::optional(next) : std::nullopt;
      work -= kLookupWork;
    } else {
      is_built_ = true;
      scanned_keys_.shrink_to_fit();
      scanned_values_ = {};
      EndDisplacing();
    }
    refused_since_ms_.reset();
  }
  return work;
}

// Queries find unlinked vectors too, so a refusal does not stop the index.
int64_t LiveIndex::Link(int64_t work) {
  while (work > 0 && table_ && table_->unlinked() != 0) {
    if (memory_.Ask(base::MemoryUse::kData, 0) != base::Grant::kYes) break;
    const size_t before = table_bytes();
    work -= static_cast<int64_t>(table_->LinkOne());
    memory_.unasked_bytes += std::max(table_bytes(), before) - before;
  }
  return work;
}

int64_t LiveIndex::DueMs() const {
  if (is_stopped()) return INT64_MAX;
  if (!is_built_ || is_changing() || (backlog_ && !backlog_->order.empty())) return 0;
  if (table_ && table_->unlinked() != 0) return 0;
  return std::min(table_ ? table_->first_deadline_ms() : INT64_MAX,
                  backlog() != 0 ? backlog_->postponed.begin()->first : INT64_MAX);
}

bool LiveIndex::IsCurrent(int64_t now_ms) const {
  return is_built_ && backlog() == 0 && !is_changing() &&
         (!table_ || table_->first_deadline_ms() > now_ms);
}

size_t LiveIndex::CountUnscanned() const {
  if (is_built()) return 0;
  const size_t keys = keyspace_.database(0).size();
  return keys > scanned_ ? keys - scanned_ : 1;
}

}  // namespace server::search
