#include "tools/copier/source.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "tools/copier/report.h"

namespace copier {
namespace {

constexpr int64_t kAskSourceMs = 5000;

// Reads the slots in the line of CLUSTER NODES that says "myself".
Result<SlotSet> OwnSlots(std::string_view nodes) {
  constexpr int kFieldsFromFlagsToSlots = 6;
  std::string_view line = nodes.substr(std::min(nodes.find(" myself"), nodes.size()));
  line = line.substr(0, line.find_first_of("\r\n"));
  SlotSet slots;
  for (int index = -1; !line.empty(); ++index) {
    const std::string_view field = line.substr(0, line.find(' '));
    line.remove_prefix(std::min(field.size() + 1, line.size()));
    if (index < kFieldsFromFlagsToSlots) continue;
    if (field.starts_with('[')) {
      return Fail(Code::kInvalid, std::string(kSlotsMoved) +
                                      ", or are moving; wait until that has ended" + kBeginAnew);
    }
    slots = slots.With(SlotSet::Parse(field).value_or(SlotSet()));
  }
  return slots;
}

// On its master port, a follower of LoomCache says role:master too.
bool IsMaster(const Info& info) {
  return Field(info, info.contains("true_role") ? "true_role" : "role") == "master";
}

}  // namespace

Position PositionIn(const Info& info) {
  // In the view as one Redis, LoomCache's other fields describe Raft.
  if (info.contains("psync_replid"))
    return {Field(info, "psync_replid"), NumberField(info, "psync_offset")};
  return {Field(info, "master_replid"), NumberField(info, "master_repl_offset")};
}

Result<Source> Source::Open(const client::Url& url) {
  Source source(url);
  const Result<Info> info = source.AskInfo(url.address, "default");
  if (!info) return std::unexpected(info.error());
  source.is_loomcache_ = info->contains("loomcache_version");
  source.has_tags_ = source.is_loomcache_;
  source.is_one_redis_ = source.is_loomcache_ && AskSetting(source.connections_.at(url.address),
                                                            "cluster-view") == "one-redis";
  source.is_cluster_ = Field(*info, "cluster_enabled") == "1";
  source.has_pexpiretime_ = std::strtol(Field(*info, "redis_version").c_str(), nullptr, 10) >= 7;
  // A replica that the user names is copied itself. A follower of LoomCache is not: it forwards
  // reads, so their results would be ahead of its stream.
  source.needs_master_ = source.is_cluster_ || source.is_one_redis_ || IsMaster(*info);
  source.replication_id_ = Field(*info, "master_replid");
  source.known_ = {url.address};
  AddUnknown(source.known_, RelatedServers(*info));
  return source;
}

Result<Connection*> Source::Connect(const Address& address, int64_t timeout_ms) {
  if (!connections_.contains(address)) {
    Result<Connection> opened = Connection::Open(url_, address);
    if (!opened) return std::unexpected(opened.error());
    connections_.emplace(address, std::move(*opened));
  }
  Connection& connection = connections_.at(address);
  connection.set_timeout_ms(timeout_ms);
  return &connection;
}

Result<std::vector<Reply>> Source::Pipeline(const Address& address, std::span<const Words> commands,
                                            int64_t timeout_ms) {
  const Result<Connection*> connection = Connect(address, timeout_ms);
  if (!connection) return std::unexpected(connection.error());
  Result<std::vector<Reply>> replies = (*connection)->Pipeline(commands);
  if (!replies) connections_.erase(address);
  return replies;
}

Result<Reply> Source::Call(const Address& address, const Words& words) {
  Result<std::vector<Reply>> replies = Pipeline(address, {&words, 1}, kAskSourceMs);
  if (!replies) return std::unexpected(replies.error());
  if (replies->front().is_error()) return Fail(Code::kRefused, replies->front().text);
  return std::move(replies->front());
}

Result<Info> Source::AskInfo(const Address& address, const std::string& section) {
  const Result<Reply> reply = Call(address, {"INFO", section});
  if (!reply) return std::unexpected(reply.error());
  return client::ParseInfo(reply->text);
}

// Managed services may refuse both questions.
bool Source::IsWatchedBySentinel() {
  if (const Result<Reply> count = Call(url_.address, {"PUBSUB", "NUMSUB", "__sentinel__:hello"})) {
    return count->At(1).integer > 0;
  }
  // A user with the least rights for a copy may list the clients.
  const Result<Reply> clients = Call(url_.address, {"CLIENT", "LIST", "TYPE", "pubsub"});
  return clients && clients->text.find(" name=sentinel-") != std::string::npos;
}

Result<Source::Masters> Source::FindMasters() {
  if (!needs_master_) return Masters{{url_.address, SlotSet::All()}};
  std::optional<client::Error> first_error;
  for (size_t at = 0; at < known_.size(); ++at) {  // AskSingle may add to them.
    const Address address = known_[at];
    const Result<Layout> layout = is_cluster_ ? AskCluster(address) : AskSingle(address);
    if (!layout) {
      if (!first_error) first_error = layout.error();
      continue;
    }
    known_ = {address};
    AddUnknown(known_, layout->nodes);
    AddUnknown(known_, {url_.address});
    return layout->masters;
  }
  return std::unexpected(first_error.value());
}

Result<Layout> Source::AskCluster(const Address& address) {
  const Result<Reply> state = Call(address, {"CLUSTER", "INFO"});
  if (!state) return std::unexpected(state.error());
  Result<Layout> layout = AskLayout(connections_.at(address));
  if (!layout) {
    connections_.erase(address);
    return layout;
  }
  uint32_t served = 0;
  for (const auto& [master, slots] : layout->masters) served += slots.size();
  if (Field(client::ParseInfo(state->text), "cluster_state") != "ok" ||
      served < (is_loomcache_ ? discovery::kSlots : 1)) {
    return Fail(Code::kRefused, "CLUSTERDOWN some slots of the old cluster have no master");
  }
  return layout;
}

// Accepts another server than the last master only if it continues that master's history.
Result<Layout> Source::AskSingle(const Address& address) {
  const Result<Info> info = AskInfo(address, "replication");
  if (!info) return std::unexpected(info.error());
  std::vector<Address> related = RelatedServers(*info);
  if (!IsMaster(*info)) {
    AddUnknown(known_, related);
    return Fail(Code::kRefused, "TRYAGAIN " + address.ToString() + " is a replica");
  }
  const std::string id = Field(*info, "master_replid");
  if (address != known_[0] && replication_id_ != id &&
      replication_id_ != Field(*info, "master_replid2")) {
    return Fail(Code::kRefused, "TRYAGAIN " + address.ToString() + " has other data");
  }
  replication_id_ = id;
  AddUnknown(related, known_);
  return Layout{.masters = {{address, SlotSet::All()}}, .nodes = related};
}

Result<Position> Source::AskPosition(const Address& master, const SlotSet& slots) {
  if (is_cluster_ && is_loomcache_) {
    // A node stands in for slots without a leader, but its stream lacks their keys.
    const Result<Reply> state = Call(master, {"CLUSTER", "INFO"});
    if (!state) return std::unexpected(state.error());
    if (NumberField(client::ParseInfo(state->text), "cluster_slots_ok") != discovery::kSlots)
      return Fail(Code::kRefused, "CLUSTERDOWN some slots of the old cluster have no leader");
  }
  if (is_cluster_) {
    const Result<Reply> nodes = Call(master, {"CLUSTER", "NODES"});
    if (!nodes) return std::unexpected(nodes.error());
    const Result<SlotSet> own = OwnSlots(nodes->text);
    if (!own) return std::unexpected(own.error());
    if (*own != slots)
      return Fail(Code::kRefused,
                  "TRYAGAIN the nodes of the old cluster disagree about their slots");
  }
  if (is_one_redis_) {
    // Only the first partition has its leader on the master. Partitions may split during the copy.
    const Result<Info> transactions = AskInfo(master, "transactions");
    if (!transactions) return std::unexpected(transactions.error());
    if (transactions->contains("transactions_enabled")) {
      return Fail(Code::kInvalid,
                  "the old server shows several partitions as one Redis: restart its nodes with "
                  "'cluster-view forwarding', or make the new server a replica with REPLICAOF");
    }
  }
  const Result<Info> info = AskInfo(master, "replication");
  if (!info) return std::unexpected(info.error());
  return PositionIn(*info);
}

Status Source::WaitForTransactions(const Address& master, int64_t end_ms) {
  constexpr int kPollMs = 10;
  // A new leader has rebuilt its locks when it answers.
  if (const Result<Reply> size = Call(master, {"DBSIZE"}); !size)
    return std::unexpected(size.error());
  for (int64_t began_ms = SteadyMs(), now_ms = began_ms; now_ms < end_ms; now_ms = SteadyMs()) {
    const Result<Info> info = AskInfo(master, "transactions");
    if (!info) return std::unexpected(info.error());
    if (NumberField(*info, "transactions_prepared") == 0 ||
        NumberField(*info, "transactions_oldest_lock_ms") + 1 < now_ms - began_ms) {
      // Locks end before their entry commits. This waits for the commit.
      const Result<Reply> size = Call(master, {"DBSIZE"});
      return size ? Status() : std::unexpected(size.error());
    }
    SleepMs(kPollMs);
  }
  return Fail(Code::kRefused,
              "TRYAGAIN " + master.ToString() + " has transactions that wait for their decision");
}

Result<std::vector<Reply>> Source::AskEach(const Address& master, std::span<const Key> keys,
                                           const std::vector<Words>& questions) {
  const Words info = {"info", "replication"};
  std::vector<Words> commands = {info};
  int database = 0;
  const auto select = [&](int wanted) {
    if (std::exchange(database, wanted) != wanted)
      commands.push_back({"select", std::to_string(wanted)});
  };
  for (const Key& key : keys) {
    select(key.database);
    for (const Words& question : questions) commands.emplace_back(question).push_back(key.name);
  }
  select(0);
  commands.push_back(info);
  Result<std::vector<Reply>> replies = Pipeline(master, commands);
  if (!replies) return replies;
  std::vector<Reply> answers;
  for (size_t at = 0; at < commands.size(); ++at) {
    Reply& reply = (*replies)[at];
    const bool is_select = commands[at][0] == "select";
    if (IsTransient(reply.error_code())) {
      connections_.erase(master);  // Its database is unknown.
      return Fail(Code::kRefused, reply.text);
    }
    if (reply.is_error() && (is_select || commands[at] == info)) {
      return Fail(Code::kInvalid,
                  "keys must be read from the old server again, which says " + reply.text);
    }
    if (!is_select) answers.push_back(std::move(reply));
  }
  return answers;
}

Result<std::vector<int64_t>> Source::AskSizes(const Address& master, std::span<const Key> keys) {
  const Result<std::vector<Reply>> answers = AskEach(master, keys, {Words{"memory", "usage"}});
  if (!answers) return std::unexpected(answers.error());
  std::vector<int64_t> sizes;
  for (size_t at = 0; at < keys.size(); ++at) sizes.push_back((*answers)[at + 1].integer);
  return sizes;
}

Result<std::vector<std::span<const Key>>> Source::Portions(const Address& master,
                                                           std::span<const Key> keys) {
  const Result<std::vector<int64_t>> sizes = AskSizes(master, keys);
  if (!sizes) return std::unexpected(sizes.error());
  std::vector<std::span<const Key>> portions;
  for (size_t first = 0, end = 0; first < keys.size(); first = end) {
    for (size_t total = 0; end < keys.size() && total <= kBatchBytes; ++end)
      total += static_cast<size_t>((*sizes)[end]);
    portions.push_back(keys.subspan(first, end - first));
  }
  return portions;
}

Result<Values> Source::ReadValues(const Address& master, std::span<const Key> keys) {
  // LoomCache's offset counts committed writes. A read may see later ones, and only its reply waits
  // for their commit. So its positions are asked outside the pipeline.
  const auto ask_outside = [&] { return is_loomcache_ ? AskInfo(master, "replication") : Info(); };
  const Result<Info> earlier = ask_outside();
  if (!earlier) return std::unexpected(earlier.error());
  std::vector<Words> questions = {Words{"dump"}, Words{has_pexpiretime_ ? "pexpiretime" : "pttl"}};
  if (has_tags_) questions.push_back({"cache.tags"});
  Result<std::vector<Reply>> answers = AskEach(master, keys, questions);
  if (!answers) return std::unexpected(answers.error());
  const Result<Info> later = ask_outside();
  if (!later) return std::unexpected(later.error());
  Values values{
      .before = PositionIn(is_loomcache_ ? *earlier : client::ParseInfo(answers->front().text)),
      .after = PositionIn(is_loomcache_ ? *later : client::ParseInfo(answers->back().text))};
  const int64_t base_ms = has_pexpiretime_ ? 0 : UnixMs();
  for (size_t at = 0; at < keys.size(); ++at) {
    const auto own = std::span(*answers).subspan(1 + at * questions.size(), questions.size());
    Reply& payload = own[0];
    const Reply& expiry = own[1];
    if (payload.is_error() || expiry.is_error()) {
      values.errors[keys[at]] = payload.is_error() ? payload.text : expiry.text;
    } else if (payload.is_null() || expiry.integer == -2) {
      values.commands.push_back(OnKey(keys[at], "del"));
    } else {
      const int64_t deadline_ms =
          expiry.integer == -1 ? 0 : std::min(expiry.integer, INT64_MAX - base_ms) + base_ms;
      values.commands.push_back(Restore(keys[at], std::move(payload.text), deadline_ms));
      if (!has_tags_) continue;
      has_tags_ = !own[2].is_error();
      if (!has_tags_)
        Warn("keys may be copied without their tags, because the old server says " + own[2].text);
      for (const Reply& tag : own[2].elements) values.commands.back().tags.push_back(tag.text);
    }
  }
  return values;
}

}  // namespace copier
