// Carries the requests of export_messages.h between the home shards of nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/lifetime.h"
#include "server/cluster/asker.h"
#include "server/shard/shard.h"
#include "server/transfer/backup/export_messages.h"

namespace server {

class ExportCalls {
 public:
  using Serve = std::function<ExportReply(const ExportRequest&)>;
  using Done = std::function<void(ExportReply)>;

  ExportCalls(Shard& home, Serve serve);
  ~ExportCalls();

  // Repeats the request until the reply is final, or the node is taken for dead. `node` may be this
  // one. `done` runs in a later event loop iteration. The end of `owner` cancels the request.
  void Ask(raft::NodeId node, ExportRequest request, Done done,
           std::optional<base::Lifetime::Token> owner = std::nullopt);

 private:
  bool Send(const ExportRequest& request, const AskAttempt& to);
  void OnFrame(raft::NodeId from, std::string_view payload);
  void OnReply(raft::NodeId from, uint64_t id, ExportReply reply);

  Shard& home_;
  const Serve serve_;
  Asker<ExportReply> asker_;
  base::Lifetime lifetime_;
};

}  // namespace server
