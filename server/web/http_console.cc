// The web console: serves its files, and runs the commands of its page as the user who has logged
// in. docs/internals/console.md explains the checks.
#include <algorithm>
#include <utility>

#include "server/call/access.h"
#include "server/commands/console_rules.h"
#include "server/http/console/files.h"
#include "server/http/console/run_request.h"
#include "server/shard/shard_loop.h"
#include "server/web/http_server.h"

namespace server {
namespace {

// With ReplyCutter::kTotalBytesMax, this bounds the memory for replies that are being collected.
constexpr std::ptrdiff_t kConsoleRunsMax = 16;

// Returns why the console cannot send one of the commands, or an empty string.
std::string RefusalOfPipeline(const console::Commands& pipeline, const CommandNames& names,
                              bool shows_data) {
  for (const std::vector<std::string>& words : pipeline) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    // The connection would accept internal commands, so they must count as unknown here.
    const Command* command = names.Resolve(args);
    if (command == nullptr || IsInternal(*command)) {
      const bool is_container = names.Find(args[0]) != nullptr && args.size() > 1;
      return "unknown command '" + words[0].substr(0, 64) +
             (is_container ? " " + words[1].substr(0, 64) : "") + "'";
    }
    std::string refusal = commands::ConsoleRefusal(*command, args, shows_data);
    if (!refusal.empty()) return refusal;
  }
  return {};
}

// A real attempt would leave an entry in ACL LOG, and ACL DRYRUN is only for administrators.
std::string DryRun(const console::Commands& pipeline, const ShardState& state,
                   const console::RunHead& head) {
  const acl::UserPtr user =
      head.login ? state.users->Find(head.login->user) : state.users->default_user();
  std::string replies;
  for (const std::vector<std::string>& words : pipeline) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    const Command* const command = state.command_names.Resolve(args);
    const bool may_send =
        user != nullptr &&
        RefusalOfPipeline({words}, state.command_names, state.settings->http_console_data)
            .empty() &&
        (ArityFits(*command, args.size())
             ? CheckAccess(*user, *command, args).denied == acl::Denied::kNo
             : MayRunOnSomeKey(*user, *command));
    replies += may_send ? "#t\r\n" : "#f\r\n";
  }
  return replies;
}

std::string CurrentNameOf(std::string_view original, const CommandNames& names) {
  const std::string_view renamed = names.NewNameOf(original);
  return std::string(renamed.empty() ? original : renamed);
}

http::Response ResponseForReplies(console::ReplyCutter::State state, std::string replies) {
  if (state == console::ReplyCutter::State::kTooLarge) {
    return http::TextResponse(502, "the reply exceeds 8 MiB: ask for less, or use redis-cli");
  }
  if (state != console::ReplyCutter::State::kDone) {
    return http::TextResponse(504,
                              "the connection ended before the reply, so the outcome is unknown");
  }
  return {.headers = {{"Content-Type", "application/octet-stream"}}, .body = std::move(replies)};
}

}  // namespace

std::optional<http::Response> HttpServer::RefuseConsole(const HttpConnection& client,
                                                        const http::Request& head) const {
  if (!home_.settings().http_console) {
    return http::TextResponse(404, "there is nothing here: http-console is 'no'");
  }
  if (head.path != console::kRunPath) return RefuseUnlessPlainRead(head);
  const auto parsed = console::ParseRunHead(head);
  if (!parsed) {
    http::Response response = http::TextResponse(parsed.error().status, parsed.error().what);
    if (response.status == 405) response.headers.push_back({"Allow", "POST"});
    return response;
  }
  const acl::Users& users = *home_.state().users;
  if (!NeedsPassword(users) && home_.settings().protected_mode && !client.from_here()) {
    return http::TextResponse(403,
                              "protected mode: no password is set, so the console answers only on "
                              "the server's own machine. Set requirepass");
  }
  if (!parsed->login && NeedsPassword(users)) return http::TextResponse(401, "log in first");
  // Any site can point its own name at this address (DNS rebinding), but knows no password.
  const acl::UserPtr user = parsed->login ? users.Find(parsed->login->user) : users.default_user();
  if (user && user->no_password() && !http::IsPlainHost(head.Find("host").value_or("localhost"))) {
    return http::TextResponse(403,
                              "a user without a password must open the console by IP address or "
                              "as localhost. Set a password to use a host name");
  }
  return std::nullopt;
}

// Each request gets a new LocalClient, so nothing of a login or a transaction outlasts it.
void HttpServer::OnConsole(HttpConnection& client, http::Request request, Answer unconfined) {
  Answer answer = [unconfined = std::move(unconfined)](http::Response response) {
    unconfined(console::Confined(std::move(response)));
  };
  // Settings and users may have changed while the body arrived.
  if (auto refusal = RefuseConsole(client, request)) return answer(std::move(*refusal));
  if (request.path != console::kRunPath) return answer(console::FileResponse(request));
  if (node_.stopping()) return answer(http::TextResponse(503, "the node is shutting down"));
  const auto runs = std::ranges::count_if(
      connections_, [](const auto& connection) { return connection->runs_for_console(); });
  if (runs >= kConsoleRunsMax) {
    return answer(http::TextResponse(503, "too many requests are running on this node"));
  }
  client.commands() = LocalClient::Connect(ports_, client.address());
  if (!client.commands()) return answer(http::TextResponse(503, "the node has too many clients"));

  const console::RunHead head = *console::ParseRunHead(request);
  const http::Credentials login = head.login.value_or(http::Credentials{"default", ""});
  const CommandNames& names = home_.state().command_names;
  console::Commands opening = {{"http.auth", login.user, login.password},
                               {CurrentNameOf("hello", names), "3", "setname", "console"}};
  if (head.database != 0) {
    opening.push_back({CurrentNameOf("select", names), std::to_string(head.database)});
  }
  Answer finish = [&client, answer = std::move(answer)](http::Response response) {
    client.commands().reset();
    answer(std::move(response));
  };
  OpenForConsole(client, std::move(opening), std::move(request), std::move(finish));
}

// Sends the opening commands one by one. After a failed login or SELECT, the page's commands would
// run as another user or in another database.
void HttpServer::OpenForConsole(HttpConnection& client, console::Commands opening,
                                http::Request request, Answer answer) {
  if (opening.empty()) return RunForConsole(client, request, std::move(answer));
  const console::Commands first = {std::move(opening.front())};
  opening.erase(opening.begin());
  auto next = [this, &client, opening = std::move(opening), request = std::move(request),
               answer = std::move(answer)](console::ReplyCutter::State state,
                                           const std::string& reply) mutable {
    if (state != console::ReplyCutter::State::kDone) {
      return answer(http::TextResponse(503, "the connection to the keyspace was lost"));
    }
    if (reply.starts_with('-')) {
      const int status = reply.starts_with("-WRONGPASS") ? 401 : 403;
      return answer(http::TextResponse(status, reply.substr(1, reply.size() - 3)));
    }
    OpenForConsole(client, std::move(opening), std::move(request), std::move(answer));
  };
  client.commands()->Relay(first, std::move(next));
}

void HttpServer::RunForConsole(HttpConnection& client, const http::Request& request,
                               Answer answer) {
  const auto pipeline = console::ParseCommands(request.body);
  if (!pipeline) return answer(http::TextResponse(pipeline.error().status, pipeline.error().what));
  const bool shows_data = home_.settings().http_console_data;
  const console::RunHead head = *console::ParseRunHead(request);
  if (!head.is_dry_run) {
    const std::string refusal =
        RefusalOfPipeline(*pipeline, home_.state().command_names, shows_data);
    if (!refusal.empty()) return answer(http::TextResponse(403, refusal));
  }
  auto done = [shows_data, answer = std::move(answer)](console::ReplyCutter::State state,
                                                       std::string replies) {
    http::Response response = ResponseForReplies(state, std::move(replies));
    response.headers.push_back({"X-Console-Data", shows_data ? "yes" : "no"});
    answer(std::move(response));
  };
  if (head.is_dry_run)
    return done(console::ReplyCutter::State::kDone, DryRun(*pipeline, home_.state(), head));
  if (pipeline->empty()) return done(console::ReplyCutter::State::kDone, {});
  client.commands()->Relay(*pipeline, std::move(done));
}

}  // namespace server
