#include "raft/core/checksum.h"

#include <xxhash.h>

#include <memory>

// The same functions with the processor's widest instructions. Only the library for x86 has them.
// NOLINTBEGIN(readability-identifier-naming): the library's names.
extern "C" [[gnu::weak]] uint64_t XXH3_64bits_withSeed_dispatch(const void* bytes, size_t size,
                                                                uint64_t seed);
extern "C" [[gnu::weak]] XXH_errorcode XXH3_64bits_update_dispatch(XXH3_state_t* state,
                                                                   const void* bytes, size_t size);
// NOLINTEND(readability-identifier-naming)

namespace raft {

uint64_t Checksum(std::string_view bytes, uint64_t seed) {
  constexpr size_t kShortBytes = 240;  // The library has no wide path for these.
  return bytes.size() > kShortBytes && XXH3_64bits_withSeed_dispatch != nullptr
             ? XXH3_64bits_withSeed_dispatch(bytes.data(), bytes.size(), seed)
             : XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

uint64_t Checksum(std::span<const std::string_view> pieces, uint64_t seed) {
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state(XXH3_createState(),
                                                                       &XXH3_freeState);
  XXH3_64bits_reset_withSeed(state.get(), seed);
  for (const std::string_view piece : pieces) {
    XXH3_64bits_update_dispatch != nullptr
        ? XXH3_64bits_update_dispatch(state.get(), piece.data(), piece.size())
        : XXH3_64bits_update(state.get(), piece.data(), piece.size());
  }
  return XXH3_64bits_digest(state.get());
}

}  // namespace raft
