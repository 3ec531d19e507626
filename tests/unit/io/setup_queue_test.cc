#include "server/platform/io/setup_queue.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "base/clock.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/tls_context.h"
#include "tests/harness/tls/files.h"
#include "tests/unit/io/stream_pair.h"

namespace server {
namespace {

void UseWholeShare() {
  const uint64_t end_ns = base::ReadMonotonicNs() + SetupQueue::kShareNs;
  while (base::ReadMonotonicNs() < end_ns) {
  }
}

struct HandshakeUser final : Socket::User {
  void OnReceived(std::string_view bytes) override { received += bytes; }
  void OnEnded(Socket::End) override { received += "(ended)"; }

  std::string received;
};

}  // namespace

TEST_CASE("setup queue: a storm delays the handshakes of clients, but not those of peers") {
  constexpr int kStormSteps = 20;
  const test_tls::Files files;
  const auto context = test_tls::Load(files.settings);
  for (const SetupKind kind : {SetupKind::kClientHandshake, SetupKind::kPeerHandshake}) {
    EventLoop loop;
    for (int i = 0; i < kStormSteps; ++i)
      loop.setups().Run(SetupKind::kClientHandshake, UseWholeShare);
    auto streams = MakeStreamPair(loop);
    REQUIRE(streams);
    HandshakeUser user;
    Socket dialled(std::move(streams->first), context->DialPeer(), user);
    Socket accepted(std::move(streams->second), context->AcceptPeer(), user);
    accepted.PaceHandshake(loop, kind);
    REQUIRE(accepted.Read(loop.read_buffer()));
    REQUIRE(dialled.Read(loop.read_buffer()));
    REQUIRE(dialled.Write("hello", 0, [](bool) {}));
    int iterations = 0;
    loop.Run([&] {
      if (++iterations == 1000 || !user.received.empty()) loop.Stop();
      return true;
    });
    CHECK(user.received == "hello");
    CHECK((iterations < kStormSteps) == (kind == SetupKind::kPeerHandshake));
  }
}

}  // namespace server
