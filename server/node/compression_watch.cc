#include "server/node/compression_watch.h"

#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"
#include "storage/disk/file.h"
#include "storage/disk/small_file.h"

namespace server {

CompressionWatch::CompressionWatch(const Settings& settings, ShardGroup& shards,
                                   const std::string& directory)
    : settings_(settings),
      shards_(shards),
      path_(directory + "/compressed"),
      has_file_(!storage::ReadSmallFile(path_).empty()) {
  shards.shared().memory.compresses = has_file_ || settings.compression == CompressionMode::kYes;
}

// Without the setting, the replicas are charged their plain size.
bool CompressionWatch::FitsPlain() const {
  uint64_t budget = DataBudget(shards_, settings_);
  if (budget == 0) budget = static_cast<uint64_t>(settings_.available_memory) / 4 * 3;
  return SumOverShards(shards_, &ShardMemory::charged_bytes) <= budget + budget / 64;
}

void CompressionWatch::Tick(uint64_t now_ms) {
  constexpr uint64_t kSettleMs = 2000;
  constexpr uint64_t kWriteAgainMs = 10'000;
  SharedState& shared = shards_.shared();
  const CompressionMode mode = CompressionOf(shards_[0].state());
  if (mode == CompressionMode::kYes) shared.memory.compresses = true;
  if (!shared.memory.compresses) return;
  if (!has_file_ && now_ms >= write_due_ms_) {
    write_due_ms_ = now_ms + kWriteAgainMs;
    has_file_ =
        storage::WriteSmallFile(path_, "The data may not fit without compression.\n").has_value();
  }
  const bool is_off = mode == CompressionMode::kNo;
  const bool fits = is_off && FitsPlain();
  if (!fits && is_off && !has_warned_)
    logging::Warn("compression is off, but values stay compressed until they fit without it");
  if (!fits) has_warned_ = is_off;
  if (!fits || needed_ms_ == 0 || shared.counters.partitions_loading != 0 ||
      SumOverShards(shards_, &ShardMemory::loading_replicas) != 0)
    needed_ms_ = now_ms;
  if (now_ms - needed_ms_ < kSettleMs) return;
  logging::Info("the values fit without compression, and become plain again");
  shared.memory.compresses = has_file_ = false;
  write_due_ms_ = needed_ms_ = 0;
  (void)storage::SystemDisk().Remove(path_);  // Otherwise the next start does it.
}

}  // namespace server
