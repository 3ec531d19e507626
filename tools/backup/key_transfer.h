// Loads the keys of an RDB file into a server or cluster, and compares the two. Each call reads the
// file once, and sends batches of a bounded size over several connections.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/administration/frame/terminal.h"
#include "tools/backup/batch_workers.h"
#include "tools/backup/pending_file.h"
#include "tools/copier/rdb_file.h"
#include "tools/copier/target.h"

namespace backup {

struct Comparison {
  uint64_t equal = 0;
  uint64_t expired = 0;
  uint64_t missing = 0;
  uint64_t untagged = 0;   // Only the tags are missing.
  uint64_t different = 0;  // In value, deadline or tags.
  std::string example;     // Names a key that is neither equal nor expired.
};

class KeyTransfer {
 public:
  KeyTransfer(const storage::File& file, const copier::Target& target,
              administration::Terminal& terminal)
      : file_(file), target_(target), terminal_(terminal) {}

  void set_pattern(std::string pattern) { pattern_ = std::move(pattern); }  // Skips other keys.
  Status Load();  // Replaces keys of the same name, so it can be repeated.
  Result<Comparison> Compare();

 private:
  using Batch = BatchWorkers::Batch;
  struct Worker {
    copier::Target target;
    bool asks_digests = false;
    Comparison comparison = {};
  };

  Status ForEachBatch(std::string_view title, base::FunctionRef<Status(Worker&, Batch&)> handle);
  static Status RemoveEqual(Worker& worker, Batch& batch);
  Result<std::optional<bool>> CompareLarge(copier::Target& target, const copier::RdbKey& key) const;
  Status CompareValues(Worker& worker, const Batch& batch) const;

  const storage::File& file_;
  const copier::Target& target_;
  std::vector<Worker> workers_;  // Made late, so that they know what the checks have found.
  administration::Terminal& terminal_;
  std::optional<std::string> pattern_;
  bool has_loaded_ = false;
};

}  // namespace backup
