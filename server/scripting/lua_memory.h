// The allocator of a Lua state. It bounds the memory that a script takes, because a few bytes of
// script can ask for any amount.
#pragma once

#include <cstddef>

#include "base/memory_budget.h"

struct lua_State;

namespace server::scripting {

class VariableJournal;

class LuaMemory {
 public:
  static constexpr size_t kBytesMax = 1 << 30;  // Garbage included.

  // A lua_Alloc, whose `self` is a LuaMemory.
  static void* Allocate(void* self, void* block, size_t old_size, size_t size);
  static LuaMemory& Of(lua_State* lua);

  // While limited, an allocation raises a Lua error if it exceeds kBytesMax or the budget.
  // Only protected calls expect such errors.
  bool limited() const { return limited_; }
  void set_limited(bool limited) { limited_ = limited; }
  // Until the next call, the heap reserves what it takes beyond `free_bytes`. `budget` may be null.
  void SetBudget(base::BudgetRef budget, size_t free_bytes);
  base::BudgetRef budget() const { return budget_; }
  size_t used() const { return used_; }
  // Whether the last script has left so much garbage that the next one could fail.
  bool TakeNeedsCollection();
  // It is here because a Lua state leads to its allocator in the fewest steps.
  VariableJournal* journal() const { return journal_; }
  void set_journal(VariableJournal* journal) { journal_ = journal; }

 private:
  bool MayGrow(size_t old_size, size_t size);

  base::BudgetRef budget_ = base::kUnlimitedMemory;
  base::Reservation reservation_{budget_, base::MemoryUse::kWork};
  VariableJournal* journal_ = nullptr;
  size_t free_bytes_ = 0;
  size_t used_ = 0;
  bool limited_ = false;
  bool has_refused_ = false;
};

// Bounds a buffer that a script fills outside Lua, as cjson does. A table may hold one value
// many times, so that buffer can be far larger than the script's memory.
class BufferLimit {
 public:
  explicit BufferLimit(lua_State* lua) : lua_(lua) {}

  // Whether the buffer may grow to that size. After one refusal it refuses all sizes.
  bool Allows(size_t bytes);
  // The same for a buffer of `bytes` that is about to get the value at `index` of the stack.
  bool AllowsValue(size_t bytes, int index);
  bool exceeded() const { return exceeded_; }

 private:
  lua_State* const lua_;
  size_t allowed_bytes_ = 0;
  bool exceeded_ = false;
};

}  // namespace server::scripting
