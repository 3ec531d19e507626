// A shard's listeners for clients, and the checks that a new connection has to pass.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/platform/io/listener.h"
#include "server/platform/io/proxy_gate.h"
#include "server/shard/clients/clients.h"

namespace server {

class ClientPorts {
 public:
  ClientPorts(ShardLoop& loop, Clients& clients) : loop_(loop), clients_(clients) {}

  // Both log the cause if they return false.
  bool Bind();
  bool Listen();
  // Chooses the shards that get new connections. Call it when the topology has changed.
  void Steer();
  // Accepts the connections that the kernel has completed, without the event loop.
  void AcceptPending();
  // Begins to close the ports, and returns whether all are closed. See Listener::Close.
  bool Close();

  // Serves a client on this thread, on behalf of the HTTP client at `address`.
  // Returns its connection, or nullopt if there are too many clients.
  std::optional<uint64_t> AcceptLocal(std::shared_ptr<LocalStream> stream,
                                      const std::string& address);
  // That connection now serves another HTTP client. Returns false if it has been closed.
  bool Reassign(uint64_t connection, const std::string& address);
  Clients& clients() { return clients_; }

 private:
  bool BindPort(int64_t port, const ClientOrigin& origin);
  void LimitWindows();
  void Accept(Stream stream, ClientOrigin origin, bool is_local);
  bool ServesAsSentinel() const;
  std::string_view Admit(bool is_local);

  ShardLoop& loop_;
  Clients& clients_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  ProxyGate proxies_{loop_.events()};
};

}  // namespace server
