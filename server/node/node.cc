#include "server/node/node.h"

#include <cassert>
#include <csignal>
#include <functional>
#include <utility>

#include "base/clock.h"
#include "base/system_random.h"
#include "server/node/log_pacing.h"
#include "server/node/master_service.h"
#include "server/platform/io/process_signals.h"
#include "server/platform/io/service_manager.h"
#include "server/platform/io/signal_watch.h"
#include "server/platform/logging/logging.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/shard.h"
#include "server/web/http_server.h"

namespace server {

Node::Node(Config config, Instruments* instruments)
    : config_(std::move(config)),
      takeover_(settings_, std::bind_front(&Node::OnFatal, this)),
      storage_(settings_, shards_),
      certificates_(settings_, shards_),
      users_(UserEvents()),
      live_config_(config_, shards_, storage_, certificates_, users_),
      saves_(settings_, shards_, rdb_worker_),
      shutdown_(
          settings_, shards_, saves_,
          [this] { return replication_->server().HasSentAll() && (!http_ || http_->Close()); }),
      definitions_(settings_, shards_, storage_, users_, live_config_,
                   {.on_known = [this] { membership_.OnDefinitionsKnown(); },
                    .on_changed =
                        [this] {
                          membership_.OnDefinitionsChanged();
                          replication_->server().OnDefinitionsChanged();
                        },
                    .on_functions_changed = [this] { replication_->OnFunctionsChanged(); }}),
      replicas_(settings_, shards_, storage_, base::RandomBits()),
      membership_(settings_, shards_, storage_, replicas_, definitions_, shutdown_),
      rebalancing_(settings_, shards_, membership_),
      replica_reports_(shards_, membership_, replicas_, shutdown_),
      peer_reports_(shards_, membership_) {
  shards_.shared().instruments = instruments;
}

Node::~Node() { StopParts(); }  // A failed start has not done it.

NodeUsers::Events Node::UserEvents() {
  NodeUsers::Events events;
  events.publish = [this](const acl::UsersPtr& users, bool reloaded) {
    shards_.OnAll([users, reloaded](Shard& shard) { shard.clients().SetUsers(users, reloaded); });
  };
  if (!settings_.cluster_enabled) return events;
  events.change_definitions = std::bind_front(&NodeDefinitions::Change, &definitions_);
  events.record_file = std::bind_front(&NodeDefinitions::RecordFile, &definitions_);
  return events;
}

bool Node::Open(const Growth& growth) {
  overview_.sampler().Start();
  if (!live_config_.Start()) return false;
  if (const std::string error = users_.Start(settings_); !error.empty()) {
    logging::Error("access control lists: {}", error);
    return false;
  }
  if (!takeover_.Plan() || !storage_.Open()) return false;
  if (const auto space = storage::SystemDisk().Space(storage_.path()))
    config_.LimitDefaultSegmentSize(SegmentBytesMax(space->capacity_bytes, storage_.logs()));

  auto topology = std::make_shared<Topology>();
  topology->cluster_enabled = settings_.cluster_enabled;
  topology->self = storage_.self();
  shards_.Create({live_config_.Snapshot(), topology, users_.all(), storage_.logs()},
                 {*this, replica_reports_, peer_reports_});
  if (std::string error; !certificates_.Load(error)) {
    logging::Error("cannot set up TLS: {}", error);
    return false;
  }
  if (!BindPorts()) return false;
  WritePidFile(settings_.pidfile);  // Any earlier, it could replace the file of a running server.
  if (!storage_.OpenLogs(growth)) return false;
  rdb_worker_ = std::make_unique<RdbWorker>(shards_[0], storage_.store(), storage_.path());
  if (!rdb_worker_->RemoveLeftovers()) return false;
  replicas_.set_concluded(rdb_worker_->warm_partitions());
  compression_watch_.emplace(settings_, shards_, storage_.path());
  tier_watch_.emplace(settings_, shards_, storage_.store(), *rdb_worker_, storage_.path()).Tick(0);
  replication_ = std::make_unique<RedisReplication>(*rdb_worker_, live_config_,
                                                    std::bind_front(&Node::OnFatal, this));
  takeover_.Start(shards_.shared().counters);
  definitions_.Start();
  audit_.Start();
  if (!settings_.master_service.empty())
    master_service_ =
        std::make_unique<MasterService>(settings_.master_service, settings_.pod_namespace);
  if (settings_.cluster_enabled) return membership_.Start(growth);
  replicas_.OpenSingleServer();
  return true;
}

bool Node::BindPorts() {
  for (const auto& shard : shards_) {
    if (!shard->ports().Bind()) return false;
  }
  if (settings_.http_port == 0) return true;
  const NodeStatus& status = *this;
  http_ = std::make_unique<HttpServer>(status, probes_, shards_[0].loop(), shards_[0].ports());
  return http_->Bind();
}

int Node::Run() {
  Serve();
  InsistOnSignals();
  if (shutdown_.keeps_warm()) rdb_worker_->MarkWarm(replicas_.concluded());
  StopParts();
  const bool synced = shards_.Destroy();
  audit_.Stop();
  if (shutdown_.exit_code() != 0) return shutdown_.exit_code();
  // Unsynced writes could still be lost before the next start.
  if (synced) storage_.MarkCleanShutdown();
  takeover_.OnStopped();
  logging::Info("stopped");
  return 0;
}

void Node::Serve() {
  EventLoop& loop = shards_[0].loop().events();
  const SignalWatch sigterm(loop, SIGTERM, [this] { shutdown_.OnSignal(SIGTERM); });
  const SignalWatch sigint(loop, SIGINT, [this] { shutdown_.OnSignal(SIGINT); });
  shards_.Run([this] {
    // Answer probes while partitions load, or a liveness probe would kill a slowly starting node.
    if (http_ && !http_->Listen()) OnFatal("probes cannot be answered");
  });
}

// Releases everything that must not outlive the shards.
void Node::StopParts() {
  assert(!shards_.running());  // Running shards would call the parts.
  http_.reset();
  master_service_.reset();
  saves_.Cancel();
  replication_.reset();
  membership_.Stop();
  replicas_.Stop();
}

void Node::OnTick(uint64_t monotonic_ms) {
  assert(shards_.IsCurrent(0));  // The node's parts have no locks.
  memory_watch_.Tick(monotonic_ms);
  compression_watch_->Tick(monotonic_ms);
  tier_watch_->Tick(monotonic_ms);
  membership_.Tick(monotonic_ms, tier_watch_->lacks_disk());
  rebalancing_.Tick(monotonic_ms, stopping());
  if (NodeRelay* relay = shards_.relay()) relay->Tick();
  definitions_.Tick(monotonic_ms, membership_.registry());
  takeover_.Tick(shards_.shared().counters, shards_[0].hosts(), replication_->loader());
  if (shutdown_.irrevocable()) replication_->StopFollowing();
  replication_->Tick(monotonic_ms);
  if (!listen_gate_.open() && !stopping() && listen_gate_.Opens(StartStage(), monotonic_ms))
    ListenFirst(shards_[0]);
  probes_.Tick();
  if (!stopping()) start_watch_.Tick(monotonic_ms);
  overview_.Tick(monotonic_ms);
  audit_.Tick(monotonic_ms);
  certificates_.Tick(monotonic_ms);
  if (master_service_) master_service_->Tick(*shards_[0].state().topology, monotonic_ms);
  PaceLog(monotonic_ms);
  if (!stopping()) saves_.Tick(monotonic_ms);
  shutdown_.Tick(monotonic_ms);
}

void Node::PaceLog(uint64_t now_ms) {
  constexpr uint64_t kWrittenBytesPerMsMax = 2 << 20;
  NodeLimits& limits = shards_.shared().limits;
  const uint64_t interval_ms =
      std::min<uint64_t>(limits.log_bytes_max / kWrittenBytesPerMsMax * storage_.logs(), 1000);
  if (!settings_.appendonly || now_ms - paced_ms_ < interval_ms) return;
  paced_ms_ = now_ms;
  const auto space = storage::SystemDisk().Space(storage_.path());
  if (!space) return;
  const uint64_t free_bytes = space->available_bytes;
  limits.extra_log_bytes =
      ExtraLogBytes(settings_, shards_.Sum(&ShardStats::keyspace_bytes), free_bytes);
  limits.log_bytes_max = LogBytesMax(settings_, free_bytes, storage_.logs());
}

bool Node::idle() const {
  return listen_gate_.listening() && !loading() && !stopping() && definitions_.idle() &&
         membership_.idle() && rebalancing_.idle() && replication_->idle() &&
         memory_watch_.idle() && audit_.idle();
}

ListenGate::Stage Node::StartStage() const {
  using Stage = ListenGate::Stage;
  const Cluster* cluster = membership_.cluster();
  if (cluster != nullptr && !formed()) {
    if (cluster->SeesCluster()) return Stage::kJoining;
    return membership_.TriedAllSeeds() ? Stage::kDone : Stage::kSearching;
  }
  if (membership_.IsLonePod() && !membership_.TriedAllSeeds()) return Stage::kSearching;
  if (formed() && !definitions_.known()) return Stage::kNoUsers;
  if (membership_.AwaitsFeatures()) return Stage::kLoading;
  return loading() || (formed() && !cluster->KnowsLeaders()) ? Stage::kLoading : Stage::kDone;
}

// One shard goes first, and detects another process on the ports. The others get their message
// after the topology.
void Node::ListenFirst(Shard& first) {
  if (!first.ports().Listen()) return OnFatal("clients cannot be served");
  shards_.OnAll([this, &first](Shard& shard) {
    if (&shard != &first && !shard.ports().Listen()) return OnFatal("clients cannot be served");
    if (shard.index() == 0) OnListening();
  });
}

void Node::OnListening() {
  listen_gate_.OnListening();
  membership_.OnListening();
  // Tests and tools that start a server wait for these words of Redis.
  logging::Info("Ready to accept connections{} port={} tls-port={} threads={} dir={}",
                settings_.cluster_enabled && !formed() ? ", but in no cluster yet:" : "",
                settings_.port, settings_.tls_port, settings_.threads, storage_.path());
}

bool Node::loading() const { return shards_[0].state().loading(); }

NodeServices Node::ServicesFor(Shard& /*shard*/) {
  const ShardServices::Parts parts{
      shards_,      live_config_,        users_, definitions_, saves_,    shutdown_, membership_,
      rebalancing_, overview_.sampler(), *this,  replication_, overview_, log_start_};
  const size_t index = services_.size();  // The shards are constructed in order.
  return services_.emplace_back(std::make_unique<ShardServices>(parts, index))->all();
}

void Node::OnMemory(const MemoryShares& shares) {
  if (Cluster* cluster = membership_.cluster()) cluster->SetMemory(shares);
}

void Node::MarkLog(uint32_t log, bool failed) {
  shards_.On(0, [this, log, failed](Shard&) { storage_.MarkLog(log, failed); });
}

void Node::OnFatal(const std::string& what) {
  shards_.On(0, [this, what](Shard&) { shutdown_.Abort(what); });
}

NodeSummary Node::Summary() const {
  return {.id = storage_.node_id(),
          .config_file = start_.config_file,
          .started_s = start_.time_s,
          .uptime_s = base::ReadUnixSeconds() - start_.time_s,
          .certificate_expires_s = certificates_.expires_s(),
          .master_service_failing = master_service_ && master_service_->failing(),
          .saves = saves_.status(),
          .registry = membership_.registry_status()};
}

http::ReadyFacts Node::ReadyFacts() const {
  http::ReadyFacts facts = membership_.ReadyFacts();
  facts.stopping = stopping();
  facts.listening = listen_gate_.listening() && !loading();
  return facts;
}

}  // namespace server
