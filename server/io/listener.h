// Accepts on one address for one shard: every shard listens on the same port, and the kernel
// spreads the connections (SO_REUSEPORT).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/io/handle.h"

namespace server {

class Listener {
 public:
  using OnAccept = std::function<void(Handle<uv_stream_t> stream)>;

  struct Port {
    int number = 0;
    bool first = true;  // Of this process there: the first to Bind and to Listen. More share it.
    int64_t mark = 0;   // socket-mark-id
  };

  // Takes a port on each of these hosts, which are written as the setting `bind` has them: one with
  // a '-' before it may be missing on this machine. Until Listen who connects is refused. False
  // when one of them cannot be had; `error` says which and why.
  static bool Bind(uv_loop_t* loop, const std::vector<std::string>& hosts, const Port& port,
                   const OnAccept& on_accept, std::vector<std::unique_ptr<Listener>>& listeners,
                   std::string& error);
  // The same of a unix socket; null when it cannot be had, as when a process listens there. Its
  // file is removed at the end. `permissions` 0 leaves what the umask gives. Until Listen another
  // process may still take the path, and then Listen fails.
  static std::unique_ptr<Listener> BindPath(uv_loop_t* loop, const std::string& path,
                                            int permissions, OnAccept on_accept,
                                            std::string& error);
  bool Listen(int backlog, std::string& error);
  // Takes in who has connected already: what is closed with its listener meets a reset, after which
  // no client knows what became of its command.
  void AcceptPending();
  // For a TCP listener that is about to close. Handshakes that have begun still complete. A later
  // client is refused when it repeats its SYN, so it knows that it has sent nothing.
  void IgnoreNewConnections();
  ~Listener();

 private:
  explicit Listener(OnAccept on_accept);
  static void OnConnection(uv_stream_t* server, int status);

  class SocketFile;
  Handle<uv_stream_t> server_;
  std::unique_ptr<SocketFile> file_;  // Of a unix socket.
  OnAccept on_accept_;
};

}  // namespace server
