// The connections of a shard, and what their session commands ask of the node.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cstring>

#include "server/call/access.h"
#include "server/config/notify_events.h"
#include "server/io/keep_alive.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/shard/shard.h"

namespace server {
namespace {

std::string AddressText(const sockaddr_storage& address) {
  char host[INET6_ADDRSTRLEN] = "";
  if (address.ss_family == AF_INET) {
    const auto& v4 = reinterpret_cast<const sockaddr_in&>(address);
    inet_ntop(AF_INET, &v4.sin_addr, host, sizeof host);
    return std::string(host) + ":" + std::to_string(ntohs(v4.sin_port));
  }
  const auto& v6 = reinterpret_cast<const sockaddr_in6&>(address);
  inet_ntop(AF_INET6, &v6.sin6_addr, host, sizeof host);
  return "[" + std::string(host) + "]:" + std::to_string(ntohs(v6.sin6_port));
}

bool IsLoopback(const sockaddr_storage& address) {
  if (address.ss_family == AF_INET) {
    return ntohl(reinterpret_cast<const sockaddr_in&>(address).sin_addr.s_addr) >> 24 == 127;
  }
  const in6_addr& v6 = reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
  return IN6_IS_ADDR_LOOPBACK(&v6) || (IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == 127);
}

void SendAndForget(uv_stream_t* stream, std::string_view text) {
  const uv_buf_t buffer = BufferOf(text);
  (void)uv_try_write(stream, &buffer, 1);
}

}  // namespace

// On every configured address; false (logged) if one of them cannot be had.
bool Shard::BindPort(int64_t port, Way way) {
  std::string error;
  const bool bound = Listener::Bind(
      &loop_, settings_->bind,
      {.number = static_cast<int>(port), .first = index_ == 0, .mark = settings_->socket_mark_id},
      [this, way](Handle<uv_stream_t> stream) { Accept(std::move(stream), way); }, listeners_,
      error);
  if (!bound) logging::Error("cannot listen on {}", error);
  return bound;
}

bool Shard::BindClients() {
  if (settings_->port != 0 && !BindPort(settings_->port, Way::kPlain)) return false;
  if (settings_->tls_port != 0 && !BindPort(settings_->tls_port, Way::kTls)) return false;
  if (settings_->sentinel_port != 0 && !BindPort(settings_->sentinel_port, Way::kSentinel))
    return false;
  if (index_ != 0 || settings_->unixsocket.empty()) return true;
  std::string error;
  auto listener = Listener::BindPath(
      &loop_, settings_->unixsocket, static_cast<int>(settings_->unixsocketperm),
      [this](Handle<uv_stream_t> stream) { Accept(std::move(stream), Way::kUnix); }, error);
  if (!listener) {
    logging::Error("cannot listen on {}: {}", settings_->unixsocket, error);
    return false;
  }
  listeners_.push_back(std::move(listener));
  return true;
}

bool Shard::ListenForClients() {
  std::string error;
  for (const auto& listener : listeners_) {
    if (listener->Listen(static_cast<int>(settings_->tcp_backlog), error)) continue;
    logging::Error("cannot listen for clients: {}", error);
    return false;
  }
  return true;
}

std::string Shard::AddressOf(const uv_stream_t* tcp) {
  sockaddr_storage address{};
  int size = sizeof address;
  const int result = uv_tcp_getpeername(reinterpret_cast<const uv_tcp_t*>(tcp),
                                        reinterpret_cast<sockaddr*>(&address), &size);
  return result == 0 ? AddressText(address) : std::string();
}

bool Shard::IsFromHere(const uv_stream_t* tcp) {
  sockaddr_storage address{};
  int size = sizeof address;
  return uv_tcp_getpeername(reinterpret_cast<const uv_tcp_t*>(tcp),
                            reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
         IsLoopback(address);
}

// protected-mode: without a password only clients on this machine are let in, as in Redis.
bool Shard::IsProtectedFrom(uv_stream_t* stream) const {
  if (!settings_->protected_mode || NeedsPassword(*users_->all())) return false;
  return !IsFromHere(stream);
}

void Shard::Accept(Handle<uv_stream_t> stream, Way way) {
  stats_.connections_received.Add();
  const bool unix_socket = way == Way::kUnix;
  const bool encrypted = way == Way::kTls || (way == Way::kSentinel && settings_->sentinel_tls);
  // Who has not shaken hands yet cannot be told in TLS why not.
  const auto refuse = [&](std::string_view why) {
    stats_.connections_rejected.Add();
    if (!encrypted) SendAndForget(stream.get(), why);
  };
  if (!unix_socket && IsProtectedFrom(stream.get())) {
    return refuse(
        "-DENIED The server runs in protected mode: no password is set, so only clients on "
        "this machine are accepted. Set requirepass, or 'protected-mode no' to let in "
        "everyone who can reach it.\r\n");
  }
  if (!node_.AdmitClient()) return refuse("-ERR max number of clients reached\r\n");
  uv_stream_t* raw = stream.get();
  Connection& connection =
      AddConnection(std::move(stream), encrypted ? tls_->AcceptClient() : nullptr);
  if (way == Way::kSentinel) connection.RestrictToSentinel();
  connection.unix_socket = unix_socket;
  if (unix_socket) {
    connection.address = connection.local_address = settings_->unixsocket + ":0";
  } else {
    auto* tcp = reinterpret_cast<uv_tcp_t*>(raw);
    uv_tcp_nodelay(tcp, 1);
    if (settings_->tcp_keepalive > 0) {
      (void)KeepAlive(connection.file_descriptor, static_cast<int>(settings_->tcp_keepalive));
    }
    sockaddr_storage address{};
    int size = sizeof address;
    if (uv_tcp_getpeername(tcp, reinterpret_cast<sockaddr*>(&address), &size) == 0) {
      connection.address = AddressText(address);
    }
    size = sizeof address;
    if (uv_tcp_getsockname(tcp, reinterpret_cast<sockaddr*>(&address), &size) == 0) {
      connection.local_address = AddressText(address);
    }
  }
  if (!connection.Start()) connection.Close();
}

bool Shard::AcceptLocal(Handle<uv_stream_t> stream, const std::string& address) {
  stats_.connections_received.Add();
  if (!node_.AdmitClient()) {
    stats_.connections_rejected.Add();
    return false;
  }
  Connection& connection = AddConnection(std::move(stream), /*session=*/nullptr);
  connection.unix_socket = true;
  connection.address = connection.local_address = address;
  connection.name = "http";
  connection.forwards = true;
  if (connection.Start()) return true;
  connection.Close();
  return false;
}

// A client that was admitted.
Connection& Shard::AddConnection(Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session) {
  uv_stream_t* raw = stream.get();
  Connection& connection = connections_.Add([&](uint64_t number) {
    return std::make_unique<Connection>(*this, std::move(stream), std::move(session), number);
  });
  connection.id = node_.NextClientId();
  connection.place = {static_cast<uint32_t>(index_), connection.number()};
  node_.client_places().Add(connection.id, connection.place);
  connection.created_ms = connection.last_active_ms = time_.wall_ms;
  int fd = -1;
  uv_fileno(reinterpret_cast<uv_handle_t*>(raw), &fd);
  connection.file_descriptor = fd;
  stats_.connections.Set(stats_.connections.get() + 1);
  return connection;
}

Connection* Shard::FindConnection(uint64_t number) { return connections_.Find(number); }

void Shard::Remove(Connection& connection) {
  node_.client_places().Remove(connection.id);
  for (const ChannelKind kind :
       {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    for (const std::string& name : connection.subscriptions.of(kind)) {
      node_.subscribers().Remove(kind, name, connection.place);
    }
  }
  Monitor(connection, false);
  if (connection.key_wait) forwarder_.OnClientGone(*connection.key_wait);
  if (connection.tracking && node_.standalone() != nullptr)
    node_.standalone()->OnTrackingClientGone(connection.id);
  connections_.Remove(connection.number());
  stats_.connections.Set(stats_.connections.get() - 1);
  node_.ClientGone();
}

void Shard::WantsFlush(Connection& connection) {
  if (connection.wants_flush_) return;
  connection.wants_flush_ = true;
  to_flush_.push_back(connection.number());
}

void Shard::StopListening() {
  for (const auto& listener : listeners_) listener->AcceptPending();
  listeners_.clear();
}

bool Shard::replies_waiting() const {
  bool waiting = false;
  connections_.ForEach(
      [&](const Connection& connection) { waiting = waiting || connection.owes_replies(); });
  return waiting;
}

bool Shard::LeaveClients(int64_t silent_ms, bool busy) {
  bool left = false;
  connections_.ForEach([&](Connection& connection) {
    connection.Leave(silent_ms, busy);
    left = left || !connection.closed();
  });
  return !left;
}

void Shard::SetSettings(std::shared_ptr<const Settings> settings) {
  settings_ = std::move(settings);
  log_options_.mode = Node::SyncModeOf(*settings_);
  log_writer_.SetMode(log_options_.mode);
  connections_.ForEach([this](Connection& connection) { connection.OnSettings(*settings_); });
  for (const auto& host : hosts_) {
    if (!HasSlots(*host)) continue;
    host->partition().notifier().set_event_classes(EventClasses());
    host->partition().admission().set_replicas_min(settings_->min_replicas_to_write);
  }
  NoteSettings();
  SetLive();
  RefuseWrites();
  ShareMemory();
}

void Shard::NoteSettings() {
  command_watch_.SetSettings(*settings_);
  access_clock_.counts = settings_->maxmemory_policy == MaxmemoryPolicy::kAllkeysLfu ||
                         settings_->maxmemory_policy == MaxmemoryPolicy::kVolatileLfu;
  access_clock_.log_factor = settings_->lfu_log_factor;
  access_clock_.decay_minutes = settings_->lfu_decay_time;
}

// Nobody is to be told unless there is a channel for it.
uint16_t Shard::EventClasses() const {
  const int64_t events = settings_->notify_keyspace_events;
  if ((events & (kNotifyKeyspace | kNotifyKeyevent)) == 0) return 0;
  return static_cast<uint16_t>(events & kNotifyClasses);
}

PartitionHost::Live Shard::LiveNow() const {
  PartitionHost::Live live = Node::LiveOptionsOf(*settings_, partitions());
  live.reads_by_round = live.reads_by_round || !peers_->leases_hold();
  return live;
}

void Shard::SetLive() {
  const PartitionHost::Live live = LiveNow();
  for (const auto& host : hosts_) host->SetLive(live);
}

// --- NodeApi

StandaloneApi* Shard::standalone() { return node_.standalone(); }

void Shard::ConfigGet(std::vector<std::string> patterns, int resp_version,
                      std::function<void(std::string)> answer) {
  node_.OnHome(
      *this,
      [patterns = std::move(patterns), resp_version](Node& node) {
        return node.ConfigGet(patterns, resp_version);
      },
      std::move(answer));
}

void Shard::ConfigSet(std::vector<std::pair<std::string, std::string>> pairs,
                      std::function<void(std::string)> answer) {
  node_.OnHome(
      *this,
      [pairs = std::move(pairs)](Node& node) {
        std::string reply = node.ConfigSet(pairs);
        if (node.standalone() != nullptr && !reply.starts_with('-'))
          node.standalone()->ShareSettings(pairs);
        return reply;
      },
      std::move(answer));
}

void Shard::ConfigRewrite(std::function<void(std::string)> answer) {
  node_.OnHome(
      *this, [](Node& node) { return node.ConfigRewrite(); }, std::move(answer));
}

void Shard::ConfigResetStat() {
  node_.OnHome(
      *this,
      [](Node& node) {
        node.ResetStats();
        return std::string();
      },
      [](const std::string&) {});
}

void Shard::Info(std::vector<std::string> sections, const ClientRoute& client,
                 std::function<void(std::string)> answer) {
  node_.Info(*this, std::move(sections), client, std::move(answer));
}

void Shard::ForEachSession(SessionWork work, std::function<void(std::string)> answer) {
  node_.OnEveryShard(
      *this,
      [work = std::move(work)](Shard& shard) {
        std::string out;
        shard.connections_.ForEach([&](Connection& connection) { work(connection, out); });
        return out;
      },
      std::move(answer));
}

void Shard::CloseSession(Session& session, bool after_reply) {
  auto& connection = static_cast<Connection&>(session);
  if (after_reply) {
    connection.close_after_reply = true;
    connection.shard_.WantsFlush(connection);
  } else {
    connection.Close();
  }
}

uint64_t Shard::input_bytes(const Session& session) const {
  return static_cast<const Connection&>(session).input_bytes();
}

uint64_t Shard::output_bytes(const Session& session) const {
  return static_cast<const Connection&>(session).output_bytes();
}

void Shard::Checkpoint(std::function<void(std::string)> answer) {
  node_.Checkpoint(*this, std::move(answer));
}

bool Shard::checkpoint_running() const { return node_.checkpoint_running(); }

int64_t Shard::last_checkpoint_s() const { return node_.last_checkpoint_s(); }

void Shard::Shutdown(bool save, std::function<void(std::string)> done) {
  if (!save && NodeBusyWith()) EndNow();
  node_.RequestShutdown(*this, save, std::move(done));
}

void Shard::Forget(std::string name, std::function<void(std::string error)> answer) {
  node_.OnHome(
      *this, [name = std::move(name)](Node& node) { return node.Forget(name); }, std::move(answer));
}

void Shard::Drain(std::string name, std::function<void(std::string error)> answer) {
  node_.Drain(*this, name, std::move(answer));
}

void Shard::Undrain(std::string name, std::function<void(std::string error)> answer) {
  node_.OnHome(
      *this, [name = std::move(name)](Node& node) { return node.Undrain(name); },
      std::move(answer));
}

void Shard::RebalanceStatus(std::function<void(std::string text)> answer) {
  node_.OnHome(
      *this, [](Node& node) { return node.RebalanceText(); }, std::move(answer));
}

void Shard::ChangeDocuments(DocumentEdit edit, std::function<void(std::string error)> answer) {
  node_.ChangeDocuments(*this, std::move(edit), std::move(answer));
}

void Shard::PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) {
  auto peers = std::make_shared<std::vector<PeerStatus>>();
  node_.OnHome(
      *this,
      [peers](Node& node) {
        *peers = node.PeerHealth();
        return std::string();
      },
      [peers, answer = std::move(answer)](const std::string&) { answer(std::move(*peers)); });
}

NodeApi::RegistryStatus Shard::registry_status() const { return node_.registry_status(); }

}  // namespace server
