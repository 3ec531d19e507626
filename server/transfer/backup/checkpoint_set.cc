#include "server/transfer/backup/checkpoint_set.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "server/transfer/redis/own_rows.h"
#include "storage/checkpoint/counted_reader.h"

namespace server {
namespace {

constexpr int kCheckpointRoundsMax = 500;
constexpr int64_t kCheckpointPauseMs = 20;

// Returns the partitions whose checkpoints do not fit the map.
storage::Result<std::vector<uint32_t>> OpenReaders(storage::CheckpointStore& store,
                                                   const CheckpointSet& set) {
  std::vector<uint32_t> unfit;
  set.readers->clear();
  for (const uint32_t partition : set.partitions) {
    auto reader = storage::NewCountedReader(store, partition);
    if (!reader && reader.error().code == storage::Code::kNotFound && set.map.last_epoch() != 0) {
      unfit.push_back(partition);  // It is new, or retired.
      continue;
    }
    if (!reader) return std::unexpected(reader.error());
    auto rows = OwnRows::Of(std::move(*reader));
    if (!rows) return std::unexpected(rows.error());
    if (!(*rows)->IsOf(set.map.EpochOf(partition))) unfit.push_back(partition);
    set.readers->push_back(std::move(*rows));
  }
  return unfit;
}

// Its pending callbacks keep it alive.
class CheckpointRounds : public std::enable_shared_from_this<CheckpointRounds> {
 public:
  CheckpointRounds(RdbWorker& worker, ChoosePartitions choose, OnCheckpointSet done)
      : worker_(worker), choose_(std::move(choose)), done_(std::move(done)) {}

  void Begin() {
    auto partitions = choose_();
    if (!partitions) return done_(std::unexpected(partitions.error()));
    set_ = {worker_.loop().state().partition_map, std::move(*partitions),
            std::make_shared<CheckpointReaders>()};
    has_repeated_ = false;
    Open();
  }

 private:
  void Open() {
    worker_.RunSoon([&store = worker_.store(), set = set_] { return OpenReaders(store, set); },
                    std::bind_front(&CheckpointRounds::OnOpened, shared_from_this()));
  }

  // The repeated checkpoints are compared with the same map, so other slots may move meanwhile.
  void OnOpened(const storage::Result<std::vector<uint32_t>>& unfit) {
    if (!unfit) return done_(std::unexpected(unfit.error().what));
    if (unfit->empty()) return done_(set_);
    set_.readers->clear();
    const auto self = shared_from_this();
    if (!std::exchange(has_repeated_, true)) {
      return worker_.CheckpointAgain(*unfit, [self](const std::string& error) {
        error.empty() ? self->Open() : self->done_(std::unexpected(error));
      });
    }
    if (++rounds_ == kCheckpointRoundsMax) {
      return done_(std::unexpected(
          fmt::format("partition {} has not followed a move of slots on this node", unfit->at(0))));
    }
    worker_.loop().After(kCheckpointPauseMs, [self] { self->Begin(); });
  }

  RdbWorker& worker_;
  const ChoosePartitions choose_;
  const OnCheckpointSet done_;
  CheckpointSet set_;
  bool has_repeated_ = false;
  int rounds_ = 0;
};

}  // namespace

void OpenCheckpointSet(RdbWorker& worker, ChoosePartitions choose, OnCheckpointSet done) {
  std::make_shared<CheckpointRounds>(worker, std::move(choose), std::move(done))->Begin();
}

}  // namespace server
