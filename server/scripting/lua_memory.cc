#include "server/scripting/lua_memory.h"

#include <cstdlib>
#include <utility>

#include "server/call/command_runner.h"
#include "server/call/memory_steps.h"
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
  void* moved =
      may_fail && !memory.MayGrowBy(size - old_size) ? nullptr : std::realloc(block, size);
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

// A large string needs memory for one copy too, because commands and cjson copy without asking.
bool LuaMemory::MayGrowBy(size_t bytes) const {
  if (bytes > kBytesMax || used_ + bytes > kBytesMax) return false;
  return !PassesMemoryStep(used_, used_ + bytes) || HasSpare(2 * bytes);
}

bool LuaMemory::HasSpare(size_t bytes) const {
  return runner_ == nullptr || runner_->HasMemory(bytes);
}

bool LuaMemory::TakeNeedsCollection() {
  return std::exchange(has_refused_, false) || used_ > kBytesMax / 4;
}

bool BufferLimit::Allows(size_t bytes) {
  if (!exceeded_ && PassesMemoryStep(std::exchange(allowed_bytes_, bytes), bytes)) {
    exceeded_ =
        bytes >= LuaMemory::kBytesMax || !LuaMemory::Of(lua_).HasSpare(kBufferCopies * bytes);
  }
  return !exceeded_;
}

bool BufferLimit::AllowsValue(size_t bytes, int index) {
  return Allows(bytes + (lua_type(lua_, index) == LUA_TSTRING ? lua_objlen(lua_, index) : 0));
}

}  // namespace server::scripting
