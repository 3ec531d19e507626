#include "server/partition/execution/digest_task.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_codec.h"
#include "base/parse_number.h"
#include "discovery/slots.h"

namespace server {
namespace {

constexpr std::string_view kMarkerName = "loom.digest";

template <typename T>
bool ReadNumber(std::string_view text, T& value) {
  const std::optional<T> parsed = base::ParseNumber<T>(text);
  if (parsed) value = *parsed;
  return parsed.has_value();
}

// A report, little-endian:
//   version u8 | lost u8 | id u64 | term u64 | index u64 | ranges u32 |
//   (low u64 | high u64 | keys u64)*
constexpr uint8_t kReportVersion = 1;

}  // namespace

size_t DigestMarker::RangeOf(std::string_view key) const {
  const uint16_t slot = std::clamp(discovery::SlotOf(key), first_slot, last_slot);
  const uint32_t slots = uint32_t{last_slot} - first_slot + 1;
  return (uint32_t{slot} - first_slot) * ranges / slots;
}

// The least slot that RangeOf puts into `range`.
uint16_t DigestMarker::FirstSlotOf(size_t range) const {
  const uint32_t slots = uint32_t{last_slot} - first_slot + 1;
  return static_cast<uint16_t>(first_slot +
                               (static_cast<uint32_t>(range) * slots + ranges - 1) / ranges);
}

std::string DigestMarker::SlotsText(size_t range) const {
  const int first = FirstSlotOf(range);
  const int last = range + 1 == ranges ? last_slot : FirstSlotOf(range + 1) - 1;
  const std::string text = std::to_string(first);
  return first == last ? text : text + "-" + std::to_string(last);
}

std::vector<std::string> DigestMarker::Encode() const {
  return {std::string(kMarkerName),   std::to_string(id),        std::to_string(asker),
          std::to_string(first_slot), std::to_string(last_slot), std::to_string(ranges)};
}

std::optional<DigestMarker> DigestMarker::Decode(std::span<const std::string_view> args) {
  DigestMarker marker;
  if (args.size() != 6 || args[0] != kMarkerName || !ReadNumber(args[1], marker.id) ||
      !ReadNumber(args[2], marker.asker) || !ReadNumber(args[3], marker.first_slot) ||
      !ReadNumber(args[4], marker.last_slot) || !ReadNumber(args[5], marker.ranges)) {
    return std::nullopt;
  }
  const bool sound = marker.first_slot <= marker.last_slot &&
                     marker.last_slot < discovery::kSlots && marker.ranges >= 1 &&
                     marker.ranges <= kDigestRangesMax &&
                     marker.ranges <= uint32_t{marker.last_slot} - marker.first_slot + 1;
  return sound ? std::optional(marker) : std::nullopt;
}

std::string DigestReport::Encode() const { return base::EncodeFields(kReportVersion, *this); }

std::optional<DigestReport> DigestReport::Decode(std::string_view bytes) {
  if (!bytes.starts_with(char{kReportVersion})) return std::nullopt;
  auto report = base::DecodeFields<DigestReport>(bytes.substr(1));
  if (!report || report->ranges.size() > kDigestRangesMax || report->lost != report->ranges.empty())
    return std::nullopt;
  return report;
}

DigestTask::DigestTask(const storage::Keyspace& keyspace, const DigestMarker& marker,
                       const raft::Position& at, base::BudgetRef memory)
    : marker_(marker),
      at_(at),
      walk_(
          keyspace, marker.ranges, [marker](std::string_view key) { return marker.RangeOf(key); },
          memory) {}

void DigestTask::Step(size_t cost_max, uint64_t now_ms) {
  walk_.Step(cost_max);
  if (memory_wait_.IsOverdue(walk_.awaits_memory(), now_ms)) walk_.Abandon();
}

DigestReport DigestTask::Report() const {
  DigestReport report{.id = marker_.id, .at = at_, .lost = walk_.lost(), .ranges = {}};
  if (!report.lost) report.ranges = walk_.digests();
  return report;
}

std::optional<raft::Position> Digests::Mark(const DigestMarker& marker) {
  if (!state_.CanPropose()) return std::nullopt;
  const raft::Position at = {.term = state_.term(), .index = entry_.index()};
  if (state_.options().log_effects) {
    const std::vector<std::string> effect = marker.Encode();
    const std::vector<std::string_view> views(effect.begin(), effect.end());
    entry_.Add(kMarkerDatabase, views);
  }
  Start(marker, at);
  return at;
}

void Digests::Start(const DigestMarker& marker, const raft::Position& at) {
  task_ = std::make_unique<DigestTask>(state_.keyspace(), marker, at, state_.options().memory);
}

}  // namespace server
