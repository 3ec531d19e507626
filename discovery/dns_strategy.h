// Peers from DNS: the SRV records of a headless service, `_bus._tcp.<service>`, asked again as
// their TTL says. Where there are none, the addresses of the service's name, with this node's own
// port.
//
// An answer that names fewer nodes than the previous one may be stale, partial or wrong. An omitted
// node is therefore still dialled until good answers have omitted it for `forget_ms`. Empty answers
// and failed lookups change nothing.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "discovery/resolver.h"
#include "discovery/strategy.h"

namespace discovery {

class DnsStrategy final : public Strategy {
 public:
  struct Options {
    std::string service;         // Of which `_bus._tcp.` is put in front.
    uint16_t fallback_port = 0;  // For addresses, which come without a port.
    uint64_t seed = 0;           // Of the jitter, so that nodes do not ask all at once.

    uint64_t floor_ms = 5'000;  // Between two questions, whatever the TTL...
    uint64_t hurry_ms = 500;    // ...but for a node that looks for its cluster.
    uint64_t ceiling_ms = 60'000;
    uint64_t retry_first_ms = 250;  // After a failure; doubled up to `floor_ms`.
    uint64_t timeout_ms = 30'000;   // For a resolver that breaks its word and never answers.
    uint64_t forget_ms = 600'000;
  };

  // More endpoints than a cluster can have nodes are not from this world.
  static constexpr size_t kEndpointsMax = 1024;

  DnsStrategy(Options options, Resolver& resolver);
  ~DnsStrategy() override;

  void Tick(uint64_t now_ms, bool hurry) override;
  const std::vector<Endpoint>& endpoints() const override { return endpoints_; }
  bool has_answer() const override { return !endpoints_.empty(); }
  std::optional<Notice> TakeNotice() override;

 private:
  void Ask();
  void OnSrv(const SrvAnswer& answer);
  void OnAddresses(const AddressAnswer& answer);
  void Merge(const std::vector<Endpoint>& named, uint32_t ttl_s);
  void Keep(const Endpoint& endpoint);
  void Fail(const std::string& why);
  void WaitAfterGood(uint32_t ttl_s);
  void WaitAfterBad();
  void WaitFor(uint64_t ms);
  void Tell(bool warning, std::string text);
  // `done`, unless this is gone or has given up that question meanwhile.
  template <typename Done>
  auto ForThisQuery(Done done);

  const Options options_;
  const std::string srv_name_;
  Resolver& resolver_;
  std::mt19937_64 random_;
  std::shared_ptr<bool> alive_;  // False once this is gone: late answers ask it.

  struct Known {
    Endpoint endpoint;
    uint64_t named_ms = 0;  // When a good answer last had it.
  };
  std::vector<Known> known_;
  std::vector<Endpoint> endpoints_;  // Of known_.
  size_t additions_ = 0;             // To known_, ever.
  bool srv_works_ = false;           // It has answered: an answer without any is an accident then.
  std::string srv_failure_;          // Why it did not, the last time; empty: there is none.
  bool failing_ = false;             // As it was told last.
  bool reported_no_peers_ = false;

  uint64_t now_ms_ = 0;
  uint64_t asked_ms_ = 0;
  uint64_t wait_ms_ = 0;   // From asked_ms_ to the next question.
  uint64_t retry_ms_ = 0;  // 0: the last answer was good.
  bool asking_ = false;
  uint64_t query_ = 0;  // How many have ended.
  std::vector<Notice> notices_;
};

}  // namespace discovery
