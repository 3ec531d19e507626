#include "server/commands/session/session_config.h"

#include <string>
#include <utility>
#include <vector>

#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/commands/api/services.h"

namespace server::commands {

void ConfigGet(SessionCall& call) {
  const auto patterns = call.args.subspan(2);
  auto answer = call.session.Defer();
  call.node.config.ConfigGet({patterns.begin(), patterns.end()}, call.reply.version(),
                             std::move(answer));
}

void ConfigSet(SessionCall& call) {
  const auto given = call.args.subspan(2);
  if (given.size() % 2 != 0) return call.reply.Error(kSyntaxError);
  std::vector<std::pair<std::string, std::string>> pairs;
  for (size_t i = 0; i < given.size(); i += 2) pairs.emplace_back(given[i], given[i + 1]);
  auto answer = call.session.Defer();
  call.node.config.ConfigSet(std::move(pairs), std::move(answer));
}

void ConfigRewrite(SessionCall& call) {
  auto answer = call.session.Defer();
  call.node.config.ConfigRewrite(std::move(answer));
}

void ConfigResetStat(SessionCall& call) {
  call.node.reports.ResetStats();
  call.reply.Ok();
}

}  // namespace server::commands
