#include "server/partition/execution/standby_record.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

#include "base/field_codec.h"
#include "base/random.h"
#include "server/partition/execution/ledger.h"

namespace server {

std::string_view WordOf(StandbyState state) {
  constexpr std::string_view kWords[] = {"held", "loading", "damaged", "following", "gap"};
  assert(IsStandby(state));
  return kWords[std::to_underlying(state) - std::to_underlying(StandbyState::kHeld)];
}

StandbyRecord StandbyRecordOf(const storage::Keyspace& keyspace) {
  const std::string_view bytes = LedgerBytesOf(kStandbyKey, keyspace);
  if (bytes.empty()) return {};
  std::optional<StandbyRecord> record = base::DecodeFields<StandbyRecord>(bytes);
  assert(record && "the standby's record does not parse");  // It has passed the checksums.
  return std::move(*record);
}

// The records of a standby differ only after a fault. The newest position then tells what the
// source must have had. A partition that was promoted may have taken writes, so an operator must
// decide.
StandbyRecord CombinedRecord(std::span<const StandbyRecord> records) {
  const auto is_as_first = [&](const StandbyRecord& each) {
    return each.serial == records[0].serial;
  };
  if (std::ranges::none_of(records, IsStandby, &StandbyRecord::state) ||
      std::ranges::all_of(records, is_as_first))
    return records[0];
  StandbyRecord combined = std::ranges::max(records, {}, [](const StandbyRecord& each) {
    return std::pair(each.until, IsStandby(each.state));
  });
  combined.state = StandbyState::kDamaged;
  for (const StandbyRecord& each : records) {
    if (each.state != StandbyState::kNever)
      combined.state = std::clamp(each.state, StandbyState::kHeld, combined.state);
    combined.serial = base::MixBits(combined.serial + each.serial);
  }
  return combined;
}

StandbyRecord Damaged(StandbyRecord record) {
  if (record.state != StandbyState::kLoading) record.state = StandbyState::kDamaged;
  ++record.serial;
  return record;
}

void DamageStandbyUnlogged(storage::Keyspace& keyspace) {
  const StandbyRecord record = StandbyRecordOf(keyspace);
  if (!IsStandby(record.state)) return;
  const std::string bytes = base::EncodeFields(Damaged(record));
  const std::string_view marker[] = {kLedgerMarker, kStandbyKey, bytes};
  ApplyLedgerMarker(marker, keyspace);
}

}  // namespace server
