#include <re2/re2.h>

#include <algorithm>
#include <compare>
#include <map>
#include <string>

#include "server/families/json/path.h"

namespace server::json {
namespace {

constexpr size_t kMaxMatches = 1'000'000;
constexpr size_t kBytesPerStep = 32;
constexpr size_t kMaxWidePatterns = 16;
constexpr size_t kStepsPerWidenedByte = 500;

std::partial_ordering CompareNumbers(Node a, Node b) {
  if (a.kind() != Kind::kInteger || b.kind() != Kind::kInteger) return a.number() <=> b.number();
  if (a.integer() && b.integer()) return *a.integer() <=> *b.integer();
  if (a.integer()) return std::partial_ordering::less;
  if (b.integer()) return std::partial_ordering::greater;
  return a.large_integer() <=> b.large_integer();
}

// Only numbers, strings and booleans have an order.
std::partial_ordering CompareScalars(Node a, Node b, Budget& budget) {
  if (a.is_number() && b.is_number()) return CompareNumbers(a, b);
  if (a.kind() != b.kind() || a.is_container()) return std::partial_ordering::unordered;
  if (a.kind() == Kind::kNull) return std::partial_ordering::equivalent;
  if (a.kind() == Kind::kBoolean) return a.boolean() <=> b.boolean();
  budget.Spend(std::min(a.string().size(), b.string().size()) / kBytesPerStep);
  return a.string() <=> b.string();
}

class Evaluator {
 public:
  Evaluator(Node root, Budget& budget, Alphabet alphabet)
      : root_(root), budget_(budget), alphabet_(alphabet) {}

  Selection Select(std::span<const Segment> segments) {
    Selection selection;
    Walk(root_, segments, [&](Node node) {
      if (!budget_.Use(sizeof(Match) + sizeof(uint32_t) * address_.size())) return;
      selection.matches.push_back({node, static_cast<uint32_t>(selection.positions.size()),
                                   static_cast<uint32_t>(address_.size())});
      selection.positions.insert(selection.positions.end(), address_.begin(), address_.end());
      budget_.Spend(address_.size());
      budget_.LimitMatches(std::max(selection.matches.size(), selection.positions.size() / 16));
    });
    return selection;
  }

 private:
  using Sink = base::FunctionRef<void(Node)>;

  void Walk(Node node, std::span<const Segment> segments, const Sink& sink) {
    if (!budget_.Spend(1)) return;
    if (segments.empty()) return sink(node);
    if (!node.is_container()) {
      const auto passes = [&](const Segment& segment) { return Passes(segment, node); };
      if (std::all_of(segments.begin(), segments.end(), passes)) sink(node);
      return;
    }
    for (const Selector& selector : segments[0].selectors) {
      if (!budget_.Spend(1)) return;
      Apply(selector, node, segments.subspan(1), sink);
    }
    if (!segments[0].descends) return;
    for (Cursor child(node); !budget_.exhausted() && child.Next();) {
      Enter({child.position(), child.value()}, segments, sink);
    }
  }

  // As in Redis, a filter on a scalar tests the scalar itself. A descent has tested it as a child.
  bool Passes(const Segment& segment, Node scalar) {
    const Filter* filter = segment.selectors[0].filter.get();
    return !segment.descends && filter != nullptr && Holds(*filter, scalar);
  }

  void Enter(const Child& child, std::span<const Segment> segments, const Sink& sink) {
    address_.push_back(child.position);
    Walk(child.node, segments, sink);
    address_.pop_back();
  }

  void Apply(const Selector& selector, Node node, std::span<const Segment> rest, const Sink& sink) {
    switch (selector.type) {
      case Selector::Type::kName:
        if (node.kind() != Kind::kObject) return;
        budget_.SpendOnLookup(node);
        budget_.Spend(selector.name.size() / kBytesPerStep);
        if (const std::optional<Child> child = node.Find(selector.name)) Enter(*child, rest, sink);
        return;
      case Selector::Type::kIndex:
      case Selector::Type::kSlice:
        if (node.kind() == Kind::kArray) ApplyRange(selector, node, rest, sink);
        return;
      case Selector::Type::kWildcard:
      case Selector::Type::kFilter:
        for (Cursor child(node); !budget_.exhausted() && child.Next();) {
          if (selector.filter != nullptr && !Holds(*selector.filter, child.value())) continue;
          Enter({child.position(), child.value()}, rest, sink);
        }
    }
  }

  void ApplyRange(const Selector& selector, Node array, std::span<const Segment> rest,
                  const Sink& sink) {
    budget_.SpendOnLookup(array);
    const int64_t count = array.CountChildren();
    int64_t start = selector.start < 0 ? selector.start + count : selector.start;
    if (start >= count || (start < 0 && selector.type == Selector::Type::kIndex)) return;
    start = std::max<int64_t>(start, 0);
    int64_t end = selector.end < 0 ? selector.end + count : selector.end;
    if (selector.type == Selector::Type::kIndex) end = start + 1;
    for (Cursor child(array, static_cast<uint32_t>(start));
         budget_.Spend(1) && child.Next() && child.position() < end;) {
      if ((child.position() - start) % selector.step != 0) continue;
      Enter({child.position(), child.value()}, rest, sink);
    }
  }

  struct Values {
    size_t count = 0;
    Node last;
  };

  Values Evaluate(const Operand& operand, Node current) {
    if (!operand.literal.empty()) return {1, Node(operand.literal.data())};
    Values values;
    Walk(operand.from_root ? root_ : current, operand.segments, [&](Node node) {
      values = {values.count + 1, node};
    });
    return values;
  }

  bool Holds(const Filter& filter, Node current) {
    if (!budget_.Spend(1)) return false;
    const auto holds = [&](const Filter& term) { return Holds(term, current); };
    const std::vector<Filter>& terms = filter.terms;
    if (filter.type == Filter::Type::kAny) return std::any_of(terms.begin(), terms.end(), holds);
    if (filter.type == Filter::Type::kAll) return std::all_of(terms.begin(), terms.end(), holds);
    if (filter.type == Filter::Type::kNot) return !holds(terms[0]);

    const Values left = Evaluate(filter.left, current);
    if (filter.type == Filter::Type::kExists) {
      if (filter.left.literal.empty()) return left.count > 0;
      return left.last.kind() != Kind::kBoolean || left.last.boolean();
    }
    const Values right = Evaluate(filter.right, current);
    if (left.count != 1 || right.count != 1) return filter.type == Filter::Type::kNotEqual;
    return Compare(filter, left.last, right.last);
  }

  bool Compare(const Filter& filter, Node left, Node right) {
    switch (filter.type) {
      case Filter::Type::kEqual:
        return Equal(left, right, Numbers::kByValue, budget_);
      case Filter::Type::kNotEqual:
        return !Equal(left, right, Numbers::kByValue, budget_);
      case Filter::Type::kLess:
        return std::is_lt(CompareScalars(left, right, budget_));
      case Filter::Type::kLessOrEqual:
        return std::is_lteq(CompareScalars(left, right, budget_));
      case Filter::Type::kGreater:
        return std::is_gt(CompareScalars(left, right, budget_));
      case Filter::Type::kGreaterOrEqual:
        return std::is_gteq(CompareScalars(left, right, budget_));
      default:
        return left.kind() == Kind::kString && right.kind() == Kind::kString &&
               Matches(filter, left.string(), right.string());
    }
  }

  bool Matches(const Filter& filter, std::string_view text, std::string_view source) {
    const re2::RE2* pattern = filter.pattern.get();
    if (pattern == nullptr) {
      budget_.Spend(source.size() / kBytesPerStep);
      if (source != last_source_) {
        last_source_ = source;
        last_pattern_ = CompilePattern(source);
        budget_.Spend(last_pattern_ == nullptr ? kStepsPerCompilation
                                               : 200 + 16 * SizeOf(*last_pattern_));
      }
      pattern = last_pattern_.get();
    }
    if (pattern == nullptr ||
        !budget_.Spend(4 + text.size() * CostPerByte(*pattern) / kBytesPerStep))
      return false;
    const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
    const bool widens = alphabet_ == Alphabet::kUnicode && !std::ranges::all_of(text, is_ascii);
    return re2::RE2::PartialMatch({text.data(), text.size()},
                                  widens ? *Widened(pattern) : *pattern);
  }

  // A pattern that is too large for Unicode exhausts the budget, so it gives no wrong answer.
  const re2::RE2* Widened(const re2::RE2* pattern) {
    const std::string& source = pattern->pattern();
    budget_.Spend(source.size() / kBytesPerStep);
    if (wide_patterns_.size() > kMaxWidePatterns) wide_patterns_.clear();
    const auto [entry, is_new] = wide_patterns_.try_emplace(source);
    std::shared_ptr<const re2::RE2>& wide = entry->second;
    if (is_new) {
      const std::string text = WidenClasses(source);
      if (text != source && budget_.Spend(kStepsPerWidenedByte * (text.size() - source.size()))) {
        wide = CompileWidePattern(text);
        budget_.Spend(wide != nullptr ? 8 * SizeOf(*wide) : Budget::kUnlimited);
      }
    }
    return wide != nullptr ? wide.get() : pattern;
  }

  // At worst it is the size of the program. A Unicode class has over a thousand instructions, but
  // a byte meets few of them, so the pattern's length is a bound too unless {n} multiplies it.
  static size_t CostPerByte(const re2::RE2& pattern) {
    const std::string& source = pattern.pattern();
    if (source.find('{') != std::string::npos) return SizeOf(pattern);
    return std::min(SizeOf(pattern), 16 * source.size());
  }

  static size_t SizeOf(const re2::RE2& pattern) {
    return static_cast<size_t>(pattern.ProgramSize());
  }

  Node root_;
  Budget& budget_;
  Alphabet alphabet_;
  std::vector<uint32_t> address_;
  std::optional<std::string_view> last_source_;  // The last pattern that the document supplied.
  std::shared_ptr<const re2::RE2> last_pattern_;
  std::map<std::string, std::shared_ptr<const re2::RE2>> wide_patterns_;  // Null: it has no class.
};

}  // namespace

bool Budget::SpendOnLookup(Node container) {
  return Spend(1 + (container.large_id() ? 1024 : container.entries().size()) / kBytesPerStep);
}

void Budget::LimitMatches(size_t count) {
  const bool is_limited = steps_ < kUnlimited / 2;
  if (count > kMaxMatches && is_limited) steps_ = 0;
}

void Selection::KeepOutermost() {
  if (matches.size() < 2) return;
  std::sort(matches.begin(), matches.end(), [&](const Match& a, const Match& b) {
    const std::span<const uint32_t> left = AddressOf(a);
    const std::span<const uint32_t> right = AddressOf(b);
    return std::lexicographical_compare(left.begin(), left.end(), right.begin(), right.end());
  });
  size_t kept = 1;
  for (const Match& match : std::span(matches).subspan(1)) {
    const std::span<const uint32_t> outer = AddressOf(matches[kept - 1]);
    const bool is_within = match.depth >= outer.size() &&
                           std::equal(outer.begin(), outer.end(), AddressOf(match).begin());
    if (!is_within) matches[kept++] = match;
  }
  matches.resize(kept);
}

Selection Select(std::span<const Segment> segments, Node root, Budget& budget, Alphabet alphabet) {
  return Evaluator(root, budget, alphabet).Select(segments);
}

bool Equal(Node a, Node b, Numbers numbers, Budget& budget) {
  if (!budget.Spend(1)) return false;
  if (a.kind() != b.kind() && (numbers == Numbers::kByKindAndValue || a.is_container())) {
    return false;
  }
  if (!a.is_container()) return std::is_eq(CompareScalars(a, b, budget));
  Cursor other(b);
  for (Cursor child(a); child.Next();) {
    if (!other.Next()) return false;
    Node counterpart = other.value();
    budget.Spend(child.name().size() / kBytesPerStep);
    if (child.name() != other.name()) {  // The order of members does not matter.
      budget.SpendOnLookup(b);
      const std::optional<Child> found = b.Find(child.name());
      if (!found) return false;
      counterpart = found->node;
    }
    if (!Equal(child.value(), counterpart, numbers, budget)) return false;
  }
  return !other.Next();
}

}  // namespace server::json
