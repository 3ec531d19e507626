#include "server/transfer/psync/sync_server.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/platform/logging/logging.h"

namespace server {

using LinkState = ReplicaLink::State;

SyncServer::SyncServer(RdbWorker& worker)
    : worker_(worker),
      loop_(worker.loop()),
      hosts_(worker.hosts()),
      snapshots_(worker),
      feeds_(loop_),
      calls_(worker.home(),
             [this](const ExportRequest& request) {
               return request.kind == ExportRequest::Kind::kEntries ? feeds_.Serve(request)
                                                                    : snapshots_.Serve(request);
             }),
      replicas_(worker, calls_, [this] { Schedule(); }),
      backups_(worker, calls_, [this] { Schedule(); }) {}

void SyncServer::Add(SyncRequest request) {
  assert(loop_.group().IsCurrent(0));
  if (request.is_backup) {
    ++syncs_.full;
    backups_.Add(std::move(request));
    return Schedule();
  }
  CheckStream();
  const bool asks_to_resume = request.psync && request.id != "?" && !request.options.rdb_only;
  if (asks_to_resume) ContinueOtherStream(request);
  if (asks_to_resume && IsAhead(request)) {
    // That queue removes a closed link even without a stream.
    backups_.Add(std::move(request)).Close("this node has yet to get writes that the replica has");
    return Schedule();
  }
  CheckStream();
  if (!stream_) StartStream({});
  const bool resumes =
      asks_to_resume && CanResume(request) &&
      stream_->backlog().end() - request.offset <= UnsentBytesMax(loop_.settings());
  ++(resumes ? syncs_.partial : syncs_.full);
  if (asks_to_resume && !resumes) ++syncs_.partial_refused;
  if (!request.options.rdb_only) followed_ms_ = loop_.monotonic_ms();

  ReplicaLink& link = replicas_.Add(std::move(request));
  if (resumes) {
    stream_->OnReaderJoined();
    link.Resume(stream_->id());
  }
  if (loop_.state().loading()) link.Close("this server is loading its data");
  Schedule();
}

bool SyncServer::CanResume(const SyncRequest& request) const {
  return stream_ && stream_->CanResume(request.id, request.offset, request.options.psync2);
}

// Such a replica should ask again soon.
bool SyncServer::IsAhead(const SyncRequest& request) const {
  return stream_ && request.options.psync2 && stream_->MayCatchUpWith(request.id) &&
         (!stream_->broken().empty() || request.offset > stream_->previous()->offset);
}

// A node has one stream, so it continues another only while its own has no replica.
void SyncServer::ContinueOtherStream(const SyncRequest& request) {
  if (!request.options.psync2 || !replicas_.links().empty() || CanResume(request) ||
      IsAhead(request) || (stream_ && stream_->HasHadId(request.id)))
    return;
  std::optional<StreamRecord> record =
      ChangeStream::FindContinuable(worker_.home(), request.id, request.offset);
  if (!record) return;
  EndStream({});
  StartStream({.record = std::move(record)});
  followed_ms_ = loop_.monotonic_ms();
}

void SyncServer::OnClosed(ClientAddress client) {
  replicas_.OnClosed(client);
  backups_.OnClosed(client);
  Schedule();
}

void SyncServer::OnAcknowledged(ClientAddress client, int64_t offset, int64_t synced) {
  for (const auto& link : replicas_.links()) {
    if (link->request().client == client) link->OnAcknowledged(offset, synced);
  }
  Schedule();
}

void SyncServer::OnFunctionsChanged() {
  if (stream_) stream_->AddFunctions();
}

void SyncServer::OnDefinitionsChanged() {
  if (stream_) stream_->AddIndexChanges();
}

// Cluster tools read every master and expect each key once, so a node serves the slots that it
// leads. One Redis serves all of them.
discovery::SlotSet SyncServer::SlotsToServe() const {
  if (!loop_.settings().cluster_enabled || loop_.settings().one_redis())
    return discovery::SlotSet::All();
  discovery::SlotSet slots;
  for (uint32_t partition = 0; partition < loop_.state().partitions(); ++partition) {
    if (loop_.state().Leads(partition))
      slots = slots.With(loop_.state().partition_map.SlotsOf(partition));
  }
  return slots;
}

void SyncServer::StartStream(ChangeStream::Origin origin) {
  assert(!stream_);  // Its replicas would continue with the offsets of another stream.
  const auto count_acknowledged = [this](int64_t offset) -> int64_t {
    return std::ranges::count_if(replicas_.links(),
                                 [&](const auto& link) { return link->HasAcknowledged(offset); });
  };
  stream_ = std::make_unique<ChangeStream>(
      worker_.home(), calls_, SlotsToServe(), std::move(origin),
      ChangeStream::Events{[this] { Schedule(); }, count_acknowledged});
  checked_topology_ = loop_.state().topology;
  pinged_ms_ = loop_.monotonic_ms();
}

void SyncServer::ContinueStream(const MasterPosition& previous) {
  EndStream("this server was promoted");
  StartStream({.master = previous});
  followed_ms_ = loop_.monotonic_ms();
}

void SyncServer::EndStream(std::string_view reason) {
  replicas_.CloseAll(reason);
  stream_.reset();
  followed_ms_ = 0;
  Schedule();
}

void SyncServer::CheckStream() {
  if (!stream_) return;
  if (!stream_->broken().empty()) return EndStream(stream_->broken());
  if (checked_topology_ == loop_.state().topology) return;
  checked_topology_ = loop_.state().topology;
  if (SlotsToServe() != stream_->slots()) return EndStream("this node leads other slots now");
  stream_->FollowPartitions();
}

void SyncServer::Schedule() {
  if (!std::exchange(scheduled_, true)) loop_.Defer([this] { Advance(); });
}

void SyncServer::Advance() {
  scheduled_ = false;
  backups_.Advance(nullptr);
  CheckStream();
  if (stream_) {
    Backlog& backlog = stream_->backlog();
    replicas_.Advance(stream_.get());
    backlog.ReleaseBelow(
        std::min(backlog.end() - BacklogBytesMax(loop_.settings()), replicas_.NeededOffset()));
    int64_t kept = INT64_MAX;
    for (const auto& link : replicas_.links()) kept = std::min(kept, link->kept_offset());
    if (followed_ms_ != 0) stream_->KeepJournal(kept == INT64_MAX ? 0 : kept);
  }
  PartitionHost* host = loop_.settings().cluster_enabled ? nullptr : hosts_.Find(0);
  if (host != nullptr) host->partition().admission().set_redis_replicas(CountGoodReplicas());
}

void SyncServer::Tick(uint64_t now_ms) {
  CheckStream();
  snapshots_.Tick();
  if (now_ms - second_ms_ < 1000) return;
  second_ms_ = now_ms;
  feeds_.Tick();
  for (const auto& link : backups_.links()) link->OnSecond();
  if (!backups_.links().empty()) Schedule();
  if (stream_) OnSecond(now_ms);
}

void SyncServer::OnSecond(uint64_t now_ms) {
  const Settings& settings = loop_.settings();
  const auto seconds_since = [now_ms](uint64_t then_ms) {
    return static_cast<int64_t>((now_ms - std::min(now_ms, then_ms)) / 1000);
  };
  for (const auto& link : replicas_.links()) {
    link->OnSecond();
    if (!link->request().options.rdb_only) followed_ms_ = now_ms;
  }
  stream_->OnSecond(UnsentBytesMax(settings));
  Schedule();

  if (replicas_.links().empty()) {
    const bool expired =
        settings.repl_backlog_ttl != 0 && seconds_since(followed_ms_) > settings.repl_backlog_ttl;
    if (followed_ms_ == 0 || expired) EndStream({});
    return;
  }
  // As in Redis, the offset stands still during a pause, so that a switchover can wait for it.
  if (loop_.state().pause.active() || seconds_since(pinged_ms_) < settings.repl_ping_replica_period)
    return;
  pinged_ms_ = now_ms;
  stream_->AddCommand({"PING"});
}

int64_t SyncServer::CountGoodReplicas() const {
  const int64_t lag_max_s = loop_.settings().min_replicas_max_lag;
  return std::ranges::count_if(replicas_.links(), [&](const auto& link) {
    return link->state() == LinkState::kOnline && link->HasAcknowledged(0) &&
           (lag_max_s == 0 || link->Describe().lag_s <= lag_max_s);
  });
}

std::optional<MasterPosition> SyncServer::Position() const {
  if (!stream_ || !stream_->IsComplete()) return std::nullopt;
  return MasterPosition{stream_->id(), stream_->backlog().end(), 0};
}

bool SyncServer::HasSentAll() const {
  return std::ranges::none_of(replicas_.links(), [this](const auto& link) {
    return link->state() == LinkState::kOnline &&
           (link->sending() || link->needed_offset() < stream_->backlog().end());
  });
}

ReplicationStatus SyncServer::Describe() const {
  ReplicationStatus status;
  status.syncs = syncs_;
  for (const auto& link : backups_.links()) status.replicas.push_back(link->Describe());
  if (!stream_) return status;
  for (const auto& link : replicas_.links()) status.replicas.push_back(link->Describe());
  status.good_replicas = CountGoodReplicas();
  // The next check ends such a stream. Until then its offset would make a replica look complete.
  if (!stream_->broken().empty() || SlotsToServe() != stream_->slots()) return status;
  status.id = stream_->id();
  status.offset = stream_->backlog().end();
  if (const auto& previous = stream_->previous()) {
    status.previous_id = previous->id;
    status.previous_offset = previous->offset;
  }
  status.backlog_offset = stream_->backlog().begin();
  status.backlog_memory_bytes = stream_->backlog().memory_bytes();
  return status;
}

}  // namespace server
