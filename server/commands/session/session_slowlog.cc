#include "server/commands/session/session_slowlog.h"

#include <algorithm>

#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/api/services.h"
#include "server/commands/ask_shards.h"

namespace server::commands {
namespace {

constexpr int64_t kShownUnlessAsked = 10;

// Each shard keeps up to slowlog-max-len entries, so together they may exceed it.
size_t KeptCommands(const SessionCall& call) {
  return static_cast<size_t>(call.node.settings().slowlog_max_len);
}

void Reply(resp::Writer& reply, const SlowCommand& command) {
  reply.Array(6);
  reply.Integer(static_cast<int64_t>(command.id));
  reply.Integer(command.at_s);
  reply.Integer(static_cast<int64_t>(command.micros));
  reply.Array(command.args.size());
  for (const std::string& arg : command.args) reply.Bulk(arg);
  reply.Bulk(command.address);
  reply.Bulk(command.client_name);
}

}  // namespace

void SlowLogGet(SessionCall& call) {
  if (call.args.size() > 3) {
    return call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                            std::string(call.args[1]) + "'. Try SLOWLOG HELP.");
  }
  const std::optional<int64_t> asked =
      call.args.size() == 3 ? ParseInteger(call.args[2]) : kShownUnlessAsked;
  if (!asked || *asked < -1) {
    return call.reply.Error("ERR count should be greater than or equal to -1");
  }
  const size_t count = *asked == -1 ? SIZE_MAX : static_cast<size_t>(*asked);
  using Commands = std::vector<SlowCommand>;
  AskShards<Commands>(
      call,
      [count](Observations& own) {
        const auto& all = own.slow_log.commands();
        return Commands(all.begin(),
                        all.begin() + static_cast<std::ptrdiff_t>(std::min(count, all.size())));
      },
      [count = std::min(count, KeptCommands(call))](resp::Writer& reply,
                                                    const std::vector<Commands>& of_shards) {
        Commands joined;
        for (const Commands& own : of_shards) joined.insert(joined.end(), own.begin(), own.end());
        std::sort(joined.begin(), joined.end(),
                  [](const SlowCommand& a, const SlowCommand& b) { return a.id > b.id; });
        if (joined.size() > count) joined.resize(count);
        reply.Array(joined.size());
        for (const SlowCommand& command : joined) Reply(reply, command);
      });
}

void SlowLogLen(SessionCall& call) {
  AskShards<size_t>(
      call, [](Observations& own) { return own.slow_log.commands().size(); },
      [kept = KeptCommands(call)](resp::Writer& reply, const std::vector<size_t>& of_shards) {
        size_t sum = 0;
        for (const size_t own : of_shards) sum += own;
        reply.Integer(static_cast<int64_t>(std::min(sum, kept)));
      });
}

void SlowLogReset(SessionCall& call) {
  AskShards<int>(
      call,
      [](Observations& own) {
        own.slow_log.Reset();
        return 0;
      },
      [](resp::Writer& reply, const std::vector<int>&) { reply.Ok(); });
}

}  // namespace server::commands
