// The threads that write, sync and prepare the log of one shard, and how the shard reaches them.
#pragma once

#include <string>

#include "server/io/mailbox.h"
#include "server/io/worker.h"

namespace server {

struct LogThreads {
  LogThreads(int shard, Mailbox& home, const std::string& cpus);

  Worker writer;
  Worker beside;  // Writes while `writer` syncs.
  Worker preparer;
  ShardExecutor write;
  ShardExecutor write_beside;
  ShardExecutor prepare;
};

}  // namespace server
