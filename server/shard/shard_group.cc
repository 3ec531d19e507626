#include "server/shard/shard_group.h"

#include <algorithm>
#include <cassert>

#include "server/cluster/peer/stand_in.h"
#include "server/platform/io/process_scheduling.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/shard.h"

namespace server {
namespace {

void RunShard(Shard& shard) {
  Instruments* const instruments = shard.loop().instruments();
  if (instruments != nullptr) instruments->OnStarted(shard);
  shard.Run();
  if (instruments != nullptr) instruments->OnStopped(shard);
}

}  // namespace

ShardGroup::ShardGroup() = default;
ShardGroup::~ShardGroup() = default;

void ShardGroup::Create(const Options& options, const NodeEvents& node) {
  const Settings& settings = *options.settings;
  logs_ = options.logs;
  const uint32_t loops = settings.cluster_enabled ? static_cast<uint32_t>(settings.threads) : 1;
  ShardState state{.counters = shared_.counters,
                   .command_names = shared_.command_names,
                   .settings = options.settings,
                   .topology = options.topology,
                   .users = options.users,
                   .shards = std::max(loops, logs_),
                   .memory = shared_.memory.pool};
  if (settings.cluster_enabled) {
    const auto kill = [this](scripting::Kind kind) {
      shared_.scripts.long_scripts.Kill(kind, [](std::string_view) {});
    };
    stand_in_ = std::make_unique<StandIn>(settings, state.shards, shared_.busy,
                                          StandIn::Scripts{shared_.counters.scripts, kill});
  }
  for (; state.index < state.shards; ++state.index)
    shards_.push_back(std::make_unique<Shard>(*this, state, node));
  if (settings.cluster_enabled) relay_ = std::make_unique<NodeRelay>(*shards_[0]);
  for (const auto& shard : shards_) {
    shard->services().relay = relay_.get();
    if (settings.one_redis()) shard->services().roles = &relay_->roles();
  }
  PinThread(shared_.lazy_free.worker().native_handle(), settings.bio_cpulist);
  PinThread(shared_.checkpoint_worker.native_handle(), settings.bgsave_cpulist);
  PinThread(shared_.rdb_worker.native_handle(), settings.bgsave_cpulist);
}

void ShardGroup::Run(const std::function<void()>& on_started) {
  PinThread(pthread_self(), shards_[0]->settings().server_cpulist);  // New threads inherit it.
  std::vector<std::thread> others;
  threads_ = {std::this_thread::get_id()};
  for (size_t i = 1; i < size(); ++i) {
    others.emplace_back([this, i] {
      running_.wait(false);
      RunShard(*shards_[i]);
    });
    threads_.push_back(others.back().get_id());
  }
  running_ = true;  // From here on, only its own thread touches a shard.
  running_.notify_all();
  on_started();
  RunShard(*shards_[0]);
  for (std::thread& thread : others) thread.join();
  running_ = false;
}

bool ShardGroup::Destroy() {
  assert(!running_);  // The threads still use their shards.
  // These post to the shards' mailboxes.
  shared_.rdb_worker.Stop();
  shared_.value_readers.Stop();
  shared_.compressors.Stop();
  shared_.checkpoint_worker.Stop();
  shared_.lazy_free.worker().Stop();
  bool synced = true;
  for (const auto& shard : shards_) synced = shard->log().Stop() && synced;
  shards_.clear();
  stand_in_.reset();
  return synced;
}

uint64_t ShardGroup::Sum(Counter ShardStats::*counter) const {
  uint64_t sum = 0;
  for (const auto& shard : shards_) sum += (shard->stats().*counter).get();
  return sum;
}

uint64_t ShardGroup::Max(Counter ShardStats::*counter) const {
  uint64_t max = 0;
  for (const auto& shard : shards_) max = std::max(max, (shard->stats().*counter).get());
  return max;
}

bool ShardGroup::IsCurrent(size_t index) const {
  return !running_ || threads_[index] == std::this_thread::get_id();
}

void ShardGroup::On(size_t index, Task task) const {
  Shard& shard = *shards_[index];
  if (IsCurrent(index)) return task(shard);
  shard.Post([&shard, task = std::move(task)] { task(shard); });
}

void ShardGroup::OnAll(const Task& task) const {
  for (size_t i = 0; i < size(); ++i) On(i, task);
}

}  // namespace server
