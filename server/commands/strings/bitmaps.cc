// GETBIT, SETBIT, BITCOUNT, BITPOS. BITOP is in bitmap_operations.cc, BITFIELD in bitfield.cc.
#include "server/commands/strings/bitmaps.h"

#include <algorithm>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/strings/bits.h"
#include "server/commands/strings/strings.h"

namespace server::commands {
namespace {

constexpr std::string_view kBadOffset = "ERR bit offset is not an integer or out of range";

std::optional<int64_t> Checked(Call& call, std::optional<int64_t> offset) {
  if (offset && *offset >= 0 && (*offset >> 3) < kStringBytesMax) return offset;
  return call.reply.Fail(kBadOffset);
}

// Returns true for BIT, false for BYTE, and nullopt after an error reply.
std::optional<bool> ParseUnit(Call& call, std::string_view word) {
  if (EqualsIgnoreCase(word, "bit")) return true;
  if (EqualsIgnoreCase(word, "byte")) return false;
  return call.reply.Fail(kSyntaxError);
}

// Returns the range in bits, clamped to the string. Negative indexes count from the end.
std::optional<BitRange> ResolveBits(int64_t first, int64_t last, bool in_bits, size_t bytes) {
  const auto size = static_cast<int64_t>(in_bits ? bytes * 8 : bytes);
  if (first < 0) first = std::max<int64_t>(size + first, 0);
  if (last < 0) last = std::max<int64_t>(size + last, 0);
  last = std::min(last, size - 1);
  if (first > last) return std::nullopt;
  if (in_bits) return BitRange{first, last};
  return BitRange{first * 8, last * 8 + 7};
}

}  // namespace

std::optional<int64_t> ParseBitOffset(Call& call, std::string_view text) {
  return Checked(call, ParseInteger(text));
}

std::optional<int64_t> ParseFieldOffset(Call& call, std::string_view text, int width) {
  if (!text.starts_with('#')) return ParseBitOffset(call, text);
  std::optional<int64_t> offset = ParseInteger(text.substr(1));
  // As in Redis, the product may wrap around to a valid offset.
  if (offset) {
    offset = static_cast<int64_t>(static_cast<uint64_t>(*offset) * static_cast<uint64_t>(width));
  }
  return Checked(call, offset);
}

void GetBit(Call& call) {
  const std::optional<int64_t> offset = ParseBitOffset(call, call.args[2]);
  if (!offset) return;
  const Call::FoundString found = call.FindString(call.Hash(call.args[1]));
  if (found.ok) call.reply.Integer(BitAt(found.value, *offset) ? 1 : 0);
}

void SetBit(Call& call) {
  const std::optional<int64_t> offset = ParseBitOffset(call, call.args[2]);
  if (!offset) return;
  const std::optional<int64_t> bit = ParseInteger(call.args[3]);
  if (!bit || (*bit != 0 && *bit != 1)) {
    return call.reply.Error("ERR bit is not an integer or out of range");
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = call.FindString(key);
  if (!found.ok) return;

  const auto at = static_cast<size_t>(*offset >> 3);
  const bool grows = at >= found.value.size();
  if (grows && !MayExtendString(call, found.item, at + 1)) return;
  const bool before = BitAt(found.value, *offset);
  if (grows || before != (*bit == 1)) {
    const int mask = 0x80 >> (*offset & 7);
    const int old = grows ? 0 : found.value[at];
    const char byte = static_cast<char>(*bit == 1 ? old | mask : old & ~mask);
    call.db().WriteString(key, at, {&byte, 1});
    call.LogAsIs();
    call.Notify(KeyEvent::kString, "setbit", key.key);
  }
  call.reply.Integer(before ? 1 : 0);
}

void BitCount(Call& call) {
  std::optional<int64_t> first = 0;
  std::optional<int64_t> last = -1;
  std::optional<bool> in_bits = false;
  if (call.args.size() == 3 || call.args.size() > 5) return call.reply.Error(kSyntaxError);
  if (call.args.size() > 3) {
    first = ParseInteger(call.args[2]);
    last = ParseInteger(call.args[3]);
  }
  if (!first || !last) return call.reply.Error(kNotAnInteger);
  if (call.args.size() > 4) in_bits = ParseUnit(call, call.args[4]);
  if (!in_bits) return;

  const Call::FoundString found = call.FindString(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (call.args.size() == 2) return call.reply.Integer(CountBits(found.value));
  if (*first < 0 && *last < 0 && *first > *last) return call.reply.Integer(0);
  const auto range = ResolveBits(*first, *last, *in_bits, found.value.size());
  call.reply.Integer(range ? CountBits(found.value, *range) : 0);
}

void BitPos(Call& call) {
  const std::optional<int64_t> bit = ParseInteger(call.args[2]);
  if (!bit) return call.reply.Error(kNotAnInteger);
  if (*bit != 0 && *bit != 1) return call.reply.Error("ERR The bit argument must be 1 or 0.");
  if (call.args.size() > 6) return call.reply.Error(kSyntaxError);

  std::optional<int64_t> first = 0;
  std::optional<int64_t> last = -1;
  std::optional<bool> in_bits = false;
  const bool has_end = call.args.size() > 4;
  if (call.args.size() > 3) first = ParseInteger(call.args[3]);
  if (!first) return call.reply.Error(kNotAnInteger);
  if (call.args.size() > 5) in_bits = ParseUnit(call, call.args[5]);
  if (!in_bits) return;
  if (has_end) last = ParseInteger(call.args[4]);
  if (!last) return call.reply.Error(kNotAnInteger);

  const Call::FoundString found = call.FindString(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(*bit == 1 ? -1 : 0);
  const auto range = ResolveBits(*first, *last, *in_bits, found.value.size());
  if (!range) return call.reply.Integer(-1);
  if (const auto position = FindBit(found.value, *range, *bit == 1))
    return call.reply.Integer(*position);
  // A string is followed by zeros, unless the end is given.
  const bool behind = *bit == 0 && !has_end;
  call.reply.Integer(behind ? static_cast<int64_t>(found.value.size()) * 8 : -1);
}

}  // namespace server::commands
