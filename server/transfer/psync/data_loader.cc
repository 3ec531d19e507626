#include "server/transfer/psync/data_loader.h"

#include <algorithm>
#include <cassert>

#include "base/system_random.h"
#include "server/platform/logging/logging.h"
#include "server/transfer/psync/definition_edits.h"
#include "storage/checkpoint/full_checkpoint.h"
#include "storage/checkpoint/tiering/spill.h"
#include "storage/keyspace/tiering/compressing_load.h"

namespace server {
namespace {

// The values stay in memory while the data takes less than a quarter of it. A spill visits all
// keys, so it waits for enough values.
std::function<storage::Status(storage::Keyspace&)> SpillFor(const Settings& settings,
                                                            storage::TieredStore* store) {
  if (settings.tiering == TieringMode::kNo || store == nullptr) return nullptr;
  auto limit = static_cast<uint64_t>(settings.available_memory);
  for (const uint64_t other :
       {static_cast<uint64_t>(settings.maxmemory), settings.process_bytes_max()})
    limit = other == 0 ? limit : std::min(limit, other);
  // Some values cannot be written, so the last spill may have left any number of them.
  return [limit, store, left = uint64_t{0}](storage::Keyspace& keyspace) mutable {
    left = std::min<uint64_t>(left, keyspace.tally().movable_bytes);
    if (keyspace.memory_bytes() < limit / 4 || keyspace.tally().movable_bytes < left + limit / 16)
      return storage::Status();
    storage::Status status = storage::SpillValues(keyspace, *store, 0);
    left = keyspace.tally().movable_bytes;
    return status;
  };
}

// The load will replace `present`.
std::function<storage::Status(storage::Keyspace&)> ShrinkFor(
    const storage::Keyspace& present, const std::shared_ptr<const LoadProgress>& progress,
    std::function<storage::Status(storage::Keyspace&)> spill) {
  if (present.compressor() == nullptr) return spill;
  const auto load = std::make_shared<storage::CompressingLoad>(present.compressor()->terms());
  return [load, progress, spill = std::move(spill)](storage::Keyspace& keyspace) {
    load->CatchUp(keyspace, static_cast<double>(progress->bytes + 1) /
                                static_cast<double>(progress->total_bytes + 1));
    return spill ? spill(keyspace) : storage::Status();
  };
}

}  // namespace

void DataLoader::Start(Job job) {
  assert(!running());
  job_ = std::move(job);
  logging::Info("loading {}", job_.name);
  progress_ = std::make_shared<LoadProgress>();
  status_ = {.began_s = loop_.state().time.wall_ms / 1000};
  began_ms_ = logged_ms_ = loop_.monotonic_ms();
  ++loop_.state().counters.partitions_loading;
  partition().admission().set_replacing(true);
  events_.on_started();
  job_.durable ? SaveOldData() : Load();
}

void DataLoader::SaveOldData() {
  worker_.Checkpoint([this](const std::string& error) {
    if (!error.empty()) return Finish("the checkpoint failed: " + error);
    const bool complete = checkpoints().newest().index == partition().entry().last_write();
    complete && !checkpoints().running() ? Load() : SaveOldData();
  });
}

void DataLoader::Load() {
  assert(loop_.state().loading());  // No client may see the empty keyspace.
  const PartitionState& state = partition().state();
  checkpoints().set_suspended(true);
  snapshot_.last = checkpoints().newest();
  snapshot_.configuration = state.core().configuration();
  const storage::EvictionPolicy& policy = partition().eviction().policy();
  const LoadOptions options{
      .hash_seed = base::RandomBits(),
      .thresholds = state.thresholds(),
      .access_clock = loop_.access_clock(),
      .databases = state.options().databases,
      .now_ms = state.wall_ms(),
      .keeps_expired = state.follows_master(),
      .for_replica = state.follows_master(),
      .accepts_truncated = loop_.settings().aof_load_truncated,
      .corrupt_tail_bytes_max =
          static_cast<uint64_t>(loop_.settings().aof_load_corrupt_tail_max_size),
      .checks_checksum = loop_.settings().rdbchecksum,
      .names = loop_.state().command_names,
      .memory = loop_.state().memory,
      .spill = ShrinkFor(state.keyspace(), progress_,
                         SpillFor(loop_.settings(), worker_.store().tiered()))};
  const bool may_evict = job_.may_evict && !state.follows_master() && policy.evicts_any();
  const auto old = std::make_shared<std::unique_ptr<storage::Keyspace>>(
      partition().ReplaceKeyspace(std::make_unique<storage::Keyspace>(options.hash_seed)));
  RunOn(
      executor_,
      [old, options, may_evict, load = job_.load, progress = progress_] {
        old->reset();
        storage::Result<RedisData> data = load(options, *progress);
        if (data || !may_evict || data.error().code != storage::Code::kNoMemory) return data;
        // Evicting leaves much memory free, so a file that fits must load without it.
        LoadOptions evicting = options;
        evicting.may_evict = true;
        return load(evicting, *progress);
      },
      std::bind_front(&DataLoader::OnLoaded, this));
}

// Definitions are in another Raft group and change first. After a crash in between, the load is
// repeated, or the master's stream leads to the same libraries.
void DataLoader::OnLoaded(storage::Result<RedisData> data) {
  if (!data) return RestoreOldData(data.error().what);
  data_ = std::make_shared<RedisData>(std::move(*data));
  for (const std::string& warning : data_->warnings) logging::Warn("{}: {}", job_.name, warning);
  host().state().key_counts().evicted += data_->evicted_keys;
  if (data_->evicted_keys != 0)
    logging::Warn("{}: has evicted what does not fit into memory keys={}", job_.name,
                  data_->evicted_keys);
  for (const std::string& script : data_->scripts)
    (void)services_.scripts.engine().Load(script, base::kUnlimitedMemory);
  if (data_->position && host().state().follows_master())
    data_->keyspace->set_master_position(data_->position->Encode());

  DefinitionEdit edit = EditForLoad(services_, *data_);
  services_.config.ChangeDefinitions(std::move(edit), [this](const std::string& error) {
    loop_.Defer([this, error] {
      if (!error.empty()) return RestoreOldData(error);
      job_.durable ? WriteCheckpoint() : Install();
    });
  });
}

void DataLoader::WriteCheckpoint() {
  const auto write = [&store = worker_.store(), data = data_, snapshot = snapshot_,
                      progress = progress_, memory = loop_.state().memory] {
    storage::Keyspace& keyspace = *data->keyspace;
    return storage::WriteFullCheckpoint(
        keyspace, store, 0,
        {snapshot, keyspace.hash_seed(), keyspace.size(), keyspace.master_position()},
        progress->cancelled, memory);
  };
  // Without a log, only a checkpoint of the control group makes the definitions durable.
  worker_.Checkpoint([this, write](const std::string& error) {
    if (!error.empty()) return RestoreOldData(error);
    RunOn(executor_, write, [this](const storage::Status& written) {
      written ? Install() : RestoreOldData(written.error().what);
    });
  });
}

void DataLoader::Install() {
  storage::Keyspace& keyspace = *data_->keyspace;
  progress_->keys = keyspace.size();
  keyspace.tier().TakeCounts();  // The load's reads have blocked no event loop.
  status_.expired_keys = data_->expired_keys;
  if (job_.unsaved) keyspace.CountChanges(std::max<size_t>(keyspace.size(), 1));
  logging::Info("loaded {} keys={} expired={} libraries={} ms={}", job_.name, keyspace.size(),
                data_->expired_keys, data_->libraries.size(), loop_.monotonic_ms() - began_ms_);

  partition().ReplaceKeyspace(std::move(data_->keyspace));
  KeyNotifier& notifier = partition().notifier();
  if (notifier.tracking()) notifier.InvalidateAll(/*index=*/0, 0);
  data_.reset();
  Finish("");
}

void DataLoader::RestoreOldData(const std::string& error) {
  if (data_) {
    loop_.executor().Run([data = std::move(data_)] { data->keyspace.reset(); }, [] {});
  }
  if (!job_.durable) return Finish(error);
  constexpr uint64_t kOldDataWaitMs = 40'000;
  LoadOldData(error, loop_.monotonic_ms() + kOldDataWaitMs);
}

// The old data has fitted before, but the new data or clients may still hold its memory.
void DataLoader::LoadOldData(const std::string& error, uint64_t deadline_ms) {
  constexpr int64_t kRetryMs = 500;
  const auto on_loaded = [this, error, deadline_ms](LoadedCheckpoint& loaded) {
    if (loaded.needed_bytes != 0 && loop_.monotonic_ms() < deadline_ms) {
      const auto retry = [this, error, deadline_ms] { LoadOldData(error, deadline_ms); };
      return services_.scheduler.After(kRetryMs, lifetime_.Guard(retry));
    }
    if (loaded.needed_bytes != 0)
      loaded.error =
          "it does not fit into memory; give the server more, or raise maxmemory-process";
    if (!loaded.keyspace) return events_.on_fatal("cannot load its checkpoint: " + loaded.error);
    partition().ReplaceKeyspace(std::move(loaded.keyspace));
    Finish(error);
  };
  host().loader().Load(on_loaded, {.memory = loop_.state().memory});
}

void DataLoader::Finish(const std::string& error) {
  assert(running());  // A load ends once.
  checkpoints().set_suspended(false);
  partition().admission().set_replacing(false);
  hosts_.Activate(host());
  std::exchange(job_, {}).done(error);
  --loop_.state().counters.partitions_loading;
}

void DataLoader::Tick(uint64_t now_ms) {
  constexpr uint64_t kLogEveryMs = 2000;
  if (!running() || now_ms < logged_ms_ + kLogEveryMs) return;
  logged_ms_ = now_ms;
  const LoadStatus now = status();
  if (data_)
    return logging::Info("loading {}: writing the checkpoint keys={}", job_.name, now.keys);
  logging::Info("loading {}: read {}% of {} bytes keys={}", job_.name,
                now.bytes * 100 / std::max<uint64_t>(now.total_bytes, 1), now.total_bytes,
                now.keys);
}

LoadStatus DataLoader::status() const {
  LoadStatus status = status_;
  status.running = running();
  status.bytes = progress_->bytes;
  status.total_bytes = progress_->total_bytes;
  status.keys = progress_->keys;
  return status;
}

}  // namespace server
