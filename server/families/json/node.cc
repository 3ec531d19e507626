#include "server/families/json/node.h"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <cstring>

#include "base/little_endian.h"
#include "server/families/json/blocks.h"
#include "server/families/json/text.h"
#include "storage/types/varint.h"

namespace server::json {
namespace {

enum Tag : uint8_t {
  kSmallIntegerTag = 0x40,
  kIntegerTag = 0x80,
  kDecimalTag = 0x90,
  kNullTag = 0xa0,
  kFalseTag,
  kTrueTag,
  kUnsignedTag,
  kDoubleTag,
  kStringTag,
  kArrayTag,
  kObjectTag,
  kLargeArrayTag,
  kLargeObjectTag,
};

constexpr double kPowersOfTen[] = {1e0, 1e1, 1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                   1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};

constexpr bool IsDecimal(uint8_t tag) { return tag >= kDecimalTag && tag < kNullTag; }
constexpr bool IsSized(uint8_t tag) { return tag >= kStringTag && tag <= kObjectTag; }

// The bytes after a tag that is followed by no varint.
constexpr size_t FixedBytes(uint8_t tag) {
  if (tag < kSmallIntegerTag) return tag;
  if (tag < kIntegerTag) return 0;
  if (tag < kDecimalTag) return size_t{tag} - kIntegerTag + 1;
  if (tag <= kTrueTag) return 0;
  return tag <= kDoubleTag ? 8 : 4;
}

std::string_view SizedAt(const char* at) {
  uint64_t size = 0;
  at = storage::GetVarint(at, size);
  return {at, size};
}

void PutTag(size_t tag, std::string& out) { out.push_back(static_cast<char>(tag)); }

// Takes the bytes of one node, without looking into them.
bool SkipUntrusted(std::string_view& bytes) {
  if (bytes.empty()) return false;
  const auto tag = static_cast<uint8_t>(bytes[0]);
  bytes.remove_prefix(1);
  if (tag > kLargeObjectTag || (tag >= kIntegerTag + 8 && tag < kDecimalTag)) return false;
  if (IsDecimal(tag)) return storage::TakeVarint(bytes).has_value();
  if (IsSized(tag)) return storage::TakeString(bytes).has_value();
  if (bytes.size() < FixedBytes(tag)) return false;
  bytes.remove_prefix(FixedBytes(tag));
  return true;
}

bool CheckNode(Node node, size_t depth, LargeCheck check_large) {
  if (node.kind() == Kind::kString) return IsUtf8(node.string());
  if (node.kind() == Kind::kDouble) return std::isfinite(node.number());
  if (!node.is_container()) return true;
  if (depth == kMaxDepth) return false;
  if (node.large_id()) return check_large(node.kind(), *node.large_id(), depth + 1);
  std::vector<std::string_view> names;
  const bool named = node.kind() == Kind::kObject;
  return CheckEntries(node.entries(), depth + 1, named ? &names : nullptr, check_large) &&
         !HasDuplicates(names);
}

}  // namespace

Kind Node::kind() const {
  if (tag() < kSmallIntegerTag) return Kind::kString;
  if (tag() < kDecimalTag) return Kind::kInteger;
  if (tag() < kNullTag) return Kind::kDouble;
  static constexpr Kind kKinds[] = {Kind::kNull,   Kind::kBoolean, Kind::kBoolean, Kind::kInteger,
                                    Kind::kDouble, Kind::kString,  Kind::kArray,   Kind::kObject,
                                    Kind::kArray,  Kind::kObject};
  return kKinds[tag() - kNullTag];
}

bool Node::boolean() const { return tag() == kTrueTag; }

std::optional<int64_t> Node::integer() const {
  if (tag() >= kDecimalTag) return std::nullopt;
  if (tag() < kIntegerTag) return tag() - kSmallIntegerTag;
  const size_t size = FixedBytes(tag());
  uint64_t bits = 0;
  std::memcpy(&bits, at_ + 1, size);
  const size_t unused = 64 - 8 * size;
  return static_cast<int64_t>(bits << unused) >> unused;
}

uint64_t Node::large_integer() const { return base::GetInteger<uint64_t>(at_ + 1); }

double Node::number() const {
  if (tag() == kDoubleTag) return base::GetInteger<double>(at_ + 1);
  if (tag() == kUnsignedTag) return static_cast<double>(large_integer());
  if (!IsDecimal(tag())) return static_cast<double>(*integer());
  uint64_t zigzag = 0;
  storage::GetVarint(at_ + 1, zigzag);
  const double magnitude = static_cast<double>(zigzag >> 1) / kPowersOfTen[tag() - kDecimalTag];
  return (zigzag & 1) != 0 ? -magnitude : magnitude;
}

std::string_view Node::string() const {
  return tag() == kStringTag ? SizedAt(at_ + 1) : std::string_view(at_ + 1, tag());
}

uint32_t Node::CountChildren() const {
  if (large_id()) return blocks_->Count(*large_id());
  uint32_t count = 0;
  for (Cursor child(*this); child.Next();) ++count;
  return count;
}

Node Node::At(uint32_t position) const {
  Cursor child(*this, position);
  const bool exists = child.Next();
  assert(exists);
  return child.value();
}

std::optional<Child> Node::Find(std::string_view name) const {
  if (large_id()) return blocks_->Find(*large_id(), name);
  for (Cursor child(*this); child.Next();) {
    if (child.name() == name) return Child{child.position(), child.value()};
  }
  return std::nullopt;
}

std::string_view Node::bytes() const {
  if (!IsDecimal(tag()) && !IsSized(tag())) return {at_, 1 + FixedBytes(tag())};
  uint64_t value = 0;
  const auto header = static_cast<size_t>(storage::GetVarint(at_ + 1, value) - at_);
  return {at_, IsSized(tag()) ? header + value : header};
}

std::optional<uint32_t> Node::large_id() const {
  if (tag() < kLargeArrayTag) return std::nullopt;
  return base::GetInteger<uint32_t>(at_ + 1);
}

std::string_view Node::entries() const { return SizedAt(at_ + 1); }

Cursor::Cursor(std::string_view entries, bool named, const Blocks* blocks)
    : blocks_(blocks), named_(named), rest_(entries) {}

Cursor::Cursor(Node container, uint32_t first)
    : blocks_(container.blocks()), named_(container.kind() == Kind::kObject) {
  if (container.large_id()) {
    const Blocks::Location location = blocks_->Locate(*container.large_id(), first);
    next_block_ = location.block;
    next_position_ = location.first_position;
  } else {
    rest_ = container.entries();
  }
  while (next_position_ < first && Next()) {
  }
}

bool Cursor::Next() {
  while (rest_.empty()) {
    if (!next_block_) return false;
    rest_ = blocks_->entries(*next_block_);
    next_block_ = blocks_->next(*next_block_);
  }
  const char* at = rest_.data();
  if (named_) {
    name_ = SizedAt(at);
    at = name_.data() + name_.size();
  }
  value_ = Node(at, blocks_);
  entry_ = {rest_.data(), static_cast<size_t>(at - rest_.data()) + value_.bytes().size()};
  rest_.remove_prefix(entry_.size());
  ++next_position_;
  return true;
}

void PackNull(std::string& out) { PutTag(kNullTag, out); }
void PackBoolean(bool value, std::string& out) { PutTag(value ? kTrueTag : kFalseTag, out); }

void PackInteger(int64_t value, std::string& out) {
  if (value >= 0 && value < 64) return PutTag(kSmallIntegerTag + static_cast<size_t>(value), out);
  size_t size = 1;
  for (int64_t rest = value >> 7; rest != 0 && rest != -1; rest >>= 8) ++size;
  PutTag(kIntegerTag + size - 1, out);
  out.append(reinterpret_cast<const char*>(&value), size);
}

void PackUnsigned(uint64_t value, std::string& out) {
  if (value <= INT64_MAX) return PackInteger(static_cast<int64_t>(value), out);
  PutTag(kUnsignedTag, out);
  base::PutInteger(value, out);
}

// Prices and coordinates would take more than their text as doubles. They are stored as decimals if
// the division in Node::number restores every bit.
void PackDouble(double value, std::string& out) {
  const double magnitude = std::fabs(value);
  for (size_t scale = 0; scale < std::size(kPowersOfTen); ++scale) {
    const double digits = std::round(magnitude * kPowersOfTen[scale]);
    if (!(digits < 0x1p48)) break;
    if (digits / kPowersOfTen[scale] != magnitude) continue;
    PutTag(kDecimalTag + scale, out);
    return storage::AppendVarint(out, static_cast<uint64_t>(digits) * 2 + std::signbit(value));
  }
  PutTag(kDoubleTag, out);
  base::PutInteger(value, out);
}

void PackString(std::string_view value, std::string& out) {
  const bool is_short = value.size() < kSmallIntegerTag;
  PutTag(is_short ? value.size() : size_t{kStringTag}, out);
  if (!is_short) storage::AppendVarint(out, value.size());
  out.append(value);
}

void PackName(std::string_view name, std::string& out) { storage::AppendString(out, name); }

void PackLarge(Kind kind, uint32_t id, std::string& out) {
  PutTag(kind == Kind::kArray ? kLargeArrayTag : kLargeObjectTag, out);
  base::PutInteger(id, out);
}

size_t BeginContainer(Kind kind, std::string& out) {
  PutTag(kind == Kind::kArray ? kArrayTag : kObjectTag, out);
  out.push_back(0);
  return out.size();
}

void EndContainer(size_t begin, std::string& out) {
  const size_t size = out.size() - begin;
  if (size >= 0x80) out.insert(begin, storage::VarintSize(size) - 1, 0);
  storage::PutVarint(&out[begin - 1], size);
}

void PackFlat(Node node, std::string& out) {
  if (!node.is_container() || node.blocks() == nullptr) {
    out.append(node.bytes());
    return;
  }
  const size_t begin = BeginContainer(node.kind(), out);
  for (Cursor child(node); child.Next();) {
    if (node.kind() == Kind::kObject) PackName(child.name(), out);
    PackFlat(child.value(), out);
  }
  EndContainer(begin, out);
}

bool HasDuplicates(std::vector<std::string_view>& names) {
  std::sort(names.begin(), names.end(), [](std::string_view a, std::string_view b) {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
  });
  return std::adjacent_find(names.begin(), names.end()) != names.end();
}

std::optional<uint32_t> CheckEntries(std::string_view entries, size_t depth,
                                     std::vector<std::string_view>* names, LargeCheck check_large) {
  uint32_t count = 0;
  for (; !entries.empty(); ++count) {
    if (names != nullptr) {
      const std::optional<std::string_view> name = storage::TakeString(entries);
      if (!name || !IsUtf8(*name)) return std::nullopt;
      names->push_back(*name);
    }
    const Node node(entries.data());
    if (!SkipUntrusted(entries) || !CheckNode(node, depth, check_large)) return std::nullopt;
  }
  return count;
}

}  // namespace server::json
