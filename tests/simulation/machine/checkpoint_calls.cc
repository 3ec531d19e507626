// Gives a simulated process its machine's MemoryStore in place of RocksDB, whose threads would run
// in real time.
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/machine/wrap.h"
#include "tests/simulation/memory_store.h"

namespace sim {
namespace {

using storage::CheckpointStore;
using storage::PartitionId;
using storage::Result;

// The process owns this, and the machine the checkpoints.
class OpenedStore final : public CheckpointStore {
  std::vector<PartitionId> Partitions() override { return store_.Partitions(); }
  storage::Status DropPartition(PartitionId id) override { return store_.DropPartition(id); }
  Result<std::optional<storage::CheckpointInfo>> Info(PartitionId id) override {
    return store_.Info(id);
  }
  Result<std::unique_ptr<storage::CheckpointWriter>> NewWriter(PartitionId id, Kind kind) override {
    return store_.NewWriter(id, kind);
  }
  Result<std::unique_ptr<storage::CheckpointReader>> NewReader(PartitionId id) override {
    return store_.NewReader(id);
  }

  MemoryStore& store_ = Machine::current().store();
};

}  // namespace

WRAP(
    _ZN7storage15CheckpointStore4OpenERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEERKNS0_7OptionsE,
    Result<std::unique_ptr<CheckpointStore>>,
    (const std::string& directory, const CheckpointStore::Options& options), (directory, options)) {
  return std::make_unique<OpenedStore>();
}

WRAP(
    _ZN7storage15CheckpointStore13OpenOrReplaceERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEERKNS0_7OptionsE,
    Result<CheckpointStore::Opened>,
    (const std::string& directory, const CheckpointStore::Options& options), (directory, options)) {
  return CheckpointStore::Opened{.store = std::make_unique<OpenedStore>(), .replaced = {}};
}

}  // namespace sim
