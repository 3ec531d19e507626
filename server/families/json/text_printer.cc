#include <charconv>
#include <cmath>
#include <iterator>

#include "base/parse_number.h"
#include "server/families/json/text.h"

namespace server::json {
namespace {

template <typename Integer>
void PrintInteger(Integer value, std::string& out) {
  char buffer[24];
  out.append(buffer, std::to_chars(buffer, std::end(buffer), value).ptr);
}

// Prints the shortest digits that read back as the same double: 3.0, 0.00001, 1e-6, 1.5e16.
void PrintDouble(double value, std::string& out) {
  char buffer[48];
  const double magnitude = std::fabs(value);
  const bool fixed = magnitude == 0 || (magnitude >= 1e-5 && magnitude < 1e16);
  const std::chars_format format = fixed ? std::chars_format::fixed : std::chars_format::scientific;
  const std::string_view text(buffer, std::to_chars(buffer, std::end(buffer), value, format).ptr);
  if (fixed) {
    out.append(text);
    if (text.find('.') == std::string_view::npos) out.append(".0");
    return;
  }
  const size_t sign = text.find('e') + 1;
  out.append(text.substr(0, text[sign] == '-' ? sign + 1 : sign));
  PrintInteger(*base::ParseNumber<int>(text.substr(sign + 1)), out);
}

void PrintEscaped(std::string_view text, std::string& out) {
  constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
  constexpr std::string_view kEscapes = "\"\\bfnrt";
  size_t copied = 0;
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = static_cast<uint8_t>(text[at]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(text.substr(copied, at - copied)).push_back('\\');
    copied = at + 1;
    if (const size_t index = kEscaped.find(text[at]); index != std::string_view::npos) {
      out.push_back(kEscapes[index]);
    } else {
      out.append(byte < 0x10 ? "u000" : "u001").push_back("0123456789abcdef"[byte & 0xf]);
    }
  }
  out.append(text.substr(copied));
}

}  // namespace

void Printer::Print(Node node) {
  if (!MayAppend(0)) return;
  switch (node.kind()) {
    case Kind::kNull:
      out_.append("null");
      return;
    case Kind::kBoolean:
      out_.append(node.boolean() ? "true" : "false");
      return;
    case Kind::kInteger:
      if (node.integer()) return PrintInteger(*node.integer(), out_);
      return PrintInteger(node.large_integer(), out_);
    case Kind::kDouble:
      return PrintDouble(node.number(), out_);
    case Kind::kString:
      return PrintString(node.string());
    case Kind::kArray:
    case Kind::kObject:
      break;
  }
  const bool named = node.kind() == Kind::kObject;
  Open(named ? '{' : '[');
  for (Cursor child(node); !overflowed() && child.Next();) {
    named ? Member(child.name()) : Element();
    Print(child.value());
  }
  Close(named ? '}' : ']');
}

void Printer::PrintString(std::string_view text) {
  out_.push_back('"');
  PrintUnquoted(text);
  out_.push_back('"');
}

void Printer::PrintUnquoted(std::string_view text) {
  constexpr size_t kSliceBytes = 8 << 10;  // Escapes can make it six times as long.
  for (size_t at = 0; at < text.size() && MayAppend(0); at += kSliceBytes)
    PrintEscaped(text.substr(at, kSliceBytes), out_);
}

void Printer::Open(char bracket) {
  out_.push_back(bracket);
  ++level_;
  has_children_ = false;
}

void Printer::Element() {
  if (has_children_) out_.push_back(',');
  has_children_ = true;
  BreakLine();
}

void Printer::Member(std::string_view name) {
  Element();
  PrintString(name);
  out_.push_back(':');
  if (!format_.space.empty() && MayAppend(format_.space.size())) out_.append(format_.space);
}

void Printer::Close(char bracket) {
  --level_;
  if (has_children_) BreakLine();
  out_.push_back(bracket);
  has_children_ = true;
}

void Printer::BreakLine() {
  if (!format_.newline.empty() && MayAppend(format_.newline.size())) out_.append(format_.newline);
  if (format_.indent.empty()) return;
  for (size_t i = 0; i < level_ && MayAppend(format_.indent.size()); ++i)
    out_.append(format_.indent);
}

std::string ToText(Node node) {
  std::string text;
  Printer(text, {}, SIZE_MAX, base::kUnlimitedMemory).Print(node);
  return text;
}

}  // namespace server::json
