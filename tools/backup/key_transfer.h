// Loads the keys of an RDB file into a server or cluster, and compares the two. Each call reads the
// file once, in batches of a bounded size.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/administration/frame/terminal.h"
#include "tools/backup/pending_file.h"
#include "tools/copier/rdb_file.h"
#include "tools/copier/target.h"

namespace backup {

// A batch ends with the key that reaches this size.
inline constexpr size_t kBatchBytesMax = 2 << 20;

struct Comparison {
  uint64_t equal = 0;
  uint64_t expired = 0;
  uint64_t missing = 0;
  uint64_t untagged = 0;   // Only the tags are missing.
  uint64_t different = 0;  // In value, deadline or tags.
  std::string example;     // Names the first key that is neither equal nor expired.
};

class KeyTransfer {
 public:
  KeyTransfer(const storage::File& file, copier::Target& target, administration::Terminal& terminal)
      : file_(file), target_(target), terminal_(terminal) {}

  void set_pattern(std::string pattern) { pattern_ = std::move(pattern); }  // Skips other keys.
  Status Load();  // Replaces keys of the same name, so it can be repeated.
  Result<Comparison> Compare();

 private:
  using Batch = std::vector<copier::RdbKey>;

  Status ForEachBatch(std::string_view title, base::FunctionRef<Status(Batch&)> handle);
  Result<std::vector<client::Reply>> Run(std::vector<copier::KeyCommand> commands);
  Result<std::optional<bool>> CompareLarge(const copier::RdbKey& key);
  Status CompareBatch(const Batch& batch, Comparison& comparison);

  const storage::File& file_;
  copier::Target& target_;
  administration::Terminal& terminal_;
  std::optional<std::string> pattern_;
  bool has_loaded_ = false;
};

}  // namespace backup
