// Has both ends of a shard's downloads, and carries their messages to other threads and nodes.
#pragma once

#include <optional>
#include <string_view>

#include "server/client/download_offers.h"
#include "server/client/downloads.h"
#include "server/cluster/peer/peers.h"
#include "server/shard/shard_loop.h"

namespace server {

class DownloadExchange {
 public:
  DownloadExchange(ShardLoop& loop, Peers& peers);

  Downloads& downloads() { return downloads_; }
  std::optional<DownloadTicket> Offer(const LentValue& value);  // See CommandServices.
  void OnFrame(raft::NodeId from, std::string_view payload);
  void Tick(bool begins_second);

 private:
  raft::NodeId self() const;
  void Send(raft::NodeId to, DownloadMessage message);
  void Deliver(raft::NodeId from, DownloadMessage message);

  ShardLoop& loop_;
  Peers& peers_;
  DownloadOffers offers_;
  Downloads downloads_;
};

}  // namespace server
