// Sends the commands and scripts of this node's clients to other nodes. Forwarder decides about
// order and retries; PeerCalls is the receiving side.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "server/cluster/asker.h"
#include "server/cluster/forwarding/forwarder.h"
#include "server/cluster/peer/peers.h"
#include "server/partition/host/host_table.h"
#include "server/shard/peers/sent_scripts.h"
#include "server/shard/shard_loop.h"

namespace server {

class CallSender {
 public:
  // A command that did not run is submitted to `router` again.
  CallSender(ShardLoop& loop, HostTable& hosts, Peers& peers, PartitionsApi& router);

  // Takes the command and returns true, unless it must not be forwarded.
  bool Forward(uint32_t partition, raft::NodeId leader, Deferred& command);
  // See ScriptsApi.
  void ShareScript(std::optional<std::string_view> source, std::function<void()> done);

  void OnReply(raft::NodeId from, uint32_t partition, const CallHeader& header, PeerFrame kind,
               std::string reply);
  void OnLinkBroken(raft::NodeId node) { shared_scripts_.Recheck(/*lost=*/node); }
  // The node may have restarted, or not have received the scripts that it was sent.
  void ForgetScriptsOf(raft::NodeId node) { sent_scripts_.erase(node); }
  void Tick();

  Forwarder& forwarder() { return forwarder_; }

 private:
  bool WantsReceipts(const PartitionCall& call) const;
  bool Send(raft::NodeId to, uint32_t partition, const CallHeader& header,
            const PartitionCall& call, const Forwarder::Terms& terms);
  bool MustDrop(const PartitionCall& call, size_t reply_bytes) const;

  ShardLoop& loop_;
  HostTable& hosts_;
  Peers& peers_;
  Forwarder forwarder_;
  std::map<raft::NodeId, SentScripts> sent_scripts_;
  Asker<> shared_scripts_;
};

}  // namespace server
