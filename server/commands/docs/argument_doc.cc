#include "server/commands/docs/argument_doc.h"

#include <algorithm>
#include <cassert>
#include <cctype>

#include "base/ascii.h"

namespace server::commands {
namespace {

constexpr std::string_view kArgumentTypes[] = {"string",  "key",       "integer",   "double",
                                               "pattern", "unix-time", "pure-token"};

class NotationReader {
 public:
  explicit NotationReader(std::string_view text) : rest_(text) {}

  std::vector<ArgumentDoc> ReadAll() {
    ArgumentDoc all;
    if (!rest_.empty()) ReadChildren(all);
    assert(rest_.empty());
    return std::move(all.arguments);
  }

 private:
  bool Skip(std::string_view mark) {
    if (!rest_.starts_with(mark)) return false;
    rest_.remove_prefix(mark.size());
    return true;
  }

  void Expect(std::string_view mark) {
    const bool found = Skip(mark);
    assert(found);
  }

  std::string_view TakeUntil(std::string_view ends) {
    const std::string_view taken = rest_.substr(0, rest_.find_first_of(ends));
    assert(!taken.empty());
    rest_.remove_prefix(taken.size());
    return taken;
  }

  void ReadChildren(ArgumentDoc& parent) {
    parent.arguments.push_back(ReadOne());
    const bool is_choice = rest_.starts_with('|');
    parent.type = is_choice ? "oneof" : "block";
    while (Skip(is_choice ? "|" : " ")) parent.arguments.push_back(ReadOne());
  }

  ArgumentDoc ReadOne() {
    const bool optional = Skip("[");
    ArgumentDoc argument = FromWord(TakeUntil(" |()].#@!"));
    if (Skip("#")) argument.key_spec_index = TakeUntil(" |)].@!").front() - '0';
    if (Skip("(")) {
      ReadChildren(argument);
      Expect(")");
    }
    argument.optional = optional;
    argument.multiple = Skip("...");
    argument.multiple_token = Skip("+");
    if (Skip("@")) argument.since = TakeUntil(" |)]!");
    if (Skip("!")) argument.deprecated_since = TakeUntil(" |)]");
    if (optional) Expect("]");
    return argument;
  }

  // TOKEN=name:type. Separators are searched from the end: "=" is a token, and "ip:port" a name.
  static ArgumentDoc FromWord(std::string_view word) {
    ArgumentDoc argument;
    argument.type = "string";
    if (const size_t equals = word.rfind('='); equals != std::string_view::npos) {
      argument.has_token = true;
      argument.token = word.substr(0, equals);
      word.remove_prefix(equals + 1);
    } else if (std::isupper(word.front()) != 0) {
      argument.has_token = true;
      argument.token = word;
      argument.type = "pure-token";
    }
    const size_t colon = word.rfind(':');
    if (colon != std::string_view::npos) argument.type = word.substr(colon + 1);
    if (word == "key") argument.type = "key";
    assert(std::ranges::count(kArgumentTypes, argument.type) == 1);
    argument.name = base::ToLower(word.substr(0, colon));
    return argument;
  }

  std::string_view rest_;
};

// Without keyword, repetition and brackets.
std::string FormatArgumentValue(const ArgumentDoc& argument) {
  if (argument.type == "pure-token") return std::string(argument.token);
  if (argument.type == "block") return FormatArgumentDocs(argument.arguments);
  if (argument.type != "oneof") return "<" + argument.name + ">";
  const std::string choices = FormatArgumentDocs(argument.arguments, "|");
  return argument.optional && !argument.has_token ? choices : "(" + choices + ")";
}

}  // namespace

std::vector<ArgumentDoc> ParseArgumentDocs(std::string_view notation) {
  return NotationReader(notation).ReadAll();
}

std::string FormatArgumentDocs(std::span<const ArgumentDoc> arguments, std::string_view separator) {
  std::string all;
  for (const ArgumentDoc& argument : arguments) {
    const std::string value = FormatArgumentValue(argument);
    const bool has_keyword = argument.has_token && argument.type != "pure-token";
    std::string text = has_keyword ? std::string(argument.token) + " " + value : value;
    if (argument.multiple) text += " [" + (argument.multiple_token ? text : value) + " ...]";
    if (!all.empty()) all += separator;
    all += argument.optional ? "[" + text + "]" : text;
  }
  return all;
}

}  // namespace server::commands
