// Runs the commands of one append-only file on a keyspace. The commands are untrusted. No key
// expires meanwhile, because a later command may extend its deadline.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/call.h"
#include "server/call/command.h"
#include "server/transfer/redis/file_input.h"
#include "server/transfer/redis/redis_data.h"

namespace server {

// Reads the commands of an append-only file: RESP arrays of bulk strings, with annotation lines
// ("#TS:1700000000") between them. Unlike the parser for clients it checks every separator, because
// the file has no checksum.
struct AofCommand {
  uint64_t offset = 0;
  std::string bytes;          // All arguments, without separators.
  std::vector<size_t> sizes;  // At least one.

  std::string_view name() const { return {bytes.data(), sizes.front()}; }
};

// Returns false at the end of the file, or when the input's reader has failed. It sets the offset
// in either case.
bool ReadAofCommand(FileInput& input, AofCommand& command);

class AofReplay {
 public:
  AofReplay(const LoadOptions& options, LoadProgress& progress, RedisData& data);

  // A crash can leave an incomplete command or transaction only at the end of the last file. There
  // it is dropped with a warning, like damage within aof-load-corrupt-tail-max-size.
  storage::Status Replay(FileInput& input, bool is_last);

 private:
  storage::Status DropCorruptTail(uint64_t offset, uint64_t tail_bytes, bool is_last);
  storage::Status Dispatch(AofCommand& command,
                           storage::rdb::Reader& in);  // It may take the command.
  storage::Status Run(const AofCommand& command, storage::rdb::Reader& in);
  storage::Status Select(uint64_t offset);
  // These two return why the command in args_ has failed, or an empty string.
  std::string Execute(base::BudgetRef memory);
  std::string CallHandler(const Command& command, base::BudgetRef memory);

  const LoadOptions& options_;
  LoadProgress& progress_;
  RedisData& data_;
  uint64_t random_;
  int database_ = 0;
  std::optional<uint64_t> multi_offset_;  // Set within a transaction.
  std::deque<AofCommand> queued_;
  std::vector<std::string_view> args_;
  std::string reply_;
};

}  // namespace server
