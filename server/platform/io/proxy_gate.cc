#include "server/platform/io/proxy_gate.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "base/clock.h"
#include "server/platform/io/proxy_header.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kProxyPollMs = 50;

bool IsLoopbackAddress(std::string_view address) {
  return address.starts_with("127.") || address.starts_with("[::1]") ||
         address.starts_with("[::ffff:127.");
}

}  // namespace

void ProxyGate::Pass(Stream stream, std::span<const Network> proxies, OnKnown done) {
  constexpr uint64_t kWaitMs = 3000;  // Then a silent connection counts as the proxy's own.
  constexpr size_t kWaitingMax = 1024;
  const auto is_proxy = [&stream](const Network& each) {
    return each.Contains(PeerHostOf(stream));
  };
  if (std::ranges::none_of(proxies, is_proxy)) {
    Client client{PeerAddressOf(stream), IsFromLoopback(stream)};
    return done(std::move(stream), std::move(client));
  }
  if (waiting_.size() == kWaitingMax) Examine(waiting_.front(), /*is_overdue=*/true);
  if (waiting_.empty()) timer_.Every(kProxyPollMs);
  Waiting& waiting = waiting_.emplace_back(*this, std::move(stream), std::move(done),
                                           base::ReadAwakeMs() + kWaitMs);
  waiting.place = std::prev(waiting_.end());
  waiting.stream->data = &waiting;
  // Without a buffer, libuv reads nothing and only reports the readable socket.
  (void)uv_read_start(
      waiting.stream.get(), [](uv_handle_t*, size_t, uv_buf_t* into) { *into = {}; },
      [](uv_stream_t* readable, ssize_t, const uv_buf_t*) {
        Waiting& own = *static_cast<Waiting*>(readable->data);
        uv_read_stop(readable);  // It stays readable, so the rest of a header is polled for.
        own.gate.Examine(own, /*is_overdue=*/false);
      });
  Examine(waiting, /*is_overdue=*/false);
}

void ProxyGate::Poll() {
  if (waiting_.empty()) return timer_.Stop();
  const uint64_t now_ms = base::ReadAwakeMs();
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    Waiting& waiting = *next++;
    Examine(waiting, now_ms >= waiting.deadline_ms);
  }
}

void ProxyGate::Clear() { waiting_.clear(); }

// It only peeks, because the bytes behind a header, or instead of one, belong to the next reader.
void ProxyGate::Examine(Waiting& waiting, bool is_overdue) {
  using State = ProxyHeader::State;
  const int descriptor = FileDescriptorOf(waiting.stream);
  std::array<char, ProxyHeader::kBytesMax> bytes;
  const ssize_t size = recv(descriptor, bytes.data(), bytes.size(), MSG_PEEK | MSG_DONTWAIT);
  const bool has_ended = size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR);
  const ProxyHeader header =
      ProxyHeader::Parse({bytes.data(), static_cast<size_t>(std::max<ssize_t>(size, 0))});
  const bool may_continue = header.state == State::kUndecided || header.state == State::kIncomplete;
  if (may_continue && !is_overdue && !has_ended) return;

  Stream stream = std::move(waiting.stream);
  const OnKnown done = std::move(waiting.done);
  waiting_.erase(waiting.place);
  uv_read_stop(stream.get());
  if (header.state == State::kMalformed || header.state == State::kIncomplete)
    return logging::Debug("closing {}: its PROXY header is malformed", PeerAddressOf(stream));
  if (header.size != 0) (void)recv(descriptor, bytes.data(), header.size, MSG_DONTWAIT);
  // A client on the proxy's loopback is on the proxy's machine, which need not be this one.
  const bool is_at_proxy = header.client.empty() || IsLoopbackAddress(header.client);
  const bool is_local = is_at_proxy && IsFromLoopback(stream);
  const bool has_own_address = !header.client.empty() && (is_local || !is_at_proxy);
  Client client{has_own_address ? header.client : PeerAddressOf(stream), is_local};
  done(std::move(stream), std::move(client));
}

}  // namespace server
