#include "server/peer/heartbeat_rows.h"

#include <algorithm>

#include "base/little_endian.h"

namespace server {
namespace {

constexpr size_t kRowBytes = 4 + 2 + 2 + 8 + 8 + 8;
constexpr uint8_t kThese = 0;
constexpr uint8_t kAgain = 1;

void PutRow(const HeartbeatRow& row, std::string& out) {
  base::PutInteger(row.partition, out);
  base::PutInteger(row.from, out);
  base::PutInteger(row.to, out);
  base::PutInteger(row.term, out);
  base::PutInteger(row.value, out);
  base::PutInteger(row.round, out);
}

HeartbeatRow TakeRow(base::Reader& in) {
  HeartbeatRow row;
  row.partition = in.Take<uint32_t>();
  row.from = in.Take<Generation>();
  row.to = in.Take<Generation>();
  row.term = in.Take<uint64_t>();
  row.value = in.Take<uint64_t>();
  row.round = in.Take<uint64_t>();
  return row;
}

auto PlaceOf(std::vector<HeartbeatRow>& rows, uint32_t partition) {
  return std::lower_bound(
      rows.begin(), rows.end(), partition,
      [](const HeartbeatRow& row, uint32_t wanted) { return row.partition < wanted; });
}

// The last row of a partition is the one that is kept.
void KeepIn(std::vector<HeartbeatRow>& rows, const HeartbeatRow& row) {
  const auto place = PlaceOf(rows, row.partition);
  if (place != rows.end() && place->partition == row.partition) {
    *place = row;
  } else {
    rows.insert(place, row);
  }
}

HeartbeatRow Next(HeartbeatRow row) {
  ++row.round;
  return row;
}

}  // namespace

void HeartbeatWriter::Write(std::vector<HeartbeatRow>& rows, std::string& out) {
  std::stable_sort(rows.begin(), rows.end(), [](const HeartbeatRow& a, const HeartbeatRow& b) {
    return a.partition < b.partition;
  });
  // Both are sorted: walk them side by side.
  changed_.clear();
  missing_.clear();
  size_t at = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    const HeartbeatRow& row = rows[i];
    for (; at < kept_.size() && kept_[at].partition < row.partition; ++at) {
      missing_.push_back(static_cast<uint32_t>(at));
    }
    // A partition that speaks twice in a turn is listed, each time.
    const bool twice = (i > 0 && rows[i - 1].partition == row.partition) ||
                       (i + 1 < rows.size() && rows[i + 1].partition == row.partition);
    const bool as_expected = !twice && at < kept_.size() && row == Next(kept_[at]);
    if (!as_expected) changed_.push_back(row);
    if (at < kept_.size() && kept_[at].partition == row.partition) ++at;
  }
  for (; at < kept_.size(); ++at) missing_.push_back(static_cast<uint32_t>(at));

  const size_t again_bytes = missing_.size() * 4 + changed_.size() * kRowBytes + 8;
  if (again_bytes >= rows.size() * kRowBytes) {
    base::PutInteger(kThese, out);
    for (const HeartbeatRow& row : rows) {
      PutRow(row, out);
      KeepIn(kept_, row);
    }
  } else {
    base::PutInteger(kAgain, out);
    base::PutInteger(static_cast<uint32_t>(missing_.size()), out);
    for (const uint32_t place : missing_) base::PutInteger(place, out);
    for (size_t i = missing_.size(); i-- > 0;) kept_.erase(kept_.begin() + missing_[i]);
    for (HeartbeatRow& row : kept_) ++row.round;
    for (const HeartbeatRow& row : changed_) {
      PutRow(row, out);
      KeepIn(kept_, row);
    }
    base::PutInteger(static_cast<uint32_t>(kept_.size()), out);
  }
  rows.clear();
}

bool HeartbeatReader::Read(std::string_view payload,
                           const std::function<void(const HeartbeatRow&)>& visit) {
  if (payload.empty()) return false;
  const auto kind = static_cast<uint8_t>(payload[0]);
  payload.remove_prefix(1);
  if (kind == kAgain) return ReadAgain(payload, visit);
  if (kind != kThese || payload.size() % kRowBytes != 0) return false;
  base::Reader in(payload);
  while (in.rest() > 0) {
    const HeartbeatRow row = TakeRow(in);
    KeepIn(kept_, row);
    visit(row);
  }
  return true;
}

bool HeartbeatReader::ReadAgain(std::string_view payload,
                                const std::function<void(const HeartbeatRow&)>& visit) {
  base::Reader in(payload);
  const auto removed = in.Take<uint32_t>();
  if (!in.ok() || removed > kept_.size() || in.rest() < size_t{removed} * 4) return false;
  std::vector<uint32_t> places(removed);
  for (uint32_t& place : places) place = in.Take<uint32_t>();
  for (size_t i = places.size(); i-- > 0;) {
    const bool ascends = i + 1 == places.size() || places[i] < places[i + 1];
    if (!ascends || places[i] >= kept_.size()) return false;
    kept_.erase(kept_.begin() + places[i]);
  }
  for (HeartbeatRow& row : kept_) ++row.round;
  if (in.rest() < 4 || (in.rest() - 4) % kRowBytes != 0) return false;
  std::vector<HeartbeatRow> several;  // A partition that speaks twice in a frame.
  while (in.rest() > 4) {
    const HeartbeatRow row = TakeRow(in);
    KeepIn(kept_, row);
    several.push_back(row);
  }
  if (in.Take<uint32_t>() != kept_.size()) return false;
  // What is listed is said in its order; the rest once each.
  read_ = kept_;
  for (const HeartbeatRow& row : several) {
    const auto place = PlaceOf(read_, row.partition);
    if (place != read_.end() && place->partition == row.partition) read_.erase(place);
  }
  for (const HeartbeatRow& row : read_) visit(row);
  for (const HeartbeatRow& row : several) visit(row);
  return true;
}

}  // namespace server
