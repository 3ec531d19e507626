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

  DownloadOffers& offers() { return offers_; }
  Downloads& downloads() { return downloads_; }
  std::optional<DownloadTicket> Offer(const LentValue& value);  // See CommandServices.
  void OnFrame(raft::NodeId from, std::string_view payload);
  void OnSecond();

 private:
  raft::NodeId self() const;
  bool IsLocal(raft::NodeId node) const { return node == self() || node == raft::kNobody; }
  void Send(raft::NodeId to, DownloadMessage message);
  void SendLater(raft::NodeId to, DownloadMessage message);
  void Serve();
  void Deliver(raft::NodeId from, DownloadMessage message);

  ShardLoop& loop_;
  Peers& peers_;
  DownloadOffers offers_;
  Downloads downloads_;
  bool serves_later_ = false;
};

}  // namespace server
