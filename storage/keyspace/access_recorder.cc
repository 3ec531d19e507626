#include "storage/keyspace/access_recorder.h"

#include <algorithm>
#include <utility>

#include "base/little_endian.h"
#include "storage/keyspace/hinted_keys.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

std::string AccessRecorder::TakeHints(size_t bytes_max) {
  hint_bytes_max_ = bytes_max;
  return std::exchange(hints_, {});
}

// A hint, little-endian:
//   database u16 | AccessClock::HistoryOf u8 | key size u16 | key
void AccessRecorder::AddHint(const ItemHead& item, int database, uint32_t before) {
  constexpr int kFineTimeBits = 6;  // Under LHD, a hot key's bits change with every tick.
  const bool is_minor =
      clock_->kind == AccessClock::Kind::kDensity && (before ^ item.access()) >> kFineTimeBits == 0;
  if (is_minor || item.key().size() > UINT16_MAX) return;
  base::PutInteger(static_cast<uint16_t>(database), hints_);
  base::PutInteger(clock_->HistoryOf(item.access()), hints_);
  base::PutInteger(static_cast<uint16_t>(item.key().size()), hints_);
  hints_ += item.key();
}

void ApplyAccessHints(std::string_view hints, Keyspace& keyspace) {
  const AccessClock* clock = keyspace.access_clock();
  if (clock == nullptr || clock->kind == AccessClock::Kind::kModification) return;
  ForEachHinted(hints, keyspace, [clock](int, ItemHead& item, uint8_t history) {
    item.set_access(clock->WithHistory(history));
  });
}

}  // namespace storage
