// Writes the node's audit trail to the log, keeps it in the data directory, and shares it with the
// other nodes (docs/internals/observability.md). It runs on the home shard.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/node/node_storage.h"
#include "server/shard/shard_group.h"

namespace server {

class NodeAudit {
 public:
  NodeAudit(ShardGroup& shards, NodeStorage& storage) : shards_(shards), storage_(storage) {}

  void Start();  // Reads the file.
  void Tick(uint64_t now_ms);
  bool idle() const;
  void Stop();  // Call it when the shards are gone. It writes what is left.

 private:
  AuditTrail& trail() const { return shards_.shared().counters.audit; }
  std::string path() const { return storage_.path() + "/audit"; }
  std::vector<AuditEntry> LogChanges();
  void Share(const std::vector<AuditEntry>& entries);
  void FetchFromPeer(uint64_t now_ms);
  void SaveInBackground();
  void Save();

  ShardGroup& shards_;
  NodeStorage& storage_;
  uint64_t published_ms_ = 0;
  bool is_unsaved_ = false;
  bool is_saving_ = false;
  bool save_has_failed_ = false;  // Only the thread that saves uses it.
  uint64_t next_fetch_ms_ = 0;
  size_t fetches_ = 0;
};

}  // namespace server
