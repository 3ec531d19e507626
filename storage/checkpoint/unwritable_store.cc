#include "storage/checkpoint/unwritable_store.h"

#include <filesystem>
#include <system_error>
#include <utility>

namespace storage {
namespace {

class UnwritableStore : public CheckpointStore {
 public:
  UnwritableStore(std::unique_ptr<CheckpointStore> readable, std::string why)
      : readable_(std::move(readable)), why_(std::move(why)) {}

  std::vector<PartitionId> Partitions() override {
    return readable_ ? readable_->Partitions() : std::vector<PartitionId>();
  }
  Status DropPartition(PartitionId /*partition*/) override { return Refuse(); }
  Result<std::optional<CheckpointInfo>> Info(PartitionId partition) override {
    return readable_ ? readable_->Info(partition) : std::optional<CheckpointInfo>();
  }
  Result<std::unique_ptr<CheckpointWriter>> NewWriter(PartitionId /*partition*/,
                                                      Kind /*kind*/) override {
    return Refuse();
  }
  Result<std::unique_ptr<CheckpointReader>> NewReader(PartitionId partition) override {
    if (readable_) return readable_->NewReader(partition);
    return std::unexpected(Error{Code::kNotFound, "there are no checkpoints"});
  }

 private:
  std::unexpected<Error> Refuse() const { return std::unexpected(Error{Code::kIo, why_}); }

  const std::unique_ptr<CheckpointStore> readable_;  // Null: the directory has none.
  const std::string why_;
};

}  // namespace

Result<std::unique_ptr<CheckpointStore>> OpenUnwritableStore(const std::string& directory,
                                                             const std::string& why) {
  std::unique_ptr<CheckpointStore> readable;
  std::error_code error;
  if (std::filesystem::exists(directory + "/CURRENT", error)) {
    Result<std::unique_ptr<CheckpointStore>> opened = CheckpointStore::OpenReadOnly(directory);
    if (!opened) return std::unexpected(opened.error());
    readable = std::move(*opened);
  }
  return std::make_unique<UnwritableStore>(std::move(readable), why);
}

}  // namespace storage
