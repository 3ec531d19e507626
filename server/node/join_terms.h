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
  // Only a cluster that has grown from a single server has this. While it requires no proof, its
  // nodes show this key to each other.
  std::string plain_key;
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
