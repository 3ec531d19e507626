// Finds peers through the SRV records of a headless service, `_bus._tcp.<service>`, and refreshes
// them by their TTL. Without SRV records, it uses the service's addresses with this node's own
// port.
//
// An answer that names fewer nodes than the previous one may be stale, partial or wrong. An omitted
// node is therefore still dialled until good answers have omitted it for `forget_ms`. Empty answers
// and failed lookups change nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "discovery/resolver.h"
#include "discovery/strategy.h"

namespace discovery {

class DnsStrategy final : public Strategy {
 public:
  struct Options {
    std::string service;         // Without the `_bus._tcp.` prefix.
    uint16_t fallback_port = 0;  // For addresses, which come without a port.
    uint64_t seed = 0;           // For jitter, so that nodes do not query in step.

    uint64_t floor_ms = 5'000;  // Minimum query interval, whatever the TTL.
    uint64_t hurry_ms = 500;    // The interval while the node looks for its cluster.
    uint64_t ceiling_ms = 60'000;
    uint64_t retry_first_ms = 250;  // After a failure; doubled up to `floor_ms`.
    uint64_t timeout_ms = 30'000;   // In case the resolver never calls back.
    uint64_t forget_ms = 600'000;
  };

  // No cluster has more nodes than this.
  static constexpr size_t kEndpointsMax = 1024;

  DnsStrategy(Options options, Resolver& resolver);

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
  // Wraps `done`, so that it is skipped after this object is destroyed or the query has ended.
  template <typename Done>
  auto ForThisQuery(Done done);

  const Options options_;
  const std::string srv_name_;
  Resolver& resolver_;
  std::mt19937_64 random_;

  struct Known {
    Endpoint endpoint;
    uint64_t named_ms = 0;  // When a good answer last included it.
  };
  std::vector<Known> known_;
  std::vector<Endpoint> endpoints_;  // Mirrors known_.
  size_t additions_ = 0;             // Total insertions into known_.
  bool srv_works_ = false;           // SRV records were seen, so an empty answer is a failure.
  std::string srv_failure_;          // The last SRV lookup's error, or empty.
  bool failing_ = false;             // The state that was last reported.
  bool reported_no_peers_ = false;

  uint64_t now_ms_ = 0;
  uint64_t asked_ms_ = 0;
  uint64_t wait_ms_ = 0;   // From asked_ms_ to the next query.
  uint64_t retry_ms_ = 0;  // 0: the last answer was good.
  bool asking_ = false;
  uint64_t query_ = 0;  // The number of finished queries.
  std::vector<Notice> notices_;
  base::Lifetime lifetime_;
};

// Whether DNS lists other pods of the service of `hostname`, but not that pod. The endpoints may be
// qualified further than `hostname` is.
bool ListsOnlyOtherPods(const std::vector<Endpoint>& endpoints, std::string_view hostname);

}  // namespace discovery
