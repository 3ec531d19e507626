#include "tests/harness/crash/cluster_client.h"

#include <algorithm>
#include <optional>
#include <thread>

#include "discovery/slots.h"

namespace crash {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kDialLimit(500);  // Also the timeout for CLUSTER SLOTS.
constexpr milliseconds kGraceWhenStopping(700);

std::string_view TextOf(const redisReply& reply) {
  return reply.str == nullptr ? std::string_view() : std::string_view(reply.str, reply.len);
}

// Extracts the address from "MOVED 3999 127.0.0.1:7002".
std::optional<std::string> MovedTo(std::string_view error) {
  if (!error.starts_with("MOVED ")) return std::nullopt;
  const size_t space = error.rfind(' ');
  return std::string(error.substr(space + 1));
}

}  // namespace

ClusterClient::ClusterClient(Options options, uint64_t seed)
    : options_(std::move(options)), random_(seed), owners_(discovery::kSlots) {}

harness::Connection& ClusterClient::Connect(const std::string& node) {
  harness::Connection& connection = connections_[node];
  connection.CloseIfServerHas();  // That would make the next command's outcome unknown.
  if (!connection.connected())
    connection = harness::Connection(node, kDialLimit, milliseconds(options_.timeout_ms));
  return connection;
}

bool ClusterClient::RefreshFrom(const std::string& node) {
  harness::Connection& connection = Connect(node);
  connection.Append({"CLUSTER", "SLOTS"});
  const Reply reply = connection.ReceiveBefore(steady_clock::now() + kDialLimit);
  if (reply == nullptr) {
    connection.Close();
    return false;
  }
  if (reply->type == REDIS_REPLY_ERROR &&
      TextOf(*reply).find("cluster support") != std::string::npos) {
    std::ranges::fill(owners_, node);
    return true;
  }
  if (reply->type != REDIS_REPLY_ARRAY || reply->elements == 0) return false;

  for (size_t i = 0; i < reply->elements; ++i) {
    const redisReply& range = *reply->element[i];
    if (range.elements < 3 || range.element[2]->elements < 2) return false;
    const redisReply& master = *range.element[2];
    const std::string owner =
        std::string(TextOf(*master.element[0])) + ":" + std::to_string(master.element[1]->integer);
    const size_t last =
        std::min<size_t>(static_cast<size_t>(range.element[1]->integer), discovery::kSlots - 1);
    for (size_t slot = static_cast<size_t>(range.element[0]->integer); slot <= last; ++slot) {
      owners_[slot] = owner;
    }
  }
  return true;
}

void ClusterClient::Refresh() {
  const auto now = steady_clock::now();
  if (now - refreshed_at_ < milliseconds(20)) return;
  refreshed_at_ = now;
  std::vector<std::string> nodes = options_.nodes;
  std::ranges::shuffle(nodes, random_);
  for (const std::string& node : nodes) {
    if (RefreshFrom(node)) return;
  }
}

std::string ClusterClient::OwnerOf(uint16_t slot) {
  if (owners_[slot].empty()) Refresh();
  if (!owners_[slot].empty()) return owners_[slot];
  return options_.nodes[random_() % options_.nodes.size()];
}

Reply ClusterClient::Await(harness::Connection& connection, steady_clock::time_point deadline) {
  constexpr milliseconds kLook(100);  // How often to check for a stop request.
  while (true) {
    const auto now = steady_clock::now();
    if (options_.stopping != nullptr && *options_.stopping)
      deadline = std::min(deadline, now + kGraceWhenStopping);
    Reply reply = connection.ReceiveBefore(std::min(deadline, now + kLook));
    if (reply != nullptr || !connection.connected() || now >= deadline) return reply;
  }
}

Result ClusterClient::Ask(const std::string& node, const std::vector<Command>& commands) {
  harness::Connection& connection = Connect(node);
  if (!connection.connected())
    return {.fate = Fate::kRefused, .reply = {}, .error = "cannot connect"};

  Result result;
  for (const Command& command : commands) connection.Append(command);
  const auto deadline = steady_clock::now() + milliseconds(options_.timeout_ms);
  std::string first_error;
  for (size_t i = 0; i < commands.size(); ++i) {
    result.reply = Await(connection, deadline);
    if (result.reply == nullptr) {
      // Some of the bytes may have arrived: only the server could tell.
      const std::string error = connection.connected() ? "no answer in time" : connection.error();
      connection.Close();
      return {.fate = Fate::kUnknown, .reply = {}, .error = "connection: " + error};
    }
    if (result.reply->type == REDIS_REPLY_ERROR && first_error.empty()) {
      first_error = TextOf(*result.reply);
    }
  }
  if (result.reply->type != REDIS_REPLY_ERROR) {
    result.fate = Fate::kAcknowledged;
    // EXEC of a transaction that was not run; we never WATCH.
    if (result.reply->type == REDIS_REPLY_NIL && commands.size() > 1) result.fate = Fate::kRefused;
    return result;
  }
  const bool uncertain = TextOf(*result.reply).starts_with("UNCERTAIN");
  result.fate = uncertain ? Fate::kUnknown : Fate::kRefused;
  // In a transaction the first error is the reason, EXECABORT only its consequence.
  result.error = uncertain ? std::string(TextOf(*result.reply)) : first_error;
  return result;
}

Result ClusterClient::Run(uint16_t slot, const std::vector<Command>& commands) {
  std::vector<Attempt> attempts;
  Result result = RunOnce(slot, commands, attempts);
  for (int attempt = 1; attempt < options_.attempts; ++attempt) {
    if (result.fate != Fate::kRefused) break;
    std::this_thread::sleep_for(milliseconds(attempt));
    result = RunOnce(slot, commands, attempts);
  }
  if (result.fate != Fate::kAcknowledged) result.attempts = std::move(attempts);
  return result;
}

Result ClusterClient::RunOnce(uint16_t slot, const std::vector<Command>& commands,
                              std::vector<Attempt>& attempts) {
  std::string node = OwnerOf(slot);
  Result result;
  for (int attempt = 0; attempt <= options_.redirections_max; ++attempt) {
    const auto invoked = steady_clock::now();  // Earlier attempts were certainly not executed.
    result = Ask(node, commands);
    result.invoked = invoked;
    result.returned = steady_clock::now();
    if (result.fate != Fate::kAcknowledged) {
      attempts.push_back({invoked, result.returned, node, result.error});
    }
    const std::optional<std::string> moved = MovedTo(result.error);
    if (result.fate != Fate::kRefused || !moved) break;
    node = *moved;
    owners_[slot] = node;
    if (options_.attempts > 1) Refresh();  // Other slots have moved with this one, most likely.
  }
  if (result.fate != Fate::kAcknowledged) Refresh();  // The node may have lost its partitions.
  return result;
}

Result ClusterClient::RunUntilDone(uint16_t slot, const Command& command, milliseconds limit) {
  const auto deadline = steady_clock::now() + limit;
  while (true) {
    Result result = Run(slot, {command});
    if (result.fate == Fate::kAcknowledged || steady_clock::now() > deadline) return result;
    std::this_thread::sleep_for(milliseconds(20));
  }
}

}  // namespace crash
