// Fetches the RDB file of a server or of a whole cluster, as a replica would.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>

#include "tools/administration/frame/context.h"
#include "tools/backup/pending_file.h"

namespace backup {

struct DownloadOptions {
  bool is_base = false;  // See server/transfer/redis/base_mark.h.
  std::stop_token stop = {};
};

struct Downloaded {
  uint64_t bytes = 0;
  uint64_t missing_keys = 0;
  bool needs_newer_redis = false;
};

// Writes to standard output if `file` is null. It makes several attempts.
Result<Downloaded> Download(administration::Context& context, PendingFile* file,
                            const DownloadOptions& options = {});
// The backup is good even if the cluster does not learn of it.
void ReportToCluster(administration::Context& context, uint64_t size);

bool IsFinal(const client::Error& error);  // Another attempt would fail in the same way.
// `rights` are those that the step needs.
std::unexpected<administration::Failure> FailureToDo(const std::string& step,
                                                     const client::Error& error,
                                                     std::string_view rights);

}  // namespace backup
