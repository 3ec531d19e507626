// Keeps a node compressing after `compression no`, until its data fits without. A file in the data
// directory makes that outlast a restart, so the node can load what it has accepted.
#pragma once

#include <cstdint>
#include <string>

#include "server/platform/config/settings.h"
#include "server/shard/shard_group.h"

namespace server {

class CompressionWatch {
 public:
  // Create it before any replica loads.
  CompressionWatch(const Settings& settings, ShardGroup& shards, const std::string& directory);

  void Tick(uint64_t now_ms);

 private:
  bool FitsPlain() const;

  const Settings& settings_;
  ShardGroup& shards_;
  const std::string path_;
  bool has_file_;
  bool has_warned_ = false;
  uint64_t needed_ms_ = 0;  // When compression was last wanted or needed.
  uint64_t write_due_ms_ = 0;
};

}  // namespace server
