#include "server/families/vectors/sets/vector_set.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/random.h"
#include "storage/types/size_class.h"

namespace server::vector_sets {
namespace {

size_t TextBytes(const std::string& text) {
  return text.capacity() > std::string().capacity() ? storage::AllocatedSize(text.capacity() + 1)
                                                    : 0;
}

size_t ElementBytes(const VectorSet::Names::value_type& entry) {
  const size_t tree_node = storage::AllocatedSize(4 * sizeof(void*) + sizeof entry);
  const std::string* attributes = entry.second.attributes.get();
  return tree_node + TextBytes(entry.first) +
         (attributes != nullptr ? sizeof(std::string) + TextBytes(*attributes) : 0);
}

}  // namespace

VectorSet::VectorSet(const vectors::Space& space, uint32_t degree, Projection projection)
    : index_(space, degree), projection_(std::move(projection)) {}

size_t VectorSet::memory_bytes() const {
  return storage::AllocatedSize(sizeof *this) + index_.memory_bytes() +
         element_sizes_.total_bytes() + slots_.memory_bytes() + TextBytes(projection_.matrix);
}

uint64_t VectorSet::Defragment(uint64_t cursor, storage::Mover& mover) {
  constexpr uint64_t kSlotsPerStep = 16;
  for (const uint64_t end = std::min(cursor + kSlotsPerStep, size()); cursor < end; ++cursor) {
    slots_.Defragment(cursor, mover);
    index_.Defragment(static_cast<Slot>(cursor), mover);
    slots_[cursor] = mover.Named(names_, slots_[cursor]);
    std::unique_ptr<std::string>& text = slots_[cursor]->second.attributes;
    if (text == nullptr || text->size() > storage::Mover::kTextBytesMax) continue;
    if (mover.Selects(text.get()) || mover.Selects(text->data()))
      text = std::make_unique<std::string>(*text);
  }
  return cursor < size() ? cursor : 0;
}

std::optional<Slot> VectorSet::Find(std::string_view name) const {
  const auto found = names_.find(name);
  if (found == names_.end()) return std::nullopt;
  return found->second.slot;
}

std::string_view VectorSet::attributes(Slot slot) const {
  const std::string* text = slots_[slot]->second.attributes.get();
  return text != nullptr ? *text : std::string_view();
}

template <typename Function>
void VectorSet::OnUndo(Function undo) {
  journal()->Add([undo = std::move(undo)](storage::FamilyValue& value) {
    undo(static_cast<VectorSet&>(value));
  });
}

Slot VectorSet::Put(std::string_view name, std::string_view row, size_t breadth) {
  const auto save = [this](Slot changed) { SaveLinks(changed); };
  const std::optional<Slot> found = Find(name);
  const Slot slot = found.value_or(index_.size());
  SaveHead();
  ++insertions_;
  if (!found) {
    Push(name, row, index_.NewNode(base::MixBits(insertions_)));
  } else if (index_.row(slot) == row) {
    return slot;
  } else {
    index_.Disconnect(slot, save);
    SetRow(slot, row);
    SaveLinks(slot);
    index_.RestoreNode(slot, index_.NewNode(base::MixBits(insertions_)));  // A copy has no level.
  }
  index_.Connect(slot, breadth, save);
  return slot;
}

void VectorSet::Remove(Slot slot) {
  assert(size() > 1);
  SaveHead();
  SetAttributes(slot, {});
  index_.Disconnect(slot, [this](Slot changed) { SaveLinks(changed); });
  Swap(slot, index_.size() - 1);
  Pop();
}

void VectorSet::SetAttributes(Slot slot, std::string_view text) {
  if (text == attributes(slot)) return;
  if (journal() != nullptr) {
    OnUndo([slot, old = journal()->Copy(attributes(slot))](VectorSet& set) {
      set.SetAttributes(slot, old);
    });
  }
  PreserveElement(slot);
  std::unique_ptr<std::string>& stored = slots_[slot]->second.attributes;
  if (stored == nullptr) ++attribute_count_;
  if (text.empty()) --attribute_count_;
  element_sizes_.Remove(ElementBytes(*slots_[slot]));
  stored = text.empty() ? nullptr : std::make_unique<std::string>(text);
  element_sizes_.Add(ElementBytes(*slots_[slot]));
}

void VectorSet::Push(std::string_view name, std::string_view row, vectors::Node node) {
  if (journal() != nullptr) OnUndo([](VectorSet& set) { set.Pop(); });
  const Slot slot = index_.size();
  PreserveName(name);
  const auto [entry, is_new] = names_.emplace(name, Element{slot, nullptr});
  assert(is_new);
  element_sizes_.Add(ElementBytes(*entry));
  slots_.Push(entry);
  index_.Push(row, std::move(node));
}

void VectorSet::Pop() {
  const Slot slot = index_.size() - 1;
  assert(attributes(slot).empty());
  if (journal() != nullptr) {
    OnUndo([old_name = journal()->Copy(name(slot)), row = journal()->Copy(index_.row(slot)),
            node = index_.node(slot)](VectorSet& set) { set.Push(old_name, row, node); });
  }
  PreserveElement(slot);
  PreserveLinks(slot);
  element_sizes_.Remove(ElementBytes(*slots_.back()));
  names_.erase(slots_.back());
  slots_.Pop();
  index_.Pop();
}

void VectorSet::Swap(Slot a, Slot b) {
  if (journal() != nullptr) OnUndo([a, b](VectorSet& set) { set.Swap(a, b); });
  PreserveElement(a);
  PreserveElement(b);
  std::swap(slots_[a], slots_[b]);
  slots_[a]->second.slot = a;
  slots_[b]->second.slot = b;
  index_.Swap(a, b, [this](Slot changed) { PreserveLinks(changed); });
}

void VectorSet::SetRow(Slot slot, std::string_view row) {
  if (journal() != nullptr) {
    OnUndo(
        [slot, old = journal()->Copy(index_.row(slot))](VectorSet& set) { set.SetRow(slot, old); });
  }
  PreserveElement(slot);
  index_.SetRow(slot, row);
}

void VectorSet::SaveLinks(Slot slot) {
  PreserveLinks(slot);
  if (journal() == nullptr) return;
  OnUndo([slot, node = index_.node(slot)](VectorSet& set) {
    set.PreserveLinks(slot);
    set.index_.RestoreNode(slot, node);
  });
}

void VectorSet::SaveHead() {
  if (journal() == nullptr) return;
  OnUndo([entry = index_.entry(), insertions = insertions_](VectorSet& set) {
    set.index_.RestoreEntry(entry);
    set.insertions_ = insertions;
  });
}

}  // namespace server::vector_sets
