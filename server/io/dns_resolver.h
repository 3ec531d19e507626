// discovery::Resolver implemented with c-ares on one shard's loop, so that an unresponsive DNS
// server blocks no thread. Reads /etc/hosts and /etc/resolv.conf (servers, search domains, ndots).
// Queries use EDNS and are repeated over TCP if the answer is truncated.
//
// On the loop's thread only, and gone before the loop is closed.
#pragma once

#include <uv.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "discovery/resolver.h"
#include "server/io/handle.h"

struct ares_addrinfo;
struct ares_channeldata;

namespace server {

class DnsResolver final : public discovery::Resolver {
 public:
  struct Options {
    std::vector<std::string> servers = {};         // "address:port"; empty: those of the system.
    std::vector<std::string> domains = {};         // To search; empty: those of the system.
    std::string system_file = "/etc/resolv.conf";  // Where the system's stand.
    int timeout_ms = 500;         // Of the first try at a server; doubled for the next.
    int tries = 2;                // At each server.
    uint64_t patience_ms = 5000;  // For an answer, whatever goes on beneath.
  };

  // Different names in flight; what is asked beyond fails at once.
  static constexpr size_t kQuestionsMax = 256;

  DnsResolver(uv_loop_t* loop, Options options);
  ~DnsResolver() override;

  void AskSrv(const std::string& name,
              std::function<void(const discovery::SrvAnswer&)> done) override;
  void AskAddresses(const std::string& name,
                    std::function<void(const discovery::AddressAnswer&)> done) override;

 private:
  // One name that c-ares looks up, for all who have asked meanwhile. Those who are not told in time
  // are told so; c-ares goes on, since a single question of its cannot be taken back.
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
  struct Ticket;  // What c-ares gives back with a reply.

  template <typename Answer>
  bool Join(Questions<Answer>& questions, const std::string& name,
            std::function<void(const Answer&)> done);
  template <typename Answer>
  static void Tell(Questions<Answer>& questions, const std::string& name, const Answer& answer);
  template <typename Answer>
  static bool Fail(Questions<Answer>& questions, const std::string& why, uint64_t now_ms);

  bool Open(std::string& why);
  bool SystemChanged();
  void OnSocket(int fd, bool readable, bool writable);
  static void OnSrvReply(void* ticket, int status, int timeouts, unsigned char* bytes, int size);
  static void OnAddressReply(void* ticket, int status, int timeouts, ares_addrinfo* found);
  void OnTimer();
  void StartAnew();
  size_t in_flight() const { return srv_.size() + addresses_.size(); }

  uv_loop_t* const loop_;
  const Options options_;
  ares_channeldata* channel_ = nullptr;  // Made for the first question.
  int64_t system_version_ = 0;           // Of system_file, when channel_ was made.
  std::map<int, Handle<uv_poll_t>> polls_;
  Handle<uv_timer_t> timer_;
  Questions<discovery::SrvAnswer> srv_;
  Questions<discovery::AddressAnswer> addresses_;
};

}  // namespace server
