// /metrics: the health of the peers, and the progress of rebalancing.
#include "server/admin/http_server.h"

namespace server {
namespace {

using http::Exposition;
using Type = Exposition::Type;

struct PeerGauge {
  Type type;
  std::string_view name;
  std::string_view help;
  double (*value)(const PeerStatus& peer);
};

constexpr PeerGauge kPeerGauges[] = {
    {Type::kGauge, "peer_phi", "How suspicious the peer's silence is (phi-accrual detector).",
     [](const PeerStatus& peer) { return peer.phi; }},
    {Type::kGauge, "peer_suspected", "1 while phi has reached its threshold.",
     [](const PeerStatus& peer) { return peer.suspected ? 1.0 : 0.0; }},
    {Type::kCounter, "peer_suspicions_total", "How often the peer was suspected.",
     [](const PeerStatus& peer) { return static_cast<double>(peer.suspicions); }},
    {Type::kGauge, "peer_silence_seconds", "Since the peer's last heartbeat.",
     [](const PeerStatus& peer) { return static_cast<double>(peer.silent_ms) / 1e3; }},
    {Type::kGauge, "peer_breaker_open", "1 while the circuit breaker is not closed.",
     [](const PeerStatus& peer) {
       return peer.breaker == discovery::CircuitBreaker::State::kClosed ? 0.0 : 1.0;
     }},
    {Type::kCounter, "peer_breaker_opened_total", "How often the circuit breaker opened.",
     [](const PeerStatus& peer) { return static_cast<double>(peer.breaker_opened); }},
};

}  // namespace

void HttpServer::WriteCluster(Exposition& out) const {
  const std::vector<PeerStatus> peers = node_.PeerHealth();
  for (const PeerGauge& row : kPeerGauges) {
    out.Begin(row.type, row.name, row.help);
    for (const PeerStatus& peer : peers) out.Sample(row.value(peer), {{"peer", peer.name}});
  }
  const std::optional<RebalanceStatus> rebalance = node_.Rebalance();
  if (!rebalance) return;
  const auto gauge = [&out](std::string_view name, std::string_view help, uint64_t value) {
    out.Begin(Type::kGauge, name, help);
    out.Sample(value);
  };
  gauge("rebalance_replicas_to_move",
        "Replicas that are to be on a node that has none of the partition.",
        rebalance->progress.to_move);
  gauge("rebalance_replicas_to_drop", "Replicas on nodes that are to have none.",
        rebalance->progress.to_drop);
  gauge("rebalance_partitions_moving", "Partitions whose members are changing.",
        rebalance->progress.moving.size());
  out.Counter("rebalance_sent_bytes_total", "Bytes that this node has sent to move replicas.",
              rebalance->bytes_sent);
}

}  // namespace server
