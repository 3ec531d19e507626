// Carries the requests of export_messages.h between the home shards of nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

#include "base/lifetime.h"
#include "base/system_random.h"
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
  // one. `done` runs in a later event loop iteration.
  void Ask(raft::NodeId node, ExportRequest request, Done done);

 private:
  struct Call {
    raft::NodeId node;
    ExportRequest request;
    Done done;
    uint64_t heard_ms;  // By the slow clock.
    uint64_t sends = 0;
  };

  void SendAfter(int64_t delay_ms, uint64_t id);
  void Send(uint64_t id);
  void OnFrame(raft::NodeId from, std::string_view payload);
  void OnReply(uint64_t id, ExportReply reply);

  Shard& home_;
  const Serve serve_;
  std::map<uint64_t, Call> calls_;
  uint64_t last_id_ = base::RandomBits();  // A reply to an earlier process must match no call.
  base::Lifetime lifetime_;
};

}  // namespace server
