#include "server/commands/keys/key_patterns.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "resp/reply_size.h"
#include "server/api/scatter.h"
#include "server/api/services.h"
#include "server/call/access.h"
#include "server/commands/keys/scan_cursor.h"
#include "server/commands/overview/map_reply.h"

namespace server::commands {
namespace {

// Groups the keys that begin with a prefix by what follows it, up to the next colon.
class PrefixGroups {
 public:
  explicit PrefixGroups(size_t prefix_bytes) : prefix_bytes_(prefix_bytes) {}

  void Add(std::string_view key) {
    constexpr size_t kGroupsMax = 1000;
    constexpr size_t kNamesMax = 200;
    constexpr size_t kNameBytesMax = 1024;
    const size_t colon = key.find(':', prefix_bytes_);
    const std::string_view name =
        key.substr(0, colon == std::string_view::npos ? colon : colon + 1);
    if (name.size() > kNameBytesMax) return;
    if (colon == std::string_view::npos) {
      if (names_.size() < kNamesMax) names_.emplace_back(name);
    } else if (const auto known = groups_.find(name); known != groups_.end()) {
      ++known->second;
    } else if (groups_.size() < kGroupsMax) {
      groups_.emplace(name, 1);
    }
  }

  void Write(overview::MapReply& map) const {
    resp::Writer& out = map.Key("prefixes");
    out.Array(groups_.size());
    for (const auto& [prefix, keys] : groups_) {
      out.Array(2);
      out.Bulk(prefix);
      out.Integer(keys);
    }
    map.Key("names").Array(names_.size());
    for (const std::string& name : names_) out.Bulk(name);
  }

 private:
  size_t prefix_bytes_;
  std::map<std::string, int64_t, std::less<>> groups_;
  std::vector<std::string> names_;
};

// A command that stands for what happens to a key. The key belongs between the two.
struct KeyAction {
  const Command* command;
  std::vector<std::string> options = {};

  std::vector<std::string_view> ArgsFor(std::string_view key) const {
    std::vector<std::string_view> args = {command->name, key};
    args.append_range(options);
    return args;
  }
};

// Scans one range of slots after another, as SCAN does, and runs an ordinary command on the keys of
// each page. So the cursor outlasts failovers and moves, and the keys change as for any client.
class PatternWalk final : public Scatter<> {
 public:
  struct Work {
    uint64_t cursor = 0;
    std::string pattern = {};
    std::vector<KeyAction> allowing = {};  // It covers a key if the user may do one of these to it.
    std::optional<KeyAction> change = {};
    std::optional<PrefixGroups> groups = {};
  };

  PatternWalk(SessionCall& call, Work work)
      : Scatter(call.node, {.tries_max = 3, .pause_ms = 1, .defers = true}),
        work_(std::move(work)),
        time_(call.node.state.time),
        database_(call.session.database),
        resp_version_(call.reply.version()),
        rights_(call.session.login.rights) {}

 private:
  static constexpr uint64_t kCallMs = 200;

  std::vector<uint32_t> Begin() override {
    range_.emplace(RangeScan::At(map(), work_.cursor));
    page_.clear();
    return {map().PartitionOf(range_->slots().first)};
  }

  Deferred Ask(const Step& step) override {
    PartitionCall call;
    if (page_.empty()) {
      const std::string cursor = std::to_string(range_->partitions_cursor());
      const std::string_view args[] = {"scan",        cursor,  "match",
                                       work_.pattern, "count", work_.change ? "512" : "4096"};
      call = CallOf(*FindCommand(args[0]), args, database_, /*resp_version=*/2);
    }
    for (const std::string& key : page_) {
      call.transaction = true;
      call.steps.push_back(
          {work_.change->command, base::PackedStrings(work_.change->ArgsFor(key)), database_, {}});
    }
    SetCaller(call, {.any_slot = true, .forwards = true}, /*may_span=*/false);
    return Wrap(step, std::move(call));
  }

  Next Take(const Step& /*step*/, std::string reply) override {
    page_.empty() ? TakePage(reply) : TakeChanges(reply);
    return page_.empty() ? std::nullopt : Next(std::monostate());
  }

  void TakePage(std::string_view reply) {
    const auto take = [this](std::string_view key) {
      if (!Covers(key)) return;
      if (work_.groups) work_.groups->Add(key);
      if (work_.change) {
        page_.emplace_back(key);
      } else {
        ++keys_;
      }
    };
    position_ = range_->Accept(reply, take).value_or(0);
  }

  void TakeChanges(std::string_view replies) {
    keys_ += std::exchange(page_, {}).size();
    for (replies.remove_prefix(replies.find('\n') + 1); !replies.empty();
         replies.remove_prefix(resp::ReplySize(replies))) {
      if (resp::IsError(replies))
        return Answer(Outcome::Replied(std::string(replies.substr(0, resp::ReplySize(replies)))));
    }
  }

  bool Covers(std::string_view key) const {
    return rights_ == nullptr || std::ranges::any_of(work_.allowing, [&](const KeyAction& action) {
             return CheckAccess(*rights_, *action.command, action.ArgsFor(key)).denied ==
                    acl::Denied::kNo;
           });
  }

  void EndRound() override {
    const discovery::SlotSet::Range& slots = range_->slots();
    const uint32_t slot = position_ != 0 ? slots.first : slots.last + 1U;
    const bool is_done = slot == discovery::kSlots;
    work_.cursor = is_done ? 0 : range_->CursorOf(static_cast<uint16_t>(slot), position_);
    if (!is_done && time_.monotonic_ms < ends_ms_) return Start();
    const double share = position_ != 0 ? range_->ShareBefore(position_)
                                        : static_cast<double>(slot) / discovery::kSlots;
    std::string reply;
    resp::Writer out(reply, resp_version_);
    {
      overview::MapReply map(out);
      map.Text("cursor", std::to_string(work_.cursor));
      map.Key("progress").Double(std::floor(share * 1000) / 1000);
      map.Number("keys", keys_);
      if (work_.groups) work_.groups->Write(map);
    }
    Answer(Outcome::Replied(std::move(reply)));
  }

  Work work_;
  const IterationTime& time_;
  const uint64_t ends_ms_ = time_.monotonic_ms + kCallMs;
  const int database_;
  const int resp_version_;
  const acl::UserPtr rights_;
  std::optional<RangeScan> range_;  // At the cursor.
  uint64_t position_ = 0;           // In that range, behind the page.
  std::vector<std::string> page_;   // The keys that have yet to be changed.
  uint64_t keys_ = 0;
};

void WalkPattern(SessionCall& call, PatternWalk::Work work) {
  const std::optional<uint64_t> cursor = ParseCursor(call.args[2]);
  if (!cursor) return call.reply.Error(kInvalidCursor);
  work.cursor = *cursor;
  std::make_shared<PatternWalk>(call, std::move(work))->Run(call.session.DeferOutcome());
}

// Each page sends it again. Returns nullopt after an error reply.
std::optional<std::string> PatternOfWalk(SessionCall& call) {
  constexpr size_t kPatternBytesMax = 4096;
  if (call.args[3].size() > kPatternBytesMax)
    return call.reply.Fail("ERR The pattern or prefix may have up to 4096 bytes");
  return std::string(call.args[3]);
}

KeyAction DeleteAction() { return {FindCommand("del")}; }

// It lengthens no life, so a page may be repeated.
KeyAction ExpireAction(std::string_view seconds) {
  return {FindCommand("expire"), {std::string(seconds), "lt"}};
}

}  // namespace

void KeyspaceCount(SessionCall& call) {
  if (const auto pattern = PatternOfWalk(call))
    WalkPattern(call, {.pattern = *pattern, .allowing = {DeleteAction(), ExpireAction("1")}});
}

void KeyspaceDelete(SessionCall& call) {
  if (const auto pattern = PatternOfWalk(call)) {
    WalkPattern(call, {.pattern = *pattern,
                       .allowing = {DeleteAction()},
                       .change = KeyAction{FindCommand("unlink")}});
  }
}

void KeyspaceExpire(SessionCall& call) {
  const std::optional<int64_t> seconds = ParseInteger(call.args[4]);
  if (!seconds || *seconds < 1 || *seconds > INT32_MAX)
    return call.reply.Error("ERR The seconds must be an integer from 1 to 2147483647");
  const KeyAction expire = ExpireAction(call.args[4]);
  if (const auto pattern = PatternOfWalk(call))
    WalkPattern(call, {.pattern = *pattern, .allowing = {expire}, .change = expire});
}

void KeyspacePrefixes(SessionCall& call) {
  const std::optional<std::string> prefix = PatternOfWalk(call);
  if (!prefix) return;
  std::string pattern;
  for (const char c : *prefix) pattern += {'\\', c};
  WalkPattern(call, {.pattern = pattern + '*',
                     .allowing = {{FindCommand("type")}, {FindCommand("get")}},
                     .groups = PrefixGroups(prefix->size())});
}

}  // namespace server::commands
