#include "server/shard/peers/relayed_commands.h"

#include <cassert>
#include <functional>
#include <utility>

#include "base/little_endian.h"
#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/commands/session/session_call.h"

namespace server {
namespace {

// Stands for a client of another node during one command. It sees only this node, like a client of
// Redis Cluster, so the command is not relayed again.
class RelayedSession final : public Session {
 public:
  using Answer = std::function<void(std::string)>;

  RelayedSession(uint64_t client, Answer answer) : answer_(std::move(answer)) {
    id = client;
    origin.redis_cluster = true;
  }

  void Run(const Command& command, std::span<const std::string_view> args, Services& services) {
    std::string out;
    resp::Writer reply(out, resp_version);
    SessionCall call{command, args, reply, *this, services};
    command.session(call);
    if (answer_) answer_(std::move(out));
  }

  Answer Defer() override { return std::exchange(answer_, nullptr); }
  // Their rows lack kRelayed.
  void Exec(SessionCall&) override { assert(false); }
  void Watch(SessionCall&) override { assert(false); }
  void Wait(SessionCall&, const WaitGoal&) override { assert(false); }
  // It has no connection.
  void Push(std::string_view) override {}
  void Close() override {}
  void CloseAfterReply() override {}
  Activity activity() const override { return {}; }

 private:
  Answer answer_;
};

}  // namespace

void RunRelayedCommand(Services& services, const RelayMessage& question,
                       const std::function<void(std::string)>& answer) {
  const std::vector<std::string> texts = SplitRelayTexts(question.value);
  const std::vector<std::string_view> args(texts.begin(), texts.end());
  const Command* command = args.empty() ? nullptr : CommandOf(args);
  if (command == nullptr || !command->Has(kRelayed) || !ArityFits(*command, args.size()))
    return answer(commands::ErrorReply(commands::kNotUpgradedError));
  RelayedSession(base::Reader(question.name).Take<uint64_t>(), answer)
      .Run(*command, args, services);
}

}  // namespace server
