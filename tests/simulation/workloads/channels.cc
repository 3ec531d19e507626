// Messages and keyspace notifications keep their order, and rarely arrive twice. When the faults
// have ended they reach the subscribers of every node, and a node that forwards counts them all.
#include <algorithm>

#include "tests/simulation/workloads/session_client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

using linearizability::Outcome;

class ChannelClients {
 public:
  explicit ChannelClients(Stage& stage) : stage_(stage) {
    for (Seat seat = 1; seat <= stage.plan.nodes; ++seat)
      subscribers_.try_emplace(seat, stage, seat);
  }

  void Run();

 private:
  enum class Kind { kPlain, kSharded, kNotification };
  struct Message {
    uint64_t source;  // Messages of one source keep their order.
    bool may_repeat;
    bool refused = false;
    std::set<Seat> receivers = {};
  };
  struct Subscriber {
    Subscriber(Stage& stage, Seat seat) : client(stage, seat) {}

    SessionClient client;
    uint64_t incarnation = 0;           // Of its node, when it connected.
    bool sharded = false;               // The node has accepted SSUBSCRIBE.
    std::map<uint64_t, size_t> newest;  // The number of the last message of each source.
  };

  static constexpr std::array kKinds = {Kind::kPlain, Kind::kSharded, Kind::kNotification};
  static constexpr const char* kChannel = "{news}";

  bool Subscribe(Seat seat);
  void OnPush(Seat seat, const Reply& push);
  void KeepPublishing(Kind kind);
  bool Publish(SessionClient& client, Kind kind, uint64_t source);
  std::string WhatIsNotDelivered(Seat seat);
  std::string WhatIsNotMonitored(Seat seat);
  std::string WhatIsMiscounted(Seat seat);

  Stage& stage_;
  std::map<Seat, Subscriber> subscribers_;
  std::vector<Message> messages_;  // By number.
  uint64_t sources_ = 0;
};

void ChannelClients::Run() {
  std::vector<std::function<void()>> clients;
  clients.reserve(kKinds.size() + stage_.plan.nodes);
  for (const Kind kind : kKinds) clients.emplace_back([this, kind] { KeepPublishing(kind); });
  for (Seat seat = 1; seat <= stage_.plan.nodes; ++seat) {
    clients.emplace_back([this, seat] {
      for (; !stage_.calm(); stage_.Think(2 * kSecond)) Subscribe(seat);
    });
  }
  stage_.Together(clients);

  AwaitOnMembers(stage_, "channels", [this](Seat seat) { return WhatIsNotDelivered(seat); });
  if (stage_.plan.Has("one-redis"))
    AwaitOnMembers(stage_, "MONITOR", [this](Seat seat) { return WhatIsNotMonitored(seat); });
  if (stage_.plan.forwards())
    AwaitOnMembers(stage_, "PUBSUB", [this](Seat seat) { return WhatIsMiscounted(seat); });
  for (size_t number = 0; number < messages_.size(); ++number) {
    if (messages_[number].refused && !messages_[number].receivers.empty())
      stage_.Violation("message " + std::to_string(number) + " arrived, though it was refused");
  }
}

// In RESP2, ClientLink cannot tell a message from a reply. So whatever arrives goes to OnPush, and
// a subscriber sends no PING: it learns from the machine that its connection has died in silence.
bool ChannelClients::Subscribe(Seat seat) {
  Subscriber& subscriber = subscribers_.at(seat);
  SessionClient& client = subscriber.client;
  const uint64_t incarnation = stage_.machine(seat).incarnation();
  if (std::exchange(subscriber.incarnation, incarnation) == incarnation && client.is_open())
    return true;
  client.on_push = [this, seat](const Reply& push) { OnPush(seat, push); };
  subscriber.sharded = false;
  if (!client.Open({})) return false;
  client.link().Send({{"SUBSCRIBE", kChannel},
                      {"PSUBSCRIBE", std::string("__keyspace@0__:") + kChannel + "*"},
                      {"SSUBSCRIBE", kChannel}},
                     [link = &client.link()](const std::vector<std::string>& replies) {
                       for (const std::string& reply : replies) link->on_push(reply);
                     });
  return true;
}

void ChannelClients::OnPush(Seat seat, const Reply& push) {
  Subscriber& subscriber = subscribers_.at(seat);
  if (IsError(push)) {
    if (!push.text.starts_with("MOVED")) subscriber.client.link().Close();
    return;
  }
  const std::string& kind = push.elements.at(0).text;
  if (kind == "ssubscribe" || kind == "sunsubscribe") subscriber.sharded = kind == "ssubscribe";
  if (!kind.ends_with("message")) return;
  const std::string& text = push.elements.at(2).text;  // The message, or a pattern's channel.
  const size_t number = std::stoull(text.substr(text.rfind(':') + 1));
  Message& message = messages_.at(number);
  stage_.Count("channels: " + kind + "s received");
  if (!message.receivers.insert(seat).second) {
    if (!message.may_repeat) stage_.Violation(TextOf(push) + " arrives twice", seat);
    return;
  }
  const size_t before = std::exchange(subscriber.newest[message.source], number);
  if (before > number)
    stage_.Violation(TextOf(push) + " arrives after " + std::to_string(before), seat);
}

void ChannelClients::KeepPublishing(Kind kind) {
  for (SessionClient client(stage_); !stage_.calm(); stage_.Think(300 * kMillisecond)) {
    if (!client.Open({}, kind == Kind::kPlain ? "" : kChannel)) continue;
    const uint64_t source = ++sources_;
    while (!stage_.calm() && Publish(client, kind, source)) stage_.Think(600 * kMillisecond);
  }
}

bool ChannelClients::Publish(SessionClient& client, Kind kind, uint64_t source) {
  const size_t first = messages_.size();
  const Plan& plan = stage_.plan;
  const bool resizes = plan.groups_max() != plan.partitions;
  // The only leader of one Redis publishes for all.
  const bool by_master =
      kind != Kind::kNotification && plan.Has("one-redis") && (plan.partitions == 1 || resizes);
  // That leader also keeps the order between a connection's transactions and its lone commands.
  const bool in_transaction = kind == Kind::kNotification || (by_master ? first : source) % 2 == 0;
  const bool by_leader = kind == Kind::kSharded && in_transaction && !plan.Has("single");
  const bool changes_source = by_master || kind == Kind::kNotification ? resizes : by_leader;
  // Messages are not logged, so a deposed leader may publish one whose command is then repeated.
  const bool may_repeat = (by_master || by_leader) && (resizes || !plan.undisturbed());
  const size_t count =
      (changes_source || may_repeat) && !in_transaction ? 1 : stage_.random.Between(1, 3);
  messages_.resize(first + count, {changes_source ? ++sources_ : source, may_repeat});
  std::vector<Words> commands;
  Words removal = {"DEL"};
  for (size_t number = first; number < messages_.size(); ++number) {
    const std::string text = std::string(kChannel) + ":" + std::to_string(number);
    removal.push_back(text);
    commands.push_back(kind == Kind::kNotification
                           ? Words{"ZADD", text, "1", "member"}
                           : Words{kind == Kind::kPlain ? "PUBLISH" : "SPUBLISH", kChannel, text});
  }
  if (in_transaction) {
    commands.insert(commands.begin(), {"MULTI"});
    commands.push_back({"EXEC"});
  }
  const std::vector<Reply> replies = client.Pipeline(commands);
  for (size_t i = 0; i < count; ++i) {
    const Reply& reply = in_transaction ? replies.back() : replies[i];
    stage_.Note("channels: message " + std::to_string(first + i) + ": " + TextOf(reply));
    messages_[first + i].refused = !may_repeat && OutcomeOf(reply) == Outcome::kNotExecuted;
  }
  if (kind == Kind::kNotification) client.Call(removal);
  return std::ranges::none_of(replies, IsError);
}

std::string ChannelClients::WhatIsNotDelivered(Seat seat) {
  if (!Subscribe(seat)) return "no subscription";
  for (const Kind kind : kKinds) {
    if (kind == Kind::kSharded && !subscribers_.at(seat).sharded) continue;
    SessionClient client(stage_, AnyOtherSeat(stage_, seat));
    const size_t first = messages_.size();
    if (!client.Open({}, kind == Kind::kPlain ? "" : kChannel) ||
        !Publish(client, kind, ++sources_))
      return "nothing can be published";
    stage_.Sleep(50 * kMillisecond);
    for (size_t number = first; number < messages_.size(); ++number) {
      if (!messages_[number].receivers.contains(seat))
        return "message " + std::to_string(number) + " does not arrive";
    }
  }
  stage_.Count("channels: subscribers reached in the end");
  return "";
}

// Another node's command is shown, and that node can close the monitor's connection.
std::string ChannelClients::WhatIsNotMonitored(Seat seat) {
  bool shown = false;
  SessionClient monitor(stage_, seat);
  monitor.on_push = [&](const Reply& line) { shown |= line.text.ends_with("\"monitored\""); };
  monitor.Open({});
  const std::string id = monitor.Call({"CLIENT", "ID"}).text;
  monitor.Call({"MONITOR"});
  Client other(stage_, AnyOtherSeat(stage_, seat));
  other.Call({"ECHO", "monitored"});
  stage_.Sleep(50 * kMillisecond);
  if (!shown) return "a command is not shown";
  return other.Call({"CLIENT", "KILL", "ID", id}).text == "1" ? ""
                                                              : "CLIENT KILL misses the client";
}

// Only this node keeps its subscriber.
std::string ChannelClients::WhatIsMiscounted(Seat seat) {
  for (auto& [other, subscriber] : subscribers_) {
    if (other != seat) subscriber.client.Close();
  }
  if (!Subscribe(seat)) return "no subscription";
  stage_.Sleep(50 * kMillisecond);
  for (const Seat asked : {seat, AnyOtherSeat(stage_, seat)}) {
    const Reply counts = Client(stage_, asked).Call({"PUBSUB", "NUMSUB", kChannel});
    if (FieldOf(counts, kChannel).text != "1") return "one subscriber counts as " + TextOf(counts);
  }
  return "";
}

bool PrepareChannels(Plan& plan, Random& /*random*/) {
  plan.settings["notify-keyspace-events"] += "Kz";
  if (!plan.forwards()) plan.settings["cluster-share-notifications"] = "yes";
  return true;
}

}  // namespace

const Workload kChannels = {"channels", 12, PrepareChannels,
                            [](Stage& stage) { ChannelClients(stage).Run(); }};

}  // namespace sim
