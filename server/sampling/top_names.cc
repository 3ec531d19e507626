#include "server/sampling/top_names.h"

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

#include "storage/keyspace/key_hash.h"

namespace server {

Tally TallyFor(int database, std::string_view name) {
  return {.name = std::string(name.substr(0, Tally::kNameBytesMax)),
          .database = database,
          .is_cut = name.size() > Tally::kNameBytesMax};
}

Tally& TopNames::Add(int database, std::string_view name, double rank) {
  const uint64_t hash = storage::KeyHash(name, static_cast<uint64_t>(database));
  auto row = rows_.find(hash);
  if (row == rows_.end()) {
    if (rows_.size() == 2 * count_) DropLowerHalf();
    row = rows_.emplace(hash, Row{TallyFor(database, name), dropped_max_}).first;
  }
  row->second.tally.rank += rank;
  return row->second.tally;
}

double TopNames::RankOf(int database, std::string_view name) const {
  const auto row = rows_.find(storage::KeyHash(name, static_cast<uint64_t>(database)));
  return row == rows_.end() ? 0 : row->second.tally.rank;
}

void TopNames::DropLowerHalf() {
  std::vector<std::pair<double, uint64_t>> order;
  order.reserve(rows_.size());
  for (const auto& [hash, row] : rows_) order.emplace_back(row.standing(), hash);
  std::ranges::nth_element(order, order.begin() + static_cast<ptrdiff_t>(count_), std::greater());
  dropped_max_ = order[count_].first;
  for (const auto& [standing, hash] : std::span(order).subspan(count_)) rows_.erase(hash);
}

void TopNames::Fade(double factor) {
  dropped_max_ *= factor;
  for (auto& [hash, row] : rows_) {
    for (double* figure : {&row.head_start, &row.tally.rank, &row.tally.hits, &row.tally.misses,
                           &row.tally.calls, &row.tally.ms})
      *figure *= factor;
  }
  std::erase_if(rows_, [](const auto& row) {
    constexpr double kRankMin = 0.25;
    return row.second.tally.rank < kRankMin;
  });
}

void TopNames::Clear() {
  rows_.clear();
  dropped_max_ = 0;
}

std::vector<Tally> TopNames::tallies() const {
  std::vector<Tally> all;
  all.reserve(rows_.size());
  for (const auto& [hash, row] : rows_) all.push_back(row.tally);
  return all;
}

}  // namespace server
