#include "server/commands/overview/ask_nodes.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "server/call/errors.h"
#include "server/commands/observing/observations.h"
#include "server/commands/overview/overview.h"
#include "server/commands/session/client_description.h"
#include "server/platform/config/settings.h"

namespace server {
namespace overview {
namespace {

using OnAnswer = std::function<void(std::string)>;

void ListSlowCommands(Services& services, uint64_t count, const OnAnswer& done) {
  auto parts = std::make_shared<std::vector<std::vector<SlowCommand>>>(services.state.shards);
  services.reports.Observe(
      [parts, count](size_t shard, Observations& own) {
        for (const LoggedCommand& each : own.logs[kSlowLog]) {
          if ((*parts)[shard].size() == count) break;
          (*parts)[shard].push_back({each.id, static_cast<uint64_t>(each.at_s), each.value,
                                     each.args, each.address, each.client_name});
        }
      },
      [parts, count, done] {
        std::vector<SlowCommand> all;
        for (const auto& part : *parts) all.insert(all.end(), part.begin(), part.end());
        std::ranges::sort(all, std::ranges::greater(), &SlowCommand::id);
        if (all.size() > count) all.resize(count);
        done(Pack(all));
      });
}

void ListClients(Services& services, uint64_t count, const OnAnswer& done) {
  auto total = std::make_shared<std::atomic<uint64_t>>(0);
  services.clients.ForEachSession(
      [total, count, now_ms = services.wall_ms()](Session& session, std::string& out) {
        if ((*total)++ >= count) return;
        commands::DescribeClient(session, now_ms, out);
        out += '\n';
      },
      [total, done](std::string lines) {
        done(Pack(ClientLines{*total, std::move(lines)}));
      });
}

void AnswerHere(Services& services, const Question& question, const OnAnswer& done) {
  if (question.topic == Question::kSlowLog) {
    const auto kept = static_cast<uint64_t>(services.settings().slowlog_max_len);
    return ListSlowCommands(services, std::min(question.number, kept), done);
  }
  if (question.topic == Question::kClients) return ListClients(services, question.number, done);
  services.overviews->AnswerOverview(question, done);
}

}  // namespace

void AskNodes(Services& services, const Question& question, std::function<void(Answers)> done) {
  AnswerHere(services, question, [&services, question, done = std::move(done)](std::string own) {
    const auto add_own = [self = services.topology()->self, own = std::move(own),
                          done](Answers all) {
      all[self] = own;
      done(std::move(all));
    };
    AskPeers(services, {"overview.node", Pack(question)}, add_own);
  });
}

}  // namespace overview

// The argument is a packed Question.
void commands::OverviewOfNode(SessionCall& call) {
  using overview::Question;
  const std::optional<Question> question = overview::Unpack<Question>(call.args[1]);
  if (!question || question->topic > Question::kHandOver)
    return call.reply.Error(kNotUpgradedError);
  const auto reply = [answer = call.session.Defer(), self = call.node.topology()->self](
                         const std::string& packed) { answer(PeerAnswerOf(self, packed)); };
  overview::AnswerHere(call.node, *question, reply);
}

}  // namespace server
