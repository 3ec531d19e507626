#include "server/shard/replicas/replica_dispatch.h"

#include <utility>

#include "base/clock.h"
#include "server/call/replies.h"
#include "server/partition/execution/refusals.h"
#include "server/platform/logging/logging.h"
#include "server/sampling/key_sampler.h"
#include "server/shard/memory/memory_limit.h"
#include "server/shard/memory/replica_room.h"
#include "server/shard/shard.h"
#include "storage/disk/file.h"

namespace server {
namespace {

// Such entries may take seconds to replicate, and the partition's other commands wait for them.
bool HasLargeBacklog(const PartitionState& state) {
  return state.serving() && state.core().uncommitted_bytes() >= SendQueue::kHugeBytes;
}

}  // namespace

ReplicaDispatch::ReplicaDispatch(Shard& shard, ReplicaEvents& node)
    : shard_(shard), loop_(shard.loop()), node_(node), meter_(loop_, shard.hosts(), node) {
  shard.command_stats().observations().keys->set_keyspaces([&shard](KeyspaceVisitor visit) {
    for (const auto& host : shard.hosts().all()) {
      if (HasSlots(*host) && host->partition().serving()) visit(host->keyspace());
    }
  });
}

void ReplicaDispatch::OnOpened(PartitionHost& host) {
  host.checkpoints().on_ended = [this](PartitionHost& ended,
                                       const CheckpointSaver::Result& result) {
    if (result.outcome == CheckpointSaver::Outcome::kDone) shard_.log().OnCheckpoint();
    shard_.replicas().ApplySettings(ended);
    shard_.maintenance().OnCheckpointEnded(ended, result);
  };
  if (!HasSlots(host)) return;
  stored_moves_[host.id()] = host.state().map().EpochOf(host.id());
  Partition& partition = host.partition();
  partition.execution().set_tap(*shard_.command_stats().observations().keys);
  partition.notifier().set_tracked_keys(&shard_.tracking().keys());
  partition.applier().set_receipt_sender(shard_.call_sender().forwarder().sender());
  shard_.maintenance().memory().OnOpened(host);
  shard_.maintenance().compression().OnOpened(host);
}

// Checkpoints and digests begin only in iterations that flush their partition.
void ReplicaDispatch::OnFlushed(PartitionHost& host) {
  StoreMovedKeys(host);
  CheckpointAfterPurge(host);
  if (HasSlots(host) && !host.state().serving()) shard_.channels().FollowRole(host.partition());
  if (host.checkpoints().running()) loop_.background().Wake(BackgroundTask::kCheckpoints);
  if (host.verifier().digesting()) loop_.background().Wake(BackgroundTask::kDigests);
  if (host.tier().warming().has_arrivals()) loop_.background().Wake(BackgroundTask::kTiering);
  if (HasLargeBacklog(host.state())) shard_.peers().ReportBusy();
}

// Keys that have moved may be old, so they must not wait for the next sync or save point. Their
// source would delete its copies even after a restart.
void ReplicaDispatch::StoreMovedKeys(PartitionHost& host) {
  const SlotRecord& record = host.state().slot_record();
  const discovery::SlotEpoch move = record.complete ? record.arriving : record.epoch;
  if (move == 0 || move <= stored_moves_[host.id()]) return;
  if (host.logged()) {
    shard_.log().writer().SyncSoon();
  } else if (!loop_.settings().save.empty()) {
    if (record.complete || host.checkpoints().running() || !host.checkpoints().Start()) return;
  }
  stored_moves_[host.id()] = move;
}

// Until the source of a move has a new checkpoint, a restart loads the moved keys twice.
void ReplicaDispatch::CheckpointAfterPurge(PartitionHost& host) {
  const SlotRecord& record = host.state().slot_record();
  if (record.epoch == 0 || !host.logged()) return;
  if (record.arriving == 0 && !record.adopting && !record.foreign.empty()) {
    purging_.insert(host.id());
  } else if (purging_.contains(host.id())) {
    purging_.erase(host.id());
    host.checkpoints().Want();
  }
}

void ReplicaDispatch::OnClosing(PartitionHost& host) {
  shard_.health().PublishStats();  // Its counts outlive it.
  purging_.erase(host.id());
  shard_.channels().EndTerm(host.id());
  FailReplies({&host.partition(), 0, commands::ErrorReply(kUncertainError), /*closing=*/true});
}

void ReplicaDispatch::OnClosed(uint32_t partition, std::vector<Deferred> waiting) {
  shard_.maintenance().OnClosed(partition);
  for (Deferred& command : waiting)
    shard_.services().partitions.Submit(partition, std::move(command));
}

void ReplicaDispatch::OnActive(PartitionHost& host) { shard_.hosts().Activate(host); }

void ReplicaDispatch::OnGatesOpened(PartitionHost& host) { shard_.hosts().OnGatesOpened(host); }

void ReplicaDispatch::OnGatesFailed(PartitionHost& host, raft::Index above, GateFailure failure) {
  FailReplies({&host.partition(), above, OutcomeOf(failure, host.state().IsLeader()).reply});
}

void ReplicaDispatch::FailReplies(const GateError& error) {
  shard_.clients().ForEach([&](ClientSession& session) { session.OnGatesFailed(error); });
}

void ReplicaDispatch::OnReady(const std::vector<uint64_t>& waiters) {
  const uint64_t now_ns = base::ReadMonotonicNs();
  for (const uint64_t waiter : waiters) {
    if (ClientSession* session = shard_.clients().Find(waiter)) session->OnGateOpened(now_ns);
  }
}

int64_t ReplicaDispatch::Publish(ChannelKind kind, std::string_view channel,
                                 std::string_view message) {
  return shard_.channels().Publish(kind, channel, message);
}

int64_t ReplicaDispatch::CountReceivers(ChannelKind kind, std::string_view channel) {
  const Subscribers& subscribers = loop_.shared().subscribers;
  return static_cast<int64_t>(subscribers.Find(kind, channel).size() +
                              subscribers.CountRemoteReceivers(kind, channel));
}

void ReplicaDispatch::OnOverdue(PartitionHost& host, const Overdue& transaction) {
  shard_.coordinator().Recover(host.id(), transaction);
}

void ReplicaDispatch::SubmitTo(PartitionHost& /*host*/, uint32_t partition, Deferred command) {
  shard_.coordinator().Submit(partition, std::move(command));
}

void ReplicaDispatch::ScheduleMoveStep(const std::function<void()>& step) {
  loop_.background().Add(BackgroundTask::kMoves, step);
}

void ReplicaDispatch::OnSlotsMoved(PartitionHost& host, discovery::SlotEpoch epoch) {
  if (loop_.instruments()) loop_.instruments()->OnSlotsMoved(host, epoch);
  loop_.Defer([this, epoch] { node_.OnSlotsMoved(epoch); });
}

void ReplicaDispatch::OnNotifications(PartitionHost& host,
                                      const std::vector<KeyNotification>& all) {
  for (const KeyNotification& each : all) {
    if (each.event.empty()) {
      shard_.tracking().OnChange(each, host.partition().serving());
    } else {
      shard_.channels().Notify(host.id(), each);
    }
  }
}

scripting::Engine* ReplicaDispatch::scripts() { return &shard_.scripts().engine(); }

void ReplicaDispatch::OnRan(const Request& request, uint64_t ticks, bool is_nested) {
  shard_.counts().OnRan(request, ticks, is_nested);
}

void ReplicaDispatch::BeginRemoteCall(const PartitionCall& call) {
  shard_.counts().BeginCall(call.caller.counted_by);
}

void ReplicaDispatch::EndRemoteCall(const PartitionCall& call, const KeyCounts& lookups,
                                    std::string_view reply, const BlockRequest* block) {
  shard_.counts().AddLookups(call.caller.counted_by, lookups.hits, lookups.misses);
  shard_.counts().EndCall(call, reply, block);
}

std::optional<DownloadTicket> ReplicaDispatch::Offer(const LentValue& value) {
  return shard_.download_exchange().Offer(value);
}

void ReplicaDispatch::OnLookups(uint64_t hits, uint64_t misses) {
  loop_.stats().keyspace_hits.Add(hits);
  loop_.stats().keyspace_misses.Add(misses);
}

void ReplicaDispatch::OnNested(const Command& command, uint64_t ticks, std::string_view error) {
  shard_.command_stats().OnNested(command, ticks, error);
}

void ReplicaDispatch::OnAudited(const NestedAudit& audit) { shard_.counts().OnAudited(audit); }

base::Stamp ReplicaDispatch::Moment() {
  return loop_.state().counters.clock.Now(loop_.state().time.wall_ms);
}

std::string ReplicaDispatch::MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const {
  return loop_.state().MovedError(slot, leader, encrypted);
}

bool ReplicaDispatch::TakeElsewhere(PartitionHost& host, raft::NodeId leader, Deferred& command) {
  return shard_.call_sender().Forward(host.id(), NodeOf(leader), command);
}

void ReplicaDispatch::OnRoleChanged(PartitionHost& host) {
  const PartitionState& state = host.state();
  if (!state.started()) return;
  if (HasSlots(host)) shard_.channels().FollowRole(host.partition());
  const bool serves = state.serving();
  // A single server elects itself at once, so clients never see it without a leader.
  if (!host.ready_mark && (serves || !host.membership().alone())) {
    host.ready_mark = true;
    --loop_.state().counters.partitions_loading;
  }
  const raft::Core& core = state.core();
  const bool is_known = serves || !state.IsLeader() || host.shortage().active();
  const raft::NodeId leader = is_known ? core.leader() : raft::kNobody;
  node_.OnLeader(host.id(), NodeOf(leader), core.term());

  if (serves == std::exchange(host.served_mark, serves)) return;
  if (serves) {
    // A group that was settled in an earlier term is still settled.
    if (host.membership().settled_revision() != 0) OnSettled(host);
    loop_.stats().elections_won.Add();
  }
  logging::Info("partition {} {} term={} log={}/{}", host.id(),
                serves ? "became leader" : "ceased to lead", core.term(), core.last().term,
                core.last().index);
}

void ReplicaDispatch::OnShortage(PartitionHost& host, const std::string& cause) {
  loop_.state().counters.shortages.Set(host.id(), cause);
}

void ReplicaDispatch::OnSettled(PartitionHost& host) {
  node_.OnSettled(host.id(), host.partition().term(), host.membership().settled_revision());
}

void ReplicaDispatch::OnConcluded(PartitionHost& host, const raft::Position& last) {
  shard_.replicas().Close(host.id());
  loop_.Defer([this, partition = host.id(), last] { node_.OnConcluded(partition, last); });
}

void ReplicaDispatch::OnLost(PartitionHost& host, const std::string& reason) {
  shard_.replicas().Retire(host, reason);
}

void ReplicaDispatch::Report(PartitionHost& host, bool error, const std::string& event) {
  logging::Write(error ? logging::Level::kError : logging::Level::kInfo, "partition {} {}",
                 host.id(), event);
}

bool ReplicaDispatch::AdmitBulk(raft::NodeId node) { return shard_.peers().Admit(NodeOf(node)); }

void ReplicaDispatch::OnBulkEnded(raft::NodeId node, bool ok) {
  shard_.peers().OnOutcome(NodeOf(node), ok);
}

bool ReplicaDispatch::TakeMoveBytes(size_t bytes) {
  if (!loop_.shared().move_bandwidth.Take(bytes, loop_.monotonic_ms())) return false;
  loop_.stats().move_bytes.Add(bytes);
  return true;
}

uint64_t ReplicaDispatch::RoomOnReplicas(uint32_t partition, uint64_t bytes) {
  return MeasureReplicaRoom(loop_, partition, bytes);
}

RedisReplicas ReplicaDispatch::FindRedisReplicas() {
  if (loop_.shared().memory.change_streams != 0) return RedisReplicas::kSome;
  const Topology& topology = *loop_.state().topology;
  RedisReplicas found = RedisReplicas::kNone;
  for (const ClusterNode& node : topology.nodes) {
    if (node.id == topology.self) continue;
    const std::optional<bool> feeds = loop_.shared().memory_board.FeedsRedis(node.id);
    if (feeds == true && node.connected) return RedisReplicas::kSome;
    if (feeds != false) found = RedisReplicas::kPossible;
  }
  return found;
}

uint32_t ReplicaDispatch::ProtocolVersionOf(raft::NodeId node) const {
  const ClusterNode* found = loop_.state().topology->Find(node);
  return found != nullptr ? found->protocol_version : 0;
}

// A fifth of the disk, up to 16 GB, is reserved for checkpoints, which need space before they free
// any.
bool ReplicaDispatch::DiskIsShort() const {
  const auto space = storage::SystemDisk().Space(loop_.settings().dir);
  return shard_.log().full() || !space ||
         space->available_bytes < std::min(space->capacity_bytes / 5, uint64_t{16} << 30);
}

void ReplicaDispatch::SendDigest(PartitionHost& host, raft::NodeId to, const std::string& report) {
  shard_.peers().SendDigest(host.id(), ReplicaIdOf(host), to, report);
}

}  // namespace server
