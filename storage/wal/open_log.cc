#include "storage/wal/open_log.h"

namespace storage {

Result<std::unique_ptr<SharedLog>> OpenLog(
    DataDirectory& directory, Disk& disk, uint32_t number, SharedLog::Options options,
    const std::function<void(uint64_t done, uint64_t total)>& progress) {
  options.directory = directory.WalDirectory(number);
  options.must_exist = directory.meta().made_logs.contains(number);
  const bool failed = directory.meta().failed_logs.contains(number);
  if (failed) {
    if (Status status = disk.MakeDirectory(options.directory); !status) {
      return std::unexpected(status.error());
    }
    if (Status status = SharedLog::Discard(disk, options); !status) {
      return std::unexpected(status.error());
    }
  }
  Result<std::unique_ptr<SharedLog>> log = SharedLog::Open(disk, options, progress);
  // Clear the mark only once the new log has recorded the loss itself.
  if (!log || !failed || (*log)->HasPending()) return log;
  if (Status status = directory.MarkLogReplaced(number); !status) {
    return std::unexpected(status.error());
  }
  return log;
}

}  // namespace storage
