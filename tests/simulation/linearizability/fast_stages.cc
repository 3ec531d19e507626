// Checks histories whose replies reveal the order of all writes. The calls are arranged in stages,
// which must agree with real time.
#include <algorithm>
#include <set>
#include <string_view>
#include <unordered_map>
#include <unordered_set>

#include "tests/simulation/linearizability/fast_checks.h"

namespace linearizability {
namespace {

// One state of the object: the writes that produced it, in any order, then the reads that saw it.
struct Stage {
  std::vector<size_t> writes;
  std::vector<size_t> reads;
  bool needs_filler = false;  // Some write of unknown outcome took place here, no matter which.
};

// Walks the stages and gives each call the earliest time that its predecessors allow.
class Timeline {
 public:
  explicit Timeline(const Calls& calls) : calls_(calls) {}

  Finding Check(const std::vector<Stage>& stages, std::vector<size_t> fillers) {
    std::sort(fillers.begin(), fillers.end(),
              [&](size_t a, size_t b) { return calls_[a].invoked < calls_[b].invoked; });
    size_t filled = 0;
    bool missing = false;
    for (const Stage& stage : stages) {
      std::vector<size_t> writes = stage.writes;
      if (stage.needs_filler) {
        missing = missing || filled == fillers.size();
        if (!missing) writes.push_back(fillers[filled++]);
      }
      for (const std::vector<size_t>& group : {writes, stage.reads}) {
        if (missing && !group.empty()) {
          return Violation(group[0], "  counts more writes than were ever sent before it\n");
        }
        if (std::optional<Finding> finding = Pass(group)) return *finding;
      }
    }
    return {};
  }

 private:
  std::optional<Finding> Pass(const std::vector<size_t>& group) {
    int64_t end = now_;
    size_t latest = latest_;
    for (const size_t call : group) {
      if (calls_[call].returned < now_) {
        return Violation(call, "  by its answer it comes after\n    " + ToString(calls_[latest_]) +
                                   "\n  which was called only when it had returned\n");
      }
      if (calls_[call].invoked <= end) continue;
      end = calls_[call].invoked;
      latest = call;
    }
    now_ = end;
    latest_ = latest;
    return std::nullopt;
  }

  const Calls& calls_;
  int64_t now_ = INT64_MIN;
  size_t latest_ = 0;  // The call that last advanced the time.
};

std::optional<size_t> ParseCount(const std::string& text) {
  if (text.empty() || text.size() > 18 || (text[0] == '0' && text.size() > 1)) return std::nullopt;
  size_t value = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return std::nullopt;
    value = value * 10 + static_cast<size_t>(digit - '0');
  }
  return value;
}

std::vector<std::string_view> Split(std::string_view text) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const size_t comma = std::min(text.find(','), text.size());
    parts.push_back(text.substr(0, comma));
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return parts;
}

// Stages of one write each: stage n is the object after n writes.
class Sequence {
 public:
  explicit Sequence(const Calls& calls) : calls_(calls), stages_(1) {}

  std::optional<Finding> PlaceWrite(size_t call, size_t position) {
    if (std::optional<Finding> finding = Reach(call, position)) return finding;
    if (position == 0) return Violation(call, "  a write cannot answer this\n");
    Stage& stage = stages_[position];
    if (!stage.writes.empty()) {
      return Violation(call,
                       "  took the same place as\n    " + ToString(calls_[stage.writes[0]]) + "\n");
    }
    stage.writes.push_back(call);
    return std::nullopt;
  }

  std::optional<Finding> PlaceRead(size_t call, size_t position) {
    if (std::optional<Finding> finding = Reach(call, position)) return finding;
    stages_[position].reads.push_back(call);
    return std::nullopt;
  }

  const std::vector<size_t>& writes_at(size_t position) const { return stages_[position].writes; }

  Finding Check(std::vector<size_t> fillers) {
    for (size_t i = 1; i < stages_.size(); ++i) stages_[i].needs_filler = stages_[i].writes.empty();
    return Timeline(calls_).Check(stages_, std::move(fillers));
  }

 private:
  std::optional<Finding> Reach(size_t call, size_t position) {
    if (position > calls_.size()) return Violation(call, "  counts more writes than there are\n");
    if (position >= stages_.size()) stages_.resize(position + 1);
    return std::nullopt;
  }

  const Calls& calls_;
  std::vector<Stage> stages_;
};

bool IsUnitIncrement(const Command& command) {
  return command[0] == "INCR" || (command[0] == "INCRBY" && command[1] == "1");
}

bool IsPlainElement(const std::string& element) {
  return !element.empty() && element.find(',') == std::string::npos;
}

// A list to which each element is pushed once. Every LRANGE reply must be a prefix of the longest.
class AppendOnlyList {
 public:
  explicit AppendOnlyList(const Calls& calls) : calls_(calls), sequence_(calls) {}

  // Whether the calls are of this shape.
  bool Collect() {
    for (size_t i = 0; i < calls_.size(); ++i) {
      const Command& command = calls_[i].command;
      if (command[0] == "RPUSH") {
        if (command.size() != 2 || !IsPlainElement(command[1])) return false;
        if (!pushes_.emplace(command[1], i).second) return false;
      } else if (command[0] != "LRANGE" && command[0] != "LLEN") {
        return false;
      } else if (command[0] == "LRANGE" && calls_[i].is_known()) {
        std::vector<std::string_view> elements = Split(calls_[i].reply);
        if (elements.size() <= longest_.size()) continue;
        longest_ = std::move(elements);
        longest_call_ = i;
      }
    }
    return true;
  }

  Finding Check() {
    for (size_t i = 0; i < calls_.size(); ++i) {
      if (!calls_[i].is_known()) continue;
      if (std::optional<Finding> finding = PlaceAnswer(i)) return *finding;
    }
    std::unordered_set<size_t> seen;
    for (size_t i = 0; i < longest_.size(); ++i) {
      if (std::optional<Finding> finding = PlaceElement(i, seen)) return *finding;
    }
    std::vector<size_t> fillers;
    for (const auto& [element, push] : pushes_) {
      if (!calls_[push].is_known() && !seen.contains(push)) fillers.push_back(push);
    }
    return sequence_.Check(std::move(fillers));
  }

 private:
  std::optional<Finding> PlaceAnswer(size_t call) {
    if (calls_[call].command[0] == "LRANGE") {
      const std::vector<std::string_view> elements = Split(calls_[call].reply);
      if (!std::equal(elements.begin(), elements.end(), longest_.begin())) {
        return Violation(call, "  not the beginning of the longest list that was read, by\n    " +
                                   ToString(calls_[longest_call_]) + "\n");
      }
      return sequence_.PlaceRead(call, elements.size());
    }
    const std::optional<size_t> length = ParseCount(calls_[call].reply);
    if (!length) return Violation(call, "  a list cannot answer this\n");
    const bool write = calls_[call].command[0] == "RPUSH";
    return write ? sequence_.PlaceWrite(call, *length) : sequence_.PlaceRead(call, *length);
  }

  // Checks that this element of the longest list was pushed once, with a reply that fits its index.
  std::optional<Finding> PlaceElement(size_t place, std::unordered_set<size_t>& seen) {
    const std::string element(longest_[place]);
    const auto found = pushes_.find(element);
    if (found == pushes_.end())
      return Violation(longest_call_, "  nobody pushed " + element + "\n");
    const size_t push = found->second;
    if (!seen.insert(push).second) {
      return Violation(longest_call_, "  shows twice what was pushed once, by\n    " +
                                          ToString(calls_[push]) + "\n");
    }
    const std::vector<size_t>& placed = sequence_.writes_at(place + 1);
    const bool known = calls_[push].is_known();
    if (!known && placed.empty()) return sequence_.PlaceWrite(push, place + 1);
    if (known && !placed.empty() && placed[0] == push) return std::nullopt;
    const size_t other = placed.empty() ? push : placed[0];
    return Violation(longest_call_, "  has " + element + " at place " + std::to_string(place + 1) +
                                        ", against the answer of\n    " + ToString(calls_[other]) +
                                        "\n");
  }

  const Calls& calls_;
  Sequence sequence_;
  std::unordered_map<std::string, size_t> pushes_;
  std::vector<std::string_view> longest_;
  size_t longest_call_ = 0;
};

}  // namespace

std::optional<Finding> CheckCounter(const Calls& calls) {
  for (const Call& call : calls) {
    if (call.command[0] != "GET" && !IsUnitIncrement(call.command)) return std::nullopt;
  }
  Sequence sequence(calls);
  std::vector<size_t> fillers;
  for (size_t i = 0; i < calls.size(); ++i) {
    const bool write = IsUnitIncrement(calls[i].command);
    if (!calls[i].is_known()) {
      if (write) fillers.push_back(i);
      continue;
    }
    const bool absent = !write && calls[i].reply == "(nil)";
    const std::optional<size_t> value = absent ? 0 : ParseCount(calls[i].reply);
    if (!value || (*value == 0 && !absent)) return Violation(i, "  a counter cannot answer this\n");
    const std::optional<Finding> finding =
        write ? sequence.PlaceWrite(i, *value) : sequence.PlaceRead(i, *value);
    if (finding) return finding;
  }
  return sequence.Check(std::move(fillers));
}

std::optional<Finding> CheckAppendOnlyList(const Calls& calls) {
  AppendOnlyList list(calls);
  if (!list.Collect()) return std::nullopt;
  return list.Check();
}

std::optional<Finding> CheckGrowingSet(const Calls& calls) {
  std::unordered_map<std::string_view, size_t> adds;
  std::vector<std::pair<std::vector<std::string_view>, size_t>> reads;
  for (size_t i = 0; i < calls.size(); ++i) {
    const Command& command = calls[i].command;
    if (command[0] == "SADD") {
      if (command.size() != 2 || !IsPlainElement(command[1])) return std::nullopt;
      if (!adds.emplace(command[1], i).second) return std::nullopt;
    } else if (command[0] != "SMEMBERS") {
      return std::nullopt;
    } else if (calls[i].is_known()) {
      reads.emplace_back(Split(calls[i].reply), i);
    }
  }
  for (size_t i = 0; i < calls.size(); ++i) {
    if (calls[i].command[0] == "SADD" && calls[i].is_known() && calls[i].reply != "1") {
      return Violation(i, "  nobody else added this member\n");
    }
  }
  std::stable_sort(reads.begin(), reads.end(),
                   [](const auto& a, const auto& b) { return a.first.size() < b.first.size(); });

  std::vector<Stage> stages(1);
  std::vector<std::string_view> present;
  size_t present_call = 0;
  std::unordered_set<size_t> seen;
  for (auto& [members, call] : reads) {
    if (members == present) {
      stages.back().reads.push_back(call);
      continue;
    }
    if (!std::includes(members.begin(), members.end(), present.begin(), present.end())) {
      return Violation(call, "  lacks a member that a smaller set has, in\n    " +
                                 ToString(calls[present_call]) + "\n");
    }
    Stage stage{.writes = {}, .reads = {call}, .needs_filler = false};
    for (const std::string_view member : members) {
      const auto add = adds.find(member);
      if (add == adds.end()) {
        return Violation(call, "  nobody added " + std::string(member) + "\n");
      }
      if (seen.insert(add->second).second) stage.writes.push_back(add->second);
    }
    if (stage.writes.size() + present.size() != members.size()) {
      return Violation(call, "  shows a member twice\n");
    }
    stages.push_back(std::move(stage));
    present = members;
    present_call = call;
  }
  stages.emplace_back();  // For members added after the last read.
  for (const auto& [member, add] : adds) {
    if (calls[add].is_known() && !seen.contains(add)) stages.back().writes.push_back(add);
  }
  return Timeline(calls).Check(stages, {});
}

std::optional<Finding> CheckBankTotal(const Calls& calls) {
  const Call* open = nullptr;
  std::set<std::string_view> accounts;
  for (const Call& call : calls) {
    const Command& command = call.command;
    if (command[0] == "OPEN") {
      if (open || !call.is_known()) return std::nullopt;
      open = &call;
      for (size_t i = 1; i < command.size(); i += 2) accounts.insert(command[i]);
    } else if (command[0] == "TRANSFER") {
      accounts.insert({command[1], command[2]});
    } else if (command[0] != "BALANCES") {
      return std::nullopt;
    }
  }
  if (!open) return std::nullopt;
  int64_t total = 0;
  for (size_t i = 2; i < open->command.size(); i += 2) total += std::stoll(open->command[i]);

  for (size_t i = 0; i < calls.size(); ++i) {
    const Command& command = calls[i].command;
    if (command[0] != "BALANCES" || !calls[i].is_known()) continue;
    const std::set<std::string_view> named(command.begin() + 1, command.end());
    if (calls[i].invoked <= open->returned || named != accounts ||
        named.size() + 1 != command.size()) {
      continue;
    }
    int64_t sum = 0;
    for (const std::string_view balance : Split(calls[i].reply)) {
      sum += balance == "(nil)" ? 0 : std::strtoll(std::string(balance).c_str(), nullptr, 10);
    }
    if (sum != total) {
      return Violation(i, "  the sum is " + std::to_string(sum) + ", but transfers keep it at " +
                              std::to_string(total) + "\n");
    }
  }
  return std::nullopt;
}

}  // namespace linearizability
