#include "server/transfer/changes/base_effects.h"

#include <initializer_list>
#include <optional>
#include <string>
#include <utility>

#include "base/field_codec.h"
#include "server/call/staged_names.h"
#include "server/partition/execution/effect_batch.h"
#include "server/transfer/changes/base_walk.h"
#include "server/transfer/redis/base_mark.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/value_builder.h"
#include "storage/rdb/payload.h"

namespace server {
namespace {

class BaseBatcher {
 public:
  BaseBatcher(const storage::File& base, size_t batch_bytes,
              base::FunctionRef<ChangeStatus(std::string_view)> visit)
      : walk_(base), batch_bytes_(batch_bytes), visit_(visit) {}

  ChangeStatus Run() {
    if (const storage::Status header = walker().ReadHeader(); !header)
      return std::unexpected(header.error().what);
    while (status_) {
      const storage::Result<RdbWalker::Record> record = walker().Next();
      if (!record) return std::unexpected(record.error().what);
      if (*record == RdbWalker::Record::kEnd)
        return batch_.empty() ? ChangeStatus() : visit_(batch_.Take());
      if (*record == RdbWalker::Record::kKey) AddKey();
      if (*record == RdbWalker::Record::kAux && walker().aux_name() == kRdbAuxStaged)
        AddStagedRow();
    }
    return status_;
  }

 private:
  RdbWalker& walker() { return walk_.walker; }

  void Add(int database, std::initializer_list<std::string_view> effect) {
    if (!status_) return;
    batch_.AddCommand(database, {effect.begin(), effect.size()}, /*now_ms=*/0);
    if (batch_.bytes() >= batch_bytes_) status_ = visit_(batch_.Take());
  }

  void AddKey() {
    const RdbWalker::Key& key = walker().key();
    if (const std::optional<std::string_view> value = walker().TakeEncodedValue()) {
      payload_.assign(1, static_cast<char>(key.type)).append(*value);
      storage::rdb::SealPayload(payload_);
      const int64_t deadline_ms = key.expire_at_ms == storage::kNoExpiry ? 0 : key.expire_at_ms;
      Add(key.database, {"restore", key.name, std::to_string(deadline_ms), payload_, "absttl"});
    } else if (const storage::Result<storage::ItemPtr> item = walker().TakeItem()) {
      AddInPieces(key.database, **item);
    } else {
      status_ = std::unexpected(item.error().what);
    }
    if (key.tags.empty()) return;
    Add(key.database,
        {"cache.note", key.name, storage::Note{.tags = storage::Tags(key.tags)}.Encode()});
  }

  void AddInPieces(int database, const storage::Item& item) {
    const std::string name = commands::NameInPartition("base:" + std::string(item.key()), 0);
    const std::string size = std::to_string(storage::EncodedSizeIfKnown(item));
    uint64_t offset = 0;
    uint64_t cursor = 0;
    do {
      std::string bytes;
      cursor = storage::EncodeValuePart(item, cursor, bytes);
      for (size_t begin = 0; begin < bytes.size(); begin += batch_bytes_) {
        const std::string_view piece = std::string_view(bytes).substr(begin, batch_bytes_);
        Add(0, {"staged.add", name, std::to_string(offset + begin), size, piece});
      }
      offset += bytes.size();
    } while (cursor != 0 && status_);
    Add(database, {"staged.publish", item.key(), name});
  }

  void AddStagedRow() {
    const std::optional<StagedRow> row = base::DecodeFields<StagedRow>(walker().text());
    if (!row) {
      status_ = std::unexpected("a staged value is damaged");
      return;
    }
    if (!row->key.contains(':')) return;  // The stream has no value that merely moves.
    staged_row_ += row->piece;
    if (row->continues) return;
    Add(0, {"staged.row", commands::NameInPartition(row->key, row->partition),
            std::exchange(staged_row_, {})});
  }

  BaseWalk walk_;
  const size_t batch_bytes_;
  const base::FunctionRef<ChangeStatus(std::string_view)> visit_;
  EffectBatch batch_;
  ChangeStatus status_;
  std::string payload_;
  std::string staged_row_;
};

}  // namespace

ChangeStatus ForEachBatchOfBase(const storage::File& base, size_t batch_bytes,
                                base::FunctionRef<ChangeStatus(std::string_view)> visit) {
  return BaseBatcher(base, batch_bytes, visit).Run();
}

}  // namespace server
