// /metrics: how this node sees its peers, and how far the cluster is from what it should be.
#include <charconv>

#include "server/admin/http_server.h"
#include "server/node/node.h"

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

struct RebalanceGauge {
  std::string_view field;  // Of INFO and CLUSTER REBALANCE STATUS.
  Type type;
  std::string_view name;
  std::string_view help;
};

constexpr RebalanceGauge kRebalanceGauges[] = {
    {"rebalance_replicas_to_move", Type::kGauge, "rebalance_replicas_to_move",
     "Replicas that are to be on a node that has none of the partition."},
    {"rebalance_replicas_to_drop", Type::kGauge, "rebalance_replicas_to_drop",
     "Replicas on nodes that are to have none."},
    {"rebalance_partitions_moving", Type::kGauge, "rebalance_partitions_moving",
     "Partitions whose members are changing."},
    {"rebalance_bytes_sent", Type::kCounter, "rebalance_sent_bytes_total",
     "Bytes that this node has sent to move replicas."},
};

}  // namespace

void HttpServer::WriteCluster(Exposition& out) const {
  const std::vector<PeerStatus> peers = node_.PeerHealth();
  for (const PeerGauge& gauge : kPeerGauges) {
    out.Begin(gauge.type, gauge.name, gauge.help);
    for (const PeerStatus& peer : peers) out.Sample(gauge.value(peer), {{"peer", peer.name}});
  }
  const auto fields = node_.RebalanceStatus();
  for (const RebalanceGauge& gauge : kRebalanceGauges) {
    for (const auto& [field, text] : fields) {
      uint64_t value = 0;
      if (field != gauge.field) continue;
      (void)std::from_chars(text.data(), text.data() + text.size(), value);
      out.Begin(gauge.type, gauge.name, gauge.help);
      out.Sample(value);
    }
  }
}

}  // namespace server
