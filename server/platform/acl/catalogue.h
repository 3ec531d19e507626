// The names, categories and subcommands that ACL rules refer to. The catalogue is built once from
// the command table (server/commands/acl_catalogue.cc). It is immutable and shared by all users.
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

// The core categories, in the order in which ACL CAT names them. Each family adds one.
inline constexpr std::string_view kCategories[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

using CommandId = uint16_t;
inline constexpr size_t kCommandsMax = 1024;
using CommandBits = std::bitset<kCommandsMax>;

// Which arguments of a command are channels.
enum class Channels : uint8_t {
  kNone,
  kFirst,     // PUBLISH
  kAll,       // SUBSCRIBE
  kPatterns,  // PSUBSCRIBE: each must equal an allowed pattern.
};

// How a command accesses a key.
inline constexpr uint8_t kReads = 1;
inline constexpr uint8_t kWrites = 2;
inline constexpr uint8_t kReadsAndWrites = kReads | kWrites;

struct CommandEntry {
  std::string name;             // Lower case; a subcommand is "config|get".
  uint32_t categories = 0;      // Bit i means Catalogue::categories()[i].
  bool always_allowed = false;  // AUTH, HELLO, QUIT, RESET.
  Channels channels = Channels::kNone;
  std::vector<uint8_t> key_access = {};   // For each key. The last value repeats.
  std::vector<const Command*> rows = {};  // The commands that this entry covers.
  std::optional<CommandId> container = {};
  std::optional<CommandId> original = {};   // See CommandDoc::variant_of.
  std::vector<CommandId> subcommands = {};  // Filled in by the catalogue.
};

class Catalogue {
 public:
  // An entry's index is its id. Containers must precede their subcommands.
  explicit Catalogue(std::vector<CommandEntry> commands,
                     std::vector<std::string_view> categories = {std::begin(kCategories),
                                                                 std::end(kCategories)});

  std::span<const std::string_view> categories() const { return categories_; }
  std::span<const CommandEntry> commands() const { return commands_; }
  const CommandEntry& operator[](CommandId id) const { return commands_[id]; }
  std::optional<CommandId> Find(std::string_view name) const;  // Ignores case.
  CommandId IdOf(const Command& row) const;                    // An entry must cover the row.
  // The commands of a category, with their subcommands. Empty for an unknown category.
  CommandBits InCategory(std::string_view name) const;

  std::optional<uint32_t> CategoryBit(std::string_view name) const;  // Ignores case.

 private:
  std::vector<CommandEntry> commands_;
  std::vector<std::string_view> categories_;
  std::map<std::string, CommandId, std::less<>> by_name_;
  std::unordered_map<const Command*, CommandId> by_row_;
};
using CataloguePtr = std::shared_ptr<const Catalogue>;

}  // namespace server::acl
