#include "server/shard/replicas/replicas.h"

#include <cassert>
#include <memory>
#include <utility>

#include "base/field_codec.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/memory/defrag_schedule.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/replicas/partition_settings.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kRetireTimeoutMs = 1000;
constexpr const char* kLogFailed = "the log of its shard has failed";

}  // namespace

void Replicas::Open(const PartitionHost::Options& options, const Files& files) {
  assert(loop_.group().IsCurrent(loop_.index()));
  assert(loop_.group().IndexOf(options.partition.id) == loop_.index());
  // At the start, the node answers LOADING until all replicas are loaded. Later it keeps serving.
  const bool at_start = !loop_.group().running();
  if (at_start) ++loop_.shared().counters.partitions_loading;
  loop_.Defer([this, options, files, at_start] { Add(options, files, at_start); });
}

void Replicas::Close(uint32_t partition) {
  loop_.Defer([this, partition] { Remove(partition); });
}

void Replicas::Wipe(ShardLog::Wipe wipe) {
  Close(wipe.partition);
  loop_.Defer([this, wipe = std::move(wipe)] { log_.StartWipe(wipe); });
}

void Replicas::Conclude(uint32_t partition) {
  loop_.Defer([this, partition] {
    if (PartitionHost* host = hosts_.Find(partition)) host->checkpoints().Conclude();
  });
}

void Replicas::SetWanted(uint32_t partition, const std::vector<raft::NodeId>& voters,
                         uint64_t revision) {
  loop_.Defer([this, partition, voters, revision] {
    if (PartitionHost* host = hosts_.Find(partition))
      host->membership().SetWanted(voters, revision);
  });
}

void Replicas::Inherit(uint32_t partition, raft::Term term) {
  loop_.Defer([this, partition, term] {
    if (PartitionHost* host = hosts_.Find(partition)) host->membership().Inherit(term);
  });
}

void Replicas::SetNodeLease(uint64_t end_ms) {
  loop_.Defer([this, end_ms] {
    lease_end_ms_ = end_ms;
    for (const auto& host : hosts_.all()) {
      ApplyNodeLease(*host);
      if (host->deferred().has_waiting()) hosts_.Activate(*host);
    }
  });
}

// The clock may have missed part of a pause, so a lease that was asked for before it is void.
void Replicas::ApplyNodeLease(PartitionHost& host) {
  if (!HasSlots(host)) return;
  const bool is_void = lease_end_ms_ < peers_.leases().resumed_ms() + kNodeLeaseMs;
  host.state().set_node_lease_end_ms(is_void ? 0 : lease_end_ms_);
}

void Replicas::FollowTopology() {
  topology_ = loop_.state().topology;
  departures_ = {};
  departures_.shrinking_voters_max = ShrinkingVotersMax(*topology_, loop_.settings());
  for (const ClusterNode& node : topology_->nodes) {
    if (node.unfit == Unfit::kStopping) departures_.stopping.push_back(node.id);
    if (node.unfit == Unfit::kBehind) departures_.behind.push_back(node.id);
    if (!node.connected) departures_.disconnected.push_back(node.id);
  }
  for (const auto& host : hosts_.all()) {
    if (HasSlots(*host)) host->membership().SetDepartures(departures_);
  }
}

// Their partitions may continue elsewhere, where nobody knows of the clients' copies.
void Replicas::InvalidateTrackedKeys() { loop_.group()[loop_.index()].tracking().InvalidateAll(); }

void Replicas::Add(const PartitionHost::Options& options, const Files& files, bool at_start) {
  const storage::PartitionId id = options.partition.id;
  if (files.logged && log_.failed()) {
    if (at_start) --loop_.shared().counters.partitions_loading;
    if (options.recreated) return node_.OnUnloadable(id, kLogFailed);
    return node_.OnLost(id, kLogFailed, kUnknownPosition, kUnknownPosition);
  }
  // The payload of these frames, little-endian:  partition u32 | message
  const auto sender_of = [this, id](PeerFrame kind) -> SendKeysMessage {
    return [this, id, kind](raft::NodeId to, const std::string& message) {
      peers_.Send(NodeOf(to), kind, base::EncodeFields(uint32_t{id}) + message);
    };
  };
  const PartitionHost::Environment environment{
      .owner = owner_,
      .executor = loop_.executor(),
      .store = files.store,
      .log = files.logged ? log_.Join(id) : nullptr,
      .transport = peers_.TransportFor(id, options.partition.raft.id),
      // The control group writes little, and must never wait for the partitions.
      .limits = id == kControlGroup ? nullptr : &loop_.shared().limits,
      .readers = &loop_.readers(),
      .send_to_tier = sender_of(PeerFrame::kTier),
      // The control group is small, and always has a log.
      .send_keys = id == kControlGroup ? nullptr : sender_of(PeerFrame::kKeys),
      .spool_executor = &loop_.reader_threads(),
      .closes_holes = [this] {
        return loop_.shared().memory.defrag_effort >= DefragSchedule::kUrgentEffort;
      }};
  PartitionHost& host = hosts_.Add(std::make_unique<PartitionHost>(options, environment));
  host.state().FollowTime(loop_.state().time);
  if (HasSlots(host)) host.SetMap(loop_.state().partition_map);
  if (HasSlots(host)) host.membership().SetDepartures(departures_);
  host.keyspace().set_access_clock(&loop_.access_clock());
  host.keyspace().access().set_density(&loop_.hit_density());
  host.load_began_ms = loop_.monotonic_ms();
  host.ready_mark = !at_start;
  ApplySettings(host);
  ticks_.Add(host);
  owner_.OnOpened(host);
  if (loop_.instruments())
    loop_.instruments()->OnOpened(loop_.group()[loop_.index()], host, options);
  host.Load();
}

void Replicas::Remove(uint32_t partition) {
  assert(loop_.group().IsCurrent(loop_.index()));
  PartitionHost* host = hosts_.Find(partition);
  if (host == nullptr) return;
  if (host->partition().started() && host->state().IsLeader()) {
    // The next leader has a later term.
    node_.OnLeader(partition, raft::kNobody, host->partition().term() + 1);
  }
  if (loop_.instruments()) loop_.instruments()->OnClosing(*host);
  std::vector<Deferred> waiting = host->Close();
  owner_.OnClosing(*host);
  if (HasSlots(*host)) InvalidateTrackedKeys();
  if (!host->ready_mark) --loop_.shared().counters.partitions_loading;
  std::erase_if(retiring_, [&](const Retiring& each) { return each.partition == partition; });
  std::erase(awaiting_log_, host);
  ticks_.Remove(*host);
  peers_.TransportFor(partition, ReplicaIdOf(*host)).SetKeepAlives({});
  // Freeing the keys takes too long for this thread.
  storage::Keyspace& keyspace = host->keyspace();
  keyspace.set_observer(nullptr);
  keyspace.ClearAll();
  keyspace.Clear(storage::kLedgerDatabase);
  if (auto garbage = keyspace.TakeGarbage()) loop_.shared().lazy_free.Free(std::move(garbage));
  hosts_.Remove(*host);
  logging::Info("partition {} closed", partition);
  owner_.OnClosed(partition, std::move(waiting));
}

void Replicas::Retire(PartitionHost& host, const std::string& reason) {
  if (loop_.instruments()) loop_.instruments()->OnLost(host, reason);
  if (!host.partition().started() && !(host.logged() && log_.failed())) {
    node_.OnUnloadable(host.id(), reason);
  } else if (host.logged()) {  // Only a restart shows what is left.
    node_.OnLost(host.id(), reason, kUnknownPosition, kUnknownPosition);
  } else {  // Only the checkpoint is left. A leader appends until it has handed over.
    node_.OnLost(host.id(), reason, host.checkpoints().newest(),
                 host.state().IsLeader() ? kUnknownPosition : host.core().last());
  }
  retiring_.push_back({host.id(), loop_.monotonic_ms() + kRetireTimeoutMs});
}

// Returns false while the replica is handing over.
bool Replicas::FinishRetiring(const Retiring& retiring) {
  PartitionHost* host = hosts_.FindStarted(retiring.partition);
  if (host != nullptr && host->state().IsLeader() && loop_.monotonic_ms() < retiring.deadline_ms) {
    HandOver(hosts_, *host, *loop_.state().topology, /*prefer_fit=*/false);
    return false;
  }
  Close(retiring.partition);
  return true;
}

void Replicas::OnLogFailed() {
  for (const auto& host : hosts_.all()) {
    if (host->logged() && !host->lost()) Retire(*host, kLogFailed);
  }
}

void Replicas::OnLogSafe(uint64_t sequence) {
  std::erase_if(awaiting_log_, [&](PartitionHost* host) {
    host->OnLogSafe(HasSlots(*host) ? sequence : log_.get()->durable_sequence());
    return !host->awaits_log();
  });
}

void Replicas::ApplySettings() {
  for (const auto& host : hosts_.all()) ApplySettings(*host);
}

void Replicas::ApplySettings(PartitionHost& host) {
  const Settings& settings = loop_.settings();
  PartitionHost::Live live = LiveOptionsOf(settings, loop_.state().partitions());
  live.reads_by_round = live.reads_by_round || !peers_.leases_hold();
  if (loop_.instruments()) loop_.instruments()->Adjust(live);
  host.SetLive(live);
  ApplyNodeLease(host);
  loop_.shared().limits.Resize(LogMemoryOf(settings));

  // Writes that could not be stored are refused before they run.
  Admission writes = Admission::kYes;
  if (settings.stop_writes_on_bgsave_error && !settings.save.empty() &&
      host.checkpoints().stops_writes())
    writes = Admission::kCheckpointFailed;
  if (settings.replicaof && settings.replica_read_only && HasSlots(host))
    writes = Admission::kReadOnly;
  if (log_.full() && host.logged()) writes = Admission::kDiskError;
  Partition& partition = host.partition();
  partition.admission().RefuseWrites(writes);

  if (!HasSlots(host)) return;
  host.state().set_paused(loop_.state().pause.active());
  partition.notifier().set_event_classes(EventClassesOf(settings));
  partition.admission().set_replicas_min(settings.replicaof ? 0 : settings.min_replicas_to_write);
  host.state().set_follows_master(settings.replicaof.has_value());
}

// A log write may commit entries, which gives the replicas more to do.
void Replicas::Flush() {
  do {
    hosts_.ForEachActive([this](PartitionHost& host) { FlushHost(host); });
  } while (log_.writer().Write() && hosts_.has_active());
  loop_.state().log_memory_full = loop_.shared().limits.slows_clients();
  hosts_.ServeWaiters();
}

void Replicas::FlushHost(PartitionHost& host) {
  const storage::SharedLog* log = log_.get();
  const uint64_t sequence = log != nullptr ? log->last_sequence() : 0;
  // Only this flush stores, so a host that awaits the log is listed already.
  const bool was_awaiting = host.awaits_log();
  // Several partitions share their messages and syncs, so batches would only delay commits.
  if (loop_.state().partitions() > 1 && host.partition().started() && host.state().IsLeader())
    host.replica().HurrySpares();
  host.Flush();
  if (!was_awaiting && host.awaits_log()) awaiting_log_.push_back(&host);
  // The control group always syncs, whatever appendfsync says.
  if (!HasSlots(host) && log != nullptr && log->last_sequence() != sequence)
    log_.writer().SyncNow([] {});
  if (auto garbage = host.keyspace().TakeGarbage())
    loop_.shared().lazy_free.Free(std::move(garbage));
  if (loop_.instruments()) loop_.instruments()->OnFlushed(host);
  ticks_.OnFlushed(host);
  owner_.OnFlushed(host);
}

void Replicas::Tick() {
  if (topology_ != loop_.state().topology) FollowTopology();
  const bool has_lease = loop_.monotonic_ms() < lease_end_ms_;
  // Without a lease, this node's partitions may continue elsewhere, and it would miss the changes
  // of the keys that its clients have cached.
  if (std::exchange(had_lease_, has_lease) && !has_lease) InvalidateTrackedKeys();
  const bool deaf = loop_.shared().busy.IsDeaf(loop_.monotonic_ms(), deafness_seen_);
  if (std::exchange(deaf_, deaf) || deaf) {
    for (const auto& host : hosts_.all()) {
      if (host->partition().started()) host->replica().SetDeaf(deaf);
    }
  }
  ticks_.Tick(loop_.monotonic_ms(), static_cast<uint64_t>(loop_.settings().heartbeat_interval_ms));
  std::erase_if(retiring_, [this](const Retiring& each) { return FinishRetiring(each); });
}

}  // namespace server
