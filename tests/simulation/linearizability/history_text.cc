#include "tests/simulation/linearizability/history_text.h"

#include <charconv>
#include <optional>

namespace linearizability {
namespace {

const char kDigits[] = "0123456789abcdef";

void AppendEscaped(std::string_view field, std::string& line) {
  if (field.empty()) line += '%';
  for (const char byte : field) {
    if (byte > ' ' && byte <= '~' && byte != '%') {
      line += byte;
      continue;
    }
    const auto value = static_cast<unsigned char>(byte);
    line += '%';
    line += kDigits[value >> 4];
    line += kDigits[value & 15];
  }
}

std::string_view NameOf(Outcome outcome) {
  switch (outcome) {
    case Outcome::kDone:
      return "done";
    case Outcome::kNotExecuted:
      return "not-executed";
    case Outcome::kUnknown:
      break;
  }
  return "unknown";
}

int HexDigit(char digit) {
  if (digit >= '0' && digit <= '9') return digit - '0';
  if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
  if (digit >= 'A' && digit <= 'F') return digit - 'A' + 10;
  return -1;
}

std::optional<std::string> Unescape(std::string_view field) {
  if (field.empty()) return std::nullopt;
  if (field == "%") return "";
  std::string text;
  for (size_t i = 0; i < field.size(); ++i) {
    if (field[i] <= ' ' || field[i] > '~') return std::nullopt;
    if (field[i] != '%') {
      text += field[i];
      continue;
    }
    if (i + 2 >= field.size()) return std::nullopt;
    const int high = HexDigit(field[i + 1]);
    const int low = HexDigit(field[i + 2]);
    if (high < 0 || low < 0) return std::nullopt;
    text += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return text;
}

template <typename Integer>
bool ParseNumber(std::string_view field, Integer& value) {
  const char* end = field.data() + field.size();
  const auto [stop, error] = std::from_chars(field.data(), end, value);
  return error == std::errc() && stop == end;
}

std::vector<std::string_view> SplitFields(std::string_view line) {
  std::vector<std::string_view> fields;
  while (true) {
    const size_t space = line.find(' ');
    fields.push_back(line.substr(0, space));
    if (space == std::string_view::npos) return fields;
    line.remove_prefix(space + 1);
  }
}

bool ParseOutcome(std::string_view field, Outcome& outcome) {
  for (const Outcome each : {Outcome::kDone, Outcome::kNotExecuted, Outcome::kUnknown}) {
    if (field != NameOf(each)) continue;
    outcome = each;
    return true;
  }
  return false;
}

// Returns an error message, or an empty string on success.
std::string ParseLine(std::string_view line, Operation& operation) {
  const std::vector<std::string_view> fields = SplitFields(line);
  if (fields.size() < 7) return "fewer than 7 fields";
  if (!ParseNumber(fields[0], operation.client)) return "client is not a number";
  if (!ParseNumber(fields[1], operation.invoked)) return "invoked is not a number";
  if (!ParseOutcome(fields[3], operation.outcome)) return "no such outcome";

  const bool done = operation.outcome == Outcome::kDone;
  if (done && !ParseNumber(fields[2], operation.returned)) return "returned is not a number";
  if (!done && (fields[2] != "-" || fields[5] != "-")) return "returned and reply must be \"-\"";

  std::optional<std::string> text = Unescape(fields[4]);
  if (!text) return "object is badly escaped";
  operation.object = *text;
  text = Unescape(fields[5]);
  if (!text) return "reply is badly escaped";
  if (done) operation.reply = *text;
  for (size_t i = 6; i < fields.size(); ++i) {
    text = Unescape(fields[i]);
    if (!text) return "command is badly escaped";
    operation.command.push_back(*text);
  }
  return "";
}

}  // namespace

std::string ToLine(const Operation& operation) {
  const bool done = operation.outcome == Outcome::kDone;
  std::string line =
      std::to_string(operation.client) + ' ' + std::to_string(operation.invoked) + ' ';
  line += done ? std::to_string(operation.returned) : "-";
  line += ' ';
  line += NameOf(operation.outcome);
  line += ' ';
  AppendEscaped(operation.object, line);
  line += ' ';
  if (done) {
    AppendEscaped(operation.reply, line);
  } else {
    line += '-';
  }
  for (const std::string& word : operation.command) {
    line += ' ';
    AppendEscaped(word, line);
  }
  line += '\n';
  return line;
}

std::string ToText(const History& history) {
  std::string text;
  for (const Operation& operation : history) text += ToLine(operation);
  return text;
}

ParsedHistory ParseText(std::string_view text) {
  ParsedHistory parsed;
  for (size_t number = 1; !text.empty(); ++number) {
    const size_t end = text.find('\n');
    if (end == std::string_view::npos) {
      parsed.error = "line " + std::to_string(number) + ": has no end";
      return parsed;
    }
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(end + 1);
    if (line.empty() || line.front() == '#') continue;

    Operation operation;
    const std::string fault = ParseLine(line, operation);
    if (!fault.empty()) {
      parsed.error = "line " + std::to_string(number) + ": " + fault;
      return parsed;
    }
    parsed.history.push_back(std::move(operation));
  }
  return parsed;
}

}  // namespace linearizability
