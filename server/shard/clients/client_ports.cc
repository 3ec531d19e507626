#include "server/shard/clients/client_ports.h"

#include <utility>

#include "server/api/replica_set.h"
#include "server/platform/io/keep_alive.h"
#include "server/platform/logging/logging.h"

namespace server {

bool ClientPorts::Bind() {
  const Settings& settings = loop_.settings();
  if (!BindPort(settings.port, {}) || !BindPort(settings.tls_port, {.encrypted = true}) ||
      !BindPort(settings.master_port, {.master_port = true}) ||
      !BindPort(settings.tls_master_port, {.encrypted = true, .master_port = true}) ||
      !BindPort(settings.redis_cluster_port,
                {.encrypted = settings.redis_cluster_tls, .redis_cluster = true}) ||
      !BindPort(
          settings.redis_cluster_replica_port,
          {.encrypted = settings.redis_cluster_tls, .redis_cluster = true, .replica_port = true}) ||
      !BindPort(settings.sentinel_port, {.encrypted = settings.sentinel_tls, .sentinel = true}))
    return false;
  if (loop_.index() != 0 || settings.unixsocket.empty()) return true;

  const std::string address = settings.unixsocket + ":0";
  const ClientOrigin origin{.address = address, .local_address = address, .unix_socket = true};
  std::string error;
  auto listener = Listener::BindPath(
      loop_.events(), settings.unixsocket, static_cast<int>(settings.unixsocketperm),
      [this, origin](Stream stream) { Accept(std::move(stream), origin, /*is_local=*/true); },
      error);
  if (!listener) {
    logging::Error("cannot listen on {}: {}", settings.unixsocket, error);
    return false;
  }
  listeners_.push_back(std::move(listener));
  return true;
}

// Port 0 is switched off.
bool ClientPorts::BindPort(int64_t port, const ClientOrigin& origin) {
  if (port == 0) return true;
  const Settings& settings = loop_.settings();
  std::string error;
  const auto accept = [this, origin](Stream stream, ProxyGate::Client client) {
    ClientOrigin own = origin;
    own.address = std::move(client.address);
    Accept(std::move(stream), std::move(own), client.is_local);
  };
  const bool bound = Listener::Bind(
      loop_.events(), settings.bind,
      {.number = static_cast<int>(port),
       .first = loop_.index() == 0,
       .mark = settings.socket_mark_id},
      [this, accept](Stream stream) {
        proxies_.Pass(std::move(stream), loop_.settings().proxy_protocol_from, accept);
      },
      listeners_, error);
  if (!bound) logging::Error("cannot listen on {}", error);
  return bound;
}

bool ClientPorts::Listen() {
  LimitWindows();
  std::string error;
  for (const auto& listener : listeners_) {
    if (listener->Listen(static_cast<int>(loop_.settings().tcp_backlog), error)) continue;
    logging::Error("cannot listen for clients: {}", error);
    return false;
  }
  Steer();
  return true;
}

// See Clients::LimitSockets. A crowd connects before the shard has counted it.
void ClientPorts::LimitWindows() {
  if (loop_.settings().process_bytes_max() == 0) return;
  for (const auto& listener : listeners_) listener->OfferSmallWindows();
}

void ClientPorts::Steer() {
  if (loop_.state().shards == 1) return;
  // A command that crosses threads costs two wake-ups. While most commands are for the home shard,
  // it therefore gets all new connections. Existing connections stay where they are.
  for (const auto& listener : listeners_) listener->PreferFirst(loop_.state().ServesOnHomeShard());
}

void ClientPorts::AcceptPending() {
  for (const auto& listener : listeners_) listener->AcceptPending();
  proxies_.Poll();
}

bool ClientPorts::Close() {
  std::erase_if(listeners_, [](const auto& listener) { return listener->Close(); });
  proxies_.Poll();
  if (listeners_.empty()) proxies_.Clear();
  return listeners_.empty();
}

std::optional<uint64_t> ClientPorts::AcceptLocal(std::shared_ptr<LocalStream> stream,
                                                 const std::string& address) {
  loop_.UpdateTime();
  loop_.stats().connections_received.Add();
  if (!loop_.shared().clients.Admit()) {
    loop_.stats().connections_rejected.Add();
    return std::nullopt;
  }
  return clients_.Add(
      std::move(stream),
      {.address = address, .local_address = address, .unix_socket = true, .http = true});
}

bool ClientPorts::Reassign(uint64_t connection, const std::string& address) {
  ClientSession* session = clients_.Find(connection);
  if (session != nullptr) session->origin.address = address;
  return session != nullptr;
}

void ClientPorts::Accept(Stream stream, ClientOrigin origin, bool is_local) {
  loop_.UpdateTime();
  loop_.stats().connections_received.Add();
  LimitWindows();  // The limit may be new.
  if (origin.sentinel && !ServesAsSentinel()) {
    loop_.stats().connections_rejected.Add();
    return;
  }
  if (const std::string_view refusal = Admit(is_local); !refusal.empty()) {
    loop_.stats().connections_rejected.Add();
    // A TLS client cannot be told before the handshake.
    if (!origin.encrypted) SendAndForget(stream, refusal);
    return;
  }
  if (!origin.unix_socket) {
    SetNoDelay(stream);
    const auto keepalive_s = static_cast<int>(loop_.settings().tcp_keepalive);
    if (keepalive_s > 0) (void)KeepAlive(FileDescriptorOf(stream), keepalive_s);
    origin.local_address = LocalAddressOf(stream);
  }
  clients_.Add(std::move(stream), std::move(origin));
}

// Lettuce and Redisson ask only the first Sentinel that completes their handshake. A node that has
// no master to name, and cannot elect one, must therefore fail it. An error reply would stop
// others.
bool ClientPorts::ServesAsSentinel() const {
  const ReplicaSet set = ReplicaSetOf(*loop_.state().topology, loop_.settings(), {});
  return set.can_name_master() || set.has_quorum();
}

// Returns the reply for a refused client, or nothing.
std::string_view ClientPorts::Admit(bool is_local) {
  const bool is_protected = loop_.settings().protected_mode && !NeedsPassword(*loop_.state().users);
  if (is_protected && !is_local) {
    return "-DENIED The server runs in protected mode: no password is set, so only clients on "
           "this machine are accepted. Set requirepass, or 'protected-mode no' to let in "
           "everyone who can reach it.\r\n";
  }
  return loop_.shared().clients.Admit() ? "" : "-ERR max number of clients reached\r\n";
}

}  // namespace server
