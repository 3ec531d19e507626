// The only file that includes simdjson.
#include <simdjson.h>

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "base/parse_number.h"
#include "server/families/json/text.h"

namespace server::json {
namespace {

class DomPacker {
 public:
  explicit DomPacker(Parsed& parsed) : parsed_(parsed), out_(parsed.bytes) {}

  void Pack(simdjson::dom::element element, size_t depth) {
    using Type = simdjson::dom::element_type;
    switch (element.type()) {
      case Type::ARRAY:
        return PackArray(element.get_array().value_unsafe(), depth + 1);
      case Type::OBJECT:
        return PackObject(element.get_object().value_unsafe(), depth + 1);
      case Type::INT64:
        return PackInteger(element.get_int64().value_unsafe(), out_);
      case Type::UINT64:
        return PackUnsigned(element.get_uint64().value_unsafe(), out_);
      case Type::DOUBLE:
        return PackDouble(element.get_double().value_unsafe(), out_);
      case Type::STRING:
        return PackString(element.get_string().value_unsafe(), out_);
      case Type::BOOL:
        return PackBoolean(element.get_bool().value_unsafe(), out_);
      default:
        return PackNull(out_);
    }
  }

 private:
  void PackArray(simdjson::dom::array array, size_t depth) {
    parsed_.depth = std::max(parsed_.depth, depth);
    const size_t begin = BeginContainer(Kind::kArray, out_);
    for (const simdjson::dom::element child : array) Pack(child, depth);
    EndContainer(begin, out_);
  }

  void PackObject(simdjson::dom::object object, size_t depth) {
    parsed_.depth = std::max(parsed_.depth, depth);
    names_.clear();
    for (const simdjson::dom::key_value_pair member : object) names_.push_back(member.key);
    const size_t begin = BeginContainer(Kind::kObject, out_);
    if (HasDuplicates(names_)) {
      PackDistinctMembers(object, depth);
    } else {
      for (const simdjson::dom::key_value_pair member : object) {
        PackName(member.key, out_);
        Pack(member.value, depth);
      }
    }
    EndContainer(begin, out_);
  }

  void PackDistinctMembers(simdjson::dom::object object, size_t depth) {
    std::map<std::string_view, simdjson::dom::element> last;
    for (const simdjson::dom::key_value_pair member : object) last[member.key] = member.value;
    for (const simdjson::dom::key_value_pair member : object) {
      const auto found = last.find(member.key);
      if (found == last.end()) continue;
      PackName(member.key, out_);
      Pack(found->second, depth);
      last.erase(found);
    }
  }

  Parsed& parsed_;
  std::string& out_;
  std::vector<std::string_view> names_;
};

// simdjson refuses integers beyond 64 bits, which Redis reads as doubles. Returns the text with an
// exponent after each of them, or nothing if there is none.
std::optional<std::string> WidenHugeIntegers(std::string_view text) {
  std::string widened;
  size_t copied = 0;
  bool in_string = false;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') in_string = !in_string;
    if (text[at] == '\\') ++at;
    if (in_string || at >= text.size()) continue;
    const size_t end = std::min(text.find_first_not_of("0123456789+-.eE", at), text.size());
    if (end == at) continue;
    const std::string_view number = text.substr(at, end - at);
    at = end - 1;
    if (number.size() < 20 || number.find_first_of(".eE") != std::string_view::npos) continue;
    if (base::ParseNumber<int64_t>(number) || base::ParseNumber<uint64_t>(number)) continue;
    widened.append(text.substr(copied, end - copied)).append("e0");
    copied = end;
  }
  if (copied == 0) return std::nullopt;
  return widened.append(text.substr(copied));
}

}  // namespace

Parsed ParseText(std::string_view text) {
  Parsed parsed;
  if (text.starts_with(kByteOrderMark)) {
    parsed.error = "ERR invalid JSON: it begins with a byte order mark";
    return parsed;
  }
  simdjson::dom::parser parser;
  simdjson::dom::element root;
  simdjson::error_code error = simdjson::EMPTY;
  if (!text.empty()) error = parser.allocate(text.size(), kMaxDepth + 2);
  if (error == simdjson::SUCCESS) error = parser.parse(text.data(), text.size()).get(root);
  if (error != simdjson::SUCCESS) {
    if (const std::optional<std::string> widened = WidenHugeIntegers(text)) {
      error = parser.parse(widened->data(), widened->size()).get(root);
    }
  }
  if (error == simdjson::SUCCESS) DomPacker(parsed).Pack(root, 0);
  if (error == simdjson::DEPTH_ERROR || parsed.depth > kMaxDepth) {
    parsed.error = kTooDeep;
  } else if (error != simdjson::SUCCESS) {
    parsed.error = std::string("ERR invalid JSON: ") + simdjson::error_message(error);
  }
  return parsed;
}

// The text has a padded copy, its strings have another, and the result doubles as it grows. A token
// takes its places in simdjson's index and tape, and a name one in the check for duplicates.
size_t BytesToParse(std::string_view text) {
  constexpr size_t kCopies = 4;
  constexpr size_t kValueBytes = 32;
  constexpr size_t kNameBytes = 96;
  const size_t most = (kCopies + kNameBytes) * text.size();
  if (most <= base::kUnreservedBytes) return most;
  size_t bytes = kCopies * text.size();
  for (const char c : text) {
    bytes += kValueBytes * size_t{c == ',' || c == '[' || c == '{'} + kNameBytes * size_t{c == ':'};
  }
  return bytes;
}

bool IsUtf8(std::string_view text) {
  return text.empty() || simdjson::validate_utf8(text.data(), text.size());
}

}  // namespace server::json
