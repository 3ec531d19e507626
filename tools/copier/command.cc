#include "tools/copier/command.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "tools/copier/servers.h"

namespace copier {

bool Command::Is(std::initializer_list<std::string_view> names) const {
  return std::find(names.begin(), names.end(), words[0]) != names.end();
}

int64_t Command::deadline_ms() const {
  return deadline_at == 0 ? 0 : base::ParseNumber<int64_t>(words[deadline_at]).value_or(0);
}

bool Command::UsesUnnamedKeys() const {
  if (!Is({"sort"})) return IsScript();
  for (size_t at = 2; at < words.size(); ++at) {
    if (base::EqualsIgnoreCase(words[at], "by") || base::EqualsIgnoreCase(words[at], "get"))
      return true;
  }
  return false;
}

bool Command::Overwrites() const {
  return Is({"restore", "del"}) || (Is({"set"}) && (words.size() != 4 || words[3] != "keepttl"));
}

Command OnKey(const Key& key, std::string name, const Words& arguments) {
  Command command{.database = key.database, .words = {}};
  command.keys.push_back(key);
  command.words.reserve(2 + arguments.size());
  command.words.push_back(std::move(name));
  command.words.push_back(key.name);
  command.words.insert(command.words.end(), arguments.begin(), arguments.end());
  return command;
}

Command Restore(const Key& key, std::string payload, int64_t deadline_ms) {
  Command command = OnKey(key, "restore", {std::to_string(deadline_ms), "", "replace", "absttl"});
  command.words[3] = std::move(payload);
  command.deadline_at = deadline_ms == 0 ? 0 : 2;
  return command;
}

void Batcher::Add(Command command) {
  const bool is_alone = command.keys.empty() || command.UsesUnnamedKeys();
  const bool is_full = batch_.size() >= kBatchCommands || bytes_ >= kBatchBytes;
  if (is_alone ||
      (is_full && (command.transaction == 0 || command.transaction != batch_.back().transaction))) {
    Flush();
  }
  for (const std::string& word : command.words) bytes_ += word.size();
  batch_.push_back(std::move(command));
  if (is_alone) Flush();
}

void Batcher::Flush() {
  if (!batch_.empty()) take_(batch_);
  batch_.clear();
  bytes_ = 0;
}

std::vector<size_t> Repeatable(std::span<const Command> commands,
                               const std::vector<size_t>& indexes, std::span<const Reply> replies) {
  const auto is_transient = [&](size_t index) {
    return replies[index].is_error() && IsTransient(replies[index].text);
  };
  std::vector<size_t> again;
  if (std::ranges::none_of(indexes, is_transient)) return again;
  std::set<Key> overtaken;
  std::set<Key> uncertain;
  for (auto index = indexes.rbegin(); index != indexes.rend(); ++index) {
    const Command& command = commands[*index];
    const bool may_have_run = replies[*index].error_code() == "UNCERTAIN";
    // A repeated overwrite corrects its own key, but not another one that has taken its value.
    const bool may_leak = command.keys.size() > 1 && HasAny(uncertain, command.keys);
    if (is_transient(*index) && !HasAny(overtaken, command.keys) && !may_leak &&
        (!may_have_run || command.Overwrites())) {
      again.push_back(*index);
      if (may_have_run) uncertain.insert(command.keys.begin(), command.keys.end());
    } else {
      overtaken.insert(command.keys.begin(), command.keys.end());
    }
  }
  std::ranges::reverse(again);
  return again;
}

}  // namespace copier
