// One set of permissions for commands, keys and channels. A user has one or more selectors. A
// command is allowed if a single selector allows everything that it does.
//
// The rules and their text form are those of Redis (ACL SETUSER). Pure: no I/O, no clock.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "server/platform/acl/catalogue.h"
#include "server/platform/acl/rule_set.h"

namespace server::acl {

struct KeyUse {
  size_t index = 0;        // Among the arguments.
  uint8_t access = 0;      // kReads, kWrites or both.
  bool is_prefix = false;  // The argument stands for all keys that begin with it.
};

// A command to check. args[0] is its name.
struct Attempt {
  CommandId command = 0;
  std::span<const std::string_view> args;
  std::span<const KeyUse> keys;
};

// If several selectors deny a command, the highest value is reported.
enum class Denied : uint8_t { kNo, kCommand, kKey, kAuth, kChannel };

struct Verdict {
  Denied denied = Denied::kNo;
  size_t index = 0;  // The argument index of the denied key or channel.
};

class Selector {
 public:
  // Allows nothing, except all channels if `all_channels` is set (acl-pubsub-default).
  explicit Selector(bool all_channels) : all_channels_(all_channels) {}

  // Applies a rule such as "+get", "-@all", "~key:*", "%R~*", "&chat.*" or "allkeys". Returns the
  // error, or an empty string.
  std::string_view Apply(const Catalogue& commands, std::string_view rule);

  Verdict Check(const Catalogue& commands, const Attempt& attempt) const;
  bool allows_all() const { return all_commands_ && all_keys_ && all_channels_; }
  bool all_keys() const { return all_keys_; }
  // A pattern must equal an allowed pattern.
  bool AllowsChannel(std::string_view channel, bool is_pattern) const;
  // For SORT's BY and GET, whose keys are not known in advance.
  bool AllowsAllKeys(uint8_t access) const;
  bool AllowsSomeKeys(uint8_t access) const;
  const RuleSet& key_patterns() const { return keys_; }  // Empty with all_keys.

  std::string CommandsText() const;  // "-@all +get", in the order given.
  std::string KeysText() const;      // "~a %R~b"
  std::string ChannelsText() const;  // "&a &b"
  std::string Text() const;          // All, as rules.

 private:
  std::string_view AddKeys(std::string_view rule);
  std::string_view AddChannels(std::string_view rule);
  std::string_view ChangeCommands(const Catalogue& commands, std::string_view rule);
  std::string_view AllowFirstArgument(const Catalogue& commands, std::string_view rule);
  void NoteCommandRule(std::string_view rule);
  void SetAll(bool allowed);
  void Set(const Catalogue& commands, CommandId id, bool allowed);
  bool AllowsCommand(const Attempt& attempt, const CommandEntry& entry) const;
  bool AllowsKey(std::string_view key, const KeyUse& use) const;

  CommandBits allowed_;
  // The allowed first arguments of otherwise denied commands, in lower case: "+select|0".
  std::map<CommandId, RuleSet> first_arguments_;
  bool all_commands_ = false;
  // "+@all" came after any "-@all", so future commands are allowed.
  bool from_all_ = false;
  // The names since the last "+@all" or "-@all", in lower case. The flags are 1 for "+".
  RuleSet command_rules_;
  bool all_keys_ = false;
  bool all_channels_ = false;
  RuleSet keys_;  // The flags are the access.
  RuleSet channels_;
};

// Names and patterns must not contain spaces, because spaces separate rules.
bool HasSpaces(std::string_view text);

}  // namespace server::acl
