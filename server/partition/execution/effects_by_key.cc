#include "server/partition/execution/effects_by_key.h"

#include <initializer_list>
#include <optional>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/cold_values.h"
#include "server/partition/execution/split_move.h"
#include "storage/keyspace/note.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/payload.h"
#include "storage/types/hash.h"
#include "storage/types/list.h"
#include "storage/types/stream.h"

namespace server {
namespace {

// The effects that create one key as it is now. They suit Redis replicas too.
class KeyEffects {
 public:
  KeyEffects(int database, std::string_view key, const storage::Item* item)
      : database_(database), key_(key), item_(item) {}

  size_t BytesMax() const {
    constexpr size_t kOtherWordsBytes = 200;
    const size_t each_bytes = LoggedBytes(key_) + kOtherWordsBytes;
    if (item_ == nullptr) return each_bytes;
    // A field with a deadline is named twice, and a stream with producers is restored twice.
    const size_t fields = item_->fields_expire() ? item_->hash().size() : 0;
    const size_t copies = fields != 0 || storage::rdb::HasProducers(*item_) ? 2 : 1;
    return (3 + 2 * fields) * each_bytes + copies * storage::rdb::EncodedBytesMax(*item_);
  }

  void AddTo(OpenEntry& entry) const {
    if (item_ == nullptr) return Add({"del", key_}, entry);
    const std::string deadline = std::to_string(item_->expires() ? item_->expire_at_ms() : 0);
    if (item_->fields_expire()) {
      AddFields(entry);
      if (item_->expires()) Add({"pexpireat", key_, deadline}, entry);
    } else if (item_->type() != storage::Type::kString) {
      AddPayloads(deadline, entry);
    } else if (item_->expires()) {
      Add({"set", key_, item_->string(), "pxat", deadline}, entry);
    } else {
      Add({"set", key_, item_->string()}, entry);
    }
    if (item_->has_note()) Add({"cache.note", key_, item_->note().Encode()}, entry);
  }

 private:
  void Add(std::initializer_list<std::string_view> effect, OpenEntry& entry) const {
    entry.Add(database_, {effect.begin(), effect.size()});
  }

  // Redis and Valkey cannot read each other's payloads with deadlines of fields.
  void AddFields(OpenEntry& entry) const {
    Add({"del", key_}, entry);
    item_->hash().ForEach([&](std::string_view field, std::string_view value) {
      Add({"hset", key_, field, value}, entry);
      if (const std::optional<int64_t> at_ms = item_->hash().Deadline(field))
        Add({"hpexpireat", key_, std::to_string(*at_ms), "fields", "1", field}, entry);
    });
  }

  void AddPayloads(std::string_view deadline, OpenEntry& entry) const {
    std::string payload;
    const auto restore = [&] {
      storage::rdb::SealPayload(payload);
      Add({"restore", key_, deadline, payload, "replace", "absttl"}, entry);
      payload.clear();
    };
    if (storage::rdb::HasProducers(*item_)) {  // Redis before 8.6 refuses the second payload.
      storage::rdb::EncodeStreamWithoutProducers(item_->stream(), payload);
      restore();
    }
    storage::rdb::EncodeItem(*item_, payload, storage::rdb::Compression::kNone);
    restore();
  }

  int database_;
  std::string_view key_;
  const storage::Item* item_;  // Null: the key is absent.
};

}  // namespace

bool LogSplitMove(storage::Keyspace& keyspace, int database,
                  std::span<const std::string_view> effect, OpenEntry& entry) {
  const Command* row = CommandOf(effect);
  if (row == nullptr || !MovesElement(*row) || effect[1] == effect[2]) return false;
  storage::IntegerBuffer digits;
  std::string_view element;
  if (row->verb() == Verb::kListMove) {
    storage::Item* target = keyspace.database(database).FindLoaded(keyspace.Hash(effect[2]));
    if (target == nullptr || target->type() != storage::Type::kList) return false;
    element = *target->list().At(MovesToFront(effect) ? 0 : target->list().size() - 1, digits);
  }
  // The command was admitted with room for its own size only.
  constexpr size_t kLargeEntryBytes = 64 << 20;
  if (entry.bytes() > kLargeEntryBytes ||
      2 * EffectBytesMax(effect) + element.size() > entry.BytesLeft())
    return false;
  for (const auto& part : SplitMove(*row, effect, element)) entry.Add(database, part);
  return true;
}

bool LogResults(PartitionState& state, int database, std::span<const std::string_view> effect,
                OpenEntry& entry) {
  const Command* row = CommandOf(effect);
  if (row == nullptr || MovesElement(*row) || !CombinesValues({*row, effect, database}))
    return false;
  storage::Keyspace& keyspace = state.keyspace();
  std::vector<KeyEffects> results;
  size_t bytes = 0;
  ForEachResultOf({*row, effect, database}, [&](int target, std::string_view key) {
    const storage::Item* item = keyspace.database(target).FindLoaded(keyspace.Hash(key));
    bytes += results.emplace_back(target, key, item).BytesMax();
  });
  // Half of the entry stays free, since the later effects of a transaction were promised room.
  if (bytes > entry.BytesLeft() / 2 ||
      !base::MayAllocate(state.options().memory, base::MemoryUse::kWork,
                         bytes + entry.MemoryFor(bytes)))
    return false;
  for (const KeyEffects& result : results) result.AddTo(entry);
  return true;
}

}  // namespace server
