#include "server/shard/relayed_commands.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <utility>

#include "base/little_endian.h"
#include "server/call/replies.h"
#include "server/commands/session/session_call.h"

namespace server {
namespace {

constexpr uint64_t kAnswerTimeoutMs = 2000;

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

// The message's `name` is the asking client's id u64, and its `value` the arguments.
void RelayedCommands::Ask(const std::vector<raft::NodeId>& nodes,
                          const RelayApi::Question& question, RelayApi::Done done) {
  if (nodes.empty()) return done({});
  std::string client;
  base::PutInteger(question.client, client);
  const std::string args = JoinRelayTexts(question.args);
  ++last_number_;
  for (const raft::NodeId node : nodes)
    send_(node, {RelayMessage::Kind::kQuestion, last_number_, client, args});
  open_[last_number_] = {.missing = {nodes.begin(), nodes.end()},
                         .replies = {},
                         .deadline_ms = services_.state.time.slow_ms() + kAnswerTimeoutMs,
                         .done = std::move(done)};
}

void RelayedCommands::OnQuestion(raft::NodeId from, const RelayMessage& message) {
  const auto answer = [this, from, number = message.number](const std::string& reply) {
    send_(from, {RelayMessage::Kind::kAnswer, number, {}, reply});
  };
  const std::vector<std::string> texts = SplitRelayTexts(message.value);
  const std::vector<std::string_view> args(texts.begin(), texts.end());
  const Command* command = args.empty() ? nullptr : CommandOf(args);
  if (command == nullptr || !command->Has(kRelayed) || !ArityFits(*command, args.size()))
    return answer(commands::ErrorReply(kNotUpgradedError));
  RelayedSession(base::Reader(message.name).Take<uint64_t>(), answer)
      .Run(*command, args, services_);
}

void RelayedCommands::OnAnswer(raft::NodeId from, const RelayMessage& message) {
  const auto found = open_.find(message.number);
  if (found == open_.end() || found->second.missing.erase(from) == 0) return;
  found->second.replies.emplace_back(message.value);
  if (found->second.missing.empty()) Finish(message.number);
}

void RelayedCommands::Check(const std::vector<raft::NodeId>& reachable) {
  std::vector<uint64_t> ended;
  for (auto& [number, open] : open_) {
    std::erase_if(open.missing,
                  [&](raft::NodeId node) { return std::ranges::count(reachable, node) == 0; });
    if (open.missing.empty() || services_.state.time.slow_ms() >= open.deadline_ms)
      ended.push_back(number);
  }
  for (const uint64_t number : ended) Finish(number);
}

void RelayedCommands::Finish(uint64_t number) {
  auto finished = open_.extract(number);
  if (finished) finished.mapped().done(finished.mapped().replies);
}

}  // namespace server
