#include "server/partition/execution/standby_record.h"

#include <cassert>
#include <optional>
#include <utility>

#include "base/field_codec.h"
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
