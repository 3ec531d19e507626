// The replies that a thread's clients download from other threads and nodes, as their sockets
// drain (docs/internals/large-values.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "server/client/download_message.h"
#include "server/client/output_source.h"
#include "server/partition/execution/download_ticket.h"

namespace server {

class Downloads {
 public:
  explicit Downloads(SendDownloadMessage send) : send_(std::move(send)) {}

  // Returns the reply after the ticket's head. `wake` is called when it has become ready. It
  // asks for `window_bytes` beyond those that were read.
  std::unique_ptr<OutputSource> Begin(const DownloadTicket& ticket, size_t window_bytes,
                                      std::function<void()> wake);
  void OnMessage(DownloadMessage message);
  void OnSecond();
  bool Awaits(raft::NodeId node) const;
  void Abandon(raft::NodeId node);  // Its messages may be lost.

 private:
  class Download;

  const SendDownloadMessage send_;
  std::map<uint64_t, Download*> running_;  // Those that lack pieces, by id.
};

}  // namespace server
