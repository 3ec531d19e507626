// Accepts on one address for one shard: every shard listens on the same port, and the kernel
// spreads the connections (SO_REUSEPORT).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "server/platform/io/event_loop.h"
#include "server/platform/io/stream.h"
#include "server/platform/io/timer.h"

namespace server {

class Listener {
 public:
  using OnAccept = std::function<void(Stream stream)>;

  struct Port {
    int number = 0;
    bool first = true;  // The process's first socket to bind and listen. Later ones share its port.
    int64_t mark = 0;   // socket-mark-id
  };

  // Binds the port on each host. Hosts have the syntax of the setting `bind`: a leading '-' marks
  // an address that may be missing. Connections are refused until Listen. On failure, returns false
  // and puts the address and the reason in `error`.
  static bool Bind(EventLoop& loop, const std::vector<std::string>& hosts, const Port& port,
                   const OnAccept& on_accept, std::vector<std::unique_ptr<Listener>>& listeners,
                   std::string& error);
  // The numeric addresses of `hosts`, among which "0.0.0.0" and "::" stand for all of their family.
  static std::vector<std::string> AddressesOf(const std::vector<std::string>& hosts);
  // Binds a Unix socket, whose file the destructor removes. Returns null on failure, for example if
  // another process listens there. `permissions` 0 leaves the mode to the umask. Another process
  // may still take the path before Listen, which then fails.
  static std::unique_ptr<Listener> BindPath(EventLoop& loop, const std::string& path,
                                            int permissions, OnAccept on_accept,
                                            std::string& error);
  bool Listen(int backlog, std::string& error);
  // Whether the port's first socket gets all new connections. Call it on each of its sockets after
  // Listen, because the kernel refuses it until a second one listens.
  void PreferFirst(bool prefers_first);
  // New connections begin with a small receive buffer, which Socket::LimitUnread or the kernel
  // enlarges. A window cannot be taken back once the handshake has offered it.
  void OfferSmallWindows();
  // Accepts the connections in the backlog, without the event loop.
  void AcceptPending();
  // Takes no new clients from the first call on, and returns whether the listener is closed. It
  // stays open briefly for handshakes that have begun: after a reset, a client would not know the
  // outcome of its command.
  //
  // Each shard closes its own listener. While only some listeners of a port refuse clients, the
  // kernel drops a part of the SYNs, and those clients repeat theirs after a second.
  bool Close();
  ~Listener();

 private:
  Listener(EventLoop& loop, OnAccept on_accept);
  void RefuseNewConnections();
  void AcceptAnnounced();
  static void OnConnection(uv_stream_t* server, int status);

  class SocketFile;
  Stream server_;                     // Null once closed.
  std::unique_ptr<SocketFile> file_;  // Null for TCP.
  SetupQueue& setups_;
  OnAccept on_accept_;
  bool announced_ = false;  // libuv holds a connection, and leaves the others in the backlog.
  bool listening_ = false;
  bool prefers_first_ = false;
  bool offers_small_windows_ = false;
  bool closing_ = false;
  Timer close_timer_;
  base::Lifetime lifetime_;
};

}  // namespace server
