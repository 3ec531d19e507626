// JSON values in packed form, and read-only views of them.
//
// A node is a tag byte and what the tag announces. Integers are little-endian.
//   00..3f  a string of that size        a0 a1 a2  null, false, true
//   40..7f  an integer from 0 to 63      a3 a4     u64 above INT64_MAX, double
//   80..87  an integer of 1 to 8 bytes   a5        varint size | string
//   90..9f  zigzag varint / 10^(0..15)   a6 a7     varint size | entries of an array, an object
//                                        a8 a9     u32 id of a large array, object (blocks.h)
// An array's entry is a node. An object's entry is: varint size | name | node.
// A node is "flat" if it refers to no large container. Parsers make flat nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"

namespace server::json {

// Containers within each other. A client may write what Redis can load, but 0.2.0 stored one more.
inline constexpr size_t kMaxWrittenDepth = 127;
inline constexpr size_t kMaxDepth = 128;

enum class Kind : uint8_t { kNull, kBoolean, kInteger, kDouble, kString, kArray, kObject };

class Blocks;
struct Child;

// A view that is valid until its document changes. Each accessor requires a node of its kind.
class Node {
 public:
  Node() = default;
  explicit Node(const char* at, const Blocks* blocks = nullptr) : at_(at), blocks_(blocks) {}

  Kind kind() const;
  bool is_number() const { return kind() == Kind::kInteger || kind() == Kind::kDouble; }
  bool is_container() const { return kind() >= Kind::kArray; }

  bool boolean() const;
  std::optional<int64_t> integer() const;  // Empty for a double, and above INT64_MAX.
  uint64_t large_integer() const;          // For an integer above INT64_MAX.
  double number() const;
  std::string_view string() const;

  uint32_t CountChildren() const;
  Node At(uint32_t position) const;  // The child must exist.
  std::optional<Child> Find(std::string_view name) const;

  std::string_view bytes() const;
  std::optional<uint32_t> large_id() const;
  std::string_view entries() const;  // Of a container that is not large.
  const Blocks* blocks() const { return blocks_; }

 private:
  uint8_t tag() const { return static_cast<uint8_t>(*at_); }

  const char* at_ = nullptr;
  const Blocks* blocks_ = nullptr;
};

struct Child {
  uint32_t position;
  Node node;
};

// Visits children in order: `for (Cursor child(node); child.Next();)`.
class Cursor {
 public:
  explicit Cursor(Node container, uint32_t first = 0);  // `first` is at most the count.
  Cursor(std::string_view entries, bool named, const Blocks* blocks = nullptr);

  bool Next();
  uint32_t position() const { return next_position_ - 1; }
  std::string_view name() const { return name_; }
  Node value() const { return value_; }
  std::string_view entry() const { return entry_; }

 private:
  const Blocks* blocks_;
  bool named_;
  std::string_view rest_;
  std::optional<uint32_t> next_block_;
  uint32_t next_position_ = 0;
  std::string_view name_;
  std::string_view entry_;
  Node value_;
};

void PackNull(std::string& out);
void PackBoolean(bool value, std::string& out);
void PackInteger(int64_t value, std::string& out);
void PackUnsigned(uint64_t value, std::string& out);
void PackDouble(double value, std::string& out);
void PackString(std::string_view value, std::string& out);
void PackName(std::string_view name, std::string& out);
void PackLarge(Kind kind, uint32_t id, std::string& out);
// Append the entries between these calls. The second takes the result of the first.
size_t BeginContainer(Kind kind, std::string& out);
void EndContainer(size_t begin, std::string& out);
void PackFlat(Node node, std::string& out);

bool HasDuplicates(std::vector<std::string_view>& names);  // Sorts them.

// Checks untrusted entries that lie within `depth` containers, and returns their count. It adds an
// object's names to `names`, which the caller checks for duplicates. An array passes null.
using LargeCheck = base::FunctionRef<bool(Kind kind, uint32_t id, size_t depth)>;
std::optional<uint32_t> CheckEntries(std::string_view entries, size_t depth,
                                     std::vector<std::string_view>* names, LargeCheck check_large);

}  // namespace server::json
