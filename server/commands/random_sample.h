// Which elements SRANDMEMBER, HRANDFIELD and ZRANDMEMBER pick.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>

#include "server/call/call.h"
#include "server/commands/secret_hash.h"

namespace server::commands {

// What "[count [WITHVALUES]]" asks for.
struct SampleRequest {
  bool has_count = false;
  bool with_values = false;
  bool distinct = true;  // A negative count allows the same element more than once.
  size_t count = 1;
};

// Reads args[2] and an optional word at args[3] (`with_values_word`, empty: not allowed). Empty
// after an error reply.
std::optional<SampleRequest> ParseSampleRequest(Call& call, std::string_view with_values_word);

// How many elements a collection of `size` has to give. Empty after an error reply: more than any
// client could want.
std::optional<size_t> SampleSize(Call& call, const SampleRequest& request, size_t size);

// Gives `emit(name, value)` the elements that are asked for. Of the collection, whose `size` is not
// 0, `one(random, emit)` gives the element that a random number chooses, and `all(emit)` each.
template <typename One, typename All, typename Emit>
void TakeSample(Call& call, const SampleRequest& request, size_t size, const One& one,
                const All& all, const Emit& emit) {
  if (!request.distinct || request.count == 1) {
    for (size_t i = 0; i < request.count; ++i) {
      call.Progress();
      one(call.Random(), emit);
    }
    return;
  }
  if (request.count < size / 3) {  // Few are drawn twice.
    std::unordered_set<std::string, SecretHash> chosen(0, SecretHash{&call});
    while (chosen.size() < request.count) {
      call.Progress();
      one(call.Random(), [&](std::string_view name, const auto& value) {
        if (chosen.emplace(name).second) emit(name, value);
      });
    }
    return;
  }
  // Knuth, The Art of Computer Programming 2, 3.4.2: algorithm S.
  size_t wanted = std::min(request.count, size);
  size_t left = size;
  all([&](std::string_view name, const auto& value) {
    call.Progress();
    if (call.Random() % left-- >= wanted) return;
    --wanted;
    emit(name, value);
  });
}

}  // namespace server::commands
