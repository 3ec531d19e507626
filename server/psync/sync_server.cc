#include "server/psync/sync_server.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/logging/logging.h"
#include "server/scripting/function_set.h"

namespace server {

using LinkState = ReplicaLink::State;

void SyncServer::Add(SyncRequest request) {
  CheckStream();
  if (!stream_) StartStream(std::nullopt);
  const bool asks_to_resume = request.psync && request.id != "?" && !request.options.rdb_only;
  const bool resumes =
      asks_to_resume && stream_->CanResume(request.id, request.offset) &&
      stream_->backlog().end() - request.offset <= UnsentBytesMax(loop_.settings());
  ++(resumes ? syncs_.partial : syncs_.full);
  if (asks_to_resume && !resumes) ++syncs_.partial_refused;
  if (!request.options.rdb_only) followed_ms_ = loop_.monotonic_ms();

  ReplicaLink& link = *links_.emplace_back(
      std::make_unique<ReplicaLink>(worker_, std::move(request), [this] { Schedule(); }));
  if (resumes) link.Resume(stream_->id());
  if (loop_.state().loading()) link.Close("this server is loading its data");
  Schedule();
}

void SyncServer::OnClosed(ClientAddress client) {
  std::erase_if(links_, [&](const auto& link) {
    if (link->request().client != client) return false;
    if (link->state() != LinkState::kClosed) logging::Info("replica {} disconnected", link->name());
    return true;
  });
  Schedule();
}

void SyncServer::OnAcknowledged(ClientAddress client, int64_t offset, int64_t synced) {
  for (const auto& link : links_) {
    if (link->request().client == client) link->OnAcknowledged(offset, synced);
  }
  Schedule();
}

void SyncServer::OnFunctionsChanged() {
  if (!stream_) return;
  const scripting::FunctionSetPtr functions = loop_.shared().scripts.functions.Get();
  stream_->AddChange({"FUNCTION", "RESTORE", scripting::EncodeFunctions(*functions), "FLUSH"});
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

void SyncServer::StartStream(std::optional<MasterPosition> previous) {
  const auto count_acknowledged = [this](int64_t offset) -> int64_t {
    return std::ranges::count_if(links_,
                                 [&](const auto& link) { return link->HasAcknowledged(offset); });
  };
  Shard& home = worker_.home();
  stream_ = std::make_unique<ChangeStream>(
      loop_, hosts_, home.log(), home.services().partitions, SlotsToServe(), std::move(previous),
      ChangeStream::Events{[this] { Schedule(); }, count_acknowledged});
  checked_topology_ = loop_.state().topology;
  pinged_ms_ = loop_.monotonic_ms();
}

void SyncServer::ContinueStream(const MasterPosition& previous) {
  EndStream("this server was promoted");
  StartStream(previous);
  followed_ms_ = loop_.monotonic_ms();
}

void SyncServer::EndStream(std::string_view reason) {
  for (const auto& link : std::exchange(links_, {})) link->Close(reason);
  full_sync_.reset();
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
  CheckStream();
  if (stream_) {
    Backlog& backlog = stream_->backlog();
    for (const auto& link : links_) link->Send(backlog);
    std::erase_if(links_, [](const auto& link) { return link->state() == LinkState::kClosed; });
    AdvanceFullSync();
    int64_t needed = backlog.end() - loop_.settings().repl_backlog_size;
    for (const auto& link : links_) needed = std::min(needed, link->needed_offset());
    backlog.ReleaseBelow(needed);
  }
  PartitionHost* host = loop_.settings().cluster_enabled ? nullptr : hosts_.Find(0);
  if (host != nullptr) host->partition().admission().set_redis_replicas(CountGoodReplicas());
}

// The replicas that have queued up during one preparation share the next.
void SyncServer::AdvanceFullSync() {
  const auto find = [this](LinkState state) {
    return std::ranges::find(links_, state, &ReplicaLink::state);
  };
  if (find(LinkState::kPreparing) != links_.end()) return;
  full_sync_.reset();
  const auto first = find(LinkState::kQueued);
  if (first == links_.end()) return;
  const int64_t offset = stream_->backlog().end();
  full_sync_ = std::make_unique<FullSync>(worker_, *stream_, (*first)->request().options,
                                          std::bind_front(&SyncServer::OnPrepared, this));
  for (const auto& link : links_) {
    if (link->state() == LinkState::kQueued && full_sync_->Suits(link->request().options))
      link->Prepare(offset);
  }
}

void SyncServer::OnPrepared(const tl::expected<SyncFile, std::string>& file) {
  for (const auto& link : links_) {
    if (link->state() != LinkState::kPreparing) continue;
    file ? link->Transfer(*file) : link->Close("no RDB file can be made: " + file.error());
  }
  Schedule();
}

void SyncServer::Tick(uint64_t now_ms) {
  CheckStream();
  if (stream_ && now_ms - second_ms_ >= 1000) OnSecond(now_ms);
}

void SyncServer::OnSecond(uint64_t now_ms) {
  second_ms_ = now_ms;
  const Settings& settings = loop_.settings();
  const auto seconds_since = [now_ms](uint64_t then_ms) {
    return static_cast<int64_t>((now_ms - std::min(now_ms, then_ms)) / 1000);
  };
  for (const auto& link : links_) {
    link->OnSecond();
    if (!link->request().options.rdb_only) followed_ms_ = now_ms;
  }
  stream_->OnSecond(UnsentBytesMax(settings));
  Schedule();

  if (links_.empty()) {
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
  return std::ranges::count_if(links_, [&](const auto& link) {
    return link->state() == LinkState::kOnline && link->HasAcknowledged(0) &&
           (lag_max_s == 0 || link->Describe().lag_s <= lag_max_s);
  });
}

std::optional<MasterPosition> SyncServer::Position() const {
  if (!stream_ || !stream_->IsComplete()) return std::nullopt;
  return MasterPosition{stream_->id(), stream_->backlog().end(), 0};
}

bool SyncServer::HasSentAll() const {
  return std::ranges::none_of(links_, [this](const auto& link) {
    return link->state() == LinkState::kOnline &&
           (link->sending() || link->needed_offset() < stream_->backlog().end());
  });
}

ReplicationStatus SyncServer::Describe() const {
  ReplicationStatus status;
  status.syncs = syncs_;
  if (!stream_) return status;
  for (const auto& link : links_) status.replicas.push_back(link->Describe());
  status.good_replicas = CountGoodReplicas();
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
