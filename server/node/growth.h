// The start of a node whose cluster grows from one server (docs/internals/growth.md).
//
// The file `joined` in the data directory holds the node's JoinTerms. It is written before the
// first registry, and counts only together with one. So a single write of node.meta makes a member.
#pragma once

#include <expected>
#include <string>

#include "server/node/join_terms.h"
#include "server/platform/config/settings.h"
#include "storage/disk/data_directory.h"

namespace server {

class Growth {
 public:
  // These two are a Config::ClusterSource. They change nothing on disk.
  SettingValues Recall(const Settings& given);
  std::expected<SettingValues, std::string> Prepare(const Settings& settings);

  // Call it before the node can become a member. Logs the cause if it returns false.
  bool Save(const std::string& directory) const;

  const JoinTerms& terms() const { return terms_; }

 private:
  JoinTerms terms_;
};

std::string WhyNotJoinWithData(const std::string& directory);

std::string RandomName();  // 40 hex digits.

// Returns `meta` as that of a new cluster's only node. A single server is already the only voter of
// partition 0 and of the control group, under the same ids. So its logs and checkpoints stay valid.
storage::NodeMeta AsFirstNode(storage::NodeMeta meta, const Settings& settings);

}  // namespace server
