// The data for COMMAND DOCS, COMMAND INFO and HELP that a command's row lacks. Names, types and
// versions are those of Redis, since clients rely on them. The wording is ours.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace server::commands {

// A key specification: where some of a command's keys are, and how it uses them.
struct KeyDoc {
  enum class Kind { kRange, kCounted, kUnknown };

  // Separated by spaces. ACLs and tiering depend on them, through reads() and writes().
  std::string_view flags = {};
  int index = 0;                  // The first key, the count, or the start of the keyword search.
  std::string_view keyword = {};  // The keys follow it.
  int last = 0;                   // Relative to the first key; if negative, to the end.
  int step = 1;
  int limit = 0;  // 2: only half of the remaining arguments are keys.
  Kind kind = Kind::kRange;

  constexpr bool reads() const { return Has("access"); }
  constexpr bool writes() const { return Has("insert") || Has("update") || Has("delete"); }

 private:
  constexpr bool Has(std::string_view flag) const {
    return flags.find(flag) != std::string_view::npos;
  }
};

constexpr KeyDoc OneKey(int index, std::string_view flags) {
  return {.flags = flags, .index = index};
}
constexpr KeyDoc KeysFrom(int index, std::string_view flags) {
  return {.flags = flags, .index = index, .last = -1};
}
constexpr KeyDoc CountedKeys(int index, std::string_view flags) {
  return {.flags = flags, .index = index, .kind = KeyDoc::Kind::kCounted};
}
constexpr KeyDoc UnknownKeys(std::string_view flags) {
  return {.flags = flags, .kind = KeyDoc::Kind::kUnknown};
}

struct CommandDoc {
  std::string_view name;
  std::string_view complexity = "O(1)";
  std::string_view arguments = {};  // In the notation of argument_doc.h.
  KeyDoc keys[3] = {};
  std::string_view tips = {};  // Separated by spaces.
  // An older command with the same power. A user without it gets this one only by its name.
  std::string_view variant_of = {};
  std::string_view history = {};  // "version change; version change"
  std::string_view deprecated_since = {};
  std::string_view replaced_by = {};
  bool is_system = false;  // Not meant for applications.

  std::span<const KeyDoc> key_specs() const;  // The used part of `keys`.
};

// Every row of the command table has one. Aborts with the name if it is missing.
const CommandDoc& DocOf(std::string_view name);

// The items of `flags`, `tips` or `history`.
std::vector<std::string_view> SplitDocList(std::string_view list, std::string_view separator = " ");

// The table, in one file for each family.
std::span<const CommandDoc> KeyDocs();
std::span<const CommandDoc> CollectionDocs();
std::span<const CommandDoc> SortedSetDocs();
std::span<const CommandDoc> ServerDocs();

}  // namespace server::commands
