#include "discovery/dns_strategy.h"

#include <algorithm>
#include <utility>

#include "discovery/static_seeds.h"

namespace discovery {
namespace {

constexpr std::string_view kPrefix = "_bus._tcp.";
constexpr size_t kNamedMax = 8;  // In one notice.
constexpr size_t kNoticesMax = 16;

std::string ListOf(const std::vector<Endpoint>& endpoints) {
  std::string list;
  for (size_t i = 0; i < endpoints.size() && i < kNamedMax; ++i) {
    list += (i == 0 ? "" : " ") + ToString(endpoints[i]);
  }
  return endpoints.size() > kNamedMax ? list + " ..." : list;
}

}  // namespace

DnsStrategy::DnsStrategy(Options options, Resolver& resolver)
    : options_(std::move(options)),
      srv_name_(std::string(kPrefix) + options_.service),
      resolver_(resolver),
      random_(options_.seed) {}

template <typename Done>
auto DnsStrategy::ForThisQuery(Done done) {
  return [this, done, alive = lifetime_.token(), query = query_](const auto& answer) {
    if (alive && query == query_) (this->*done)(answer);
  };
}

void DnsStrategy::Tick(uint64_t now_ms, bool hurry) {
  now_ms_ = now_ms;
  if (asking_) {
    if (now_ms - asked_ms_ >= options_.timeout_ms) Fail("no answer");
    return;
  }
  const uint64_t wait_ms = hurry ? std::min(wait_ms_, options_.hurry_ms) : wait_ms_;
  if (query_ == 0 || now_ms - asked_ms_ >= wait_ms) Ask();
}

void DnsStrategy::Ask() {
  asking_ = true;
  asked_ms_ = now_ms_;
  resolver_.AskSrv(srv_name_, ForThisQuery(&DnsStrategy::OnSrv));
}

void DnsStrategy::OnSrv(const SrvAnswer& answer) {
  std::vector<Endpoint> named;
  for (const SrvRecord& record : answer.records) {
    if (record.target.empty() || record.port == 0) continue;
    named.push_back({record.target + ".", record.port});  // Absolute, to skip the search domains.
  }
  if (answer.outcome == Lookup::kFound && !named.empty()) {
    if (!srv_works_) known_.clear();  // Drop the fallback addresses.
    srv_works_ = true;
    return Merge(named, answer.ttl_s);
  }
  if (srv_works_) return Fail(answer.why);
  // Fall back after a failure too. Without SRV records, the lookup may end at a search domain that
  // no server answers for.
  srv_failure_ = answer.outcome == Lookup::kFailed ? answer.why : "";
  resolver_.AskAddresses(options_.service, ForThisQuery(&DnsStrategy::OnAddresses));
}

void DnsStrategy::OnAddresses(const AddressAnswer& answer) {
  std::vector<Endpoint> named;
  for (const std::string& address : answer.records) {
    named.push_back({address, options_.fallback_port});
  }
  if (answer.outcome == Lookup::kFound && !named.empty()) return Merge(named, answer.ttl_s);
  if (!srv_failure_.empty()) return Fail(srv_failure_);
  if (answer.outcome == Lookup::kFailed || !endpoints_.empty()) return Fail(answer.why);
  // This is normal at the first start, when the service has no endpoints yet.
  if (!reported_no_peers_) {
    Tell(/*warning=*/false, srv_name_ + ": no peers yet (" + answer.why + "); asking on");
  }
  reported_no_peers_ = true;
  WaitAfterBad();
}

void DnsStrategy::Merge(const std::vector<Endpoint>& named, uint32_t ttl_s) {
  const size_t before = additions_;
  for (const Endpoint& endpoint : named) Keep(endpoint);
  std::erase_if(known_, [this](const Known& known) {
    return now_ms_ - known.named_ms >= options_.forget_ms;
  });
  endpoints_.clear();
  for (const Known& known : known_) endpoints_.push_back(known.endpoint);
  if (additions_ != before) {
    Tell(/*warning=*/false, options_.service + ": " + std::to_string(endpoints_.size()) +
                                " nodes are known: " + ListOf(endpoints_));
  } else if (failing_) {
    Tell(/*warning=*/false, options_.service + ": found again");
  }
  failing_ = false;
  WaitAfterGood(ttl_s);
}

void DnsStrategy::Keep(const Endpoint& endpoint) {
  const auto same = std::find_if(known_.begin(), known_.end(),
                                 [&](const Known& known) { return known.endpoint == endpoint; });
  if (same != known_.end()) {
    same->named_ms = now_ms_;
    return;
  }
  if (known_.size() >= kEndpointsMax) {
    // Evict the endpoint that has been absent longest.
    const auto oldest =
        std::min_element(known_.begin(), known_.end(),
                         [](const Known& a, const Known& b) { return a.named_ms < b.named_ms; });
    if (oldest->named_ms == now_ms_) return;
    known_.erase(oldest);
  }
  known_.push_back({endpoint, now_ms_});
  ++additions_;
}

void DnsStrategy::Fail(const std::string& why) {
  if (!failing_) {
    Tell(/*warning=*/true, srv_name_ + ": " + why + "; going on with the " +
                               std::to_string(endpoints_.size()) + " nodes known from before");
  }
  failing_ = true;
  WaitAfterBad();
}

void DnsStrategy::WaitAfterGood(uint32_t ttl_s) {
  retry_ms_ = 0;
  WaitFor(std::clamp(uint64_t{ttl_s} * 1000, options_.floor_ms, options_.ceiling_ms));
}

void DnsStrategy::WaitAfterBad() {
  retry_ms_ = retry_ms_ == 0 ? options_.retry_first_ms : std::min(retry_ms_ * 2, options_.floor_ms);
  WaitFor(retry_ms_);
}

// Adds up to 10% jitter, so that nodes started together drift apart.
void DnsStrategy::WaitFor(uint64_t ms) {
  asking_ = false;
  ++query_;  // Invalidates late answers.
  wait_ms_ = ms + std::uniform_int_distribution<uint64_t>(0, ms / 10)(random_);
}

void DnsStrategy::Tell(bool warning, std::string text) {
  if (notices_.size() < kNoticesMax) notices_.push_back({warning, std::move(text)});
}

std::optional<Notice> DnsStrategy::TakeNotice() {
  if (notices_.empty()) return std::nullopt;
  Notice first = std::move(notices_.front());
  notices_.erase(notices_.begin());
  return first;
}

bool ListsOnlyOtherPods(const std::vector<Endpoint>& endpoints, std::string_view hostname) {
  const size_t dot = hostname.find('.');
  if (dot == std::string_view::npos) return false;
  bool lists_others = false;
  for (const Endpoint& endpoint : endpoints) {
    if (endpoint.host.starts_with(hostname)) return false;
    lists_others = lists_others || endpoint.host.find(hostname.substr(dot)) != std::string::npos;
  }
  return lists_others;
}

}  // namespace discovery
