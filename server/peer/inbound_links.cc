#include "server/peer/inbound_links.h"

#include <algorithm>
#include <utility>

#include "server/logging/logging.h"

namespace server {
namespace {

constexpr ptrdiff_t kUnidentifiedMax = 64;
constexpr uint64_t kTimeoutCheckEveryMs = 250;

}  // namespace

InboundLinks::InboundLinks(const PeerEnvironment& env, const LocalIdentity& identity,
                           FrameRouter& router, std::map<raft::NodeId, PeerTraffic>& traffic,
                           std::function<void(raft::NodeId)> on_beat)
    : env_(env),
      context_{.env = env,
               .identity = identity,
               .router = router,
               .clock = clock_,
               .traffic = traffic,
               .on_beat = std::move(on_beat),
               .on_closed = [this](InboundLink& link) { OnClosed(link); }} {}

bool InboundLinks::Start(const std::vector<std::string>& hosts, int bus_port) {
  std::string error = "none of the addresses of `bind` is there";
  constexpr int kBacklog = 128;
  const auto accept = [this](Stream stream) {
    LimitUnidentified();
    auto session = env_.state.settings->tls_cluster ? env_.tls->AcceptPeer() : nullptr;
    links_.push_back(
        std::make_unique<InboundLink>(context_, std::move(stream), std::move(session)));
  };
  bool listens =
      Listener::Bind(env_.loop, hosts, {.number = bus_port, .first = env_.state.index == 0}, accept,
                     listeners_, error) &&
      !listeners_.empty();
  for (const auto& listener : listeners_) listens = listens && listener->Listen(kBacklog, error);
  if (!listens) logging::Error("cannot listen for peers: {}", error);
  return listens;
}

void InboundLinks::Tick(uint64_t slow_ms) {
  clock_.Tick(slow_ms);
  if (clock_.now_ms() - checked_ms_ < kTimeoutCheckEveryMs) return;
  checked_ms_ = clock_.now_ms();
  for (size_t i = links_.size(); i > 0; --i) {
    if (links_[i - 1]->timed_out()) links_[i - 1]->Close();
  }
}

void InboundLinks::AppendStatus(std::vector<LinkStatus>& status) const {
  for (const auto& link : links_) {
    if (link->identified()) status.push_back(link->Status());
  }
}

// Unidentified connections must not use up the file descriptors. A real peer identifies itself long
// before it is the oldest.
void InboundLinks::LimitUnidentified() {
  const auto unidentified = [](const auto& link) { return !link->identified(); };
  if (std::ranges::count_if(links_, unidentified) < kUnidentifiedMax) return;
  (*std::ranges::find_if(links_, unidentified))->Close();
}

void InboundLinks::OnClosed(InboundLink& link) {
  const auto held = std::find_if(links_.begin(), links_.end(),
                                 [&](const auto& other) { return other.get() == &link; });
  if (held == links_.end()) return;
  if (link.identified()) env_.events.OnInboundClosed(link.node());
  closed_.push_back(std::move(*held));
  links_.erase(held);
}

}  // namespace server
