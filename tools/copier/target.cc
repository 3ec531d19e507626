#include "tools/copier/target.h"

#include <algorithm>
#include <cassert>
#include <numeric>
#include <utility>

#include "base/parse_number.h"
#include "tools/copier/staged_restore.h"

namespace copier {
namespace {

constexpr client::ConnectOptions kAskingTarget = {.timeout_ms = 10'000};

int64_t CountPartitions(Connection& connection) {
  const Result<Reply> reply = connection.Call({"CLUSTER", "INFO"});
  const int64_t shown =
      reply ? NumberField(client::ParseInfo(reply->text), "cluster_partitions") : 0;
  return std::max<int64_t>(shown, 1);
}

}  // namespace

Target::Target(const client::Url& url, const TargetOptions& options)
    : options_(options),
      traits_{.url = url, .name = options.name, .advice = options.advice},
      known_{url.address} {}

Result<Target> Target::Open(const client::Url& url, const TargetOptions& options) {
  Result<Connection> connection = Connection::Open(url, kAskingTarget);
  if (!connection) return std::unexpected(connection.error());
  const Result<Info> info = AskInfo(*connection);
  if (!info) return std::unexpected(info.error());
  Target target(url, options);
  target.facts_.info = *info;
  target.facts_.clock_ahead_ms =
      std::max<int64_t>(NumberField(*info, "server_time_usec") / 1000 - UnixMs(), 0);
  target.facts_.is_cluster = Field(*info, "cluster_enabled") == "1";
  const std::string view = AskSetting(*connection, "cluster-view");
  target.facts_.is_one_redis = !target.facts_.is_cluster && view == "one-redis";
  if (target.facts_.is_cluster) target.facts_.partitions = CountPartitions(*connection);
  target.facts_.value_bytes_max =
      base::ParseNumber<size_t>(AskSetting(*connection, "proto-max-bulk-len")).value_or(512 << 20);
  TargetNode::Traits& traits = target.traits_;
  // If CONFIG is blocked, assume that LoomCache forwards.
  const bool hides_view = view.empty() && info->contains("loomcache_version");
  traits.forwards = target.facts_.is_one_redis || view == "forwarding" || hides_view;
  traits.is_replaceable = target.facts_.is_cluster && !traits.forwards;
  if (!target.facts_.is_cluster && !target.facts_.is_one_redis)
    traits.run_id = Field(*info, "run_id");
  target.owners_.assign(discovery::kSlots, &target.NodeAt(url.address));
  target.RefreshRoutes();
  return target;
}

Target Target::Twin() const {
  Target twin(traits_.url, options_);
  twin.traits_ = traits_;
  twin.facts_ = facts_;
  twin.known_ = known_;
  twin.databases_ = databases_;
  for (const TargetNode* owner : owners_) twin.owners_.push_back(&twin.NodeAt(owner->address()));
  return twin;
}

TargetNode& Target::NodeAt(const Address& address) {
  return nodes_.try_emplace(address, traits_, address).first->second;
}

// Takes the routes from the first node that answers.
void Target::RefreshRoutes() {
  if (!facts_.is_cluster && !facts_.is_one_redis) return;
  for (const Address& asked : std::vector(known_)) {
    Result<Connection> connection = Connection::Open(traits_.url, asked, kAskingTarget);
    if (!connection) continue;
    Result<Layout> layout = Fail(Code::kLost, "");
    if (facts_.is_cluster) {
      layout = AskLayout(*connection);
    } else if (const Result<Info> info = AskInfo(*connection, "replication")) {
      layout = Layout{.masters = {{asked, SlotSet::All()}}, .nodes = RelatedServers(*info)};
    }
    if (!layout) continue;
    for (const auto& [master, slots] : layout->masters) {
      for (const SlotSet::Range& range : slots.ranges()) {
        std::fill_n(owners_.begin() + range.first, range.size(), &NodeAt(master));
      }
    }
    return AddUnknown(known_, layout->nodes);
  }
}

Status Target::Retry(base::FunctionRef<Status()> attempt) {
  constexpr int kRetryMs = 50;
  Status status = attempt();
  const int64_t end_ms = SteadyMs() + options_.unavailable_ms_max;
  while (!status && IsTransient(status.error())) {
    if (options_.is_cancelled && options_.is_cancelled()) return Fail(Code::kInvalid, "cancelled");
    if (SteadyMs() >= end_ms) {
      return Fail(Code::kInvalid, options_.name + " has been unavailable for " +
                                      std::to_string(options_.unavailable_ms_max / 1000) +
                                      " s: " + status.error().what);
    }
    SleepMs(kRetryMs);
    // An isolated node would give stale routes for ever.
    std::rotate(known_.begin(), known_.begin() + 1, known_.end());
    RefreshRoutes();
    status = attempt();
  }
  return status;
}

Status Target::OnAllMasters(base::FunctionRef<Status(TargetNode&)> action) {
  return Retry([&]() -> Status {
    const std::vector<TargetNode*> owners = owners_;
    std::vector<TargetNode*> masters = owners;
    masters.erase(std::unique(masters.begin(), masters.end()), masters.end());
    for (TargetNode* node : std::set(masters.begin(), masters.end())) {
      if (Status status = action(*node); !status) return status;
    }
    RefreshRoutes();
    if (facts_.is_cluster && owners != owners_)
      return Fail(Code::kRefused, "TRYAGAIN slots keep moving");
    return {};
  });
}

Result<std::vector<Reply>> Target::Broadcast(const Words& words, int database) {
  std::map<TargetNode*, Reply> latest;
  const Status status = OnAllMasters([&](TargetNode& node) -> Status {
    Result<Reply> reply = node.Ask(database, words);
    if (!reply) return std::unexpected(reply.error());
    if (!facts_.is_cluster) latest.clear();
    latest[&node] = std::move(*reply);
    return {};
  });
  if (!status) return std::unexpected(status.error());
  std::vector<Reply> replies;
  for (auto& [node, reply] : latest) {  // An earlier attempt may have asked a former master.
    if (!facts_.is_cluster || std::ranges::find(owners_, node) != owners_.end())
      replies.push_back(std::move(reply));
  }
  return replies;
}

Result<bool> Target::HoldsKeys() {
  const Result<std::vector<Reply>> replies = Broadcast({"INFO", "keyspace"});
  if (!replies) return std::unexpected(replies.error());
  return std::ranges::any_of(
      *replies, [](const Reply& reply) { return reply.text.find("keys=") != std::string::npos; });
}

// An upgraded cluster answers TRYAGAIN for a moment, and one with older nodes always does.
bool Target::TakesPieces(const std::string& key) {
  constexpr int64_t kAdoptionMsMax = 15'000;
  if (facts_.takes_pieces.has_value() || !facts_.info.contains("loomcache_version"))
    return facts_.takes_pieces.value_or(false);
  const KeyCommand question{.words = {"restore.finish", key, "0", "0"}};
  const int64_t usual_ms = std::exchange(options_.unavailable_ms_max, kAdoptionMsMax);
  const Result<std::vector<Reply>> replies = Run({question});
  options_.unavailable_ms_max = usual_ms;
  return facts_.takes_pieces.emplace(replies && !replies->front().is_error());
}

Status Target::UseDatabase(int database) {
  if (databases_.contains(database)) return {};
  const std::string number = std::to_string(database);
  if (const Result<std::vector<Reply>> replies = Broadcast({"SELECT", number}, database);
      !replies) {
    if (replies.error().code != Code::kRefused) return std::unexpected(replies.error());
    return Fail(Code::kInvalid, options_.name + " has no database " + number + " (" +
                                    replies.error().what + "): raise its 'databases'");
  }
  databases_.insert(database);
  return {};
}

Result<Reply> Target::RunOnce(const Words& words) { return owners_[0]->Ask(0, words); }

Result<Reply> Target::RunOnAny(const Words& words) {
  Result<Reply> reply;
  const Status status = Retry([&]() -> Status {
    reply = RunOnce(words);
    if (!reply) return std::unexpected(reply.error());
    return {};
  });
  if (!status) return std::unexpected(status.error());
  return reply;
}

Result<std::vector<Reply>> Target::Run(std::vector<KeyCommand> commands) {
  std::vector<Command> full;
  for (KeyCommand& each : commands) {
    assert(each.words.size() >= 2);  // It names a key.
    const Key key{each.database, each.words[1]};
    full.push_back({.database = each.database, .words = std::move(each.words), .keys = {key}});
  }
  return Run(full);
}

Result<std::vector<Reply>> Target::Run(std::span<const Command> commands) {
  return RunRepeating(commands, [&](std::vector<size_t> indexes, std::span<const Reply> replies) {
    std::set<Key> unfinished;
    for (const size_t index : indexes) {
      if (IsTransient(replies[index].error_code())) unfinished.insert(commands[index].keys[0]);
    }
    std::erase_if(indexes, [&](size_t index) { return !HasAny(unfinished, commands[index].keys); });
    return indexes;
  });
}

Result<std::vector<Reply>> Target::Apply(std::span<const Command> commands) {
  return RunRepeating(commands,
                      [&](const std::vector<size_t>& indexes, std::span<const Reply> replies) {
                        return Repeatable(commands, indexes, replies);
                      });
}

Result<std::vector<Reply>> Target::RunRepeating(std::span<const Command> commands,
                                                ChooseRepeats choose) {
  for (const Command& command : commands) {
    Status used = UseDatabase(command.database);
    if (used && !command.keys.empty()) used = UseDatabase(command.keys.back().database);
    if (!used) return std::unexpected(used.error());
  }
  std::vector<Reply> replies(commands.size());
  std::vector<size_t> indexes(commands.size());
  std::iota(indexes.begin(), indexes.end(), 0);
  const Status status = Retry([&]() -> Status {
    if (Status exchanged = Exchange(commands, indexes, replies); !exchanged) return exchanged;
    indexes = choose(indexes, replies);
    for (const size_t index : indexes) {
      if (IsTransient(replies[index].error_code()))
        return Fail(Code::kRefused, replies[index].text);
    }
    return {};
  });
  if (!status) return std::unexpected(status.error());
  return replies;
}

// Runs one pipeline on each node, in parallel. A command on keys of several nodes belongs to none
// of them, although a node that forwards would accept it.
Status Target::Exchange(std::span<const Command> commands, const std::vector<size_t>& indexes,
                        std::vector<Reply>& replies) {
  Shares shares;
  for (const size_t index : indexes) {
    const Command& command = commands[index];
    TargetNode* const owner = owners_[SlotOf(command)];
    if (IsLargeRestore(command) && TakesPieces(command.words[1])) {
      if (Status sent = SendShares(commands, std::exchange(shares, {}), replies); !sent)
        return sent;
      Result<Reply> reply = RestoreInPieces(*this, command);
      if (!reply) return std::unexpected(reply.error());
      replies[index] = std::move(*reply);
    } else if (std::ranges::any_of(command.words, [&](const std::string& word) {
                 return word.size() > facts_.value_bytes_max;
               })) {
      replies[index] = ErrorReply("larger than " + options_.name + "'s proto-max-bulk-len");
    } else if (!Spans(command)) {
      shares[owner].push_back(index);
    } else if (options_.can_repair) {  // That keeps up with a busy source, unlike single commands.
      replies[index] = ErrorReply("CROSSSLOT its keys are in several partitions");
    } else {
      Status sent = SendShares(commands, std::exchange(shares, {}), replies);
      if (sent) sent = SendShares(commands, {{owner, {index}}}, replies);
      if (!sent) return sent;
    }
  }
  return SendShares(commands, shares, replies);
}

Status Target::SendShares(std::span<const Command> commands, const Shares& shares,
                          std::vector<Reply>& replies) const {
  for (const auto& [node, indexes] : shares) {
    std::vector<TargetNode::Routed> routed;
    for (const size_t index : indexes)
      routed.push_back({&commands[index], SlotOf(commands[index])});
    if (Status sent = node->Send(routed); !sent) return sent;
  }
  for (const auto& [node, indexes] : shares) {
    Result<std::vector<Reply>> received = node->Receive();
    if (!received) return std::unexpected(received.error());
    for (size_t at = 0; at < indexes.size(); ++at)
      replies[indexes[at]] = std::move((*received)[at]);
  }
  return {};
}

uint16_t Target::SlotOf(const Command& command) const {
  return facts_.is_cluster && !command.keys.empty() ? discovery::SlotOf(command.keys[0].name) : 0;
}

// Whether its keys have several leaders, or lie in several partitions. The partitions are a guess
// once slots have moved. A wrong guess only costs time.
bool Target::Spans(const Command& command) const {
  if (!facts_.is_cluster || command.keys.size() < 2) return false;
  const auto home = [&](const Key& key) {
    const uint16_t slot = discovery::SlotOf(key.name);
    return std::pair(owners_[slot], slot * facts_.partitions / discovery::kSlots);
  };
  return std::ranges::any_of(command.keys,
                             [&](const Key& key) { return home(key) != home(command.keys[0]); });
}

}  // namespace copier
