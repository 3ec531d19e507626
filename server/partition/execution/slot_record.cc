#include "server/partition/execution/slot_record.h"

#include <cassert>
#include <utility>

#include "base/field_codec.h"
#include "base/parse_number.h"

namespace server {

std::vector<ForeignTally> ForeignTalliesOf(const storage::Keyspace& keyspace) {
  std::vector<ForeignTally> tallies;
  for (const int index : keyspace.databases_in_use()) {
    const storage::KeyTally& foreign = keyspace.database(index).foreign();
    if (foreign.keys != 0) tallies.push_back({index, foreign.keys, foreign.expiring});
  }
  return tallies;
}

discovery::KeySet SlotRecord::foreign_keys() const {
  std::optional<discovery::KeySet> keys = discovery::KeySet::Parse(foreign);
  assert(keys && "the slots in the log do not parse");  // They have passed the checksums.
  return std::move(*keys);
}

SlotRecord SlotRecord::Of(const storage::Keyspace& keyspace) {
  const storage::Item* item =
      keyspace.database(storage::kLedgerDatabase).FindLoaded(keyspace.Hash(kSlotRecordKey));
  if (item == nullptr) return {};
  std::optional<SlotRecord> record = base::DecodeFields<SlotRecord>(item->string());
  assert(record && "the record of slots does not parse");
  return std::move(*record);
}

size_t KeyChange::bytes() const {
  constexpr size_t kOverhead = 32;
  size_t bytes = kOverhead + key.size();
  for (const std::string& each : data) bytes += each.size();
  return bytes;
}

uint64_t KeyChange::staged_size() const {
  if (kind != Kind::kBegin || data.size() != 1) return 0;
  return base::ParseNumber<uint32_t>(data[0]).value_or(0);
}

}  // namespace server
