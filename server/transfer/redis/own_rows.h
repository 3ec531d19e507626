// A checkpoint without the foreign keys of its partition (docs/internals/slots.md).
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "server/partition/execution/slot_record.h"
#include "storage/checkpoint/checkpoint_store.h"

namespace server {

class OwnRows final : public storage::CheckpointReader {
 public:
  // No row of `checkpoint` may have been read.
  static storage::Result<std::unique_ptr<OwnRows>> Of(
      std::unique_ptr<storage::CheckpointReader> checkpoint);

  OwnRows(std::unique_ptr<storage::CheckpointReader> checkpoint, SlotRecord record)
      : checkpoint_(std::move(checkpoint)), record_(std::move(record)) {}

  // Whether it has exactly the slots that the partition owns in this epoch.
  bool IsOf(discovery::SlotEpoch epoch) const {
    return record_.epoch == epoch && !record_.adopting;
  }

  const storage::CheckpointInfo& info() const override { return checkpoint_->info(); }
  storage::Result<std::optional<storage::CheckpointRow>> Next() override;

 private:
  const std::unique_ptr<storage::CheckpointReader> checkpoint_;
  const SlotRecord record_;
  const discovery::KeySet foreign_ = record_.foreign_keys();
};

}  // namespace server
