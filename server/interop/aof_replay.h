// Runs the commands of one append-only file on a keyspace. The commands are untrusted. No key
// expires meanwhile, because a later command may extend its deadline.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/call.h"
#include "server/call/command.h"
#include "server/interop/aof_reader.h"
#include "server/interop/redis_data.h"

namespace server {

class AofReplay {
 public:
  AofReplay(const LoadOptions& options, LoadProgress& progress, RedisData& data);

  // A crash can leave an incomplete command or transaction only at the end of the last file. There
  // it is dropped with a warning, like damage within aof-load-corrupt-tail-max-size.
  storage::Status Replay(FileInput& input, bool is_last);

 private:
  storage::Status DropCorruptTail(uint64_t offset, uint64_t tail_bytes, bool is_last);
  storage::Status Dispatch(const AofCommand& command);
  storage::Status Run(const AofCommand& command);
  storage::Status Select(uint64_t offset);
  // These two return why the command in args_ has failed, or an empty string.
  std::string Execute();
  std::string CallHandler(const Command& command);

  const LoadOptions& options_;
  LoadProgress& progress_;
  RedisData& data_;
  uint64_t random_;
  int database_ = 0;
  std::optional<uint64_t> multi_offset_;  // Set within a transaction.
  std::vector<AofCommand> queued_;
  std::vector<std::string_view> args_;
  std::string reply_;
};

}  // namespace server
