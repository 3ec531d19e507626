// Resolves a host and opens a TCP connection to it, one attempt at a time. The caller decides when
// an attempt has timed out.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/lifetime.h"
#include "discovery/resolver.h"
#include "server/platform/io/event_loop.h"
#include "server/platform/io/stream.h"

namespace server {

class Dialler {
 public:
  struct Target {
    std::string host;  // A name is resolved again for every attempt.
    uint16_t port = 0;
    // The local address. As in Redis, it is ignored if it cannot be used for this target.
    std::string source = {};
    uint64_t attempt = 0;  // Selects among the addresses of a name, round-robin.
  };
  enum class Outcome {
    kConnected,
    kUnknownHost,
    kNotStarted,  // The system rejected the attempt at once, for example without a route.
    kRefused,     // The port is closed.
    kFailed,
  };
  // The stream is null unless the outcome is kConnected.
  using Done = std::function<void(Outcome outcome, Stream stream)>;

  Dialler(EventLoop& loop, discovery::Resolver& resolver) : loop_(loop), resolver_(resolver) {}
  Dialler(const Dialler&) = delete;
  Dialler& operator=(const Dialler&) = delete;

  // Calls `done` once, possibly before returning. `done` may destroy the dialler.
  void Dial(Target target, Done done);
  // Ends the attempt without calling `done`. So do the destructor and another Dial.
  void Cancel() { attempt_.reset(); }

  bool busy() const { return attempt_ != nullptr; }
  bool connecting() const { return busy() && attempt_->stream != nullptr; }  // The lookup is over.
  const std::string& address() const { return address_; }  // The last one dialled.

 private:
  struct Attempt {
    Target target;
    Done done;
    Stream stream;
    base::Lifetime lifetime;  // Its end cancels the callbacks.
  };
  struct Request;

  void Connect(const std::string& host);
  void Finish(Outcome outcome);

  EventLoop& loop_;
  discovery::Resolver& resolver_;
  std::unique_ptr<Attempt> attempt_;
  std::string address_;
};

}  // namespace server
