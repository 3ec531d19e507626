// Formats a selector as rules that recreate it.
#include <optional>

#include "server/acl/selector.h"

namespace server::acl {
namespace {

struct Share {
  size_t allowed = 0;
  size_t denied = 0;
};

Share ShareOf(const Catalogue& commands, const CommandBits& allowed, uint32_t category) {
  Share share;
  for (size_t id = 0; id < commands.commands().size(); ++id) {
    if ((commands.commands()[id].categories & category) == 0) continue;
    ++(allowed[id] ? share.allowed : share.denied);
  }
  return share;
}

// Picks the category that best describes the remaining commands. It must set more of them right
// than wrong, and the fewest wrong. Redis chooses the same way, so the output looks alike.
std::optional<size_t> BestCategory(const Catalogue& commands, const CommandBits& left, bool adds,
                                   uint32_t used) {
  std::optional<size_t> best;
  size_t least_wrong = SIZE_MAX;
  size_t most_right = 0;
  for (size_t i = 0; i < std::size(kCategories); ++i) {
    const uint32_t category = uint32_t{1} << i;
    if ((used & category) != 0) continue;
    const Share share = ShareOf(commands, left, category);
    const size_t right = adds ? share.allowed : share.denied;
    const size_t wrong = adds ? share.denied : share.allowed;
    if (right <= wrong) continue;
    if (wrong > least_wrong || (wrong == least_wrong && right <= most_right)) continue;
    best = i;
    least_wrong = wrong;
    most_right = right;
  }
  return best;
}

}  // namespace

// Starts from +@all or -@all, and adds or removes categories while that helps. Then corrects the
// remaining commands one by one.
std::string Selector::CommandsText(const Catalogue& commands) const {
  const bool adds = !from_all_;
  std::string text = adds ? "-@all" : "+@all";
  CommandBits said;  // The commands that `text` allows.
  if (!adds) said.set();
  CommandBits left = allowed_;
  uint32_t used = 0;
  while (const auto best = BestCategory(commands, left, adds, used)) {
    const CommandBits in = commands.InCategory(kCategories[*best]);
    text.append(adds ? " +@" : " -@").append(kCategories[*best]);
    said = adds ? said | in : said & ~in;
    left = adds ? left & ~in : left | in;
    used |= uint32_t{1} << *best;
  }
  const auto put_right = [&](CommandId id) {
    if (allowed_[id] == said[id]) return;
    text.append(allowed_[id] ? " +" : " -").append(commands[id].name);
    said.set(id, allowed_[id]);
    for (const CommandId subcommand : commands[id].subcommands) said.set(subcommand, allowed_[id]);
  };
  for (size_t i = 0; i < commands.commands().size(); ++i) {
    const auto id = static_cast<CommandId>(i);
    if (commands[id].container) continue;
    put_right(id);
    for (const CommandId subcommand : commands[id].subcommands) put_right(subcommand);
    const auto arguments = first_arguments_.find(id);
    if (allowed_[id] || arguments == first_arguments_.end()) continue;
    for (const std::string& argument : arguments->second) {
      text.append(" +").append(commands[id].name).append("|").append(argument);
    }
  }
  return text;
}

std::string Selector::KeysText() const {
  if (all_keys_) return "~*";
  std::string text;
  for (const KeyPattern& pattern : keys_) {
    if (!text.empty()) text += ' ';
    text += pattern.access == kReads ? "%R~" : pattern.access == kWrites ? "%W~" : "~";
    text += pattern.glob;
  }
  return text;
}

std::string Selector::ChannelsText() const {
  if (all_channels_) return "&*";
  std::string text;
  for (const std::string& glob : channels_) text += (text.empty() ? "&" : " &") + glob;
  return text;
}

std::string Selector::Text(const Catalogue& commands) const {
  const auto with_space = [](const std::string& text) { return text.empty() ? text : text + " "; };
  return with_space(KeysText()) + (all_channels_ ? "" : "resetchannels ") +
         with_space(ChannelsText()) + CommandsText(commands);
}

}  // namespace server::acl
