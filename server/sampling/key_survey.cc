#include "server/sampling/key_survey.h"

#include <algorithm>
#include <unordered_set>

#include "base/random.h"
#include "server/sampling/top_names.h"

namespace server {
namespace {

// A candidate keeps only the beginning of a long name, so it is found by its hash.
const storage::ItemHead* FindByHash(const storage::Keyspace& keyspace, const Tally& tally,
                                    uint64_t hash) {
  const storage::Database& database = keyspace.database(tally.database);
  if (!tally.is_cut) return database.Find({tally.name, hash});
  const storage::ItemHead* found = nullptr;
  database.Scan(hash / storage::Database::HashAt(1), 1, [&](const storage::ItemHead& item) {
    if (item.key().starts_with(tally.name) && keyspace.Hash(item.key()).hash == hash) found = &item;
  });
  return found;
}

}  // namespace

KeySurvey::Totals KeySurvey::Measure() const {
  Totals totals;
  keyspaces_([&totals](const storage::Keyspace& keyspace) {
    ++totals.partitions;
    totals.memory_bytes += keyspace.full_bytes();
    totals.item_bytes += keyspace.tally().saved_bytes;
    totals.cold_bytes += keyspace.tally().cold_bytes;
    for (const int index : keyspace.databases_in_use()) {
      totals.keys += keyspace.database(index).size();
      totals.hidden_keys +=
          keyspace.database(index).size() - keyspace.database(index).Visible().keys;
      totals.item_bytes +=
          keyspace.database(index).item_bytes() + keyspace.database(index).cold_bytes();
    }
  });
  return totals;
}

size_t KeySurvey::Sample(size_t count, int64_t now_ms, ItemVisitor visit) {
  const size_t total = Measure().keys;
  size_t taken = 0;
  keyspaces_([&](const storage::Keyspace& keyspace) {
    for (const int index : keyspace.databases_in_use()) {
      const size_t size = keyspace.database(index).size();
      if (size == 0) continue;
      taken += SampleDatabase(keyspace, index, size * count / total + 1, now_ms, visit);
    }
  });
  return taken;
}

size_t KeySurvey::SampleForSizes(size_t count, int64_t now_ms, ItemVisitor visit) {
  constexpr size_t kLargeBytes = 16 << 10;  // Commands report the writes of such keys.
  Walk(count);
  std::unordered_set<const storage::ItemHead*> largest;
  keyspaces_([&](const storage::Keyspace& keyspace) {
    for (const Candidate& candidate : candidates_) {
      if (candidate.hash_seed != keyspace.hash_seed()) continue;
      const storage::ItemHead* item = FindByHash(keyspace, candidate.tally, candidate.hash);
      if (item == nullptr || item->full_bytes() < kLargeBytes || !IsVisible(*item, now_ms) ||
          keyspace.IsForeign(item->key()))
        continue;
      largest.insert(item);
      visit(*item, 1);
    }
  });
  return Sample(count, now_ms, [&](const storage::ItemHead& item, double weight) {
    if (!largest.contains(&item)) visit(item, weight);
  });
}

// Neighbours in the order of hashes are a random sample.
size_t KeySurvey::SampleDatabase(const storage::Keyspace& keyspace, int database, size_t count,
                                 int64_t now_ms, ItemVisitor visit) {
  const storage::Database& table = keyspace.database(database);
  count = std::min(count, table.size());
  const double weight = static_cast<double>(table.size()) / static_cast<double>(count);
  uint64_t cursor = base::NextRandom(random_) / storage::Database::HashAt(1);
  size_t hidden = 0;
  for (size_t left = count; left > 0;) {
    cursor = table.Scan(cursor, left, [&](const storage::ItemHead& item) {
      if (left == 0) return;
      --left;
      const bool is_foreign = keyspace.IsForeign(item.key());
      hidden += item.hidden() || is_foreign ? 1 : 0;
      if (is_foreign || !IsVisible(item, now_ms)) return;
      Offer(keyspace, database, item);
      visit(item, weight);
    });
  }
  return count - hidden;
}

void KeySurvey::Walk(size_t count) {
  size_t position = 0;
  bool has_walked = false;
  keyspaces_([&](const storage::Keyspace& keyspace) {
    for (const int index : keyspace.databases_in_use()) {
      if (position++ != walked_databases_) continue;
      has_walked = true;
      walk_cursor_ = keyspace.database(index).Scan(
          walk_cursor_, count,
          [&](const storage::ItemHead& item) { Offer(keyspace, index, item); });
    }
  });
  if (!has_walked) walk_cursor_ = 0;
  if (walk_cursor_ == 0 && ++walked_databases_ >= position) walked_databases_ = 0;
}

void KeySurvey::Offer(const storage::Keyspace& keyspace, int database,
                      const storage::ItemHead& item) {
  const size_t bytes = item.full_bytes();
  if (bytes <= candidate_bytes_min_) return;
  const uint64_t hash = keyspace.Hash(item.key()).hash;
  const auto known = std::ranges::find_if(candidates_, [&](const Candidate& candidate) {
    return candidate.hash == hash && candidate.tally.database == database;
  });
  Candidate& candidate = known != candidates_.end()
                             ? *known
                             : candidates_.emplace_back(Candidate{TallyFor(database, item.key()),
                                                                  keyspace.hash_seed(), hash});
  candidate.tally.rank = static_cast<double>(bytes);
  if (candidates_.size() < 2 * KeyReport::kRowsMax) return;
  std::ranges::sort(candidates_, std::greater(),
                    [](const Candidate& each) { return each.tally.rank; });
  candidates_.resize(KeyReport::kRowsMax);
  candidate_bytes_min_ = static_cast<size_t>(candidates_.back().tally.rank);
}

std::vector<Tally> KeySurvey::Largest(int64_t now_ms) {
  for (Candidate& candidate : candidates_) candidate.tally.rank = 0;
  keyspaces_([&](const storage::Keyspace& keyspace) {
    for (Candidate& candidate : candidates_) {
      if (candidate.hash_seed != keyspace.hash_seed()) continue;
      const storage::ItemHead* item = FindByHash(keyspace, candidate.tally, candidate.hash);
      if (item != nullptr && IsVisible(*item, now_ms) && !keyspace.IsForeign(item->key()))
        candidate.tally.rank = static_cast<double>(item->full_bytes());
    }
  });
  std::erase_if(candidates_, [](const Candidate& each) { return each.tally.rank == 0; });
  std::vector<Tally> largest;
  size_t above_min = 0;
  for (const Candidate& candidate : candidates_) {
    largest.push_back(candidate.tally);
    above_min += candidate.tally.rank >= static_cast<double>(candidate_bytes_min_) ? 1 : 0;
  }
  if (above_min < KeyReport::kRowsMax) candidate_bytes_min_ = 0;
  return largest;
}

}  // namespace server
