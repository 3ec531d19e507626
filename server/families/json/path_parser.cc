#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "server/families/json/path.h"
#include "server/families/json/text.h"

namespace server::json {
namespace {

constexpr size_t kMaxFilterNesting = 8;  // Each level may recurse through a whole document.
constexpr size_t kMaxTermNesting = 32;
constexpr size_t kMaxPatterns = 16;

// Recursive descent. After the first failure the input is empty, so that all loops end.
class PathParser {
 public:
  explicit PathParser(std::string_view text) : size_(text.size()), rest_(text) {}

  void Parse(Path& path) {
    if (path.legacy && !rest_.starts_with('.') && !rest_.starts_with('[')) {
      path.segments.push_back({.selectors = {ParseBareName()}});
    }
    if (!path.legacy) Take("$");
    ParseSegments(path.segments);
    if (!rest_.empty()) Fail("expected . or [");
    path.compile_steps = patterns_ * kStepsPerCompilation;
    path.is_portable = is_portable_;
    path.error = error_;
  }

 private:
  void Fail(std::string_view why) {
    if (error_.empty()) {
      error_ = "ERR JSON Path error at offset " + std::to_string(size_ - rest_.size()) + ": ";
      error_.append(why);
    }
    rest_ = {};
  }

  bool Take(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  std::string_view TakeUpTo(size_t end) {
    const std::string_view taken = rest_.substr(0, end);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  void SkipSpaces() { TakeUpTo(rest_.find_first_not_of(" \t\r\n")); }

  bool TakeToken(std::string_view token) {
    SkipSpaces();
    return Take(token);
  }

  bool AtQuote() const { return rest_.starts_with('"') || rest_.starts_with('\''); }

  bool AtName() const {
    const char next = rest_.empty() ? ' ' : rest_[0];
    return (next >= 'a' && next <= 'z') || (next >= 'A' && next <= 'Z') || next == '_' ||
           next == '*';
  }

  void ParseSegments(std::vector<Segment>& segments) {
    while (rest_.starts_with('.') || rest_.starts_with('[')) {
      Segment segment;
      segment.descends = Take("..");
      if (!segment.descends) Take(".");
      if (Take("[")) {
        do {
          segment.selectors.push_back(ParseSelector());
        } while (TakeToken(","));
        if (!TakeToken("]")) Fail("expected ]");
      } else {
        segment.selectors.push_back(ParseBareName());
      }
      segments.push_back(std::move(segment));
    }
  }

  Selector ParseBareName() {
    if (Take("*")) return {};
    const std::string_view name =
        TakeUpTo(rest_.find_first_of(filter_nesting_ == 0 ? ".[]" : ".[]()=!<>&|, \t\r\n"));
    if (name.empty()) Fail("expected a name");
    if (name.ends_with("()")) Fail("functions are not supported; quote such a name as ['name']");
    return {.type = Selector::Type::kName, .name = std::string(name)};
  }

  // A backslash escapes only a quote or a backslash, so patterns need no second level of escapes.
  std::string ParseQuoted() {
    const std::string_view quote = TakeUpTo(1);
    std::string text;
    while (!Take(quote)) {
      if (rest_.empty()) {
        Fail("expected a closing quote");
        break;
      }
      if (Take("\\") && !AtQuote() && !rest_.starts_with('\\')) text.push_back('\\');
      text.append(TakeUpTo(1));
    }
    return text;
  }

  std::optional<int64_t> ParseIndex() {
    SkipSpaces();
    const std::string_view digits = TakeUpTo(rest_.find_first_not_of("-0123456789"));
    const std::optional<int64_t> index = base::ParseNumber<int64_t>(digits);
    if (!index && !digits.empty()) Fail("invalid index");
    return index;
  }

  Selector ParseSelector() {
    if (TakeToken("*")) return {};
    if (AtQuote()) return {.type = Selector::Type::kName, .name = ParseQuoted()};
    if (Take("?")) {
      if (++filter_nesting_ > kMaxFilterNesting) Fail("filters are nested too deeply");
      auto filter = std::make_shared<const Filter>(ParseList(Filter::Type::kAny));
      --filter_nesting_;
      return {.type = Selector::Type::kFilter, .filter = std::move(filter)};
    }
    const std::optional<int64_t> start = ParseIndex();
    Selector selector = {.type = Selector::Type::kIndex, .start = start.value_or(0)};
    if (!TakeToken(":")) {
      if (!start) Fail("expected a selector");
      return selector;
    }
    selector.type = Selector::Type::kSlice;
    selector.end = ParseIndex().value_or(INT64_MAX);
    if (TakeToken(":")) selector.step = ParseIndex().value_or(1);
    if (selector.step <= 0) Fail("the step of a slice must be positive");
    return selector;
  }

  // Terms joined by && form a kAll, and those joined by || a kAny.
  Filter ParseList(Filter::Type type) {
    const bool any = type == Filter::Type::kAny;
    Filter list = {.type = type};
    do {
      list.terms.push_back(any ? ParseList(Filter::Type::kAll) : ParseTerm());
    } while (TakeToken(any ? "||" : "&&"));
    if (list.terms.size() == 1) return std::move(list.terms[0]);
    return list;
  }

  Filter ParseTerm() {
    if (++term_nesting_ > kMaxTermNesting) Fail("the filter is nested too deeply");
    Filter term;
    if (TakeToken("!")) {
      term.type = Filter::Type::kNot;
      term.terms.push_back(ParseTerm());
    } else if (Take("(")) {
      term = ParseList(Filter::Type::kAny);
      if (!TakeToken(")")) Fail("expected ) or a supported operator");
    } else {
      term = ParseComparison();
    }
    --term_nesting_;
    return term;
  }

  Filter ParseComparison() {
    using Type = Filter::Type;
    static constexpr std::pair<std::string_view, Type> kOperators[] = {
        {"==", Type::kEqual},          {"!=", Type::kNotEqual}, {"<=", Type::kLessOrEqual},
        {">=", Type::kGreaterOrEqual}, {"<", Type::kLess},      {">", Type::kGreater},
        {"=~", Type::kMatches}};
    Filter filter = {.left = ParseOperand()};
    for (const auto& [token, type] : kOperators) {
      if (!TakeToken(token)) continue;
      filter.type = type;
      filter.right = ParseOperand();
      break;
    }
    if (filter.type == Type::kMatches) is_portable_ = false;
    if (filter.type != Type::kMatches || filter.right.literal.empty()) return filter;
    const Node pattern(filter.right.literal.data());
    if (++patterns_ > kMaxPatterns) Fail("too many regular expressions");
    if (error_.empty() && pattern.kind() == Kind::kString) {
      filter.pattern = CompilePattern(pattern.string());
      if (filter.pattern == nullptr) Fail("invalid or too large regular expression");
    }
    return filter;
  }

  Operand ParseOperand() {
    Operand operand;
    operand.from_root = TakeToken("$");
    if (operand.from_root || Take("@")) {
      if (AtName()) operand.segments.push_back({.selectors = {ParseBareName()}});  // As in @a.
      ParseSegments(operand.segments);
    } else if (AtQuote()) {
      PackString(ParseQuoted(), operand.literal);
    } else {
      if (Take(kByteOrderMark)) is_portable_ = false;
      Parsed parsed = ParseText(TakeUpTo(rest_.find_first_of("[]{()=!<>&|, \t\r\n")));
      if (parsed.error.empty()) {
        operand.literal = std::move(parsed.bytes);
      } else {
        Fail("expected a path, string, number, true, false or null");
      }
    }
    return operand;
  }

  size_t size_;
  std::string_view rest_;
  std::string error_;
  size_t filter_nesting_ = 0;
  size_t term_nesting_ = 0;
  size_t patterns_ = 0;
  bool is_portable_ = true;
};

}  // namespace

bool Path::IsStatic() const {
  return std::all_of(segments.begin(), segments.end(), [](const Segment& segment) {
    return !segment.descends && segment.selectors.size() == 1 &&
           segment.selectors[0].type <= Selector::Type::kIndex;
  });
}

bool IsLegacy(std::string_view text) {
  return text != "$" && !text.starts_with("$.") && !text.starts_with("$[");
}

Path ParsePath(std::string_view text) {
  Path path;
  path.legacy = IsLegacy(text);
  if (text.size() > kMaxPathBytes) {
    path.error = "ERR JSON Path error: the path is longer than 64 kB";
  } else if (!IsUtf8(text)) {
    path.error = "ERR JSON Path error: the path is not UTF-8";
  } else if (text != ".") {
    PathParser(text).Parse(path);
  }
  return path;
}

}  // namespace server::json
