#include "server/node/redis_replication.h"

#include <utility>

#include "server/call/replies.h"
#include "server/partition/execution/errors.h"
#include "server/platform/logging/logging.h"

namespace server {

RedisReplication::RedisReplication(RdbWorker& worker, LiveConfig& config,
                                   std::function<void(const std::string&)> on_fatal)
    : worker_(worker),
      loop_(worker.loop()),
      hosts_(worker.hosts()),
      config_(config),
      server_(worker),
      loader_(worker, {.on_started = [this] { server_.EndStream("this server loads new data"); },
                       .on_fatal = std::move(on_fatal)}) {
  if (const auto& master = loop_.settings().replicaof)
    link_ = std::make_unique<MasterLink>(worker_, loader_, *master, std::nullopt);
}

void RedisReplication::ReplicaOf(const std::optional<MasterAddress>& master, const Answer& answer) {
  PartitionHost* host = hosts_.FindStarted(0);
  if (host == nullptr || loop_.state().loading())
    return answer(commands::ErrorReply(kLoadingError));
  if (master == loop_.settings().replicaof)
    return answer(master ? "+OK Already connected to specified master\r\n" : commands::OkReply());
  if (!master) return Promote(answer);
  if (host->state().is_standby())
    return answer(commands::ErrorReply("ERR A standby follows no master: promote it first"));
  Follow(*master, *host);
  answer(commands::OkReply());
}

void RedisReplication::Follow(const MasterAddress& master, PartitionHost& host) {
  logging::Info("becoming a replica of {}:{}", master.host, master.port);
  std::optional<MasterPosition> own;
  if (!loop_.settings().replicaof) {
    own = server_.Position();
    // The new master may continue this id, and two streams must never share one.
    server_.EndStream("this server becomes a replica");
    OpenEntry& entry = host.partition().entry();
    if (!entry.empty()) entry.SetMasterPosition("");
  }
  config_.SetMaster(master);
  host.deferred().OnRoleChanged();
  link_ = std::make_unique<MasterLink>(worker_, loader_, master, std::move(own));
}

void RedisReplication::Promote(const Answer& answer) {
  link_.reset();
  const std::optional<MasterPosition> position = StoredMasterPosition(hosts_);
  // Replicas of this server keep their stream. A writable replica may differ from its master.
  if (position && loop_.settings().replica_read_only && server_.Describe().replicas.empty())
    server_.ContinueStream(*position);
  config_.SetMaster(std::nullopt);
  logging::Info("became a master; remove 'replicaof' from the configuration if it is there");
  if (loop_.shared().subscribers.Count(ChannelKind::kPlain, kSentinelHelloChannel, false) != 0) {
    logging::Warn(
        "a Redis Sentinel still watches this server. Unless it has sent this promotion, it will "
        "undo it and erase all writes from now on: send SENTINEL REMOVE to every Sentinel");
  }

  // A running transaction ends first.
  loop_.Defer([this, answer] {
    if (!loop_.settings().appendonly) {
      return worker_.Checkpoint([answer](const std::string& error) {
        answer(commands::OkOrErrorReply(error.empty() ? "" : "Promoted, but not saved: " + error));
      });
    }
    Shard& home = worker_.home();
    home.replicas().Flush();
    home.log().writer().SyncNow([answer] { answer(commands::OkReply()); });
  });
}

void RedisReplication::OnFunctionsChanged() {
  server_.OnFunctionsChanged();
  if (loop_.settings().replicaof || loop_.state().loading() || !StoredMasterPosition(hosts_))
    return;
  // The data no longer equals that of the former master.
  PartitionHost& host = *hosts_.Find(0);
  if (host.partition().CanPropose()) host.partition().entry().SetMasterPosition("");
  hosts_.Activate(host);
}

void RedisReplication::Tick(uint64_t now_ms) {
  server_.Tick(now_ms);
  loader_.Tick(now_ms);
  if (link_) link_->Tick(now_ms);
}

ReplicationStatus RedisReplication::Describe() const {
  ReplicationStatus status = server_.Describe();
  if (const auto& master = loop_.settings().replicaof)
    status.link = link_ ? link_->Describe() : MasterLinkStatus{.master = *master};
  status.load = loader_.status();
  return status;
}

}  // namespace server
