#include "server/partition/host/tiering/value_scrub.h"

#include <algorithm>

namespace server {
namespace {

constexpr uint64_t kFirstPassMs = 60'000;  // After a start, the disk has more urgent work.
constexpr uint64_t kPassMs = uint64_t{24} * 3600 * 1000;
constexpr uint64_t kScrubbedBytesPerMsMin = 64;
// The rest is for commands.
constexpr size_t kScrubSuspectsMax = storage::ValueTier::kSuspectsMax / 4;

}  // namespace

void ValueScrub::Tick(storage::Keyspace& keyspace, uint64_t now_ms) {
  TakeResults(keyspace);
  SuspectUnreadable(keyspace, now_ms);
  if (!checked_.empty() || keyspace.tier().suspects().size() > kScrubSuspectsMax) return;
  CheckFailedFiles(keyspace, now_ms);
  if (!hurries()) CheckAll(keyspace, now_ms);
}

void ValueScrub::TakeResults(storage::Keyspace& keyspace) {
  std::erase_if(checked_, [&](const Checked& each) {
    if (!each.handle->has_arrived) return false;
    if (each.handle->value) return true;
    const auto& [database, key] = each.key;
    if (const storage::ItemHead* item = keyspace.database(database).Find(keyspace.Hash(key)))
      keyspace.tier().Suspect(*item);
    return true;
  });
}

// A file or a peer may have come back. Values that have arrived as lost are found here too.
void ValueScrub::SuspectUnreadable(storage::Keyspace& keyspace, uint64_t now_ms) {
  constexpr uint64_t kAgainMs = 5000;
  constexpr uint64_t kAgainMsPerKey = 10;
  const size_t count = keyspace.tally().unreadable_keys;
  if (count == 0 || now_ms < unreadable_due_ms_) return;
  for (const int index : keyspace.databases_in_use()) {
    if (index < next_unreadable_.first) continue;
    const storage::Database& database = keyspace.database(index);
    const std::set<std::string>& keys = database.unreadable_keys();
    auto key =
        index == next_unreadable_.first ? keys.lower_bound(next_unreadable_.second) : keys.begin();
    for (; key != keys.end(); ++key) {
      next_unreadable_ = {index, *key};
      if (keyspace.tier().suspects().size() >= kScrubSuspectsMax) return;
      keyspace.tier().Suspect(*database.Find(keyspace.Hash(*key)));
    }
  }
  next_unreadable_ = {};
  unreadable_due_ms_ = now_ms + std::min(kAgainMs + count * kAgainMsPerKey, 12 * kAgainMs);
}

void ValueScrub::CheckFailedFiles(storage::Keyspace& keyspace, uint64_t now_ms) {
  constexpr uint64_t kRestMs = 500;
  if (!hurries() && now_ms < failed_due_ms_) return;
  failed_due_ms_ = now_ms + kRestMs;
  if (!hurries()) failed_files_ = keyspace.tier().TakeFailedFiles();
  if (!hurries()) return;
  CheckSome(keyspace, failed_walk_);
  if (!failed_walk_.done()) return;
  failed_walk_ = {};
  failed_files_.clear();
}

void ValueScrub::CheckAll(storage::Keyspace& keyspace, uint64_t now_ms) {
  if (walk_due_ms_ == 0) walk_began_ms_ = walk_due_ms_ = now_ms + kFirstPassMs;
  const uint64_t all_bytes = keyspace.tally().record_bytes;
  if (now_ms < walk_due_ms_ || all_bytes == 0) return;
  walk_due_ms_ =
      now_ms + CheckSome(keyspace, walk_) / std::max(all_bytes / kPassMs, kScrubbedBytesPerMsMin);
  if (!walk_.done()) return;
  walk_ = {};
  walk_began_ms_ = walk_due_ms_ = std::max(walk_due_ms_, walk_began_ms_ + kPassMs);
}

// Returns the bytes that it has begun to read.
uint64_t ValueScrub::CheckSome(storage::Keyspace& keyspace, KeyWalk& walk) {
  constexpr size_t kKeysPerScan = 8;
  constexpr size_t kScansMax = 512;
  constexpr size_t kValuesMax = 256;
  constexpr uint64_t kBytesMax = 1 << 20;
  uint64_t bytes = 0;
  for (size_t scans = 0; scans < kScansMax && !walk.done(); ++scans) {
    if (bytes >= kBytesMax || checked_.size() >= kValuesMax) break;
    walk.Next(keyspace, kKeysPerScan, [&](int database, const storage::ItemHead& item) {
      if (!item.is_placed() || item.lacks_value()) return;
      if (hurries() && !failed_files_.contains(item.location().file)) return;
      bytes += item.location().value_bytes();
      checked_.push_back({{database, std::string(item.key())}, keyspace.tier().Check(item)});
    });
  }
  return bytes;
}

}  // namespace server
