#include "tests/harness/crash/cluster_client.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <optional>
#include <thread>

#include "discovery/slots.h"
#include "discovery/static_seeds.h"

namespace crash {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr int kDialMs = 500;  // Also the timeout for CLUSTER SLOTS.
constexpr milliseconds kGraceWhenStopping(700);

timeval ToTimeval(int ms) { return {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000}; }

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

bool AppendCommand(redisContext* context, const Command& command) {
  std::vector<const char*> data;
  std::vector<size_t> sizes;
  for (const std::string& argument : command) {
    data.push_back(argument.data());
    sizes.push_back(argument.size());
  }
  return redisAppendCommandArgv(context, static_cast<int>(data.size()), data.data(),
                                sizes.data()) == REDIS_OK;
}

ClusterClient::ClusterClient(Options options, uint64_t seed)
    : options_(std::move(options)), random_(seed), owners_(discovery::kSlots) {}

redisContext* ClusterClient::Connect(const std::string& node) {
  Context& context = contexts_[node];
  // Detect a connection that closed while idle. It would make the next command's outcome unknown.
  char byte = 0;
  const bool closed =
      context != nullptr && recv(context->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
  if (closed) context.reset();
  if (context != nullptr) return context.get();
  const auto endpoint = discovery::ParseEndpoint(node);
  if (!endpoint) return nullptr;
  context.reset(
      redisConnectWithTimeout(endpoint->host.c_str(), endpoint->port, ToTimeval(kDialMs)));
  if (context == nullptr || context->err != 0) {
    context.reset();
    return nullptr;
  }
  return context.get();
}

bool ClusterClient::RefreshFrom(const std::string& node) {
  redisContext* context = Connect(node);
  if (context == nullptr) return false;
  redisSetTimeout(context, ToTimeval(kDialMs));
  const Reply reply(static_cast<redisReply*>(redisCommand(context, "CLUSTER SLOTS")));
  if (reply == nullptr) {
    contexts_[node].reset();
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

Reply ClusterClient::Await(redisContext& context, steady_clock::time_point deadline) {
  int unsent = 0;
  while (unsent == 0) {
    if (redisBufferWrite(&context, &unsent) != REDIS_OK) return nullptr;
  }
  bool is_stopping = false;
  while (true) {
    void* raw = nullptr;
    if (redisGetReplyFromReader(&context, &raw) != REDIS_OK) return nullptr;
    if (raw != nullptr) return Reply(static_cast<redisReply*>(raw));

    const auto now = steady_clock::now();
    if (!is_stopping && options_.stopping != nullptr && *options_.stopping) {
      is_stopping = true;
      deadline = std::min(deadline, now + kGraceWhenStopping);
    }
    if (now >= deadline) return nullptr;
    constexpr milliseconds kLook(100);  // How often to check for a stop request.
    const auto wait = std::min<steady_clock::duration>(deadline - now, kLook);
    pollfd readable = {.fd = context.fd, .events = POLLIN, .revents = 0};
    poll(&readable, 1, static_cast<int>(std::chrono::ceil<milliseconds>(wait).count()));
    if (readable.revents != 0 && redisBufferRead(&context) != REDIS_OK) return nullptr;
  }
}

Result ClusterClient::Ask(const std::string& node, const std::vector<Command>& commands) {
  redisContext* context = Connect(node);
  if (context == nullptr) return {.fate = Fate::kRefused, .reply = {}, .error = "cannot connect"};

  Result result;
  for (const Command& command : commands) {
    if (!AppendCommand(context, command))
      return {.fate = Fate::kRefused, .reply = {}, .error = "too big"};
  }
  const auto deadline = steady_clock::now() + milliseconds(options_.timeout_ms);
  std::string first_error;
  for (size_t i = 0; i < commands.size(); ++i) {
    result.reply = Await(*context, deadline);
    if (result.reply == nullptr) {
      // Some of the bytes may have arrived: only the server could tell.
      std::string error = context->err != 0 ? context->errstr : "no answer in time";
      contexts_[node].reset();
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
