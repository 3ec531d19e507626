#include "server/platform/io/dns_resolver.h"

// The successor of ares_search needs c-ares 1.28; Debian 12 has 1.18 and Ubuntu 24.04 has 1.27.
#define CARES_NO_DEPRECATED
#include <ares.h>
#include <netdb.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "discovery/dns_message.h"
#include "server/platform/io/address.h"

namespace server {
namespace {

using discovery::AddressAnswer;
using discovery::Lookup;
using discovery::SrvAnswer;

constexpr int kClassInternet = 1;
constexpr int kTypeSrv = 33;
constexpr int kEdnsBytes = 1232;  // Avoids fragmentation: DNS Flag Day 2020.
constexpr uint64_t kTimerMs = 50;
constexpr size_t kAnswerAddressesMax = 1024;
constexpr char kLate[] = "no answer in time";
constexpr char kChanged[] = "the servers of this machine have changed";

Lookup OutcomeOf(int status) {
  if (status == ARES_ENOTFOUND) return Lookup::kNoSuchName;
  if (status == ARES_ENODATA) return Lookup::kNoRecords;
  return status == ARES_SUCCESS ? Lookup::kFound : Lookup::kFailed;
}

bool IsEnding(int status) { return status == ARES_EDESTRUCTION || status == ARES_ECANCELLED; }

std::string JoinServers(const std::vector<std::string>& words) {
  std::string joined;
  for (const std::string& word : words) joined += (joined.empty() ? "" : ",") + word;
  return joined;
}

AddressAnswer ReadAddresses(const ares_addrinfo& found) {
  AddressAnswer answer{.outcome = Lookup::kFound, .ttl_s = INT32_MAX};
  for (const ares_addrinfo_node* node = found.nodes; node != nullptr; node = node->ai_next) {
    if (answer.records.size() == kAnswerAddressesMax) break;
    answer.ttl_s = std::min(answer.ttl_s, static_cast<uint32_t>(std::max(node->ai_ttl, 0)));
    std::string address = HostText(node->ai_addr);
    const bool known =
        std::find(answer.records.begin(), answer.records.end(), address) != answer.records.end();
    if (!known) answer.records.push_back(std::move(address));
  }
  if (answer.records.empty()) return {.outcome = Lookup::kNoRecords, .why = "no addresses"};
  return answer;
}

}  // namespace

struct DnsResolver::Context {
  DnsResolver& resolver;
  std::string name;
};

DnsResolver::DnsResolver(EventLoop& loop, Options options)
    : loop_(loop.raw()), options_(std::move(options)) {
  ares_library_init(ARES_LIB_INIT_ALL);  // Reference-counted.
  timer_ =
      MakeHandle<uv_timer_t>([this](uv_timer_t* raw) { return uv_timer_init(loop_, raw); }, this);
}

DnsResolver::~DnsResolver() {
  if (channel_ != nullptr) ares_destroy(channel_);
  ares_library_cleanup();
}

void DnsResolver::AskSrv(const std::string& name, std::function<void(const SrvAnswer&)> done) {
  if (!Join(srv_, name, std::move(done))) return;
  ares_search(channel_, name.c_str(), kClassInternet, kTypeSrv, OnSrvReply,
              new Context{*this, name});  // OnSrvReply is called exactly once and frees it.
}

void DnsResolver::AskAddresses(const std::string& name,
                               std::function<void(const AddressAnswer&)> done) {
  if (!Join(addresses_, name, std::move(done))) return;
  // Sorting would open a socket for each address. Callers try them one by one anyway.
  ares_addrinfo_hints hints{};
  hints.ai_flags = ARES_AI_NOSORT;
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  ares_getaddrinfo(channel_, name.c_str(), nullptr, &hints, OnAddressReply,
                   new Context{*this, name});
}

// Returns true if a query must be started, and false if one is in flight or `done` has been called.
template <typename Answer>
bool DnsResolver::Join(Questions<Answer>& questions, const std::string& name,
                       std::function<void(const Answer&)> done) {
  uv_update_time(loop_);
  const uint64_t deadline_ms = uv_now(loop_) + options_.total_timeout_ms;
  const auto known = questions.find(name);
  if (known != questions.end()) {
    known->second.waiters.push_back({deadline_ms, std::move(done)});
    return false;
  }
  Answer failed;
  if (in_flight() >= kQuestionsMax) {
    failed.why = "too many names are being looked up";
    done(failed);
    return false;
  }
  if (!Open(failed.why)) {
    done(failed);
    return false;
  }
  questions[name].waiters.push_back({deadline_ms, std::move(done)});
  if (!uv_is_active(reinterpret_cast<uv_handle_t*>(timer_.get()))) {
    uv_timer_start(
        timer_.get(), [](uv_timer_t* raw) { static_cast<DnsResolver*>(raw->data)->OnTimer(); },
        kTimerMs, kTimerMs);
  }
  return true;
}

// Creates the channel if there is none, with the currently configured servers.
bool DnsResolver::Open(std::string& why) {
  if (channel_ != nullptr) return true;
  ares_options options{};
  int mask = ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_EDNSPSZ |
             ARES_OPT_SOCK_STATE_CB | ARES_OPT_RESOLVCONF;
  options.flags = ARES_FLAG_EDNS;
  options.timeout = options_.timeout_ms;
  options.tries = options_.tries;
  options.ednspsz = kEdnsBytes;
  options.resolvconf_path = const_cast<char*>(options_.system_file.c_str());  // Copied.
  options.sock_state_cb = [](void* resolver, ares_socket_t fd, int readable, int writable) {
    static_cast<DnsResolver*>(resolver)->OnSocket(fd, readable != 0, writable != 0);
  };
  options.sock_state_cb_data = this;
#ifdef ARES_OPT_QUERY_CACHE
  // Since 1.31 c-ares caches answers by default, which hides new pods until the TTL has passed.
  mask |= ARES_OPT_QUERY_CACHE;
  options.qcache_max_ttl = 0;
#endif
  std::vector<char*> domains;  // c-ares copies them.
  for (const std::string& domain : options_.domains) {
    domains.push_back(const_cast<char*>(domain.c_str()));
  }
  if (!domains.empty()) {
    mask |= ARES_OPT_DOMAINS;
    options.domains = domains.data();
    options.ndomains = static_cast<int>(domains.size());
  }
  (void)SystemChanged();
  int status = ares_init_options(&channel_, &options, mask);
  if (status == ARES_SUCCESS && !options_.servers.empty()) {
    status = ares_set_servers_ports_csv(channel_, JoinServers(options_.servers).c_str());
    if (status != ARES_SUCCESS) ares_destroy(channel_);
  }
  if (status == ARES_SUCCESS) return true;
  channel_ = nullptr;
  why = std::string("cannot look up names: ") + ares_strerror(status);
  return false;
}

// Returns whether system_file has changed since the last call. A running machine may get new
// servers.
bool DnsResolver::SystemChanged() {
  struct stat status {};
  const bool there = stat(options_.system_file.c_str(), &status) == 0;
  const int64_t version =
      there ? static_cast<int64_t>(status.st_mtim.tv_sec) * 1'000'000'000 + status.st_mtim.tv_nsec
            : 0;
  return std::exchange(system_version_, version) != version;
}

void DnsResolver::OnSocket(int fd, bool readable, bool writable) {
  if (!readable && !writable) {
    polls_.erase(fd);  // c-ares closes it when this returns.
    return;
  }
  Handle<uv_poll_t>& poll = polls_[fd];
  if (poll == nullptr) {
    poll = MakeHandle<uv_poll_t>(
        [&](uv_poll_t* raw) { return uv_poll_init_socket(loop_, raw, fd); }, this);
    if (poll == nullptr) return;  // It will time out.
  }
  const auto on_event = [](uv_poll_t* raw, int status, int events) {
    auto* resolver = static_cast<DnsResolver*>(raw->data);
    int raw_fd = ARES_SOCKET_BAD;
    if (uv_fileno(reinterpret_cast<uv_handle_t*>(raw), &raw_fd) != 0) return;
    // c-ares detects an error when it uses the socket.
    const bool reads = status < 0 || (events & UV_READABLE) != 0;
    const bool writes = status < 0 || (events & UV_WRITABLE) != 0;
    ares_process_fd(resolver->channel_, reads ? raw_fd : ARES_SOCKET_BAD,
                    writes ? raw_fd : ARES_SOCKET_BAD);
  };
  uv_poll_start(poll.get(), (readable ? UV_READABLE : 0) | (writable ? UV_WRITABLE : 0), on_event);
}

void DnsResolver::OnSrvReply(void* context, int status, int, unsigned char* bytes, int size) {
  const std::unique_ptr<Context> own(static_cast<Context*>(context));
  if (IsEnding(status)) return;  // No caller is waiting.
  SrvAnswer answer;
  if (status == ARES_SUCCESS) {
    answer = discovery::ReadSrvAnswer({bytes, static_cast<size_t>(size)});
  } else {
    answer = {.outcome = OutcomeOf(status), .why = ares_strerror(status)};
  }
  Complete(own->resolver.srv_, own->name, answer);
}

void DnsResolver::OnAddressReply(void* context, int status, int, ares_addrinfo* found) {
  const std::unique_ptr<Context> own(static_cast<Context*>(context));
  AddressAnswer answer{.outcome = OutcomeOf(status), .why = ares_strerror(status)};
  if (status == ARES_SUCCESS) answer = ReadAddresses(*found);
  if (found != nullptr) ares_freeaddrinfo(found);
  if (!IsEnding(status)) Complete(own->resolver.addresses_, own->name, answer);
}

template <typename Answer>
void DnsResolver::Complete(Questions<Answer>& questions, const std::string& name,
                           const Answer& answer) {
  const auto question = questions.find(name);
  if (question == questions.end()) return;  // No caller is waiting.
  const auto waiters = std::move(question->second.waiters);
  questions.erase(question);  // Erase first, because a callback may ask again.
  for (const auto& waiter : waiters) waiter.done(answer);
}

// Fails the callers whose deadline has passed. Returns whether there were any.
template <typename Answer>
bool DnsResolver::Fail(Questions<Answer>& questions, const std::string& why, uint64_t now_ms) {
  std::vector<typename Question<Answer>::Waiter> late;
  for (auto& [name, question] : questions) {
    auto& waiters = question.waiters;
    const auto first_late =
        std::stable_partition(waiters.begin(), waiters.end(),
                              [&](const auto& waiter) { return waiter.deadline_ms > now_ms; });
    std::move(first_late, waiters.end(), std::back_inserter(late));
    waiters.erase(first_late, waiters.end());
  }
  Answer answer;
  answer.why = why;
  for (const auto& waiter : late) waiter.done(answer);
  return !late.empty();
}

void DnsResolver::OnTimer() {
  ares_process_fd(channel_, ARES_SOCKET_BAD, ARES_SOCKET_BAD);  // Retries queries that timed out.
  const uint64_t now_ms = uv_now(loop_);
  const bool late_srv = Fail(srv_, kLate, now_ms);
  const bool late_address = Fail(addresses_, kLate, now_ms);
  // The channel can be replaced here, because no c-ares function is on the stack.
  if ((late_srv || late_address || in_flight() == 0) && SystemChanged()) ResetChannel();
  if (in_flight() == 0) uv_timer_stop(timer_.get());  // Must be last: the channel may be gone.
}

// c-ares reads system_file only once, so a change needs a new channel.
void DnsResolver::ResetChannel() {
  ares_destroy(std::exchange(channel_, nullptr));
  // Remove all questions first. A callback may start a lookup of either kind, which belongs to the
  // new channel.
  auto srv = std::exchange(srv_, {});
  auto addresses = std::exchange(addresses_, {});
  Fail(srv, kChanged, UINT64_MAX);
  Fail(addresses, kChanged, UINT64_MAX);
}

}  // namespace server
