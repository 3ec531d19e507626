// Decides which secrets open this node's links, and whether a peer must prove one. See
// "Authentication" in docs/internals/peers.md.
//
//   definition peers/key        the cluster's random key
//   definition peers/protected  present while links need a proof
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "server/cluster/peer/local_identity.h"
#include "server/node/join_terms.h"
#include "server/node/node_definitions.h"
#include "server/node/repeat_filter.h"
#include "server/shard/shard_group.h"

namespace server {

class PeerAccess {
 public:
  PeerAccess(const Settings& settings, ShardGroup& shards, NodeDefinitions& definitions)
      : settings_(settings), shards_(shards), definitions_(definitions) {}

  // Call it before the shards run.
  void Start(const JoinTerms& terms, bool has_cluster, const std::string& directory);
  void Tick(const Registry* registry);  // Null until the cluster has formed.

  void OnAccepted(const Announcement& peer, bool is_member);
  void OnIncompatible(const Announcement& peer, const std::string& host, const std::string& why);
  void OnUnproven(Unproven what, const std::string& host);

  JoinTerms KeysForNewNode() const;
  // A link with a member was just refused, so this node must not found a second cluster.
  bool IsShutOut() const;
  // Clients need a password, but links need no proof yet.
  bool IsUnprotected() const;

 private:
  struct Inputs {
    acl::UsersPtr users;
    DefinitionsPtr definitions;
    bool starts_protected = false;
    bool knows_definitions = false;
    std::vector<std::string> secrets;
    std::string requirepass;
    bool operator==(const Inputs&) const = default;
  };

  bool Refresh();  // Returns whether the credentials have changed.
  bool AcceptsFirstKey() const;
  std::vector<std::string> PasswordSecrets();
  std::string Stretched(const std::string& password);
  std::vector<DefinitionChange> NextStep(const Registry& registry) const;
  bool AllHaveKey(const Registry& registry, uint64_t revision) const;

  const Settings& settings_;
  ShardGroup& shards_;
  NodeDefinitions& definitions_;
  JoinTerms terms_;
  std::string key_;  // Empty until it is known.
  bool protected_ = false;
  bool has_only_secrets_ = false;
  // A new node requires proofs until it learns whether its cluster does.
  bool starts_protected_ = false;
  bool guarded_ = false;  // The cluster has a password, or has grown from one server.
  std::map<std::string, std::string> stretched_;  // By password.
  Inputs inputs_;                                 // Of credentials_.
  PeerCredentials credentials_;
  std::map<raft::NodeId, uint64_t> revisions_;  // Of the definitions that each member announces.
  bool changing_ = false;                       // A change of the definitions is in progress.
  uint64_t shut_out_until_ms_ = 0;
  RepeatFilter warnings_;
};

}  // namespace server
