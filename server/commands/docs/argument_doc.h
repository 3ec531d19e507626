// The arguments of a command, read from the notation of the documentation table:
//
//   value                a string
//   count:integer        another type: double, pattern, unix-time, pure-token
//   key  source:key#1    a key, and the index of its key specification unless that is 0
//   NX                   a keyword
//   EX=seconds:integer   a keyword, then a value
//   pair(field value)    a block of arguments
//   condition(NX|XX)     one of the arguments
//   member...            repeats; with "...+" its keyword repeats too
//   GET@6.2.0  x!7.0.0   the Redis version that added it, or deprecated it
//   [argument]           optional
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace server::commands {

// The fields are those of COMMAND DOCS.
struct ArgumentDoc {
  std::string name;
  std::string_view type;
  int key_spec_index = 0;
  bool has_token = false;  // MIGRATE has an empty one.
  std::string_view token;
  std::string_view since;
  std::string_view deprecated_since;
  bool optional = false;
  bool multiple = false;
  bool multiple_token = false;
  std::vector<ArgumentDoc> arguments;
};

// The result views `notation`, which is our own text: a syntax error fails an assertion.
std::vector<ArgumentDoc> ParseArgumentDocs(std::string_view notation);

// As HELP shows them: "<key> [NX|XX] <member> [<member> ...]".
std::string FormatArgumentDocs(std::span<const ArgumentDoc> arguments,
                               std::string_view separator = " ");

}  // namespace server::commands
