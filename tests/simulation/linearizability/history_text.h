// Histories as text, one operation a line, so that processes can record to files and a person can
// read them. Fields are separated by one space:
//
//   client invoked returned outcome object reply command...
//
//   3 1200 1530 done {b}reg:1 5 GET
//   4 1210 - unknown {b}reg:1 - SET 6
//   4 1910 - not-executed {b}reg:1 - SET 7
//
// `client` and the times are decimal. `returned` and `reply` are "-" unless the outcome is done.
// Other fields escape '%' and bytes outside '!'..'~' as %XX, and an empty field is "%". Empty lines
// and lines that begin with '#' are ignored.
#pragma once

#include <string>
#include <string_view>

#include "tests/simulation/linearizability/history.h"

namespace linearizability {

// Returns one line, including its line feed.
std::string ToLine(const Operation& operation);
std::string ToText(const History& history);

struct ParsedHistory {
  History history;
  std::string error;  // Describes the first bad line, with its number; empty on success.
};

// A last line without line feed is an error: its recorder died in the middle of it.
ParsedHistory ParseText(std::string_view text);

}  // namespace linearizability
