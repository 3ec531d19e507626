// CLUSTER HEALTH: the state of each peer's failure detector, link and circuit breaker.
#include <cstdio>
#include <string>
#include <vector>

#include "server/api/services.h"
#include "server/commands/cluster/cluster_commands.h"

namespace server {

std::string_view StateWordOf(const PeerStatus& peer) {
  if (peer.suspected) return "suspected";
  return peer.heard ? "ok" : "unknown";
}

std::string TwoDecimals(double value) {
  char text[64];
  std::snprintf(text, sizeof text, "%.2f", value);
  return text;
}

namespace commands {
namespace {

void Reply(resp::Writer& reply, const PeerStatus& peer) {
  const auto field = [&reply](std::string_view name, std::string_view value) {
    reply.Bulk(name);
    reply.Bulk(value);
  };
  const auto number = [&reply](std::string_view name, uint64_t value) {
    reply.Bulk(name);
    reply.Integer(static_cast<int64_t>(value));
  };
  reply.Map(12);
  field("node", peer.name);
  field("address", peer.host + ":" + std::to_string(peer.bus_port));
  field("state", StateWordOf(peer));
  field("phi", TwoDecimals(peer.phi));
  number("silent-ms", peer.silent_ms);
  field("interval-mean-ms", TwoDecimals(peer.interval_mean_ms));
  field("interval-deviation-ms", TwoDecimals(peer.interval_deviation_ms));
  number("suspicions", peer.suspicions);
  field("link", peer.link_up ? "up" : "down");
  number("link-failures", peer.link_failures);
  field("breaker", WordOf(peer.breaker));
  number("breaker-opened", peer.breaker_opened);
}

}  // namespace

void ClusterHealth(SessionCall& call) {
  if (!RequireCluster(call)) return;
  call.node.cluster_status.PeerHealth(
      [version = call.session.resp_version,
       answer = call.session.Defer()](const std::vector<PeerStatus>& peers) {
        std::string reply;
        resp::Writer writer(reply, version);
        writer.Array(peers.size());
        for (const PeerStatus& peer : peers) Reply(writer, peer);
        answer(std::move(reply));
      });
}

}  // namespace commands
}  // namespace server
