#include "tools/copier/target_node.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

namespace copier {

Status TargetNode::Connect() {
  if (connection_) return {};
  Result<Connection> connection = Connection::Open(
      traits_.url, address_, {.timeout_ms = traits_.is_replaceable ? 30'000 : 120'000});
  if (!connection) return std::unexpected(connection.error());
  if (!traits_.run_id.empty()) {
    const Result<Info> info = AskInfo(*connection, "server");
    if (!info) return std::unexpected(info.error());
    if (Field(*info, "run_id") != traits_.run_id) {
      return Fail(Code::kInvalid,
                  traits_.name + " has restarted, and may have lost writes" + traits_.advice);
    }
  }
  // No command that is sent uses two partitions, so their order is not worth a transaction.
  if (traits_.forwards) (void)connection->Call({"CLIENT", "PIPELINE-ORDER", "PARTITION"});
  if (Status fenced = Fence(*connection); !fenced) return fenced;
  connection_ = std::move(*connection);
  database_ = 0;
  return {};
}

// The unread commands of a lost connection must not run after newer ones.
Status TargetNode::Fence(Connection& connection) {
  if (const Result<Reply> killed = kill_.empty() ? Reply() : connection.Call(kill_); !killed) {
    if (IsTransient(killed.error())) return std::unexpected(killed.error());
    return Fail(Code::kInvalid, "a connection to " + address_.ToString() +
                                    " was lost, and CLIENT KILL says " + killed.error().what +
                                    traits_.advice);
  }
  const Result<Reply> self = connection.Call({"CLIENT", "INFO"});
  if (!self && IsTransient(self.error())) return std::unexpected(self.error());
  kill_.clear();
  if (self)
    kill_ = {"CLIENT", "KILL",
             "ID",     NamedValue(self->text, "id", ' '),
             "ADDR",   NamedValue(self->text, "addr", ' ')};
  return {};
}

client::Error TargetNode::Lose(const client::Error& error) {
  connection_.reset();
  if (kill_.empty() || (error.code == Code::kTimeout && !traits_.is_replaceable)) {
    return {Code::kInvalid, error.what + ", and may still run earlier commands" + traits_.advice};
  }
  return {Code::kRefused, "UNCERTAIN " + error.what};
}

Result<Reply> TargetNode::Ask(int database, const Words& words) {
  if (Status connected = Connect(); !connected) return std::unexpected(connected.error());
  Result<Reply> reply =
      database == database_ ? Reply() : connection_->Call({"SELECT", std::to_string(database)});
  if (reply) {
    database_ = database;
    reply = connection_->Call(words);
  }
  if (!reply && reply.error().code != Code::kRefused) return std::unexpected(Lose(reply.error()));
  return reply;
}

Status TargetNode::Send(const std::vector<Routed>& commands) {
  unsent_.clear();
  awaited_.clear();
  if (Status connected = Connect(); !connected) {
    unsent_ = "TRYAGAIN " + connected.error().what;
    awaited_ = {commands.size()};
    return connected.error().code == Code::kInvalid ? connected : Status();
  }
  std::string wire;
  for (auto first = commands.begin(); first != commands.end();) {
    const Command& leading = *first->command;
    const auto end = std::find_if(first + 1, commands.end(), [&](const Routed& next) {
      return leading.transaction == 0 || next.command->transaction != leading.transaction ||
             next.command->database != leading.database || next.slot != first->slot;
    });
    if (std::exchange(database_, leading.database) != leading.database) {
      client::AppendCommand(wire, {"select", std::to_string(database_)});
      awaited_.push_back(0);
    }
    awaited_.push_back(static_cast<size_t>(end - first));
    if (awaited_.back() > 1) client::AppendCommand(wire, {"multi"});
    for (; first != end; ++first) client::AppendCommand(wire, first->command->words);
    if (awaited_.back() > 1) client::AppendCommand(wire, {"exec"});
  }
  (void)connection_->SendBytes(wire);  // Reading repeats its error.
  return {};
}

Result<std::vector<Reply>> TargetNode::Receive() {
  std::vector<Reply> replies;
  std::string missing = unsent_;
  for (auto size = awaited_.begin(); size != awaited_.end() && missing.empty(); ++size) {
    const Status received = ReceiveGroup(*size, replies);
    if (received) continue;
    const client::Error error =
        received.error().code == Code::kInvalid ? received.error() : Lose(received.error());
    if (error.code == Code::kInvalid) return std::unexpected(error);
    missing = error.what;
  }
  replies.resize(std::accumulate(awaited_.begin(), awaited_.end(), size_t{0}), ErrorReply(missing));
  return replies;
}

Status TargetNode::ReceiveGroup(size_t size, std::vector<Reply>& replies) {
  std::vector<Reply> read;
  while (read.size() < (size > 1 ? size + 2 : 1)) {
    Result<Reply> reply = connection_->Read();
    if (!reply) return std::unexpected(reply.error());
    read.push_back(std::move(*reply));
  }
  if (size == 0 && read[0].is_error()) {
    return Fail(Code::kInvalid, "SELECT failed on " + traits_.name +
                                    ", so keys may be in the wrong database (" + read[0].text +
                                    ")" + traits_.advice);
  }
  if (size == 1) replies.push_back(std::move(read[0]));
  if (size <= 1) return {};
  if (read.front().is_error()) {  // MULTI was refused, so the commands ran one by one.
    std::move(read.begin() + 1, read.end() - 1, std::back_inserter(replies));
  } else if (read.back().elements.size() == size) {
    std::ranges::move(read.back().elements, std::back_inserter(replies));
  } else {
    const auto error = std::ranges::find_if(read, &Reply::is_error);
    replies.insert(
        replies.end(), size,
        error != read.end() ? *error : ErrorReply("TRYAGAIN the transaction was aborted"));
  }
  return {};
}

}  // namespace copier
