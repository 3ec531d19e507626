// Tests how a link resolves and dials its endpoint.
#include "server/cluster/peer/peer_link.h"

#include <doctest/doctest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace {

using discovery::AddressAnswer;
using discovery::Lookup;
using server::Handle;
using server::MakeHandle;
using server::PeerLink;

class SlowResolver final : public discovery::Resolver {
 public:
  void AskSrv(const std::string&, std::function<void(const discovery::SrvAnswer&)>) override {}
  void AskAddresses(const std::string&, std::function<void(const AddressAnswer&)> done) override {
    ++asked;
    waiting.push_back(std::move(done));
    if (!addresses.empty()) Answer();
  }
  void Answer() {
    for (const auto& done : std::exchange(waiting, {})) {
      done({.outcome = Lookup::kFound, .records = addresses, .ttl_s = 0, .why = ""});
    }
  }

  std::vector<std::string> addresses;  // While empty, lookups stay pending.
  std::vector<std::function<void(const AddressAnswer&)>> waiting;
  int asked = 0;
};

class LinkFixture : public PeerLink::Owner {
 public:
  LinkFixture() {
    listener_ =
        MakeHandle<uv_tcp_t>([this](uv_tcp_t* raw) { return uv_tcp_init(loop_.raw(), raw); }, this);
    sockaddr_in address{};
    uv_ip4_addr("127.0.0.1", 0, &address);
    REQUIRE(uv_tcp_bind(listener_.get(), reinterpret_cast<sockaddr*>(&address), 0) == 0);
    REQUIRE(
        uv_listen(reinterpret_cast<uv_stream_t*>(listener_.get()), 8, [](uv_stream_t* stream, int) {
          ++static_cast<LinkFixture*>(stream->data)->connections_;
        }) == 0);
    int length = sizeof address;
    uv_tcp_getsockname(listener_.get(), reinterpret_cast<sockaddr*>(&address), &length);
    port_ = ntohs(address.sin_port);
  }

  std::unique_ptr<server::TlsSession> MakeTlsSession() override { return nullptr; }
  PeerLink::Verdict OnLinkUp(PeerLink&, const server::Announcement&) override {
    return PeerLink::Verdict::kRefuse;
  }
  void OnLinkDown(PeerLink&) override {}
  void OnLinkFailed(PeerLink&, bool) override {}
  void OnTlsFailed(PeerLink&, const std::string&) override {}

  void Dial(const std::string& host) {
    link_ = std::make_unique<PeerLink>(
        PeerLink::Context{loop_, resolver_, identity_, *this, flush_needed_},
        discovery::Endpoint{host, port_}, "");
  }
  void Pass(uint64_t ms) {
    for (const uint64_t until_ms = now_ms_ + ms; now_ms_ < until_ms; now_ms_ += 10) {
      link_->Tick(now_ms_);
      uv_run(loop_.raw(), UV_RUN_NOWAIT);
    }
  }
  // Waits in real time.
  bool Connects() {
    for (int i = 0; i < 500 && connections_ == 0; ++i) {
      Pass(10);
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return connections_ > 0;
  }

 protected:
  server::EventLoop loop_;
  server::LocalIdentity identity_;
  bool flush_needed_ = false;
  SlowResolver resolver_;
  Handle<uv_tcp_t> listener_;
  uint16_t port_ = 0;
  std::unique_ptr<PeerLink> link_;
  int connections_ = 0;
  uint64_t now_ms_ = 0;
};

}  // namespace

TEST_CASE_FIXTURE(LinkFixture,
                  "peer link: one lookup at a time, however long it takes, and then dials") {
  Dial("localhost");
  for (int i = 0; i < 100; ++i) {
    Pass(1000);
    REQUIRE(resolver_.asked == 1);
  }
  CHECK_FALSE(link_->tried());
  resolver_.addresses = {"127.0.0.1"};
  resolver_.Answer();
  CHECK(Connects());
}

TEST_CASE_FIXTURE(LinkFixture, "peer link: an answer for one that has ended does nothing") {
  Dial("localhost");
  Pass(10);
  REQUIRE(resolver_.asked == 1);
  link_.reset();
  resolver_.addresses = {"127.0.0.1"};
  resolver_.Answer();
  uv_run(loop_.raw(), UV_RUN_NOWAIT);
  CHECK(connections_ == 0);
}

TEST_CASE_FIXTURE(LinkFixture, "peer link: an address that is a number waits for no lookup") {
  Dial("127.0.0.1");
  CHECK(Connects());
  CHECK(resolver_.asked == 0);
}

TEST_CASE_FIXTURE(LinkFixture,
                  "peer link: each address of a name is tried in its turn, looked up anew") {
  resolver_.addresses = {"::1", "127.0.0.1"};  // The listener is on the second only.
  Dial("localhost");
  CHECK(Connects());
  CHECK(resolver_.asked == 2);
}

TEST_CASE_FIXTURE(LinkFixture, "peer link: nonsense for an address is a dial that failed") {
  resolver_.addresses = {"not an address"};
  Dial("localhost");
  Pass(1000);
  CHECK(link_->tried());
  resolver_.addresses = {"127.0.0.1"};
  CHECK(Connects());
}

TEST_CASE_FIXTURE(LinkFixture, "peer link: a link that is down is idle only during a long delay") {
  Dial("localhost");
  CHECK_FALSE(link_->idle());
  Pass(10);
  CHECK_FALSE(link_->idle());
  resolver_.Answer();  // The name has no address.
  CHECK(link_->idle());
  link_->DialSoon();
  CHECK_FALSE(link_->idle());
}

TEST_CASE("peer link: a member's greeting does not name the other nodes") {
  server::Announcement announcement;
  announcement.node = std::string(40, 'a');
  announcement.knows = {{std::string(40, 'b'), {"10.1.2.3", 17000}}};
  server::LocalIdentity identity;
  identity.SetAnnouncement(announcement);
  CHECK(identity.NewGreeting().find("10.1.2.3") != std::string::npos);
  identity.SetCluster(std::string(40, 'c'));
  CHECK(identity.NewGreeting().find("10.1.2.3") == std::string::npos);
  CHECK(identity.announcement_frame().find("10.1.2.3") != std::string::npos);
}
