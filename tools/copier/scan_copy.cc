#include "tools/copier/scan_copy.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>

#include "base/parse_number.h"
#include "tools/copier/indexes.h"
#include "tools/copier/key_events.h"
#include "tools/copier/payloads.h"

namespace copier {
namespace {

constexpr size_t kScanKeys = 500;
constexpr int kListenMs = 100;  // The source buffers unread events, and eventually disconnects.

class ScanCopy {
 public:
  explicit ScanCopy(const Sides& sides)
      : source_(sides.source), keyspace_(sides.keyspace), report_(sides.report) {}
  void Run(bool follows);

 private:
  struct Node {
    Node(Source& source, const Address& master, const SlotSet& own)
        : address(master), slots(own), events(source, master, own) {}
    Address address;
    SlotSet slots;
    KeyEvents events;
    std::set<Key> changed;
    std::set<Key> streams;  // Commands such as XACK cause no event.
  };

  Result<Source::Masters> FindNodes();
  Status Connect();
  void CopyFunctions();
  void Scan(Node& node, int database);
  void Copy(Node& node, std::span<const Key> keys);
  void CopyPortion(Node& node, std::span<const Key> keys);
  void Listen();
  void Check(bool now);
  size_t TakeChanges();
  void Finish();

  Source& source_;
  Keyspace& keyspace_;
  Report& report_;
  Source::Masters masters_;
  std::deque<Node> nodes_;
  std::map<Key, int64_t> rests_;  // The earliest time of the next copy.
  int64_t next_listen_ms_ = 0;
  int64_t next_check_ms_ = 0;
};

void ScanCopy::Run(bool follows) {
  if (!report_.Check(Connect())) return;
  const bool is_followed =
      std::ranges::all_of(nodes_, [](const Node& node) { return node.events.are_on(); });
  if (!is_followed) {
    Warn(
        "the old server does not tell of changes, and its CONFIG is blocked: what is written to it "
        "from now on may "
        "be missing. To have it copied as well, set notify-keyspace-events to AE in the service's "
        "parameters and "
        "begin anew.");
  }
  CopyFunctions();
  std::vector<std::pair<Node*, int>> parts;
  for (Node& node : nodes_) {
    const Result<Info> info = source_.AskInfo(node.address, "keyspace");
    if (!report_.Check(info)) return;
    for (const auto& [name, counts] : *info) {
      const auto database =
          name.starts_with("db") ? base::ParseNumber<int>(name.substr(2)) : std::nullopt;
      if (database && report_.Check(keyspace_.target().UseDatabase(*database)))
        parts.emplace_back(&node, *database);
    }
  }
  for (const auto& [node, database] : parts) Scan(*node, database);
  if (follows && is_followed) report_.BeginFollowing("");
  while (report_.follows()) {
    if (TakeChanges() == 0) SleepMs(kListenMs);
  }
  Finish();
  nodes_.clear();  // Restores their setting.
  CopyIndexes(source_, {}, keyspace_.target(), report_);
  report_.Say(is_followed ? "done" : "done, without what changed meanwhile");
}

Result<Source::Masters> ScanCopy::FindNodes() {
  if (source_.is_cluster()) return source_.FindMasters();
  return Source::Masters{{source_.url().address, SlotSet::All()}};
}

Status ScanCopy::Connect() {
  const Result<Source::Masters> masters = FindNodes();
  if (!masters) return std::unexpected(masters.error());
  masters_ = *masters;
  const std::vector<Info> targets = keyspace_.AskMasters();
  for (const auto& [address, slots] : masters_) {
    const Result<Info> info = source_.AskInfo(address, "server");
    if (!info) return std::unexpected(info.error());
    const auto is_same = [&](const Info& other) {
      return Field(other, "run_id") == Field(*info, "run_id");
    };
    if (std::ranges::any_of(targets, is_same))
      return Fail(Code::kInvalid, "the old server and the new one are the same");
    if (Status started = nodes_.emplace_back(source_, address, slots).events.Start(); !started)
      return started;
  }
  return {};
}

void ScanCopy::CopyFunctions() {
  const Result<Reply> dump = source_.Call(nodes_[0].address, {"FUNCTION", "DUMP"});
  if (!dump && HasCode(dump.error(), "ERR")) return;  // It is older than 7.0.
  server::LibraryCodes libraries;
  const std::string error =
      dump ? ChangeLibraries({"function", "restore", dump->text}, libraries) : dump.error().what;
  report_.failed_others.erase("functions");
  if (error.empty()) return keyspace_.InstallLibraries(libraries);
  report_.failed_others["functions"] = error;
}

void ScanCopy::Scan(Node& node, int database) {
  for (std::string cursor = "0"; !report_.stopped();) {
    std::vector<Words> commands = {{"SCAN", cursor, "COUNT", std::to_string(kScanKeys)}};
    if (database != 0)
      commands = {Words{"SELECT", std::to_string(database)}, commands[0], Words{"SELECT", "0"}};
    const Result<std::vector<Reply>> replies = source_.Pipeline(node.address, commands);
    if (!report_.Check(replies)) return;
    for (const Reply& reply : *replies) {
      if (reply.is_error()) return report_.Stop("the old server refuses SCAN: " + reply.text);
    }
    const Reply& page = (*replies)[commands.size() / 2];
    std::vector<Key> keys;
    for (const Reply& name : page.At(1).elements) {
      if (node.slots.ContainsKey(name.text)) keys.push_back({database, name.text});
    }
    Copy(node, keys);
    TakeChanges();
    cursor = page.At(0).text;
    if (cursor == "0") return;
  }
}

void ScanCopy::Copy(Node& node, std::span<const Key> keys) {
  for (size_t first = 0; first < keys.size() && !report_.stopped(); first += kScanKeys) {
    const auto portions = source_.Portions(
        node.address, keys.subspan(first, std::min(kScanKeys, keys.size() - first)));
    if (!portions) return report_.Stop(portions.error().what + kBeginAnew);
    for (const std::span<const Key> portion : *portions) CopyPortion(node, portion);
  }
}

void ScanCopy::CopyPortion(Node& node, std::span<const Key> keys) {
  // Keys that took this long to copy wait for a multiple of that time before the next copy.
  constexpr int64_t kSlowMs = 20;
  constexpr int64_t kRest = 20;
  const int64_t began_ms = SteadyMs();
  const Result<Values> values = source_.ReadValues(node.address, keys);
  if (!values) return report_.Stop(values.error().what + kBeginAnew);
  for (const auto& [key, error] : values->errors) report_.Fail(key, "the old server says " + error);
  const std::vector<Reply> replies = keyspace_.Write(values->commands);
  for (size_t at = 0; at < replies.size(); ++at) {
    const Command& command = values->commands[at];
    report_.failed.erase(command.keys[0]);
    if (replies[at].is_error()) {
      report_.Fail(command.keys[0], replies[at].text);
      keyspace_.Write(std::vector{OnKey(command.keys[0], "del")});  // An earlier copy is stale.
    }
    if (command.Is({"restore"}) && HoldsStream(command.words[3]))
      node.streams.insert(command.keys[0]);
  }
  if (const int64_t took_ms = SteadyMs() - began_ms; took_ms > kSlowMs) {
    for (const Key& key : keys) rests_[key] = began_ms + took_ms * kRest;
  }
  report_.copied += replies.size();
  report_.Progress("");
  Listen();
}

void ScanCopy::Listen() {
  if (SteadyMs() < next_listen_ms_ || report_.stopped()) return;
  for (Node& node : nodes_) report_.Check(node.events.TakeChanges(node.changed));
  Check(/*now=*/false);
  std::erase_if(rests_, [now_ms = SteadyMs()](const auto& rest) { return rest.second <= now_ms; });
  next_listen_ms_ = SteadyMs() + kListenMs;
}

// Checks once a second that all changes are still reported.
void ScanCopy::Check(bool now) {
  if ((!now && SteadyMs() < next_check_ms_) || report_.stopped()) return;
  next_check_ms_ = SteadyMs() + 1000;
  for (Node& node : nodes_) report_.Check(node.events.Check(now));
  const Result<Source::Masters> masters = FindNodes();
  if (!masters || *masters != masters_)
    report_.Stop((masters ? kSlotsMoved : masters.error().what) + kBeginAnew);
}

// Recopies the changed keys, except those that still rest after a slow copy. Returns their number.
size_t ScanCopy::TakeChanges() {
  Listen();
  size_t count = 0;
  for (Node& node : nodes_) {
    std::vector<Key> keys;
    for (const Key& key : node.changed) {
      if (!rests_.contains(key)) keys.push_back(key);
    }
    for (const Key& key : keys) node.changed.erase(key);
    Copy(node, keys);
    count += keys.size();
  }
  return count;
}

// Completes the copy after all writers have stopped.
void ScanCopy::Finish() {
  constexpr int kRoundsAtEnd = 3;
  if (report_.stopped()) return;
  CopyFunctions();
  for (Node& node : nodes_) node.changed.merge(node.streams);
  for (int round = 0; round < kRoundsAtEnd; ++round) {
    for (Node& node : nodes_) {
      for (const auto& [key, why] : report_.failed) {
        if (node.slots.ContainsKey(key.name)) node.changed.insert(key);
      }
    }
    rests_.clear();
    next_listen_ms_ = 0;
    if (TakeChanges() == 0) break;
  }
  Check(/*now=*/true);
}

}  // namespace

void CopyByScan(const Sides& sides, bool follows) { ScanCopy(sides).Run(follows); }

}  // namespace copier
