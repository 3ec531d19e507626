// CLIENT LIST, KILL and UNBLOCK. They visit the connections of all shards, and in the view as one
// Redis those of all nodes.
#include <algorithm>
#include <atomic>
#include <charconv>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "resp/memory_errors.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/session/client_description.h"
#include "server/commands/session/session_client.h"
#include "server/commands/session/session_client_filter.h"

namespace server::commands {
namespace {

using NodeReplies = std::vector<std::string>;

// Visits this node's sessions, and has the other nodes run the whole command, unless `may_ask`
// rejects the size of this node's result.
void VisitClients(SessionCall& call, ClientsApi::Visitor visit,
                  std::function<void(std::string here, const NodeReplies& others)> done,
                  std::function<bool(size_t bytes)> may_ask = nullptr) {
  RelayApi::Question question{{call.args.begin(), call.args.end()}, call.session.id};
  call.node.clients.ForEachSession(
      std::move(visit),
      [&node = call.node, asks = call.sees_one_redis(), question = std::move(question),
       done = std::move(done), may_ask = std::move(may_ask)](std::string here) {
        if (!asks || (may_ask && !may_ask(here.size()))) return done(std::move(here), {});
        // The callback is copied several times.
        node.relay->Ask(node.state.index, question,
                        [kept = std::make_shared<std::string>(std::move(here)),
                         done](const NodeReplies& others) { done(std::move(*kept), others); });
      });
}

// Each visited session that counts has added one byte to `here`. Another node's OK counts as one.
int64_t CountVisited(const std::string& here, const NodeReplies& others) {
  int64_t count = std::ssize(here);
  for (const std::string& reply : others)
    count += resp::IntegerOf<int64_t>(reply).value_or(reply == OkReply() ? 1 : 0);
  return count;
}

uint64_t IdOfLine(std::string_view line) {
  constexpr std::string_view kPrefix = "id=";
  uint64_t id = 0;
  if (line.starts_with(kPrefix))
    std::from_chars(line.data() + kPrefix.size(), line.data() + line.size(), id);
  return id;
}

// Shards answer in any order; a node's oldest connection comes first, as in Redis.
std::string SortedById(std::string_view joined) {
  std::vector<std::pair<uint64_t, std::string_view>> lines;
  while (const size_t size = joined.find('\n') + 1) {
    lines.emplace_back(IdOfLine(joined), joined.substr(0, size));
    joined.remove_prefix(size);
  }
  std::sort(lines.begin(), lines.end());
  std::string sorted;
  for (const auto& [id, line] : lines) sorted += line;
  return sorted;
}

std::string_view TextOfBulk(std::string_view reply) {
  if (!reply.starts_with('$') || !reply.ends_with("\n\r\n")) return {};
  reply.remove_suffix(2);
  return reply.substr(reply.find('\n') + 1);
}

bool NamesOnlyTheMaster(std::span<const std::string_view> args) {
  return args.size() == 4 && EqualsIgnoreCase(args[2], "type") &&
         (EqualsIgnoreCase(args[3], "master") || EqualsIgnoreCase(args[3], "primary"));
}

// Replies 0 if the command was served after all. Without a leader, that may stay unknown.
void AnswerUnblock(Services& node, const std::shared_ptr<const KeyWait>& wait, uint64_t deadline_ms,
                   const std::function<void(std::string)>& answer) {
  const KeyWait::Result result = wait->result;
  if (result != KeyWait::Result::kPending || wait->end == KeyWait::End::kGone ||
      node.state.time.monotonic_ms >= deadline_ms)
    return answer(IntegerReply(result == KeyWait::Result::kServed ? 0 : 1));
  node.scheduler.After(1, [=, &node] { AnswerUnblock(node, wait, deadline_ms, answer); });
}

}  // namespace

void ClientList(SessionCall& call) {
  const auto filter = ClientFilter::Parse(call, ClientFilter::Use::kList);
  if (!filter) return;
  const auto may_copy = [memory = call.node.state.memory](size_t bytes) {
    return base::MayAllocate(memory, base::MemoryUse::kWork, 3 * bytes);  // Join, sort and reply.
  };
  const auto refused = std::make_shared<std::atomic<bool>>(false);
  const auto describe = [=, now_ms = call.node.wall_ms()](Session& session, std::string& out) {
    if (*refused || !filter->Matches(session)) return;
    const size_t steps = out.size() / base::kUnreservedBytes;
    DescribeClient(session, now_ms, out);
    out += '\n';
    if (out.size() / base::kUnreservedBytes != steps && !may_copy(out.size())) *refused = true;
  };
  // The lines are kept while those of the other nodes arrive, whose size can only be guessed.
  const auto waiting =
      std::make_shared<base::Reservation>(call.node.state.memory, base::MemoryUse::kWork);
  const auto may_ask = [=](size_t bytes) {
    if (!*refused && !waiting->Cover(3 * bytes)) *refused = true;
    return !*refused;
  };
  const auto reply = [=, answer = call.session.Defer(), version = call.reply.version()](
                         std::string lines, const NodeReplies& others) {
    waiting->ShrinkTo(0);
    for (const std::string& other : others) lines += TextOfBulk(other);
    if (*refused || std::ranges::count(others, resp::kRefusedReply) != 0 || !may_copy(lines.size()))
      return answer(std::string(resp::kRefusedReply));
    answer(VerbatimReply(SortedById(lines), version));
  };
  VisitClients(call, describe, reply, may_ask);
}

void ClientKill(SessionCall& call) {
  const auto filter = ClientFilter::Parse(call, ClientFilter::Use::kKill);
  if (!filter) return;
  const auto answer = call.session.Defer();
  if (NamesOnlyTheMaster(call.args)) {
    return call.node.replication.DisconnectMaster(
        [answer](bool closed) { answer(IntegerReply(closed ? 1 : 0)); });
  }
  const auto close = [filter, self = call.session.id](Session& session, std::string& out) {
    if (!filter->Matches(session)) return;
    session.id == self ? session.CloseAfterReply() : session.Close();
    out += '.';
  };
  VisitClients(call, close,
               [answer, by_address = call.args.size() == 3](const std::string& here,
                                                            const NodeReplies& others) {
                 const int64_t closed = CountVisited(here, others);
                 if (!by_address) return answer(IntegerReply(closed));
                 answer(closed == 0 ? ErrorReply("ERR No such client") : OkReply());
               });
}

// Only the partition knows whether the client is still blocked. It checks in its next tick.
void ClientUnblock(SessionCall& call) {
  const bool with_error = call.args.size() == 4 && EqualsIgnoreCase(call.args[3], "error");
  const bool says_timeout = call.args.size() == 4 && EqualsIgnoreCase(call.args[3], "timeout");
  if (call.args.size() > 4) return ReplySubcommandSyntaxError(call);
  if (call.args.size() == 4 && !with_error && !says_timeout) {
    return call.reply.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const std::optional<int64_t> id = ParseInteger(call.args[2]);
  if (!id) return call.reply.Error(kNotAnInteger);
  const KeyWait::End end = with_error ? KeyWait::End::kError : KeyWait::End::kTimeout;
  const auto stopped = std::make_shared<std::shared_ptr<KeyWait>>();
  const auto unblock = [id = static_cast<uint64_t>(*id), end, stopped](Session& session,
                                                                       std::string&) {
    if (session.id != id || !session.key_wait || !session.key_wait->waits.load()) return;
    if (session.key_wait->Stop(end)) *stopped = session.key_wait;
  };
  const auto reply = [&node = call.node, stopped, answer = call.session.Defer()](
                         const std::string& here, const NodeReplies& others) {
    constexpr uint64_t kResultWaitMs = 1500;  // A node that has relayed the command waits longer.
    if (!*stopped) return answer(IntegerReply(CountVisited(here, others)));
    AnswerUnblock(node, *stopped, node.state.time.monotonic_ms + kResultWaitMs, answer);
  };
  VisitClients(call, unblock, reply);
}

}  // namespace server::commands
