#include "server/node/admissions.h"

#include <algorithm>

#include "resp/writer.h"
#include "server/call/replies.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {

void Admissions::OnAnnouncement(const Announcement& of_member) {
  if (of_member.allows_join) {
    allowing_.insert(of_member.node);
  } else {
    allowing_.erase(of_member.node);
  }
}

// The operator may have allowed it on any member.
bool Admissions::IsAllowed(const Topology& topology) const {
  return settings_.cluster_allow_join ||
         std::ranges::any_of(topology.nodes, [&](const ClusterNode& node) {
           return node.id != topology.self && node.connected && allowing_.contains(node.name);
         });
}

std::string Admissions::Answer(const MembershipApi::Applicant& applicant, JoinTerms terms) {
  Shard& home = shards_[0];
  const TopologyPtr topology = home.state().topology;
  if (!IsAllowed(*topology)) {
    if (refusals_.IsNew(applicant.caller, home.monotonic_ms()))
      logging::Warn("a node at {} may not join: cluster-allow-join is no", applicant.caller);
    return commands::ErrorReply("ERR No node may join: set cluster-allow-join yes on a member");
  }
  logging::Info("a node at {} may join", applicant.caller);
  for (const std::string_view name : kAgreedSettings)
    terms.settings.emplace(name, FormatValue(*FindSetting(name), settings_));
  terms.profile = FormatValue(*FindSetting("profile"), settings_);
  const acl::User& anybody = *home.state().users->default_user();
  terms.has_password = !anybody.no_password() || !anybody.enabled();
  terms.caller = applicant.caller;
  for (const ClusterNode& node : topology->nodes) {
    const auto port = static_cast<uint16_t>(node.bus_port);
    if (node.id == topology->self) {
      terms.bus_port = port;
      if (node.host.empty()) addresses_.AddSelf(applicant.local_host);
    } else if (!node.host.empty()) {
      terms.members.push_back({node.host, port});
    }
  }
  std::string reply;
  resp::Writer(reply, 2).Bulk(Encode(terms));
  return reply;
}

}  // namespace server
