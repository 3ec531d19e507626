#include "storage/types/set.h"

#include <algorithm>
#include <cassert>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "storage/types/journal.h"
#include "storage/types/mover.h"
#include "storage/types/node_views.h"
#include "storage/types/size_class.h"
#include "storage/types/unique_check.h"
#include "storage/types/varint.h"

namespace storage {

namespace {

// A member is one allocation: length | bytes.
char* NewNode(std::string_view member) {
  char* node = static_cast<char*>(std::malloc(VarintSize(member.size()) + member.size()));
  assert(node != nullptr);
  std::copy(member.begin(), member.end(), PutVarint(node, member.size()));
  return node;
}

size_t MemberNodeBytes(size_t member_size) {
  return AllocatedSize(VarintSize(member_size) + member_size);
}

std::string_view MemberOf(const char* node) {
  uint64_t size;
  const char* member = GetVarint(node, size);
  return {member, size};
}

size_t MemberNodeSize(const char* node) {
  const size_t size = MemberOf(node).size();
  return VarintSize(size) + size;
}

}  // namespace

Set::Set(uint64_t seed) : integers_((seed ^ seed >> 30) & 0x3fffffff) {}

Set::~Set() { DestroyContents(); }

void Set::DestroyContents() {
  if (kind() == Kind::kIntegers) return integers_.~IntSet();
  if (kind() == Kind::kPacked) return packed_.~Packed();
  full_->table.ForEach([](char* node) { std::free(node); });
  delete full_.get();
}

void Set::BecomePacked(Packed packed) {
  DestroyContents();
  new (&packed_) Packed(std::move(packed));
}

size_t Set::size() const {
  if (kind() == Kind::kTable) return full_->table.size();
  return kind() == Kind::kPacked ? packed_.count() : integers_.size();
}

const char* Set::encoding() const {
  if (kind() == Kind::kIntegers) return "intset";
  return kind() == Kind::kPacked ? "listpack" : "hashtable";
}

std::unique_ptr<Set> Set::ClonePacked() const {
  assert(packed());
  auto clone = std::make_unique<Set>(seed());
  if (kind() == Kind::kIntegers) {
    clone->integers_.CopyFrom(integers_);
  } else {
    clone->BecomePacked(packed_.Clone());
  }
  return clone;
}

Packed::Position Set::FindPacked(std::string_view member) const {
  const PackedElement wanted(member);
  for (Packed::Position at = packed_.begin(), end = packed_.end(); at != end;
       at = Packed::Next(at)) {
    if (wanted.Equals(at)) return at;
  }
  return nullptr;
}

void Set::Expect(std::string_view first, size_t count, const Thresholds& thresholds) {
  if (!packed()) return;
  if (size() == 0 && (count > thresholds.set_intset_max || !ParseInteger(first)))
    BecomePacked(Packed(seed()));
  if (count > (kind() == Kind::kPacked ? thresholds.set_packed_entries : thresholds.set_intset_max))
    ConvertToTable();
}

bool Set::Add(std::string_view member, const Thresholds& thresholds) {
  if (kind() == Kind::kIntegers) {
    const std::optional<int64_t> integer = ParseInteger(member);
    if (integer && integers_.size() < thresholds.set_intset_max) return integers_.Add(*integer);
    if (integer && integers_.Contains(*integer)) return false;
    ConvertFor(member, thresholds);
  }
  if (kind() == Kind::kPacked) {
    if (FindPacked(member) != nullptr) return false;
    if (packed_.count() < thresholds.set_packed_entries &&
        member.size() <= thresholds.set_packed_value) {
      packed_.PushBack(PackedElement(member));
      return true;
    }
    ConvertToTable();
  }
  return AddToTable(member);
}

void Set::ConvertFor(std::string_view member, const Thresholds& thresholds) {
  size_t longest = member.size();
  if (const size_t count = integers_.size(); count > 0) {
    IntegerBuffer digits;
    for (const size_t end : {size_t{0}, count - 1})
      longest = std::max(longest, FormatInteger(integers_.At(end), digits).size());
  }
  // As in Redis, too many integers become a table, even if a packed set could hold them.
  if (ParseInteger(member) || integers_.size() >= thresholds.set_packed_entries ||
      longest > thresholds.set_packed_value) {
    return ConvertToTable();
  }
  Packed packed(seed());
  for (size_t i = 0; i < integers_.size(); ++i) packed.PushBack(PackedElement(integers_.At(i)));
  BecomePacked(std::move(packed));
}

void Set::ConvertToTable() {
  auto full = std::make_unique<Full>(seed());
  ForEach([&](std::string_view member) {
    full->table.Insert(NewNode(member), full->table.Hash(member));
    full->nodes.Add(MemberNodeBytes(member.size()));
  });
  DestroyContents();
  new (&full_) FullPointer(full.release());
}

bool Set::AddToTable(std::string_view member) {
  const uint64_t hash = full_->table.Hash(member);
  if (full_->table.Find(member, hash) != nullptr) return false;
  char* node = NewNode(member);
  full_->table.Insert(node, hash);
  full_->views.Notify(&TableView::OnAdded, node, hash);
  full_->nodes.Add(MemberNodeBytes(member.size()));
  if (Journal<Set>* journal = full_->journal) [[unlikely]]
    journal->Add([added = journal->Copy(member)](Set& set) { set.Remove(added); });
  return true;
}

bool Set::Remove(std::string_view member) {
  if (kind() == Kind::kIntegers) {
    const std::optional<int64_t> integer = ParseInteger(member);
    return integer && integers_.Remove(*integer);
  }
  if (kind() == Kind::kPacked) {
    const Packed::Position at = FindPacked(member);
    if (at == nullptr) return false;
    packed_.Erase(at, Packed::Next(at), 1);
    return true;
  }
  // `member` may be a view of the node itself (SPOP: Random, then Remove), so its size is taken
  // first.
  const size_t bytes = MemberNodeBytes(member.size());
  OwnedNode node(full_->table.Remove(member));
  if (node == nullptr) return false;
  full_->nodes.Remove(bytes);
  if (!full_->views.empty()) [[unlikely]] {
    const SharedNode shared(std::move(node));
    full_->views.Notify(&TableView::OnRemoved, shared, full_->table.Hash(member));
    if (full_->journal != nullptr)
      full_->journal->Add([shared](Set& set) { set.AddToTable(MemberOf(shared.get())); });
    return true;
  }
  if (full_->journal != nullptr) [[unlikely]]
    full_->journal->Add([old = std::move(node)](Set& set) { set.AddToTable(MemberOf(old.get())); });
  return true;
}

bool Set::Contains(std::string_view member) const {
  if (kind() == Kind::kTable) return full_->table.Find(member) != nullptr;
  if (kind() == Kind::kPacked) return FindPacked(member) != nullptr;
  const std::optional<int64_t> integer = ParseInteger(member);
  return integer && integers_.Contains(*integer);
}

std::string_view Set::Random(uint64_t random, IntegerBuffer& buffer) const {
  assert(size() > 0);
  if (kind() == Kind::kTable) return MemberOf(full_->table.Random(random));
  if (kind() == Kind::kIntegers) {
    return FormatInteger(integers_.At(random % integers_.size()), buffer);
  }
  Packed::Position at = packed_.begin();
  for (size_t skip = random % packed_.count(); skip > 0; --skip) at = Packed::Next(at);
  return Packed::Read(at, buffer);
}

void Set::ForEach(base::FunctionRef<void(std::string_view)> visit) const {
  if (kind() == Kind::kTable)
    return full_->table.ForEach([&](char* node) { visit(MemberOf(node)); });
  IntegerBuffer digits;
  if (kind() == Kind::kIntegers) {
    for (size_t i = 0; i < integers_.size(); ++i) visit(FormatInteger(integers_.At(i), digits));
    return;
  }
  for (Packed::Position at = packed_.begin(), end = packed_.end(); at != end;
       at = Packed::Next(at)) {
    visit(Packed::Read(at, digits));
  }
}

uint64_t Set::Scan(uint64_t cursor, size_t count,
                   base::FunctionRef<void(std::string_view)> visit) const {
  if (kind() == Kind::kTable) {
    return full_->table.Scan(cursor, count, [&](char* node) { visit(MemberOf(node)); });
  }
  ForEach(visit);
  return 0;
}

size_t Set::longest_record_bytes() const { return full_->nodes.longest_bytes(); }

size_t Set::memory_bytes() const {
  if (kind() == Kind::kIntegers) return integers_.memory_bytes();
  if (kind() == Kind::kPacked) return packed_.memory_bytes();
  return AllocatedSize(sizeof(Full)) + full_->table.memory_bytes() + full_->nodes.total_bytes();
}

// kind u8 | members varint | integers: 8 bytes each, rising; packed: the bytes; table: length and
// bytes each
uint64_t Set::EncodePart(uint64_t cursor, std::string& out) const {
  if (cursor == 0) {
    out.push_back(static_cast<char>(kind()));
    AppendVarint(out, size());
  }
  if (kind() == Kind::kTable) {
    return Scan(cursor, kElementsPerPart,
                [&out](std::string_view member) { AppendString(out, member); });
  }
  if (kind() == Kind::kPacked) {
    out.append(packed_.raw());
  } else {
    for (size_t i = 0; i < integers_.size(); ++i) {
      const int64_t value = integers_.At(i);
      out.append(reinterpret_cast<const char*>(&value), sizeof(value));
    }
  }
  return 0;
}

std::unique_ptr<ValueView> Set::OpenView() const {
  auto view = std::make_unique<TableView>(full_->table, MemberNodeSize, nullptr);
  full_->views.Add(*view);
  std::string head(1, static_cast<char>(kind()));
  AppendVarint(head, size());
  view->Prepend(head);
  return view;
}

std::unique_ptr<Set> Set::DecodePacked(std::string_view bytes, uint64_t seed) {
  if (bytes.empty()) return nullptr;
  const uint8_t kind_byte = static_cast<uint8_t>(bytes.front());
  if (kind_byte >= static_cast<uint8_t>(Kind::kTable)) return nullptr;
  const Kind kind = static_cast<Kind>(kind_byte);
  bytes.remove_prefix(1);
  const std::optional<uint64_t> count = TakeVarint(bytes);
  if (!count || *count > bytes.size()) return nullptr;
  auto set = std::make_unique<Set>(seed);
  if (kind == Kind::kIntegers) return set->DecodeIntegers(bytes, *count) ? std::move(set) : nullptr;
  std::optional<Packed> packed =
      Packed::FromRaw(bytes, *count, /*odd_verbatim=*/false, set->seed());
  if (!packed || !EveryNthIsUnique(*packed, 1)) return nullptr;
  set->BecomePacked(*std::move(packed));
  return set;
}

bool Set::DecodeIntegers(std::string_view bytes, uint64_t count) {
  if (bytes.size() != count * sizeof(int64_t)) return false;
  for (size_t i = 0; i < count; ++i) {
    int64_t value;
    std::memcpy(&value, bytes.data() + i * sizeof(value), sizeof(value));
    if (i > 0 && value <= integers_.At(i - 1)) return false;
    integers_.Add(value);
  }
  return true;
}

uint64_t Set::Defragment(uint64_t cursor, Mover& mover) {
  if (kind() == Kind::kIntegers) integers_.Defragment(mover);
  if (kind() == Kind::kPacked) packed_.Defragment(mover);
  if (packed()) return 0;
  if (cursor == 0) full_ = FullPointer(mover.Object(full_.get()));
  return full_->table.Defragment(
      cursor, mover, [&](char* node) { return mover.Block(node, MemberNodeSize(node)); });
}

}  // namespace storage
