// BITOP: whole strings combined bit by bit.
#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/strings/bitmaps.h"

namespace server::commands {
namespace {

enum class BitOperation { kAnd, kOr, kXor, kNot };

std::optional<BitOperation> ParseBitOperation(std::string_view word) {
  if (EqualsIgnoreCase(word, "and")) return BitOperation::kAnd;
  if (EqualsIgnoreCase(word, "or")) return BitOperation::kOr;
  if (EqualsIgnoreCase(word, "xor")) return BitOperation::kXor;
  if (EqualsIgnoreCase(word, "not")) return BitOperation::kNot;
  return std::nullopt;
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

void CombinePart(BitOperation operation, char* to, const char* from, size_t size) {
  switch (operation) {
    case BitOperation::kAnd:
      return CombineWords(to, from, size, [](uint64_t a, uint64_t b) { return a & b; });
    case BitOperation::kOr:
      return CombineWords(to, from, size, [](uint64_t a, uint64_t b) { return a | b; });
    case BitOperation::kXor:
      return CombineWords(to, from, size, [](uint64_t a, uint64_t b) { return a ^ b; });
    case BitOperation::kNot:
      return CombineWords(to, to, size, [](uint64_t a, uint64_t) { return ~a; });
  }
}

// `to` is as long as the longest source. Shorter sources are padded with zeros.
void CombineInto(Call& call, BitOperation operation, std::string& to, std::string_view from) {
  constexpr size_t kPart = 16 << 10;
  const size_t size = std::min(to.size(), from.size());
  for (size_t at = 0; at < size; at += kPart) {
    call.Progress();
    CombinePart(operation, to.data() + at, from.data() + at, std::min(kPart, size - at));
  }
  if (operation == BitOperation::kAnd)
    std::fill(to.begin() + static_cast<ptrdiff_t>(size), to.end(), '\0');
}

}  // namespace

void BitOp(Call& call) {
  const std::optional<BitOperation> operation = ParseBitOperation(call.args[1]);
  if (!operation) return call.reply.Error(kSyntaxError);
  if (*operation == BitOperation::kNot && call.args.size() != 4) {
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
      call.LogAsIs();
      call.Notify(KeyEvent::kGeneric, "del", to.key);
    }
    return call.reply.Integer(0);
  }

  std::string result;
  for (size_t i = 3; i < call.args.size(); ++i) {
    const std::string_view source = call.FindString(call.Hash(call.args[i])).value;
    if (i == 3) result.assign(source).resize(size);
    if (i > 3 || *operation == BitOperation::kNot) CombineInto(call, *operation, result, source);
  }
  (void)call.Find(to);  // Expire the destination first, so that subscribers are notified.
  call.db().PutString(to, result);
  call.LogAsIs();
  call.Notify(KeyEvent::kString, "set", to.key);
  call.reply.Integer(static_cast<int64_t>(size));
}

}  // namespace server::commands
