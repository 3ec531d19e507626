// JSONPath as Redis has it, and its legacy paths. A compiled path is immutable and can be evaluated
// on any number of documents:
//
//   const Path path = ParsePath("$.tags[*]");
//   Budget budget(Budget::StepsFor(document.memory_bytes()), Allowance(call.memory()));
//   for (const Match& match : Select(path.segments, document.root(), budget).matches) ...
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/json/allowance.h"
#include "server/families/json/node.h"
#include "server/families/json/pattern.h"

namespace server::json {

inline constexpr size_t kMaxPathBytes = 64 << 10;
inline constexpr size_t kStepsPerCompilation = 50'000;  // Of a regular expression, at worst.

struct Filter;

struct Selector {
  enum class Type : uint8_t { kName, kIndex, kSlice, kWildcard, kFilter };

  Type type = Type::kWildcard;
  std::string name = {};
  int64_t start = 0;  // Also the index.
  int64_t end = INT64_MAX;
  int64_t step = 1;
  std::shared_ptr<const Filter> filter = {};
};

struct Segment {
  bool descends = false;  // "..": it applies to the node and to all its descendants.
  std::vector<Selector> selectors;
};

struct Operand {
  std::string literal;  // A flat node. If it is empty, the operand is a path.
  bool from_root = false;
  std::vector<Segment> segments;
};

struct Filter {
  enum class Type : uint8_t {
    kAny,  // These three have `terms`.
    kAll,
    kNot,
    kExists,  // This has `left`, and the rest have `right` too.
    kEqual,
    kNotEqual,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kMatches,
  };

  Type type = Type::kExists;
  std::vector<Filter> terms = {};
  Operand left = {};
  Operand right = {};
  std::shared_ptr<const re2::RE2> pattern = {};  // If `right` is a literal.
};

struct Path {
  std::vector<Segment> segments;
  bool legacy = false;      // Commands then reply with one value, not with an array of all matches.
  bool is_portable = true;  // Its matches depend on no version of a library, or of this program.
  size_t compile_steps = 0;  // What its regular expressions have cost.
  std::string error;         // A reply. If it is not empty, the other fields mean nothing.

  bool is_root() const { return segments.empty(); }
  bool IsStatic() const;  // Each segment is one name or one index.
};

bool IsLegacy(std::string_view text);
Path ParsePath(std::string_view text);

// Bounds the work and the memory of a command. A step is about one visit of a node.
class Budget {
 public:
  static constexpr size_t kUnlimited = SIZE_MAX;
  static constexpr size_t kStepsPerByte = 8;
  static constexpr size_t StepsFor(size_t bytes) { return 4'000'000 + kStepsPerByte * bytes; }

  Budget(size_t steps, Allowance memory) : steps_(steps), memory_(memory) {}

  bool exhausted() const { return steps_ == 0; }
  bool Spend(size_t steps) {
    steps_ -= steps < steps_ ? steps : steps_;
    return steps_ > 0;
  }
  void Grant(size_t bytes) { steps_ += kStepsPerByte * bytes; }  // For a further document.
  bool SpendOnLookup(Node container);
  void LimitMatches(size_t count);  // Exhausts a limited budget if there are too many.

  // Counts memory that the command is about to take. A refusal exhausts the budget.
  bool Use(size_t bytes) {
    used_bytes_ += bytes;
    return MayHold(0);
  }
  // The same for a buffer whose whole size the caller tells each time.
  bool MayHold(size_t bytes) {
    if (!memory_.Covers(used_bytes_ + bytes)) steps_ = 0;
    return !lacks_memory();
  }
  size_t used_bytes() const { return used_bytes_; }
  bool lacks_memory() const { return memory_.refused(); }

 private:
  size_t steps_;
  Allowance memory_;
  size_t used_bytes_ = 0;
};

struct Match {
  Node node;
  uint32_t offset;  // Of its address in Selection::positions.
  uint32_t depth;
};

struct Selection {
  std::vector<Match> matches;
  std::vector<uint32_t> positions;

  std::span<const uint32_t> AddressOf(const Match& match) const {
    return std::span(positions).subspan(match.offset, match.depth);
  }
  // Drops repeated matches and those within another match, and sorts the rest in document order.
  void KeepOutermost();
};

// The results of these two mean nothing if the budget is exhausted afterwards.
Selection Select(std::span<const Segment> segments, Node root, Budget& budget,
                 Alphabet alphabet = Alphabet::kUnicode);
enum class Numbers : uint8_t { kByValue, kByKindAndValue };  // Whether 3 equals 3.0.
bool Equal(Node a, Node b, Numbers numbers, Budget& budget);

}  // namespace server::json
