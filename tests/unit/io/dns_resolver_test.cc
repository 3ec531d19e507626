// Runs c-ares on a real loop against fake DNS servers: UDP and TCP, silent and failing.
#include "server/platform/io/dns_resolver.h"

#include <arpa/inet.h>
#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace {

using discovery::AddressAnswer;
using discovery::Lookup;
using discovery::SrvAnswer;
using discovery::SrvRecord;
using server::DnsResolver;
using server::Handle;
using server::MakeHandle;

using Bytes = std::vector<uint8_t>;

void Append16(Bytes& to, size_t value) {
  to.push_back(static_cast<uint8_t>(value >> 8));
  to.push_back(static_cast<uint8_t>(value));
}

void AppendName(Bytes& to, const std::string& name) {
  for (size_t at = 0; at < name.size();) {
    const size_t dot = std::min(name.find('.', at), name.size());
    to.push_back(static_cast<uint8_t>(dot - at));
    to.insert(to.end(), name.begin() + static_cast<std::ptrdiff_t>(at),
              name.begin() + static_cast<std::ptrdiff_t>(dot));
    at = dot + 1;
  }
  to.push_back(0);
}

// A DNS server on the test's loop. It answers NXDOMAIN for unknown names.
class Server {
 public:
  static constexpr size_t kUdpBytesMax = 1232;

  explicit Server(uv_loop_t* loop) {
    udp_ = MakeHandle<uv_udp_t>([&](uv_udp_t* raw) { return uv_udp_init(loop, raw); }, this);
    tcp_ = MakeHandle<uv_tcp_t>([&](uv_tcp_t* raw) { return uv_tcp_init(loop, raw); }, this);
    sockaddr_in address{};
    uv_ip4_addr("127.0.0.1", 0, &address);
    auto* raw = reinterpret_cast<sockaddr*>(&address);
    // TCP chooses the port: closed connections may still hold many of them, which UDP does not see.
    REQUIRE(uv_tcp_bind(tcp_.get(), raw, 0) == 0);
    REQUIRE(uv_listen(reinterpret_cast<uv_stream_t*>(tcp_.get()), 8, [](uv_stream_t* stream, int) {
              static_cast<Server*>(stream->data)->Accept(stream);
            }) == 0);
    int length = sizeof address;
    uv_tcp_getsockname(tcp_.get(), raw, &length);
    port_ = ntohs(address.sin_port);
    REQUIRE(uv_udp_bind(udp_.get(), raw, 0) == 0);
    const auto allocate = [](uv_handle_t*, size_t, uv_buf_t* buffer) {
      *buffer = uv_buf_init(new char[65536], 65536);
    };
    uv_udp_recv_start(
        udp_.get(), allocate,
        [](uv_udp_t* handle, ssize_t size, const uv_buf_t* buffer, const sockaddr* from, unsigned) {
          const std::unique_ptr<char[]> own(buffer->base);
          if (size <= 0 || from == nullptr) return;
          static_cast<Server*>(handle->data)->OnPacket(Bytes(own.get(), own.get() + size), from);
        });
  }

  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  bool silent = false;
  unsigned code = 0;  // If not 0, the response code for every query.
  std::map<std::string, std::vector<SrvRecord>> srv;
  std::map<std::string, std::vector<std::string>> a;
  std::vector<std::string> asked;  // "udp name" or "tcp name".

 private:
  Bytes AnswerTo(const Bytes& question, bool tcp) {
    std::string name;
    size_t at = 12;
    for (; question.at(at) != 0; at += 1 + question[at]) {
      name += (name.empty() ? "" : ".") +
              std::string(question.begin() + static_cast<std::ptrdiff_t>(at) + 1,
                          question.begin() + static_cast<std::ptrdiff_t>(at) + 1 + question[at]);
    }
    const unsigned type = static_cast<unsigned>(question.at(at + 1)) << 8 | question.at(at + 2);
    asked.push_back((tcp ? "tcp " : "udp ") + name);

    Bytes records;
    size_t count = 0;
    const auto begin_record = [&](size_t data_bytes) {
      Append16(records, 0xC00C), Append16(records, type), Append16(records, 1);
      Append16(records, 0), Append16(records, 17);  // The TTL.
      Append16(records, data_bytes);
      ++count;
    };
    for (const SrvRecord& record : type == 33 ? srv[name] : std::vector<SrvRecord>()) {
      begin_record(6 + record.target.size() + 2);
      Append16(records, 0), Append16(records, 0), Append16(records, record.port);
      AppendName(records, record.target);
    }
    for (const std::string& text : type == 1 ? a[name] : std::vector<std::string>()) {
      begin_record(4);
      in_addr address{};
      inet_pton(AF_INET, text.c_str(), &address);
      const auto* bytes = reinterpret_cast<const uint8_t*>(&address);
      records.insert(records.end(), bytes, bytes + 4);
    }
    const bool known = !srv[name].empty() || !a[name].empty();
    const bool truncated = !tcp && records.size() > kUdpBytesMax;
    Bytes answer(question.begin(), question.begin() + 2);
    Append16(answer, 0x8180 | (truncated ? 0x200 : 0) | (code != 0 ? code : known ? 0 : 3));
    Append16(answer, 1), Append16(answer, truncated || code != 0 ? 0 : count);
    Append16(answer, 0), Append16(answer, 0);
    answer.insert(answer.end(), question.begin() + 12,
                  question.begin() + static_cast<std::ptrdiff_t>(at) + 5);
    if (!truncated && code == 0) answer.insert(answer.end(), records.begin(), records.end());
    return answer;
  }

  void OnPacket(const Bytes& question, const sockaddr* from) {
    Bytes answer = AnswerTo(question, /*tcp=*/false);
    if (silent) return;
    const uv_buf_t buffer =
        uv_buf_init(reinterpret_cast<char*>(answer.data()), static_cast<unsigned>(answer.size()));
    uv_udp_try_send(udp_.get(), &buffer, 1, from);
  }

  void Accept(uv_stream_t* listener) {
    connection_ =
        MakeHandle<uv_tcp_t>([&](uv_tcp_t* raw) { return uv_tcp_init(listener->loop, raw); }, this);
    uv_accept(listener, reinterpret_cast<uv_stream_t*>(connection_.get()));
    received_.clear();
    uv_read_start(
        reinterpret_cast<uv_stream_t*>(connection_.get()),
        [](uv_handle_t*, size_t, uv_buf_t* buffer) {
          *buffer = uv_buf_init(new char[65536], 65536);
        },
        [](uv_stream_t* stream, ssize_t size, const uv_buf_t* buffer) {
          const std::unique_ptr<char[]> own(buffer->base);
          auto* server = static_cast<Server*>(stream->data);
          if (size < 0) return server->connection_.reset();
          server->OnBytes({own.get(), static_cast<size_t>(size)});
        });
  }

  void OnBytes(std::string_view bytes) {
    received_.insert(received_.end(), bytes.begin(), bytes.end());
    const auto size = [this] { return static_cast<size_t>(received_[0] << 8 | received_[1]); };
    while (received_.size() >= 2 && received_.size() >= 2 + size()) {
      const auto end = received_.begin() + 2 + static_cast<std::ptrdiff_t>(size());
      const Bytes answer = AnswerTo(Bytes(received_.begin() + 2, end), /*tcp=*/true);
      received_.erase(received_.begin(), end);
      Bytes framed;
      Append16(framed, answer.size());
      framed.insert(framed.end(), answer.begin(), answer.end());
      const uv_buf_t buffer =
          uv_buf_init(reinterpret_cast<char*>(framed.data()), static_cast<unsigned>(framed.size()));
      uv_try_write(reinterpret_cast<uv_stream_t*>(connection_.get()), &buffer, 1);
    }
  }

  Handle<uv_udp_t> udp_;
  Handle<uv_tcp_t> tcp_;
  Handle<uv_tcp_t> connection_;
  Bytes received_;
  uint16_t port_ = 0;
};

class ResolverFixture {
 public:
  ResolverFixture() {
    for (int i = 0; i < 2; ++i) servers_.push_back(std::make_unique<Server>(loop_.raw()));
  }

  Server& server(size_t i = 0) { return *servers_[i]; }
  void Make(DnsResolver::Options options) {
    if (options.servers.empty()) {
      options.servers = {servers_[0]->address(), servers_[1]->address()};
    }
    resolver_ = std::make_unique<DnsResolver>(loop_, options);
  }
  bool RunUntil(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (!condition() && std::chrono::steady_clock::now() < deadline) {
      uv_run(loop_.raw(), UV_RUN_ONCE);
    }
    return condition();
  }
  SrvAnswer Srv(const std::string& name) {
    std::optional<SrvAnswer> got;
    resolver_->AskSrv(name, [&](const SrvAnswer& answer) { got = answer; });
    REQUIRE(RunUntil([&] { return got.has_value(); }));
    return *got;
  }
  AddressAnswer Addresses(const std::string& name) {
    std::optional<AddressAnswer> got;
    resolver_->AskAddresses(name, [&](const AddressAnswer& answer) { got = answer; });
    REQUIRE(RunUntil([&] { return got.has_value(); }));
    return *got;
  }

 protected:
  server::EventLoop loop_;
  std::vector<std::unique_ptr<Server>> servers_;
  std::unique_ptr<DnsResolver> resolver_;
};

}  // namespace

TEST_CASE_FIXTURE(ResolverFixture, "dns resolver: SRV records come with targets, ports and TTL") {
  Make({});
  server().srv["_bus._tcp.cache.test"] = {{"c-0.test", 17001}, {"c-1.test", 17002}};
  const SrvAnswer answer = Srv("_bus._tcp.cache.test");
  CHECK(answer.outcome == Lookup::kFound);
  CHECK(answer.records == server().srv["_bus._tcp.cache.test"]);
  CHECK(answer.ttl_s == 17);
}

TEST_CASE_FIXTURE(ResolverFixture, "dns resolver: no answer comes from a cache") {
  Make({});
  auto& records = server().srv["_bus._tcp.cache.test"];
  for (const char* pod : {"c-0.test", "c-1.test"}) {
    records.push_back({pod, 17001});
    CHECK(Srv("_bus._tcp.cache.test").records == records);
  }
}

TEST_CASE_FIXTURE(ResolverFixture, "dns resolver: a name is completed with the search domains") {
  Make({.servers = {server().address()}, .domains = {"no.test", "ns.svc.test"}});
  server().srv["_bus._tcp.cache.ns.svc.test"] = {{"c-0.test", 17001}};
  CHECK(Srv("_bus._tcp.cache").records.size() == 1);
  server().a["cache.ns.svc.test"] = {"10.0.0.1", "10.0.0.2"};
  const AddressAnswer answer = Addresses("cache");
  CHECK(answer.records == server().a["cache.ns.svc.test"]);
  CHECK(answer.ttl_s == 17);
}

TEST_CASE_FIXTURE(ResolverFixture, "dns resolver: a name that ends in a dot is not completed") {
  Make({.servers = {server().address()}, .domains = {"a.test", "b.test"}});
  server().a["c-0.test"] = {"10.0.0.1"};
  CHECK(Addresses("c-0.test.").records == server().a["c-0.test"]);
  CHECK(Addresses("c-1.test.").outcome != Lookup::kFound);
  for (const std::string& asked : server().asked) {
    CHECK((asked == "udp c-0.test" || asked == "udp c-1.test"));
  }
}

TEST_CASE_FIXTURE(ResolverFixture,
                  "dns resolver: an answer of a hundred records is asked for again over TCP") {
  Make({});
  auto& records = server().srv["_bus._tcp.cache.test"];
  for (uint16_t i = 0; i < 100; ++i) {
    records.push_back({"cache-" + std::to_string(i) + ".cache.ns.svc.cluster.test", 17001});
  }
  CHECK(Srv("_bus._tcp.cache.test").records == records);
  CHECK(server().asked ==
        std::vector<std::string>{"udp _bus._tcp.cache.test", "tcp _bus._tcp.cache.test"});
}

TEST_CASE_FIXTURE(ResolverFixture,
                  "dns resolver: a server that is silent or fails is passed over") {
  for (Server* other : {&server(0), &server(1)}) {
    other->srv["_bus._tcp.cache.test"] = {{"c-0.test", 17001}};
  }
  Make({.timeout_ms = 50});
  server().silent = true;
  CHECK(Srv("_bus._tcp.cache.test").outcome == Lookup::kFound);
  server().silent = false;
  server().code = 2;
  CHECK(Srv("_bus._tcp.cache.test").outcome == Lookup::kFound);
  CHECK(server(1).asked.size() == 2);
}

TEST_CASE_FIXTURE(ResolverFixture,
                  "dns resolver: a missing name is distinguished from a failed lookup") {
  Make({.timeout_ms = 50});
  server().a["cache.test"] = {"10.0.0.1"};
  CHECK(Srv("_bus._tcp.nobody.test").outcome == Lookup::kNoSuchName);
  CHECK(Srv("cache.test").outcome == Lookup::kNoRecords);
  CHECK(Addresses("nobody.test").outcome == Lookup::kNoSuchName);
  for (Server* other : {&server(0), &server(1)}) other->code = 2;
  CHECK(Srv("_bus._tcp.cache.test").outcome == Lookup::kFailed);
  CHECK(Addresses("cache.test").outcome == Lookup::kFailed);
  for (Server* other : {&server(0), &server(1)}) other->silent = true;
  const SrvAnswer answer = Srv("_bus._tcp.cache.test");
  CHECK(answer.outcome == Lookup::kFailed);
  CHECK_FALSE(answer.why.empty());
}

TEST_CASE_FIXTURE(ResolverFixture,
                  "dns resolver: callers share one query for a name, and each has a timeout") {
  Make({.timeout_ms = 60'000, .total_timeout_ms = 200});
  for (Server* other : {&server(0), &server(1)}) other->silent = true;
  int failed = 0;
  for (int i = 0; i < 100; ++i) {
    resolver_->AskSrv("cache.test", [&](const SrvAnswer& answer) {
      failed += answer.outcome == Lookup::kFailed ? 1 : 0;
    });
  }
  CHECK(failed == 0);
  CHECK(RunUntil([&] { return failed == 100; }));
  CHECK(server().asked.size() == 1);

  // The query is still in flight. Names beyond the limit fail at once.
  for (size_t i = 1; i < DnsResolver::kQuestionsMax; ++i) {
    resolver_->AskSrv("name-" + std::to_string(i) + ".test", [](const SrvAnswer&) {});
  }
  bool refused = false;
  resolver_->AskAddresses("one-more.test", [&](const AddressAnswer&) { refused = true; });
  CHECK(refused);
}

TEST_CASE_FIXTURE(ResolverFixture, "dns resolver: /etc/hosts counts") {
  Make({});
  server().silent = server(1).silent = true;
  const AddressAnswer answer = Addresses("localhost");
  CHECK(answer.outcome == Lookup::kFound);
  CHECK(std::find(answer.records.begin(), answer.records.end(), "127.0.0.1") !=
        answer.records.end());
}

TEST_CASE_FIXTURE(ResolverFixture,
                  "dns resolver: a callback may ask again, and destruction drops pending lookups") {
  Make({});
  server().srv["cache.test"] = {{"c-0.test", 1}};
  int told = 0;
  resolver_->AskSrv("cache.test", [&](const SrvAnswer&) {
    ++told;
    resolver_->AskSrv("cache.test", [&](const SrvAnswer&) { ++told; });
  });
  CHECK(RunUntil([&] { return told == 2; }));
  server().silent = server(1).silent = true;
  resolver_->AskSrv("cache.test", [&](const SrvAnswer&) { ++told; });
  resolver_.reset();
  CHECK(told == 2);
}

namespace {

// A resolver whose lookups are slow, and whose /etc/resolv.conf changes.
class ChangingFixture : public ResolverFixture {
 public:
  ChangingFixture() {
    close(mkstemp(file_.data()));
    Make({.system_file = file_, .timeout_ms = 60'000, .total_timeout_ms = 1600});
    for (const auto& each : servers_) {
      each->silent = true;
      each->a["cache.test"] = {"10.0.0.1"};
    }
  }
  ~ChangingFixture() { std::filesystem::remove(file_); }
  ChangingFixture(const ChangingFixture&) = delete;
  ChangingFixture& operator=(const ChangingFixture&) = delete;

 protected:
  void Change() { std::ofstream(file_) << "options timeout:1\n"; }
  void Pass(uint64_t ms) {
    bool over = false;
    auto timer = MakeHandle<uv_timer_t>(
        [this](uv_timer_t* raw) { return uv_timer_init(loop_.raw(), raw); }, &over);
    uv_timer_start(
        timer.get(), [](uv_timer_t* raw) { *static_cast<bool*>(raw->data) = true; }, ms, 0);
    REQUIRE(RunUntil([&] { return over; }));
  }

 private:
  std::string file_ = "/tmp/loomcache-resolv-conf-XXXXXX";
};

}  // namespace

TEST_CASE_FIXTURE(ChangingFixture,
                  "dns resolver: a caller can retry with the new servers after a change") {
  // The file is checked when a caller times out. The other question is younger.
  std::vector<std::string> told;
  resolver_->AskAddresses("c-0.test", [&](const AddressAnswer&) { told.emplace_back("late"); });
  Pass(800);
  resolver_->AskSrv("cache.test", [&](const SrvAnswer& srv) {
    told.push_back(srv.why);
    for (const auto& each : servers_) each->silent = false;
    resolver_->AskAddresses("cache.test", [&](const AddressAnswer& answer) {
      told.push_back(answer.outcome == Lookup::kFound ? "found" : answer.why);
    });
  });
  Change();
  CHECK(RunUntil([&] { return told.size() == 3; }));
  CHECK(told ==
        std::vector<std::string>{"late", "the servers of this machine have changed", "found"});
}

TEST_CASE_FIXTURE(ChangingFixture,
                  "dns resolver: when the servers have changed it waits for the next question") {
  bool late = false;
  resolver_->AskAddresses("cache.test", [&](const AddressAnswer&) { late = true; });
  Change();
  CHECK(RunUntil([&] { return late; }));
  Pass(200);
  for (const auto& each : servers_) each->silent = false;
  CHECK(Addresses("cache.test").outcome == Lookup::kFound);
}
