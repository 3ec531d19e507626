// Converts between JSON text and packed nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/families/json/allowance.h"
#include "server/families/json/node.h"

namespace server::json {

inline constexpr std::string_view kTooDeep = "ERR recursion limit exceeded";

struct Parsed {
  std::string bytes;  // A flat node.
  size_t depth = 0;   // 0 for a scalar.
  std::string error;  // A reply. If it is not empty, the other fields mean nothing.

  Node node() const { return Node(bytes.data()); }
};

// Of two members with one name, the first gives the position and the last the value.
Parsed ParseText(std::string_view text);
size_t BytesToParse(std::string_view text);  // A bound on the memory that ParseText writes.
bool IsUtf8(std::string_view text);

// Only some versions of simdjson skip it, so they never get to see one. Version 0.2.0 left the
// decision to the library, and its logs may contain the mark.
inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

struct Format {
  std::string_view indent = {};
  std::string_view newline = {};
  std::string_view space = {};
};

// Appends text to a string. It stops soon after the string has outgrown `max_bytes` or `memory`.
class Printer {
 public:
  Printer(std::string& out, const Format& format, size_t max_bytes, base::BudgetRef memory)
      : out_(out), format_(format), max_bytes_(max_bytes), memory_(memory) {}

  bool overflowed() const { return out_.size() > max_bytes_ || lacks_memory(); }
  bool lacks_memory() const { return memory_.refused(); }
  void Print(Node node);

  // For a container that is no node. Call Element or Member before each child.
  void Open(char bracket);
  void Element();
  void Member(std::string_view name);
  void Close(char bracket);
  void PrintUnquoted(std::string_view text);  // Any part of a string.

 private:
  void BreakLine();
  bool MayAppend(size_t bytes) { return memory_.Covers(out_.size() + bytes) && !overflowed(); }
  void PrintString(std::string_view text);

  std::string& out_;
  Format format_;
  size_t max_bytes_;
  Allowance memory_;
  size_t level_ = 0;
  bool has_children_ = false;  // Of the innermost open container.
};

std::string ToText(Node node);  // Minified.

}  // namespace server::json
