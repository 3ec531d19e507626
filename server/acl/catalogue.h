// What the rules must know of commands: names, categories, and which stands under which. Made once
// out of the command table (commands/access.h), never changed, shared by all users.
#pragma once

#include <bitset>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace server {
struct Command;
}

namespace server::acl {

// In the order in which ACL CAT names them.
inline constexpr std::string_view kCategories[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

using CommandId = uint16_t;
inline constexpr size_t kCommandsMax = 1024;
using CommandBits = std::bitset<kCommandsMax>;

// Which of its arguments name channels.
enum class Channels : uint8_t {
  kNone,
  kFirst,     // PUBLISH
  kAll,       // SUBSCRIBE
  kPatterns,  // PSUBSCRIBE: they must be allowed word for word.
};

// What a command does with a key.
inline constexpr uint8_t kReads = 1;
inline constexpr uint8_t kWrites = 2;
inline constexpr uint8_t kReadsAndWrites = kReads | kWrites;

struct CommandEntry {
  std::string name;          // Lower case; a subcommand is "config|get".
  uint32_t categories = 0;   // Bits by place in kCategories.
  bool for_anybody = false;  // AUTH, HELLO, QUIT, RESET.
  Channels channels = Channels::kNone;
  std::vector<uint8_t> key_access = {};   // Of its first key and on; the last goes on.
  std::vector<const Command*> rows = {};  // That this entry speaks for.
  std::optional<CommandId> container = {};
  std::vector<CommandId> subcommands = {};  // Filled in by the catalogue.
};

class Catalogue {
 public:
  // The place of an entry is its id. Containers come before what stands under them.
  explicit Catalogue(std::vector<CommandEntry> commands);

  std::span<const CommandEntry> commands() const { return commands_; }
  const CommandEntry& operator[](CommandId id) const { return commands_[id]; }
  std::optional<CommandId> Find(std::string_view name) const;  // In any case.
  CommandId IdOf(const Command& row) const;                    // Some entry speaks for it.
  // All of a category, and what stands under its containers. Empty: there is no such category.
  CommandBits InCategory(std::string_view name) const;

  static std::optional<uint32_t> CategoryBit(std::string_view name);  // In any case.

 private:
  std::vector<CommandEntry> commands_;
  std::map<std::string, CommandId, std::less<>> by_name_;
  std::unordered_map<const Command*, CommandId> by_row_;
};
using CataloguePtr = std::shared_ptr<const Catalogue>;

}  // namespace server::acl
