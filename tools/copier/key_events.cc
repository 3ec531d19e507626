#include "tools/copier/key_events.h"

#include <algorithm>
#include <random>
#include <utility>

#include "base/function_ref.h"
#include "base/parse_number.h"
#include "tools/copier/report.h"

namespace copier {
namespace {

constexpr char kEventsSetting[] = "notify-keyspace-events";
constexpr std::string_view kEventPrefix = "__keyevent@";

// Expiry (x) and eviction (e) events are not needed: copies have the same deadlines.
bool HasAllEvents(const std::string& setting) {
  const auto has = [&](char flag) { return setting.find(flag) != std::string::npos; };
  return has('E') && (has('A') || std::ranges::all_of(std::string_view("g$lshzt"), has));
}

// Visits all events that the server has published so far.
Status ReadEvents(Connection& listener,
                  base::FunctionRef<void(const Key&, std::string_view event)> visit) {
  // The reply follows all events, in any state of the server.
  if (Status sent = listener.Send({"UNSUBSCRIBE", "end"}); !sent) return sent;
  while (true) {
    const Result<Reply> message = listener.Read();
    if (!message) return std::unexpected(message.error());
    if (message->is_error()) return Fail(Code::kRefused, message->text);
    if (message->At(0).text == "unsubscribe") return {};
    const std::string_view channel = message->At(2).text;
    const size_t end = channel.find("__:", kEventPrefix.size());
    if (end == std::string_view::npos) continue;
    const auto database =
        base::ParseNumber<uint16_t>(channel.substr(kEventPrefix.size(), end - kEventPrefix.size()));
    if (database) visit({*database, message->At(3).text}, channel.substr(end + 3));
  }
}

}  // namespace

KeyEvents::~KeyEvents() {
  // If this fails, the server is gone, and its setting with it.
  if (original_) (void)source_.Call(address_, {"CONFIG", "SET", kEventsSetting, *original_});
}

std::optional<std::string> KeyEvents::ReadSetting() {
  const Result<Reply> reply = source_.Call(address_, {"CONFIG", "GET", kEventsSetting});
  is_readable_ = reply && reply->elements.size() == 2;
  return is_readable_ ? std::optional(reply->At(1).text) : std::nullopt;
}

Status KeyEvents::Start() {
  const std::optional<std::string> setting = ReadSetting();
  if (setting && !HasAllEvents(*setting) &&
      source_.Call(address_, {"CONFIG", "SET", kEventsSetting, *setting + "AE"})) {
    original_ = setting;
  }
  const Result<bool> tells_all = TellsAll();
  if (!tells_all) return std::unexpected(tells_all.error());
  if (!*tells_all) return {};
  Result<Connection> listener = Listen();
  if (!listener) return std::unexpected(listener.error());
  listener_ = std::move(*listener);
  return {};
}

Result<Connection> KeyEvents::Listen() {
  Result<Connection> listener = Connection::Open(source_.url(), address_, {.timeout_ms = 60'000});
  if (!listener) return listener;
  const Result<Reply> reply = listener->Call({"PSUBSCRIBE", std::string(kEventPrefix) + "*__:*"});
  if (!reply) return std::unexpected(reply.error());
  return listener;
}

Result<bool> KeyEvents::TellsAll() {
  const std::optional<std::string> setting = is_readable_ ? ReadSetting() : std::nullopt;
  if (setting) return HasAllEvents(*setting);
  Result<bool> heard = Probe();
  if (!heard && heard.error().code == Code::kRefused)
    return false;  // Subscribing is not permitted.
  return heard;
}

Result<bool> KeyEvents::Probe() {
  std::random_device random;
  std::string name;
  while (name.empty() || !slots_.ContainsKey(name)) {
    name = "copy-from-redis:" + std::to_string(random()) + std::to_string(random());
  }
  const Words trials[] = {{"set", name, "1"},       {"rpush", name, "1"},
                          {"sadd", name, "1"},      {"hset", name, "1", "1"},
                          {"zadd", name, "1", "1"}, {"xadd", name, "*", "1", "1"}};
  std::vector<Words> commands = {Words{"multi"}};
  std::set<std::string> unheard = {"del"};
  for (const Words& trial : trials) {
    commands.insert(commands.end(), {trial, Words{"del", name}});
    unheard.insert(trial[0]);
  }
  commands.push_back({"exec"});
  Result<Connection> listener = Listen();
  if (!listener) return std::unexpected(listener.error());
  if (const auto replies = source_.Pipeline(address_, commands); !replies)
    return std::unexpected(replies.error());
  const Status read = ReadEvents(*listener, [&](const Key& key, std::string_view event) {
    if (key.name == name) unheard.erase(std::string(event));
  });
  if (!read) return std::unexpected(read.error());
  return unheard.empty();
}

Status KeyEvents::TakeChanges(std::set<Key>& changed) {
  if (!listener_) return {};
  const Status read = ReadEvents(*listener_, [&](const Key& key, std::string_view /*event*/) {
    if (slots_.ContainsKey(key.name)) changed.insert(key);
  });
  if (read) return {};
  return Fail(
      Code::kInvalid,
      "the old server hung up: it has ended, or was changed faster than its events could be read "
      "(client-output-buffer-limit pubsub): " +
          read.error().what + kBeginAnew);
}

Status KeyEvents::Check(bool now) {
  constexpr int64_t kProbeEveryMs = 60'000;
  if (!listener_ || (!is_readable_ && !now && SteadyMs() < next_probe_ms_)) return {};
  next_probe_ms_ = SteadyMs() + kProbeEveryMs;
  const Result<bool> tells_all = TellsAll();
  if (!tells_all) return std::unexpected(tells_all.error());
  if (*tells_all) return {};
  return Fail(Code::kInvalid, std::string("somebody has set ") + kEventsSetting +
                                  " back on the old server" + kBeginAnew);
}

}  // namespace copier
