#include "server/node/node.h"

#include <sys/resource.h>

#include <algorithm>
#include <csignal>
#include <ctime>

#include "server/admin/http_server.h"
#include "server/io/process_memory.h"
#include "server/io/process_signals.h"
#include "server/io/service_manager.h"
#include "server/io/system_random.h"
#include "server/logging/logging.h"
#include "server/node/node_users.h"
#include "server/node/start_check.h"
#include "storage/wal/open_log.h"

namespace server {
namespace {

constexpr rlim_t kReservedFiles =
    128;  // For segments, RocksDB and peers: clients never take the last ones. HTTP has more.
constexpr uint64_t kListenAfterMs = 1000;

}  // namespace

Node::Node(Config config)
    : config_(std::move(config)),
      settings_(std::make_shared<const Settings>(config_.settings())),
      cluster_enabled_(settings_->cluster_enabled),
      disk_(storage::MakePosixDisk()),
      started_s_(std::time(nullptr)),
      random_seed_(RandomBits()) {
  last_checkpoint_s_ = started_s_;  // As in Redis, which counts what it starts with as saved.
}

Node::~Node() = default;

bool Node::Open() {
  startup_allocated_ = ReadAllocatorMemory().allocated;
  LimitClients();
  (void)oom_score_.Apply(*settings_);  // It has said why not, and Redis goes on, too.
  if (!RenameCommands()) return false;
  if (!StartUsers() || !OpenData()) return false;

  auto topology = std::make_shared<Topology>();
  topology->cluster_enabled = settings_->cluster_enabled;
  topology->self = self();
  shards_.Create({settings_, topology, users_->all(), logs_}, {*this, *this, *this});
  std::string error;
  if (!LoadTls(error)) {
    logging::Error("cannot set up TLS: {}", error);
    return false;
  }
  for (const auto& shard : shards_) {
    if (!shard->ports().Bind()) return false;
  }
  if (!BindHttp()) return false;
  WritePidFile(settings_->pidfile);  // Not before: it may be that of the server that runs.
  if (!OpenLogs()) return false;
  StartDocuments();
  if (settings_->cluster_enabled) return StartCluster();
  OpenReplica(0, self(), {self()});
  OpenReplica(kControlGroup, self(), {self()});
  return true;
}

bool Node::RenameCommands() {
  const std::string fault = ApplyRenames(*settings_, shards_.shared().command_names);
  if (!fault.empty()) logging::Error("{}", fault);
  return fault.empty();
}

// maxclients is what the limit on open files allows, as in Redis, less what the server itself
// needs.
void Node::LimitClients() {
  const int64_t possible = ClientsPossible(settings_->maxclients);
  if (possible < settings_->maxclients) {
    logging::Warn("maxclients is {} and not {}: the limit on open files allows no more", possible,
                  settings_->maxclients);
    config_.LimitClients(possible);
    settings_ = std::make_shared<const Settings>(config_.settings());
  }
  shards_.shared().clients.set_count_max(settings_->maxclients);
}

// Raises the limit on open files as far as so many clients need and the system lets us.
int64_t Node::ClientsPossible(int64_t clients) const {
  rlimit files{};
  if (getrlimit(RLIMIT_NOFILE, &files) != 0) return clients;
  const rlim_t reserved =
      kReservedFiles + (settings_->http_port == 0 ? 0 : HttpServer::kConnectionsMax);
  const rlim_t wanted = static_cast<rlim_t>(clients) + reserved;
  if (files.rlim_cur < wanted) {
    rlimit raised = files;
    raised.rlim_cur = std::min(wanted, files.rlim_max);
    if (setrlimit(RLIMIT_NOFILE, &raised) == 0) files = raised;
  }
  return static_cast<int64_t>(files.rlim_cur > 2 * reserved ? files.rlim_cur - reserved : reserved);
}

NodeServices Node::ServicesFor(Shard& shard) {
  return services_.emplace_back(std::make_unique<ShardServices>(*this, shard))->all();
}

int Node::Run() {
  for (const int signal : {SIGTERM, SIGINT}) {
    auto handle = MakeHandle<uv_signal_t>(
        [this](uv_signal_t* raw) { return uv_signal_init(shards_[0].loop().events().raw(), raw); },
        this);
    uv_signal_start(
        handle.get(),
        [](uv_signal_t* raw, int number) { static_cast<Node*>(raw->data)->OnSignal(number); },
        signal);
    signals_.push_back(std::move(handle));
  }
  shards_.Run([this] {
    // Answer probes while partitions load, or a liveness probe would kill a node that starts
    // slowly.
    if (http_ && !http_->Listen()) OnFatal("probes cannot be answered");
  });
  signals_.clear();
  InsistOnSignals();
  http_.reset();
  discovery_.reset();
  cluster_.reset();
  keeper_.reset();
  const bool synced = shards_.Destroy();
  const bool clean = exit_code_ == 0;
  if (clean) {
    // Else what the machine still holds in memory may be lost before the next start.
    const storage::Status status =
        synced ? data_directory_->MarkCleanShutdown() : storage::Status();
    if (!status) logging::Error("{}", status.error().what);
    logging::Info("stopped");
  }
  return exit_code_;
}

void Node::OnHome(Shard& asker, std::function<std::string(Node&)> work,
                  std::function<void(std::string)> answer) {
  OnShard(shards_[0], [this, &asker, work = std::move(work), answer = std::move(answer)](Shard&) {
    OnShard(asker, [result = work(*this), answer](Shard&) { answer(result); });
  });
}

void Node::OnEveryShard(Shard& asker, std::function<std::string(Shard&)> work,
                        std::function<void(std::string)> answer) {
  struct Gathering {
    std::string joined;
    size_t missing;
    std::function<void(std::string)> answer;
  };
  auto gathering = std::make_shared<Gathering>(Gathering{"", shards_.size(), std::move(answer)});
  for (const auto& shard : shards_) {
    OnShard(*shard, [this, &asker, work, gathering](Shard& here) {
      OnShard(asker, [part = work(here), gathering](Shard&) {
        gathering->joined += part;
        if (--gathering->missing == 0) gathering->answer(std::move(gathering->joined));
      });
    });
  }
}

void Node::OnTick(uint64_t monotonic_ms) {
  now_ms_ = monotonic_ms;
  if (cluster_) {
    Discover();
    JudgeFitness();
    WatchPeers();
    cluster_->Tick(monotonic_ms, shards_[0].services().wall_ms());
    keeper_->Tick(monotonic_ms);
    WatchReplicas(monotonic_ms);
    WatchDrains();
    if (standalone()) standalone()->Tick();
    if (old_promises_ms_ != 0) EndOldPromises();
  }
  WatchDocuments();
  if (!listening_) MaybeListen();
  MeasureRates();
  WatchCertificates();
  ForgetUnheard();
  CheckSavePoints(monotonic_ms);
  if (stage_ != Stage::kServing) ContinueShutdown();
}

// Clients are let in once they can be served and told who leads what: who is refused tries another
// node at once, where an empty map, a hole in it or -LOADING would fail its commands. Where that
// takes long, somebody may want to see how it goes.
void Node::MaybeListen() {
  if (running_since_ms_ == 0) running_since_ms_ = now_ms_;
  const bool ready = !loading() && (!formed() || cluster_->KnowsLeaders());
  if (stage_ != Stage::kServing || (formed() && !documents_->known())) return;
  if (!ready && now_ms_ - running_since_ms_ < kListenAfterMs) return;
  listening_ = true;
  // The home shard first, which finds out whether another process has the ports; the others by
  // message, behind the map that was published to them.
  if (!shards_[0].ports().Listen()) return OnFatal("clients cannot be served");
  OnAllShards([this](Shard& shard) {
    if (shard.index() != 0 && !shard.ports().Listen()) OnFatal("clients cannot be served");
  });
  // In Redis's words: tests and tools that start a server wait for them.
  logging::Info("Ready to accept connections{} port={} tls-port={} threads={} dir={}",
                cluster_enabled_ && !formed() ? ", but in no cluster yet:" : "", settings_->port,
                settings_->tls_port, shards_.size(), data_directory_->path());
  TellServiceManager(*settings_, "READY=1\nSTATUS=Ready to accept connections");
}

// What INFO tells of the last moments.
void Node::MeasureRates() {
  constexpr uint64_t kEveryMs = 100;
  if (now_ms_ - rates_measured_ms_ < kEveryMs) return;
  const bool new_second = now_ms_ / 1000 != rates_measured_ms_ / 1000;
  rates_measured_ms_ = now_ms_;
  uint64_t commands = 0;
  uint64_t input = 0;
  uint64_t output = 0;
  uint64_t peer_input = 0;
  uint64_t peer_output = 0;
  bool over_memory = false;
  for (const auto& shard : shards_) {
    peer_input += shard->stats().peer_input_bytes.get();
    peer_output += shard->stats().peer_output_bytes.get();
    over_memory = over_memory || shard->stats().over_memory.get() != 0;
    commands += shard->stats().commands.get();
    input += shard->stats().input_bytes.get();
    output += shard->stats().output_bytes.get();
  }
  command_rate_.Sample(now_ms_, commands);
  input_rate_.Sample(now_ms_, input);
  output_rate_.Sample(now_ms_, output);
  peer_input_rate_.Sample(now_ms_, peer_input);
  peer_output_rate_.Sample(now_ms_, peer_output);
  if (over_memory && over_memory_since_ms_ == 0) over_memory_since_ms_ = now_ms_;
  if (!over_memory && over_memory_since_ms_ != 0) {
    over_memory_ms_ += now_ms_ - std::exchange(over_memory_since_ms_, 0);
  }
  if (new_second)
    peak_allocated_ = std::max(peak_allocated_.load(), ReadAllocatorMemory().allocated);
}

void Node::JudgeFitness() {
  Fitness::Measured measured;
  measured.stopping = stage_ != Stage::kServing && stage_ != Stage::kSaving;
  for (const auto& shard : shards_) {
    const ShardStats& stats = shard->stats();
    measured.to_apply = std::max(measured.to_apply, stats.entries_to_apply.get());
    measured.log_full = measured.log_full || stats.log_is_full.get() != 0;
    measured.write_ms = std::max(measured.write_ms, stats.log_write_ms.get());
    measured.iteration_ms = std::max(measured.iteration_ms, stats.iteration_ms.get());
  }
  const Unfit unfit = fitness_.Update(now_ms_, measured);
  // Who has just been taken in serves nobody before it knows the users: see PublishTopology.
  const bool serves = formed() && documents_->known();
  cluster_->SetUnfit(serves ? unfit : std::max(unfit, Unfit::kBehind));
}

void Node::OnMemory(size_t shard, std::vector<PartitionMemory> partitions) {
  OnShard(shards_[0], [this, shard, partitions = std::move(partitions)](Shard& home) {
    if (!cluster_) return;
    memory_.resize(shards_.size());
    memory_[shard] = partitions;
    if (shard != 0) return;  // Once a round is enough.
    const auto maxmemory = static_cast<uint64_t>(home.settings().maxmemory);
    if (maxmemory == 0) {
      memory_level_ = 0;
    } else {
      std::vector<PartitionMemory> all;
      for (const auto& own : memory_) all.insert(all.end(), own.begin(), own.end());
      memory_level_ = RoundedMemoryLevel(MemoryLevel(all, maxmemory), memory_level_);
    }
    cluster_->SetMemoryLevel(memory_level_);
  });
}

uint64_t Node::keyspace_bytes() const {
  uint64_t used = 0;
  for (const auto& shard : shards_) used += shard->stats().keyspace_bytes.get();
  return used;
}

}  // namespace server
