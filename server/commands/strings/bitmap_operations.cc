// BITOP: whole strings combined bit by bit.
#include <algorithm>
#include <cstring>
#include <functional>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/strings/bitmaps.h"

namespace server::commands {
namespace {

enum class BitOperation { kAnd, kOr, kXor, kNot, kDiff, kDiff1, kAndOr, kOne };

struct BitOperator {
  std::string_view name;
  BitOperation operation;
  bool is_newer = false;  // Added in Redis 8.2. Older replicas need the result instead.
  std::string_view single_source_error = {};
};

constexpr BitOperator kBitOperators[] = {
    {"and", BitOperation::kAnd},
    {"or", BitOperation::kOr},
    {"xor", BitOperation::kXor},
    {"not", BitOperation::kNot},
    {"diff", BitOperation::kDiff, true,
     "ERR BITOP DIFF must be called with at least two source keys."},
    {"diff1", BitOperation::kDiff1, true,
     "ERR BITOP DIFF1 must be called with at least two source keys."},
    {"andor", BitOperation::kAndOr, true,
     "ERR BITOP ANDOR must be called with at least two source keys."},
    {"one", BitOperation::kOne, true},
};

const BitOperator* FindBitOperator(std::string_view word) {
  for (const BitOperator& known : kBitOperators) {
    if (EqualsIgnoreCase(word, known.name)) return &known;
  }
  return nullptr;
}

// Computes to[i] = combine(to[i], from[i]), eight bytes at a time and then the remainder.
template <typename Combine>
void CombineWords(char* to, const char* from, size_t size, Combine combine) {
  size_t at = 0;
  for (; at < size; at += 8) {
    const size_t bytes = std::min<size_t>(size - at, 8);
    uint64_t a = 0;
    uint64_t b = 0;
    if (bytes == 8) [[likely]] {
      std::memcpy(&a, to + at, 8);
      std::memcpy(&b, from + at, 8);
      a = combine(a, b);
      std::memcpy(to + at, &a, 8);
    } else {
      std::memcpy(&a, to + at, bytes);
      std::memcpy(&b, from + at, bytes);
      a = combine(a, b);
      std::memcpy(to + at, &a, bytes);
    }
  }
}

// Combines `from` into the beginning of `to`, which is at least as long.
template <typename Combine>
void CombineInto(std::string& to, std::string_view from, Combine combine) {
  constexpr size_t kPart = 16 << 10;
  for (size_t at = 0; at < from.size(); at += kPart) {
    CombineWords(to.data() + at, from.data() + at, std::min(kPart, from.size() - at), combine);
  }
}

constexpr auto kAndNot = [](uint64_t a, uint64_t b) { return a & ~b; };

using BitSources = std::span<const std::string_view>;

// Combines the first `size` bytes of the sources from left to right.
template <typename Combine>
std::string FoldBits(BitSources sources, size_t size, Combine combine) {
  std::string result(sources[0]);
  result.resize(size);
  for (const std::string_view source : sources.subspan(1)) {
    CombineInto(result, source.substr(0, size), combine);
  }
  return result;
}

std::string BitsSetOnce(BitSources sources, size_t size) {
  std::string seen(size, '\0');
  std::string once(size, '\0');
  std::string unseen;
  for (const std::string_view source : sources) {
    unseen = source;
    CombineInto(unseen, std::string_view(seen).substr(0, source.size()), kAndNot);
    CombineInto(once, source, kAndNot);
    CombineInto(once, unseen, std::bit_or());
    CombineInto(seen, source, std::bit_or());
  }
  return once;
}

// `size` is that of the longest source. Shorter sources are padded with zeros.
std::string CombineBits(BitOperation operation, BitSources sources, size_t size) {
  std::string result;
  switch (operation) {
    case BitOperation::kOr:
      return FoldBits(sources, size, std::bit_or());
    case BitOperation::kXor:
      return FoldBits(sources, size, std::bit_xor());
    case BitOperation::kDiff:
      return FoldBits(sources, size, kAndNot);
    case BitOperation::kOne:
      return BitsSetOnce(sources, size);
    case BitOperation::kAnd: {
      size_t shortest = size;
      for (const std::string_view source : sources) shortest = std::min(shortest, source.size());
      result = FoldBits(sources, shortest, std::bit_and());
      break;
    }
    case BitOperation::kNot:
      result.assign(size, '\xff');
      CombineInto(result, sources[0], kAndNot);
      break;
    case BitOperation::kDiff1:
      result = FoldBits(sources.subspan(1), size, std::bit_or());
      CombineInto(result, sources[0], kAndNot);
      break;
    case BitOperation::kAndOr:
      result = FoldBits(sources.subspan(1), sources[0].size(), std::bit_or());
      CombineInto(result, sources[0], std::bit_and());
      break;
  }
  result.resize(size);
  return result;
}

}  // namespace

void BitOp(Call& call) {
  const BitOperator* const given = FindBitOperator(call.args[1]);
  if (given == nullptr) return call.reply.Error(kSyntaxError);
  if (call.args.size() == 4 && !given->single_source_error.empty()) {
    return call.reply.Error(given->single_source_error);
  }
  if (given->operation == BitOperation::kNot && call.args.size() != 4) {
    return call.reply.Error("ERR BITOP NOT must be called with a single source key.");
  }

  // A lookup deletes an expired source, which may invalidate earlier results. All sources are
  // therefore looked up twice.
  size_t size = 0;
  call.set_reads(true);
  for (const std::string_view name : call.args.subspan(3)) {
    const Call::FoundString found = call.FindString(call.Hash(name));
    if (!found.ok) return;
    size = std::max(size, found.value.size());
  }
  call.set_reads(false);
  const storage::HashedKey to = call.Hash(call.args[2]);
  if (size == 0) {
    if (call.Find(to) != nullptr) {
      call.db().Delete(to);
      call.LogEffect({"del", to.key});
      call.Notify(KeyEvent::kGeneric, "del", to.key);
    }
    return call.reply.Integer(0);
  }

  if (given->is_newer && LoggedBytes(to.key) + size > call.LogBytesLeft()) {
    return call.reply.Error(kTooMuchAtOnce);
  }
  std::vector<std::string_view> sources;
  for (const std::string_view name : call.args.subspan(3)) {
    sources.push_back(call.FindString(call.Hash(name)).value);
  }
  const std::string result = CombineBits(given->operation, sources, size);
  (void)call.Find(to);  // Expire the destination first, so that subscribers are notified.
  call.db().PutString(to, result);
  given->is_newer ? call.LogEffect({"set", to.key, result}) : call.LogAsIs();
  call.Notify(KeyEvent::kString, "set", to.key);
  call.reply.Integer(static_cast<int64_t>(size));
}

}  // namespace server::commands
