#include "server/cluster/peer/heartbeat_rows.h"

#include <algorithm>

#include "base/field_codec.h"

namespace server {
namespace {

constexpr size_t kRowBytes = 4 + 2 + 2 + 8 + 8 + 8;
constexpr uint8_t kListed = 0;
constexpr uint8_t kAgain = 1;

HeartbeatRow TakeRow(base::Reader& in) {
  HeartbeatRow row;
  base::TakeFields(in, row);
  return row;
}

constexpr auto kByPartition = [](const HeartbeatRow& a, const HeartbeatRow& b) {
  return a.partition < b.partition;
};

// Inserts the row, or replaces the previous row of its partition.
void KeepIn(std::vector<HeartbeatRow>& rows, const HeartbeatRow& row) {
  const auto at = std::lower_bound(rows.begin(), rows.end(), row, kByPartition);
  if (at != rows.end() && at->partition == row.partition) {
    *at = row;
  } else {
    rows.insert(at, row);
  }
}

// Drops the rows at the ascending indexes `removed`, and advances the others by one round.
void AdvanceRows(std::vector<HeartbeatRow>& rows, const std::vector<uint32_t>& removed) {
  size_t dropped = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (dropped < removed.size() && removed[dropped] == i) {
      ++dropped;
      continue;
    }
    if (dropped != 0) rows[i - dropped] = rows[i];
    ++rows[i - dropped].round;
  }
  rows.resize(rows.size() - dropped);
}

HeartbeatRow Next(HeartbeatRow row) {
  ++row.round;
  return row;
}

}  // namespace

void HeartbeatWriter::Write(std::vector<HeartbeatRow>& rows, std::string& out) {
  // stable_sort allocates and moves rows even if they are in order.
  if (!std::is_sorted(rows.begin(), rows.end(), kByPartition)) {
    std::stable_sort(rows.begin(), rows.end(), kByPartition);
  }
  // Both are sorted: walk them side by side.
  changed_.clear();
  missing_.clear();
  size_t at = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    const HeartbeatRow& row = rows[i];
    for (; at < kept_.size() && kept_[at].partition < row.partition; ++at) {
      missing_.push_back(static_cast<uint32_t>(at));
    }
    // If a partition has several rows, all are listed.
    const bool twice = (i > 0 && rows[i - 1].partition == row.partition) ||
                       (i + 1 < rows.size() && rows[i + 1].partition == row.partition);
    const bool as_expected = !twice && at < kept_.size() && row == Next(kept_[at]);
    if (!as_expected) changed_.push_back(row);
    if (at < kept_.size() && kept_[at].partition == row.partition) ++at;
  }
  for (; at < kept_.size(); ++at) missing_.push_back(static_cast<uint32_t>(at));

  const size_t again_bytes = missing_.size() * 4 + changed_.size() * kRowBytes + 8;
  if (again_bytes >= rows.size() * kRowBytes) {
    base::PutInteger(kListed, out);
    for (const HeartbeatRow& row : rows) {
      base::PutFields(row, out);
      KeepIn(kept_, row);
    }
  } else {
    base::PutInteger(kAgain, out);
    base::PutFields(missing_, out);
    AdvanceRows(kept_, missing_);
    for (const HeartbeatRow& row : changed_) {
      base::PutFields(row, out);
      KeepIn(kept_, row);
    }
    base::PutInteger(static_cast<uint32_t>(kept_.size()), out);
  }
  rows.clear();
}

bool HeartbeatReader::Read(std::string_view payload, Visit visit) {
  if (payload.empty()) return false;
  const auto kind = static_cast<uint8_t>(payload[0]);
  payload.remove_prefix(1);
  if (kind == kAgain) return ReadAgain(payload, visit);
  if (kind != kListed || payload.size() % kRowBytes != 0) return false;
  base::Reader in(payload);
  while (in.rest() > 0) {
    const HeartbeatRow row = TakeRow(in);
    KeepIn(kept_, row);
    visit(row);
  }
  return true;
}

bool HeartbeatReader::ReadAgain(std::string_view payload, Visit visit) {
  base::Reader in(payload);
  const auto removed = in.Take<uint32_t>();
  if (!in.ok() || removed > kept_.size() || in.rest() < size_t{removed} * 4) return false;
  removed_.clear();
  for (uint32_t i = 0; i < removed; ++i) {
    const auto index = in.Take<uint32_t>();
    if (index >= kept_.size() || (i > 0 && index <= removed_.back())) return false;
    removed_.push_back(index);
  }
  AdvanceRows(kept_, removed_);
  if (in.rest() < 4 || (in.rest() - 4) % kRowBytes != 0) return false;
  listed_.clear();
  listed_partitions_.clear();
  while (in.rest() > 4) {
    const HeartbeatRow row = TakeRow(in);
    KeepIn(kept_, row);
    listed_.push_back(row);
    listed_partitions_.push_back(row.partition);
  }
  if (in.Take<uint32_t>() != kept_.size()) return false;
  // Deliver the repeated rows, and then the listed rows in order. A partition may be listed twice.
  std::ranges::sort(listed_partitions_);
  for (const HeartbeatRow& row : kept_) {
    if (!std::ranges::binary_search(listed_partitions_, row.partition)) visit(row);
  }
  for (const HeartbeatRow& row : listed_) visit(row);
  return true;
}

}  // namespace server
