// Redis's math.random and math.randomseed. A seed gives the same sequence on every platform.
#pragma once

#include <cstdint>

#include "server/scripting/lua_api.h"

namespace server::scripting {

// The generator of lrand48 (POSIX).
class Random {
 public:
  void Seed(int32_t seed) {
    state_ = static_cast<uint64_t>(static_cast<uint32_t>(seed)) << 16 | kLow;
  }
  uint32_t Next() {  // 31 bits.
    state_ = (state_ * 0x5DEECE66Du + 0xB) & kMask;
    return static_cast<uint32_t>(state_ >> 17);
  }

 private:
  static constexpr uint64_t kMask = (uint64_t{1} << 48) - 1;
  static constexpr uint64_t kLow = 0x330E;
  uint64_t state_ = 0x1234ABCD330E;
};

// Replaces both functions in the table on top of the stack. `random` must outlive the state.
void SetRandom(lua_State* lua, Random& random);

}  // namespace server::scripting
