#include "tools/copier/payloads.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/rdb/crc64.h"
#include "storage/rdb/decode.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/payload.h"
#include "storage/types/collections.h"
#include "storage/types/field_deadlines.h"

namespace copier {
namespace {

using storage::rdb::ValueType;

bool HasTypeOf(std::string_view payload, std::initializer_list<ValueType> types) {
  return std::ranges::any_of(
      types, [&](ValueType type) { return payload.starts_with(static_cast<char>(type)); });
}

}  // namespace

storage::ItemPtr DecodePayload(std::string_view payload, int64_t deadline_ms,
                               std::string_view key) {
  const std::optional<storage::rdb::Payload> opened = storage::rdb::OpenPayload(payload);
  if (!opened) return nullptr;
  storage::rdb::Reader in(opened->value);
  return storage::rdb::DecodeItem(
      key, in,
      {.thresholds = {},
       .expire_at_ms = deadline_ms == 0 ? storage::kNoExpiry : deadline_ms,
       .version = opened->version,
       .memory = base::kUnlimitedMemory});
}

bool HoldsStream(std::string_view payload) {
  using enum ValueType;
  return HasTypeOf(payload, {kStreamListpacks, kStreamListpacks2, kStreamListpacks3,
                             kStreamListpacks4, kStreamListpacks5});
}

bool HoldsFieldDeadlines(std::string_view payload) {
  return HasTypeOf(
      payload, {ValueType::kHashOfValkey, ValueType::kHashMetadata, ValueType::kHashListpackEx});
}

int64_t EarliestFieldDeadline(std::string_view payload) {
  if (!HoldsFieldDeadlines(payload)) return 0;
  const storage::ItemPtr item = DecodePayload(payload);
  return item && item->hash().deadlines() != nullptr ? item->hash().deadlines()->first() : 0;
}

std::optional<std::string> WithFieldDeadlines(std::string_view payload,
                                              base::FunctionRef<int64_t(int64_t)> change) {
  const std::optional<storage::rdb::Payload> opened = storage::rdb::OpenPayload(payload);
  const storage::ItemPtr item = DecodePayload(payload);
  if (!opened || !item) return std::nullopt;
  storage::Hash& hash = item->hash();
  std::vector<std::string> fields;
  hash.ForEach(
      [&](std::string_view field, std::string_view /*value*/) { fields.emplace_back(field); });
  for (const std::string& field : fields) {
    if (const std::optional<int64_t> at_ms = hash.Deadline(field))
      hash.SetDeadline(field, change(*at_ms));
  }
  std::string changed;
  if (HasTypeOf(payload, {ValueType::kHashOfValkey}) && hash.deadlines() != nullptr) {
    storage::rdb::EncodeHashForValkey(hash, changed, storage::rdb::Compression::kNone);
    storage::rdb::AppendFixed(changed, opened->version);
    storage::rdb::AppendFixed(changed, storage::rdb::Crc64(changed));
  } else {
    storage::rdb::EncodeItem(*item, changed);
    storage::rdb::SealPayload(changed);
  }
  return changed;
}

}  // namespace copier
