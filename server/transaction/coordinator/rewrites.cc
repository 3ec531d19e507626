#include "server/transaction/coordinator/rewrites.h"

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/errors.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/commands/streams/stream_readers.h"
#include "server/partition/execution/split_move.h"

namespace server {
namespace {

using commands::ErrorReply;
using Found = std::span<const std::string>;
using OneKeyCommands = std::vector<OneKeyCommand>;

constexpr char kYes[] = ":1\r\n";
constexpr char kNo[] = ":0\r\n";

// `reply` is that of TYPE.
bool HasType(std::string_view reply, std::string_view type) {
  return reply.substr(1, reply.size() - 3) == type;
}
bool HasOtherType(std::string_view reply, std::string_view type) {
  return !HasType(reply, type) && !HasType(reply, "none");
}
Rewritten WrongType() { return {.reply = ErrorReply(commands::kWrongType)}; }

OneKeyCommands ProbeTypes(const Original& command) {
  OneKeyCommands probes;
  for (size_t i = 0; i < command.keys.size(); ++i) probes.push_back({i, {"type", command.key(i)}});
  return probes;
}

// The arguments before the first key, followed by this one.
OneKeyCommand UpToKey(const Original& command, size_t key) {
  const auto options = std::span(command.args).first(command.keys.front());
  OneKeyCommand one{key, {options.begin(), options.end()}};
  one.args.push_back(command.key(key));
  return one;
}

std::string_view PoppedType(const Original& command) {
  return command.row.verb() == Verb::kListPop ? "list" : "zset";
}

Rewritten RewritePop(Original& command, Found types) {
  const auto has_data = [&](const auto& type) { return HasType(type, PoppedType(command)); };
  if (command.has_blocked && std::ranges::none_of(types, has_data)) return {};
  for (size_t i = 0; i < types.size(); ++i) {
    if (HasOtherType(types[i], PoppedType(command))) return WrongType();
    if (!has_data(types[i])) continue;
    OneKeyCommand pop = UpToKey(command, i);
    const auto rest = std::span(command.args).subspan(command.keys.back() + 1);
    pop.args.insert(pop.args.end(), rest.begin(), rest.end());
    if (const int at = command.row.keys.count_at; at > 0)
      pop.args[static_cast<size_t>(at)] = std::to_string(1);
    return {.commands = {std::move(pop)}};
  }
  return {};
}

Awaited AwaitPop(const Original& command) {
  Awaited awaited{PoppedType(command), {}};
  for (const size_t index : command.keys) awaited.keys.emplace_back(command.args[index], "");
  return awaited;
}

OneKeyCommands ProbeListMove(const Original& command) {
  OneKeyCommands probes = ProbeTypes(command);
  const bool from_front = ListMoveCommandsOf(command.args).first == "lpop";
  probes.push_back({0, {"lindex", command.key(0), from_front ? "0" : "-1"}});
  return probes;
}

Rewritten RewriteListMove(Original& command, Found found) {
  if (HasOtherType(found[0], "list") && !command.has_blocked) return WrongType();
  if (!HasType(found[0], "list")) return {};
  if (HasOtherType(found[1], "list")) return WrongType();
  const auto [pop, push] = ListMoveCommandsOf(command.args);
  return {
      {{0, {pop, command.key(0)}}, {1, {push, command.key(1), std::string(FirstBulkOf(found[2]))}}},
      found[2]};
}

Awaited AwaitListMove(const Original& command) { return {"list", {{command.key(0), ""}}}; }

OneKeyCommands ProbeSetMove(const Original& command) {
  OneKeyCommands probes = ProbeTypes(command);
  probes.push_back({0, {"sismember", command.key(0), command.args[3]}});
  return probes;
}

Rewritten RewriteSetMove(Original& command, Found found) {
  if (HasType(found[0], "none")) return {};
  if (HasOtherType(found[0], "set") || HasOtherType(found[1], "set")) return WrongType();
  if (found[2] != kYes) return {};
  const std::string& member = command.args[3];
  return {{{0, {"srem", command.key(0), member}}, {1, {"sadd", command.key(1), member}}}, kYes};
}

Rewritten RewriteMSetNx(Original& command, Found types) {
  Rewritten sets{.reply = kYes};
  for (size_t i = 0; i < types.size(); ++i) {
    if (!HasType(types[i], "none")) return {.reply = kNo};
    sets.commands.push_back({i, {"set", command.key(i), command.args[command.keys[i] + 1]}});
  }
  return sets;
}

size_t IdIndexOf(const Original& command, size_t key) {
  return command.keys[key] + command.keys.size();
}

OneKeyCommand ReadOfStream(const Original& command, size_t key) {
  OneKeyCommand read = UpToKey(command, key);
  read.args.push_back(command.args[IdIndexOf(command, key)]);
  return read;
}

OneKeyCommand ProbeReady(const Original& command, size_t key, const char* kind,
                         const std::string& detail) {
  return {key, {std::string(commands::kAwaitKeys.name), kind, command.key(key), detail}};
}

// Returns the id after which an entry lets XREAD reply.
std::string AwaitedId(const Original& command, size_t key) {
  const std::string& id = command.args[IdIndexOf(command, key)];
  return id == "+" ? "0-0" : id;
}

OneKeyCommands ProbeStreams(const Original& command) {
  OneKeyCommands probes = ProbeTypes(command);
  for (size_t i = 0; i < command.keys.size(); ++i) {
    const std::string id = AwaitedId(command, i);
    probes.push_back(id == "$"
                         ? OneKeyCommand{i, {"xrevrange", command.key(i), "+", "-", "count", "1"}}
                         : ProbeReady(command, i, "stream", id));
  }
  return probes;
}

Rewritten RewriteStreams(Original& command, Found found) {
  Rewritten reads;
  for (size_t i = 0; i < command.keys.size(); ++i) {
    if (HasOtherType(found[i], "stream")) return WrongType();
    const std::string& probed = found[command.keys.size() + i];
    std::string& id = command.args[IdIndexOf(command, i)];
    if (id == "$") id = FirstBulkOf(probed).empty() ? "0-0" : FirstBulkOf(probed);
    if (probed == kYes) reads.commands.push_back(ReadOfStream(command, i));
  }
  return reads;
}

Awaited AwaitStreams(const Original& command) {
  Awaited awaited{"stream", {}};
  for (size_t i = 0; i < command.keys.size(); ++i)
    awaited.keys.emplace_back(command.key(i), AwaitedId(command, i));
  return awaited;
}

commands::GroupReader ReaderOf(const Original& command) {
  commands::GroupReader reader;
  for (size_t i = 1; i + 2 < command.keys.front(); ++i) {
    if (base::EqualsIgnoreCase(command.args[i], "group")) {
      reader.group = command.args[++i];
      reader.consumer = command.args[++i];
    } else if (base::EqualsIgnoreCase(command.args[i], "claim")) {
      reader.claim_ms = base::ParseNumber<int64_t>(command.args[++i]);
    }
  }
  return reader;
}

OneKeyCommands ProbeGroups(const Original& command) {
  const commands::GroupReader reader = ReaderOf(command);
  const std::string group(reader.group);
  OneKeyCommands probes;
  for (size_t i = 0; i < command.keys.size(); ++i) {
    probes.push_back({i, {"xpending", command.key(i), group, "-", "+", "1"}});
    probes.push_back(ProbeReady(command, i, "reader", reader.Encode()));
  }
  return probes;
}

Rewritten RewriteGroups(Original& command, Found found) {
  Rewritten reads;
  for (size_t i = 0; i < command.keys.size(); ++i) {
    const Found probed = found.subspan(2 * i, 2);
    if (resp::IsError(probed[0])) return {.commands = {ReadOfStream(command, i)}};  // Its error.
    const bool reads_history = command.args[IdIndexOf(command, i)] != ">";
    if (reads_history || probed[1] == kYes) reads.commands.push_back(ReadOfStream(command, i));
  }
  return reads;
}

Awaited AwaitGroups(const Original& command) {
  const commands::GroupReader reader = ReaderOf(command);
  Awaited awaited{reader.claim_ms ? "reader" : "group", {}};
  const std::string detail = reader.claim_ms ? reader.Encode() : std::string(reader.group);
  for (size_t i = 0; i < command.keys.size(); ++i)
    awaited.keys.emplace_back(command.key(i), detail);
  return awaited;
}

constexpr RewriteRule kPop = {ProbeTypes, RewritePop, AwaitPop};
constexpr std::pair<Verb, RewriteRule> kRewriteRules[] = {
    {Verb::kListPop, kPop},
    {Verb::kSortedSetPop, kPop},
    {Verb::kListMove, {ProbeListMove, RewriteListMove, AwaitListMove}},
    {Verb::kSetMove, {ProbeSetMove, RewriteSetMove, nullptr}},
    {Verb::kSetIfAllAbsent, {ProbeTypes, RewriteMSetNx, nullptr}},
    {Verb::kStreamRead, {ProbeStreams, RewriteStreams, AwaitStreams}},
    {Verb::kGroupRead, {ProbeGroups, RewriteGroups, AwaitGroups}},
};

}  // namespace

const RewriteRule* RewriteRuleOf(const Command& row) {
  for (const auto& [verb, rule] : kRewriteRules) {
    if (verb == row.verb()) return &rule;
  }
  return nullptr;
}

size_t GroupIndexOf(const Original& command) {
  size_t index = 0;
  for (size_t i = 1; i + 2 < command.keys.front(); ++i) {
    if (!base::EqualsIgnoreCase(command.args[i], "group")) continue;
    index = i + 1;
    i += 2;
  }
  return index;
}

std::string_view FirstBulkOf(std::string_view reply) {
  const size_t begin = reply.find('$');
  if (begin == std::string_view::npos) return {};
  const size_t end = reply.find('\r', begin);
  return reply.substr(
      end + 2, base::ParseNumber<size_t>(reply.substr(begin + 1, end - begin - 1)).value_or(0));
}

std::pair<std::string, std::string> ListMoveCommandsOf(std::span<const std::string> args) {
  const std::vector<std::string_view> views(args.begin(), args.end());
  return {MovesFromFront(views) ? "lpop" : "rpop", MovesToFront(views) ? "lpush" : "rpush"};
}

}  // namespace server
