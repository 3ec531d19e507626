#include "storage/types/hash.h"

#include <cassert>
#include <cstdlib>
#include <cstring>

#include "storage/types/field_deadlines.h"
#include "storage/types/journal.h"
#include "storage/types/mover.h"
#include "storage/types/node_views.h"
#include "storage/types/size_class.h"
#include "storage/types/unique_check.h"
#include "storage/types/varint.h"

namespace storage {

namespace {

// A pair is one allocation: length of the field | field | length of the value | value.
size_t NodeSize(size_t field, size_t value) {
  return VarintSize(field) + field + VarintSize(value) + value;
}

char* NewNode(std::string_view field, std::string_view value) {
  char* node = static_cast<char*>(std::malloc(NodeSize(field.size(), value.size())));
  assert(node != nullptr);
  char* at = PutVarint(node, field.size());
  at = std::copy(field.begin(), field.end(), at);
  at = PutVarint(at, value.size());
  std::copy(value.begin(), value.end(), at);
  return node;
}

std::string_view FieldOf(const char* node) {
  uint64_t size;
  const char* field = GetVarint(node, size);
  return {field, size};
}

std::string_view ValueOf(const char* node) {
  const std::string_view field = FieldOf(node);
  uint64_t size;
  const char* value = GetVarint(field.data() + field.size(), size);
  return {value, size};
}

size_t PairNodeSize(const char* node) {
  return NodeSize(FieldOf(node).size(), ValueOf(node).size());
}

}  // namespace

Hash::Full::Full(uint64_t seed) : table(seed, 0) {}
Hash::Full::~Full() = default;

Hash::Hash(uint64_t seed) {
  set_pointer(PackedPairs::NewBlock(static_cast<uint32_t>((seed ^ seed >> 31) & 0x7fffffff)));
}

Hash::Hash(Hash&& other) noexcept {
  set_pointer(other.pointer());
  other.set_pointer(nullptr);
}

Hash::~Hash() {
  if (packed()) {
    std::free(pointer());
    return;
  }
  full()->table.ForEach([](char* node) { std::free(node); });
  delete full();
}

Hash Hash::ClonePacked() const {
  assert(packed());
  const PackedPairs view = pairs();
  char* block = static_cast<char*>(std::malloc(view.memory_bytes()));
  assert(block != nullptr);
  std::memcpy(block, view.block(), static_cast<size_t>(view.end() - view.block()));
  return Hash(PackedPairs(block));
}

bool Hash::Set(std::string_view field, std::string_view value, const Thresholds& thresholds) {
  if (packed()) {
    if (field.size() <= thresholds.hash_value_max && value.size() <= thresholds.hash_value_max) {
      PackedPairs view = pairs();
      const PackedElement name(field);
      const Packed::Position at = view.Find(name);
      if (at && view.count() <= thresholds.hash_entries_max) {
        view.ReplaceValue(at, PackedElement(value));
        set_pointer(view.block());
        return false;
      }
      if (view.count() < thresholds.hash_entries_max) {
        view.Append(name, PackedElement(value));
        set_pointer(view.block());
        return true;
      }
    }
    ConvertToTable();
  }
  if (full()->deadlines) [[unlikely]]
    ClearDeadline(field);
  return SetInTable(field, value);
}

bool Hash::SetKeepingDeadline(std::string_view field, std::string_view value,
                              const Thresholds& thresholds) {
  const std::optional<int64_t> deadline_ms = Deadline(field);
  const bool is_new = Set(field, value, thresholds);
  if (deadline_ms) SetDeadline(field, *deadline_ms);
  return is_new;
}

std::optional<int64_t> Hash::Deadline(std::string_view field) const {
  return deadlines() != nullptr ? deadlines()->Of(field) : std::nullopt;
}

void Hash::SetDeadline(std::string_view field, int64_t at_ms) {
  assert(Contains(field));
  if (packed()) ConvertToTable();
  RecordDeadline(field);
  if (!full()->deadlines) full()->deadlines = std::make_unique<FieldDeadlines>();
  full()->deadlines->Set(field, at_ms);
}

bool Hash::ClearDeadline(std::string_view field) {
  if (deadlines() == nullptr) return false;
  RecordDeadline(field);
  if (!full()->deadlines->Clear(field)) return false;
  if (full()->deadlines->size() == 0) full()->deadlines.reset();
  return true;
}

void Hash::RecordDeadline(std::string_view field) {
  Journal<Hash>* journal = full()->journal;
  if (journal == nullptr) return;
  journal->Add([name = journal->Copy(field), at_ms = Deadline(field)](Hash& hash) {
    if (at_ms) return hash.SetDeadline(name, *at_ms);
    hash.ClearDeadline(name);
  });
}

const FieldDeadlines* Hash::deadlines() const {
  return packed() ? nullptr : full()->deadlines.get();
}

bool Hash::SetInTable(std::string_view field, std::string_view value) {
  const uint64_t hash = full()->table.Hash(field);
  char* old_node = full()->table.Find(field, hash);
  Journal<Hash>* journal = full()->journal;
  if (old_node != nullptr && journal == nullptr && full()->views.empty()) {
    const std::string_view old_value = ValueOf(old_node);
    if (old_value.size() == value.size()) {
      std::memmove(const_cast<char*>(old_value.data()), value.data(), value.size());
      return false;
    }
  }
  char* node = NewNode(field, value);
  full()->nodes.Add(AllocatedSize(NodeSize(field.size(), value.size())));
  if (old_node == nullptr) {
    full()->table.Insert(node, hash);
    full()->views.Notify(&TableView::OnAdded, node, hash);
    if (journal != nullptr) [[unlikely]]
      journal->Add([name = journal->Copy(field)](Hash& self) { self.Delete(name); });
    return true;
  }
  full()->table.Replace(old_node, node, hash);
  Release(old_node);
  full()->views.Notify(&TableView::OnAdded, node, hash);
  return false;
}

void Hash::Release(char* node) {
  full()->nodes.Remove(AllocatedSize(PairNodeSize(node)));
  if (!full()->views.empty()) [[unlikely]] {
    const SharedNode shared(node, FreeNode());
    full()->views.Notify(&TableView::OnRemoved, shared, full()->table.Hash(FieldOf(node)));
    if (full()->journal == nullptr) return;
    return full()->journal->Add(
        [shared](Hash& hash) { hash.SetInTable(FieldOf(shared.get()), ValueOf(shared.get())); });
  }
  if (full()->journal == nullptr) return std::free(node);
  full()->journal->Add([old = OwnedNode(node)](Hash& hash) mutable {
    Full& restored = *hash.full();
    const std::string_view field = FieldOf(old.get());
    const uint64_t field_hash = restored.table.Hash(field);
    char* const kept = old.release();
    restored.nodes.Add(AllocatedSize(PairNodeSize(kept)));
    if (char* const replaced = restored.table.Find(field, field_hash)) {
      restored.table.Replace(replaced, kept, field_hash);
      hash.Release(replaced);
    } else {
      restored.table.Insert(kept, field_hash);
    }
    restored.views.Notify(&TableView::OnAdded, kept, field_hash);
  });
}

void Hash::ConvertToTable() {
  const Hash old(std::move(*this));
  assert(old.packed());
  set_pointer(reinterpret_cast<char*>(new Full(old.pairs().seed())) + kFullTag);
  old.ForEach([this](std::string_view field, std::string_view value) { SetInTable(field, value); });
}

bool Hash::Delete(std::string_view field) {
  if (packed()) {
    PackedPairs view = pairs();
    const Packed::Position at = view.Find(PackedElement(field));
    if (at == nullptr) return false;
    view.Erase(at);
    set_pointer(view.block());
    return true;
  }
  char* node = full()->table.Remove(field);
  if (node == nullptr) return false;
  if (full()->deadlines) [[unlikely]]
    ClearDeadline(field);
  Release(node);
  return true;
}

std::optional<std::string_view> Hash::Get(std::string_view field, IntegerBuffer& buffer) const {
  if (packed()) {
    const Packed::Position at = pairs().Find(PackedElement(field));
    if (at == nullptr) return std::nullopt;
    return Packed::Read(PackedPairs::Next(at), buffer);
  }
  const char* node = full()->table.Find(field);
  if (node == nullptr) return std::nullopt;
  return ValueOf(node);
}

bool Hash::Contains(std::string_view field) const {
  return (packed() ? pairs().Find(PackedElement(field)) : full()->table.Find(field)) != nullptr;
}

void Hash::ForEach(base::FunctionRef<void(std::string_view, std::string_view)> visit) const {
  if (!packed())
    return full()->table.ForEach([&](char* node) { visit(FieldOf(node), ValueOf(node)); });
  IntegerBuffer field_digits;
  IntegerBuffer value_digits;
  for (Packed::Position at = pairs().begin(), end = pairs().end(); at != end;) {
    const Packed::Position value = PackedPairs::Next(at);
    visit(Packed::Read(at, field_digits), Packed::Read(value, value_digits));
    at = PackedPairs::Next(value);
  }
}

uint64_t Hash::Scan(uint64_t cursor, size_t count,
                    base::FunctionRef<void(std::string_view, std::string_view)> visit) const {
  if (!packed()) {
    return full()->table.Scan(cursor, count,
                              [&](char* node) { visit(FieldOf(node), ValueOf(node)); });
  }
  ForEach(visit);
  return 0;
}

void Hash::Random(uint64_t random,
                  base::FunctionRef<void(std::string_view, std::string_view)> visit) const {
  assert(size() > 0);
  if (!packed()) {
    const char* node = full()->table.Random(random);
    return visit(FieldOf(node), ValueOf(node));
  }
  Packed::Position at = pairs().begin();
  for (size_t skip = random % size() * 2; skip > 0; --skip) at = PackedPairs::Next(at);
  IntegerBuffer field_digits;
  IntegerBuffer value_digits;
  visit(Packed::Read(at, field_digits), Packed::Read(PackedPairs::Next(at), value_digits));
}

size_t Hash::longest_record_bytes() const { return full()->nodes.longest_bytes(); }

size_t Hash::memory_bytes() const {
  if (packed()) return pairs().memory_bytes();
  const size_t deadline_bytes = full()->deadlines ? full()->deadlines->memory_bytes() : 0;
  return AllocatedSize(sizeof(Full)) + full()->table.memory_bytes() + full()->nodes.total_bytes() +
         deadline_bytes;
}

// kind u8 | pairs varint | body
//   packed:    the bytes of a Packed
//   table:     each field and value, as varint length and bytes
//   deadlines: the deadlines, as varint length and bytes, then the body of a table
void Hash::EncodeHead(std::string& out) const {
  const bool has_deadlines = deadlines() != nullptr;
  out.push_back(packed() ? kPackedKind : has_deadlines ? kDeadlinesKind : kTableKind);
  AppendVarint(out, size());
  if (has_deadlines) AppendVarint(out, deadlines()->by_time().encoded_bytes());
}

uint64_t Hash::EncodePart(uint64_t cursor, std::string& out) const {
  if (cursor == 0) {
    EncodeHead(out);
    if (deadlines() != nullptr) deadlines()->by_time().EncodeTo(out);
  }
  if (packed()) {
    pairs().EncodeTo(out);
    return 0;
  }
  return Scan(cursor, kElementsPerPart, [&out](std::string_view field, std::string_view value) {
    AppendString(out, field);
    AppendString(out, value);
  });
}

std::unique_ptr<ValueView> Hash::OpenView() const {
  auto view = std::make_unique<TableView>(
      full()->table, PairNodeSize,
      deadlines() != nullptr ? deadlines()->by_time().OpenView() : nullptr);
  full()->views.Add(*view);
  std::string head;
  EncodeHead(head);
  view->Prepend(head);
  return view;
}

std::unique_ptr<Hash> Hash::DecodePacked(std::string_view bytes, uint64_t seed) {
  if (!bytes.starts_with(kPackedKind)) return nullptr;
  bytes.remove_prefix(1);
  const std::optional<uint64_t> count = TakeVarint(bytes);
  if (!count || *count > bytes.size()) return nullptr;
  auto hash = std::make_unique<Hash>(seed);
  std::optional<Packed> packed = Packed::FromRaw(bytes, *count * 2);
  if (!packed || !EveryNthIsUnique(*packed, 2)) return nullptr;
  PackedPairs view = hash->pairs();
  view.Assign(*packed);
  hash->set_pointer(view.block());
  return hash;
}

// The cursors of the deadlines follow those of the table.
uint64_t Hash::Defragment(uint64_t cursor, Mover& mover) {
  constexpr uint64_t kDeadlines = uint64_t{1} << 62;
  if (packed()) {
    set_pointer(mover.Block(pointer(), pairs().memory_bytes()));
    return 0;
  }
  if (cursor == 0) set_pointer(reinterpret_cast<char*>(mover.Object(full())) + kFullTag);
  std::unique_ptr<FieldDeadlines>& times = full()->deadlines;
  if (cursor < kDeadlines) {
    cursor = full()->table.Defragment(
        cursor, mover, [&mover](char* node) { return mover.Block(node, PairNodeSize(node)); });
    return cursor == 0 && times ? kDeadlines : cursor;
  }
  if (cursor == kDeadlines) mover.Owned(times);
  cursor = times ? times->Defragment(cursor - kDeadlines, mover) : 0;
  return cursor == 0 ? 0 : kDeadlines + cursor;
}

}  // namespace storage
