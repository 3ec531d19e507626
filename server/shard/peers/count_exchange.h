// Sends other nodes what their commands have caused on this shard, and takes in what they send.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "server/client/remote_counts.h"
#include "server/partition/execution/partition_call.h"

namespace server {

class Session;
class Shard;

class CountExchange {
 public:
  explicit CountExchange(Shard& shard) : shard_(shard) {}

  // See CommandServices for these three. OnRan takes the commands of all nodes, this one too.
  void OnRan(const Request& request, uint64_t ticks, bool is_nested);
  void BeginCall(raft::NodeId node);
  void EndCall(const PartitionCall& call, std::string_view reply, const BlockRequest* block);
  void OnAudited(NestedAudit audit);  // See CommandServices.
  void AddLookups(raft::NodeId node, uint64_t hits, uint64_t misses);
  // Call it before each reply to `node`, so that a client finds its last command in INFO.
  void Flush(raft::NodeId node);

  void OnFrame(std::string_view payload);

 private:
  // `session` is null if the client is gone.
  using SessionTask = std::function<void(Shard& shard, Session* session)>;

  void WithClient(uint64_t client, SessionTask task);  // On the client's thread.
  void OnBusy(const Caller& caller, uint64_t ns);
  void AddBusy(RemoteCounts::Busy busy);
  void Audit(NestedAudit audit);
  void LogSlow(RemoteCounts::Slow slow);
  void MarkBlocked(RemoteCounts::Blocked blocked);

  Shard& shard_;
  std::map<raft::NodeId, RemoteCounts> unsent_;
  // Members, so that their memory is reused.
  RemoteCounts received_;
  std::string bytes_;
};

}  // namespace server
