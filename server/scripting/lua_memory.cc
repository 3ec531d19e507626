#include "server/scripting/lua_memory.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/scripting/lua_api.h"

namespace server::scripting {

void* LuaMemory::Allocate(void* self, void* block, size_t old_size, size_t size) {
  auto& memory = *static_cast<LuaMemory*>(self);
  if (size == 0) {
    memory.used_ -= old_size;
    std::free(block);
    return nullptr;
  }
  const bool may_fail = memory.limited_ && size > old_size;
  void* moved = nullptr;
  if (!may_fail || memory.MayGrow(old_size, size))
    moved = block == nullptr ? std::malloc(size) : std::realloc(block, size);  // malloc is faster.
  if (moved == nullptr) {
    if (!may_fail) std::abort();  // Like every other allocation in this process.
    memory.has_refused_ = true;
    return nullptr;
  }
  memory.used_ += size - old_size;
  return moved;
}

LuaMemory& LuaMemory::Of(lua_State* lua) {
  void* self = nullptr;
  lua_getallocf(lua, &self);
  return *static_cast<LuaMemory*>(self);
}

void LuaMemory::SetBudget(base::BudgetRef budget, size_t free_bytes) {
  budget_ = budget;
  reservation_ = base::Reservation(budget, base::MemoryUse::kWork);
  free_bytes_ = free_bytes;
}

bool LuaMemory::MayGrow(size_t old_size, size_t size) {
  if (size > kBytesMax || used_ + size - old_size > kBytesMax) return false;
  const size_t peak = used_ + size;  // The block may move.
  if (peak <= free_bytes_ + base::kUnreservedBytes && reservation_.bytes() == 0) return true;
  reservation_.Settle();
  // Others may take the memory of collected garbage, so the heap must ask for it again.
  constexpr size_t kSlackBytes = 1 << 20;
  const size_t held = used_ - std::min(used_, free_bytes_);
  if (held + kSlackBytes < reservation_.bytes()) reservation_.ShrinkTo(held);
  return reservation_.Cover(peak - std::min(peak, free_bytes_));
}

bool LuaMemory::TakeNeedsCollection() {
  return std::exchange(has_refused_, false) || used_ > kBytesMax / 4;
}

bool BufferLimit::Allows(size_t bytes) {
  if (!exceeded_ && bytes > allowed_bytes_ + base::kUnreservedBytes) {
    allowed_bytes_ = bytes;
    // A buffer doubles its capacity beside the old one.
    exceeded_ = bytes >= LuaMemory::kBytesMax ||
                !base::MayAllocate(LuaMemory::Of(lua_).budget(), base::MemoryUse::kWork, 2 * bytes);
  }
  return !exceeded_;
}

bool BufferLimit::AllowsValue(size_t bytes, int index) {
  return Allows(bytes + (lua_type(lua_, index) == LUA_TSTRING ? lua_objlen(lua_, index) : 0));
}

}  // namespace server::scripting
