#include "server/commands/keys/scan_cursor.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "resp/reply_size.h"
#include "storage/keyspace/key_hash.h"

namespace server::commands {
namespace {

constexpr uint64_t kCursorHasSlot = uint64_t{1} << 14;
constexpr uint64_t kCursorSlotMask = kCursorHasSlot - 1;
constexpr uint64_t kCursorIsChecked = uint64_t{1} << 15;
constexpr int kCursorCheckShift = 16;
constexpr uint64_t kBelowPosition = (uint64_t{1} << 33) - 1;
static_assert(discovery::kSlots == kCursorHasSlot);

uint64_t CursorCheckOf(uint64_t hash_seed) {
  return (storage::KeyHash("cursor", hash_seed) << kCursorCheckShift & kBelowPosition) |
         kCursorIsChecked;
}

// Ranges often differ by a few slots, so successive shifts are further apart.
uint64_t ShiftOf(const discovery::PartitionMap& map) {
  return uint64_t{37} * map.contents().home_epoch;
}

// Removes a bulk string from the front of this server's own reply.
std::string_view TakeScanBulk(std::string_view& reply) {
  const std::string_view whole = reply.substr(0, resp::ReplySize(reply));
  reply.remove_prefix(whole.size());
  const size_t begin = whole.find('\n') + 1;
  return whole.substr(begin, whole.size() - begin - 2);
}

}  // namespace

// A cluster's cursor arrives here once one partition has all slots.
uint64_t ScanChecked(const storage::Database& database, uint64_t hash_seed, uint64_t cursor,
                     size_t count, storage::Database::Visitor visit) {
  const uint64_t check = CursorCheckOf(hash_seed);
  const bool holds = (cursor & kBelowPosition & ~(kCursorIsChecked - 1)) == check;
  cursor = database.Scan(holds ? cursor & ~kBelowPosition : 0, count, visit);
  // The buckets of a very large table are finer than a position.
  while ((cursor & kBelowPosition) != 0) cursor = database.Scan(cursor, 1, visit);
  return cursor == 0 ? 0 : cursor | check;
}

RangeScan::RangeScan(discovery::PartitionMap map, discovery::SlotSet::Range slots,
                     uint64_t position)
    : map_(std::move(map)), slots_(slots), cursor_(Salted(position)) {}

// Spoils the check if the range has another end, since slots may then have been left out.
uint64_t RangeScan::Salted(uint64_t cursor) const {
  if ((cursor & kCursorIsChecked) == 0) return cursor;
  return cursor ^ (kCursorSlotMask - slots_.last) << kCursorCheckShift;
}

RangeScan RangeScan::From(const discovery::PartitionMap& map, uint16_t slot, uint64_t position) {
  const auto& ranges = map.SlotsOf(map.PartitionOf(slot)).ranges();
  const auto range = std::ranges::lower_bound(ranges, slot, {}, &discovery::SlotSet::Range::last);
  return {map, {slot, range->last}, position};
}

RangeScan RangeScan::At(const discovery::PartitionMap& map, uint64_t cursor) {
  const bool is_shifted = (cursor & (kCursorHasSlot | kCursorIsChecked)) == kCursorIsChecked;
  if (ShiftOf(map) != 0) {
    const auto slot = static_cast<uint16_t>((cursor - ShiftOf(map)) & kCursorSlotMask);
    const bool begins_range =
        slot == 0 || map.PartitionOf(slot) != map.PartitionOf(static_cast<uint16_t>(slot - 1));
    if (!is_shifted || !begins_range) return From(map, 0, 0);
    return From(map, slot, cursor > kBelowPosition ? cursor & ~(kCursorIsChecked - 1) : 0);
  }
  // The slot is shifted although no keys are kept together any more, or the cursor is invented.
  if ((cursor & kCursorHasSlot) == 0 && (cursor & kCursorSlotMask) != 0) return From(map, 0, 0);
  return From(map, static_cast<uint16_t>(cursor & kCursorSlotMask),
              cursor & ~(kCursorIsChecked - 1));
}

uint64_t RangeScan::CursorOf(uint16_t first_slot, uint64_t position) const {
  if (ShiftOf(map_) == 0) return position | kCursorHasSlot | first_slot;
  return position | kCursorIsChecked | ((first_slot + ShiftOf(map_)) & kCursorSlotMask);
}

bool RangeScan::NamesSlot(uint64_t cursor) {
  return (cursor & kCursorHasSlot) != 0 ||
         ((cursor & kCursorIsChecked) != 0 && (cursor & kCursorSlotMask) != 0);
}

std::optional<uint64_t> RangeScan::Accept(
    std::string_view reply, base::FunctionRef<void(std::string_view key)> take) const {
  constexpr std::string_view kPair = "*2\r\n";
  if (!reply.starts_with(kPair)) return std::nullopt;
  reply.remove_prefix(kPair.size());
  const uint64_t next = base::ParseNumber<uint64_t>(TakeScanBulk(reply)).value_or(0);
  reply.remove_prefix(reply.find('\n') + 1);
  while (!reply.empty()) {
    const std::string_view key = TakeScanBulk(reply);
    const uint16_t slot = map_.SlotOf(key);
    if (slot >= slots_.first && slot <= slots_.last) take(key);
  }
  return Salted(next);
}

double RangeScan::ShareBefore(uint64_t position) const {
  const double of_range = static_cast<double>(position) / 0x1p53;
  return (slots_.first + of_range * static_cast<double>(slots_.size())) / discovery::kSlots;
}

std::string ScanReply(std::string_view cursor, const CountedBulks& keys) {
  std::string reply;
  resp::Writer writer(reply, 2);
  writer.Array(2);
  writer.Bulk(cursor);
  keys.SendTo(writer);
  return reply;
}

}  // namespace server::commands
