// discovery::Resolver implemented with c-ares on one shard's loop, so that an unresponsive DNS
// server blocks no thread. Reads /etc/hosts and /etc/resolv.conf (servers, search domains, ndots).
// Queries use EDNS and are repeated over TCP if the answer is truncated.
//
// Use it only on the loop's thread, and destroy it before the loop.
#pragma once

#include <uv.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "discovery/resolver.h"
#include "server/platform/io/event_loop.h"
#include "server/platform/io/handle.h"

struct ares_addrinfo;
struct ares_channeldata;

namespace server {

class DnsResolver final : public discovery::Resolver {
 public:
  struct Options {
    std::vector<std::string> servers = {};         // "address:port"; empty: the system's.
    std::vector<std::string> domains = {};         // Search domains; empty: the system's.
    std::string system_file = "/etc/resolv.conf";  // Lists the system's servers and domains.
    int timeout_ms = 500;                          // For the first try at a server; then doubled.
    int tries = 2;                                 // Per server.
    uint64_t total_timeout_ms = 5000;              // Covers all tries and servers.
  };

  // Limits the distinct names in flight. Further lookups fail at once.
  static constexpr size_t kQuestionsMax = 256;

  DnsResolver(EventLoop& loop, Options options);
  ~DnsResolver() override;

  void AskSrv(const std::string& name,
              std::function<void(const discovery::SrvAnswer&)> done) override;
  void AskAddresses(const std::string& name,
                    std::function<void(const discovery::AddressAnswer&)> done) override;

 private:
  // One c-ares lookup, shared by all callers that ask for the name meanwhile. A caller fails at its
  // deadline. The lookup continues, because c-ares cannot cancel a single query.
  template <typename Answer>
  struct Question {
    struct Waiter {
      uint64_t deadline_ms;
      std::function<void(const Answer&)> done;
    };
    std::vector<Waiter> waiters;
  };
  template <typename Answer>
  using Questions = std::map<std::string, Question<Answer>>;
  struct Context;  // The context of a c-ares callback.

  template <typename Answer>
  bool Join(Questions<Answer>& questions, const std::string& name,
            std::function<void(const Answer&)> done);
  template <typename Answer>
  static void Complete(Questions<Answer>& questions, const std::string& name, const Answer& answer);
  template <typename Answer>
  static bool Fail(Questions<Answer>& questions, const std::string& why, uint64_t now_ms);

  bool Open(std::string& why);
  bool SystemChanged();
  void OnSocket(int fd, bool readable, bool writable);
  static void OnSrvReply(void* context, int status, int timeouts, unsigned char* bytes, int size);
  static void OnAddressReply(void* context, int status, int timeouts, ares_addrinfo* found);
  void OnTimer();
  void ResetChannel();
  size_t in_flight() const { return srv_.size() + addresses_.size(); }

  uv_loop_t* const loop_;
  const Options options_;
  ares_channeldata* channel_ = nullptr;  // Created for the first question.
  int64_t system_version_ = 0;           // The mtime of system_file when channel_ was created.
  std::map<int, Handle<uv_poll_t>> polls_;
  Handle<uv_timer_t> timer_;
  Questions<discovery::SrvAnswer> srv_;
  Questions<discovery::AddressAnswer> addresses_;
};

}  // namespace server
