// The steps that take back changes to one value, in an arena that someone else owns.
//
// A large collection points to a journal while an UndoLog (storage/keyspace/undo_log.h) covers a
// change to it. Each function that changes the collection then adds the step that reverses it. A
// step takes over the blocks or nodes that were removed, so deleting needs no memory for copies.
#pragma once

#include <memory>
#include <memory_resource>
#include <new>
#include <string_view>
#include <utility>

namespace storage {

template <typename Value>
class Journal {
 public:
  explicit Journal(std::pmr::memory_resource& arena) : arena_(arena) {}
  ~Journal() { Clear(); }
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  // Undo calls `undo(value)` once, when the value is again as the change left it. The value may
  // have another address by then, so `undo` must not point into it. It may own what was removed.
  template <typename Function>
  void Add(Function undo) {
    using Added = StepOf<Function>;
    last_ = new (arena_.allocate(sizeof(Added), alignof(Added))) Added(last_, std::move(undo));
  }
  // Returns a copy that lives as long as the steps.
  std::string_view Copy(std::string_view bytes) {
    auto* copy = static_cast<char*>(arena_.allocate(bytes.size() + 1, /*alignment=*/1));
    return {copy, bytes.copy(copy, bytes.size())};
  }

  bool empty() const { return last_ == nullptr; }
  // Runs and drops the steps, newest first. The value must not point to this journal any more.
  void Undo(Value& value) {
    for (; last_ != nullptr; DropLast()) last_->Undo(value);
  }
  void Clear() {
    while (last_ != nullptr) DropLast();
  }

 private:
  struct Step {
    explicit Step(Step* before) : previous(before) {}
    virtual ~Step() = default;
    virtual void Undo(Value& value) = 0;
    Step* previous;
  };
  template <typename Function>
  struct StepOf final : Step {
    StepOf(Step* before, Function function) : Step(before), undo(std::move(function)) {}
    void Undo(Value& value) override { undo(value); }
    Function undo;
  };

  void DropLast() { std::destroy_at(std::exchange(last_, last_->previous)); }

  std::pmr::memory_resource& arena_;
  Step* last_ = nullptr;
};

}  // namespace storage
