// Finds out who is behind a new TCP connection. If it comes from a trusted proxy, it waits here for
// its ProxyHeader. The header is optional, so that tools on a proxy's machine can connect too.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <span>
#include <string>

#include "server/platform/config/network.h"
#include "server/platform/io/stream.h"
#include "server/platform/io/timer.h"

namespace server {

class ProxyGate {
 public:
  struct Client {
    std::string address;    // "ip:port"
    bool is_local = false;  // Both it and any proxy are on this machine.
  };
  using OnKnown = std::function<void(Stream stream, Client client)>;

  explicit ProxyGate(EventLoop& loop) : timer_(loop, [this] { Poll(); }) {}

  // `done` may run at once. It never runs for a connection with a malformed header, which is
  // closed.
  void Pass(Stream stream, std::span<const Network> proxies, OnKnown done);
  void Poll();   // Looks at the waiting connections, without the event loop.
  void Clear();  // Closes them.

 private:
  struct Waiting {
    ProxyGate& gate;
    Stream stream;
    OnKnown done;
    uint64_t deadline_ms;
    std::list<Waiting>::iterator place = {};
  };

  void Examine(Waiting& waiting, bool is_overdue);

  std::list<Waiting> waiting_;  // The oldest first.
  Timer timer_;
};

}  // namespace server
