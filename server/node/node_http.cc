// What the node tells its HTTP port.
#include <ctime>

#include "server/admin/http_server.h"
#include "server/node/node.h"

namespace server {

bool Node::BindHttp() {
  if (settings_->http_port == 0) return true;
  http_ = std::make_unique<HttpServer>(*this, shards_[0]);
  return http_->Bind();
}

int64_t Node::uptime_s() const { return std::time(nullptr) - started_s_; }

http::ReadyFacts Node::ReadyFacts() const {
  http::ReadyFacts facts;
  facts.stopping = stopping();
  facts.listening = listening_ && !loading();  // Until then they get LOADING.
  facts.clustered = cluster_enabled_;
  if (!cluster_) return facts;
  const std::optional<Registry>& registry = cluster_->registry();
  facts.member = registry && registry->IsMember(node_id_);
  facts.lost_replicas = keeper_->lost().size();
  for (const ClusterNode& node : shards_[0].services().topology()->nodes) {
    const bool counts = !registry || registry->IsMember(node.name);
    if (counts && node.connected) facts.connected.insert(node.name);
  }
  if (!registry) {
    facts.expected_count = static_cast<size_t>(settings_->bootstrap_expect);
    return facts;
  }
  for (const RegistryNode& node : registry->nodes) {
    if (registry->IsMember(node.name)) facts.expected.insert(node.name);
  }
  facts.expected_count = facts.expected.size();
  return facts;
}

}  // namespace server
