// Random sampling for SRANDMEMBER, HRANDFIELD and ZRANDMEMBER.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/commands/collections.h"

namespace server::commands {

// The arguments "[count [WITHVALUES]]".
struct SampleRequest {
  bool has_count = false;
  bool with_values = false;
  bool distinct = true;  // A negative count allows the same element more than once.
  size_t count = 1;
};

// Parses args[2] and the optional `with_values_word` at args[3]; an empty word allows no option.
// Returns nullopt after an error reply.
std::optional<SampleRequest> ParseSampleRequest(Call& call, std::string_view with_values_word);

// Returns the size of the sample from a collection of `size` elements. Replies with an error and
// returns nullopt if the count is excessive.
std::optional<size_t> SampleSize(Call& call, const SampleRequest& request, size_t size);

// Calls `emit(name, value)` for each sampled element of a non-empty collection. `one(random, emit)`
// must emit the element that a random number selects, and `all(emit)` every element.
template <typename One, typename All, typename Emit>
void TakeSample(Call& call, const SampleRequest& request, size_t size, const One& one,
                const All& all, const Emit& emit) {
  if (!request.distinct || request.count == 1) {
    const size_t begin = call.reply.out().size();
    for (size_t taken = 1; taken <= request.count; ++taken) {
      one(call.Random(), emit);
      if (!call.reply.overflowed()) continue;
      call.reply.Expect((call.reply.out().size() - begin) / taken * (request.count - taken));
      break;
    }
    return;
  }
  // Duplicate draws are rare in a small sample. The walk below is slower, but needs no memory.
  if (request.count < size / 3 &&
      CommandMemory(call).Allows({.used = request.count * kElementOverheadBytes})) {
    std::unordered_set<uint64_t> chosen;  // Hashes, since the names may be large.
    while (chosen.size() < request.count) {
      one(call.Random(), [&](std::string_view name, const auto& value) {
        if (chosen.insert(call.Hash(name).hash).second) emit(name, value);
      });
    }
    return;
  }
  // Knuth, The Art of Computer Programming 2, 3.4.2: algorithm S.
  size_t wanted = std::min(request.count, size);
  size_t left = size;
  all([&](std::string_view name, const auto& value) {
    if (call.Random() % left-- >= wanted) return;
    --wanted;
    emit(name, value);
  });
}

}  // namespace server::commands
