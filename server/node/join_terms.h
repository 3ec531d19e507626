// What a member tells a node that asks to join. The node keeps it in its data directory.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/endpoint.h"
#include "server/platform/config/setting_table.h"

namespace server {

// The settings that a joining node takes from its cluster.
inline constexpr std::array<std::string_view, 6> kAgreedSettings = {
    "cluster-view",         "databases",  "election-timeout-ms", "heartbeat-interval-ms",
    "sentinel-master-name", "tls-cluster"};

struct JoinTerms {
  SettingValues settings;  // Of kAgreedSettings.
  std::string key;  // The secret that links prove. Empty while the cluster requires no proof.
  bool has_grown = false;  // From a single server. No password admits a node to such a cluster.
  // Only a cluster that has grown under 0.4.0 or earlier has this. If it gave no proofs, its
  // data holds no other secret that all members share.
  std::string first_key;
  std::string profile;        // It sets defaults, so a node must be given the same one.
  bool has_password = false;  // The default user is not open to everybody.
  uint16_t bus_port = 0;      // Of the member that answers.
  std::string caller;         // The address from which the node has asked.
  std::vector<discovery::Endpoint> members;  // The cluster ports of the others.
};

std::string Encode(const JoinTerms& terms);
// Skips lines that it does not know. The input is untrusted.
JoinTerms DecodeJoinTerms(std::string_view text);

}  // namespace server
