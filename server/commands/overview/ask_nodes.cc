#include "server/commands/overview/ask_nodes.h"

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "server/call/errors.h"
#include "server/commands/observing/observations.h"
#include "server/commands/overview/overview.h"
#include "server/commands/overview/overview_audit.h"
#include "server/commands/overview/overview_clients.h"
#include "server/commands/overview/overview_settings.h"
#include "server/platform/config/settings.h"

namespace server {
namespace overview {
namespace {

void ListSlowCommands(Services& services, uint64_t count, const OnAnswer& done) {
  count = std::min(count, static_cast<uint64_t>(services.settings().slowlog_max_len));
  auto parts = std::make_shared<std::vector<CommandLog>>(services.state.shards);
  services.reports.Observe(
      [parts, count](size_t shard, Observations& own) {
        (*parts)[shard].append_range(own.logs[kSlowLog] | std::views::take(count));
      },
      [parts, count, done] {
        std::vector<LoggedCommand> all(std::from_range, *parts | std::views::join);
        std::ranges::sort(all, std::ranges::greater(), &LoggedCommand::id);
        SlowCommands slow;
        for (const LoggedCommand& each : all | std::views::take(count)) {
          slow.commands.push_back({each.id, static_cast<uint64_t>(each.at_s), each.value, each.args,
                                   each.address, each.client_name});
          slow.users.push_back(each.user);
        }
        done(Pack(slow));
      });
}

void AnswerHere(Services& services, const Question& question, const OnAnswer& done) {
  const bool is_for_other =
      question.node != raft::kNobody && question.node != services.topology()->self;
  if (is_for_other && question.topic != Question::kHandOver) return done("");
  switch (question.topic) {
    case Question::kSlowLog:
      return ListSlowCommands(services, question.number, done);
    case Question::kClients:
      return ListBusiestClients(services, question, done);
    case Question::kUsers:
      return done(Pack(services.state.counters.usages.Read(UserUsages::Since::kReset)));
    case Question::kCloseClient:
      return CloseClientHere(services, question, done);
    case Question::kAudit:
      return done(ListAuditEntries(services, question));
    case Question::kTakeAudit:
      TakeAuditEntries(services, question);
      return done("");
    case Question::kSettings:
      return done(ListSettingValues(services.settings()));
    case Question::kSetHere:
      return SetHere(services, question, done);
    default:
      return services.overviews->AnswerOverview(question, done);
  }
}

}  // namespace

void AskNodes(Services& services, const Question& question, std::function<void(Answers)> done) {
  AnswerHere(services, question, [&services, question, done = std::move(done)](std::string own) {
    const auto add_own = [self = services.topology()->self, own = std::move(own),
                          done](Answers all) {
      all[self] = own;
      done(std::move(all));
    };
    AskOtherNodes(services, question, add_own);
  });
}

void AskOtherNodes(Services& services, const Question& question,
                   const std::function<void(Answers)>& done) {
  AskPeers(services, {"overview.node", Pack(question)}, done);
}

}  // namespace overview

// The argument is a packed Question.
void commands::OverviewOfNode(SessionCall& call) {
  using overview::Question;
  const std::optional<Question> question = overview::Unpack<Question>(call.args[1]);
  if (!question || question->topic > Question::kCloseClient)
    return call.reply.Error(kNotUpgradedError);
  const auto reply = [answer = call.session.Defer(), self = call.node.topology()->self](
                         const std::string& packed) { answer(PeerAnswerOf(self, packed)); };
  overview::AnswerHere(call.node, *question, reply);
}

}  // namespace server
