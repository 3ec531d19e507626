// BITFIELD: integers of 1 to 64 bits anywhere in a string, highest bit first.
#include <algorithm>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/count_as.h"
#include "server/commands/strings/bitmaps.h"
#include "server/commands/strings/bits.h"

namespace server::commands {
namespace {

enum class Overflow { kWrap, kSaturate, kFail };

struct FieldType {
  bool is_signed = false;
  int width = 0;
};

struct FieldOperation {
  enum class Kind { kGet, kSet, kIncrement } kind = Kind::kGet;
  FieldType type;
  int64_t offset = 0;  // Bits.
  int64_t operand = 0;
  Overflow overflow = Overflow::kWrap;

  int64_t last() const { return offset + type.width - 1; }
};

constexpr std::string_view kBadType =
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 "
    "is.";

std::optional<FieldType> ParseType(std::string_view text) {
  if (text.empty() || (text[0] != 'i' && text[0] != 'u')) return std::nullopt;
  const FieldType type{.is_signed = text[0] == 'i', .width = 0};
  const std::optional<int64_t> width = ParseInteger(text.substr(1));
  if (!width || *width < 1 || *width > (type.is_signed ? 64 : 63)) return std::nullopt;
  return FieldType{type.is_signed, static_cast<int>(*width)};
}

std::optional<Overflow> ParseOverflow(std::string_view word) {
  if (EqualsIgnoreCase(word, "wrap")) return Overflow::kWrap;
  if (EqualsIgnoreCase(word, "sat")) return Overflow::kSaturate;
  if (EqualsIgnoreCase(word, "fail")) return Overflow::kFail;
  return std::nullopt;
}

// Returns the subcommand's number of arguments, or 0 for an unknown subcommand.
size_t ParseKind(std::string_view word, FieldOperation::Kind& kind) {
  if (EqualsIgnoreCase(word, "get")) return kind = FieldOperation::Kind::kGet, 2;
  if (EqualsIgnoreCase(word, "set")) return kind = FieldOperation::Kind::kSet, 3;
  if (EqualsIgnoreCase(word, "incrby")) return kind = FieldOperation::Kind::kIncrement, 3;
  return 0;
}

// Returns nullopt after an error reply.
std::optional<std::vector<FieldOperation>> ParseOperations(Call& call) {
  std::vector<FieldOperation> operations;
  Overflow overflow = Overflow::kWrap;
  for (size_t i = 2; i < call.args.size();) {
    const size_t left = call.args.size() - i - 1;
    if (EqualsIgnoreCase(call.args[i], "overflow") && left >= 1) {
      const std::optional<Overflow> parsed = ParseOverflow(call.args[i + 1]);
      if (!parsed) return call.reply.Fail("ERR Invalid OVERFLOW type specified");
      overflow = *parsed;
      i += 2;
      continue;
    }
    FieldOperation operation{.type = {}, .overflow = overflow};
    const size_t taken = ParseKind(call.args[i], operation.kind);
    if (taken == 0 || taken > left) return call.reply.Fail(kSyntaxError);
    const std::optional<FieldType> type = ParseType(call.args[i + 1]);
    if (!type) return call.reply.Fail(kBadType);
    operation.type = *type;
    const std::optional<int64_t> offset = ParseFieldOffset(call, call.args[i + 2], type->width);
    if (!offset) return std::nullopt;
    operation.offset = *offset;
    if (operation.kind != FieldOperation::Kind::kGet) {
      const std::optional<int64_t> operand = ParseInteger(call.args[i + 3]);
      if (!operand) return call.reply.Fail(kNotAnInteger);
      operation.operand = *operand;
    }
    operations.push_back(operation);
    i += taken + 1;
  }
  return operations;
}

uint64_t ReadBits(std::string_view bytes, int64_t offset, int width) {
  uint64_t value = 0;
  for (int i = 0; i < width; ++i) value = value << 1 | (BitAt(bytes, offset + i) ? 1u : 0u);
  return value;
}

int64_t ReadField(std::string_view bytes, const FieldOperation& operation) {
  const int width = operation.type.width;
  const uint64_t bits = ReadBits(bytes, operation.offset, width);
  if (!operation.type.is_signed) return static_cast<int64_t>(bits);
  const int unused = 64 - width;
  return static_cast<int64_t>(bits << unused) >> unused;
}

// Writes the lowest bits of `value` into a string that is long enough.
void WriteField(Call& call, const storage::HashedKey& key, std::string_view bytes,
                const FieldOperation& operation, uint64_t value) {
  const int64_t first = operation.offset >> 3;
  const int64_t last = operation.last() >> 3;
  std::string part(bytes.substr(static_cast<size_t>(first), static_cast<size_t>(last - first + 1)));
  for (int64_t at = operation.last() - first * 8; at >= (operation.offset & 7); --at) {
    char& byte = part[static_cast<size_t>(at >> 3)];
    const int mask = 0x80 >> (at & 7);
    byte = static_cast<char>((value & 1) != 0 ? byte | mask : byte & ~mask);
    value >>= 1;
  }
  call.db().WriteString(key, static_cast<size_t>(first), part);
}

// Holds the sum of any two values, signed or not.
__extension__ using Wide = __int128;

struct Limits {
  Wide min;
  Wide max;
};

Limits LimitsOf(const FieldType& type) {
  const Wide values = static_cast<Wide>(1) << type.width;
  if (!type.is_signed) return {0, values - 1};
  return {-values / 2, values / 2 - 1};
}

// Returns the value to store, or nullopt if `wanted` does not fit under OVERFLOW FAIL.
std::optional<int64_t> Fit(Wide wanted, const FieldOperation& operation) {
  const Limits limits = LimitsOf(operation.type);
  if (wanted >= limits.min && wanted <= limits.max) return static_cast<int64_t>(wanted);
  switch (operation.overflow) {
    case Overflow::kFail:
      return std::nullopt;
    case Overflow::kSaturate: {
      // As in Redis, a SET value counts as too high if its distance below `max` overflows an
      // int64_t.
      const bool is_high = wanted > limits.max || (operation.kind == FieldOperation::Kind::kSet &&
                                                   limits.max - wanted > INT64_MAX);
      return static_cast<int64_t>(is_high ? limits.max : limits.min);
    }
    case Overflow::kWrap:
      break;
  }
  const int unused = 64 - operation.type.width;
  const uint64_t bits = static_cast<uint64_t>(wanted) << unused;
  return operation.type.is_signed ? static_cast<int64_t>(bits) >> unused
                                  : static_cast<int64_t>(bits >> unused);
}

// Returns true if the string changed. If it `grew` for this command, writing zeros counts too.
bool RunOperation(Call& call, const storage::HashedKey& key, const FieldOperation& operation,
                  bool grew) {
  // A follower or a paused leader keeps an expired key, which may be of any type.
  const storage::ItemHead* item = call.db().Find(key);
  const bool exists = item != nullptr && !call.IsExpired(*item);
  const std::string_view bytes = exists ? item->loaded().string() : std::string_view();
  const int64_t before = ReadField(bytes, operation);
  if (operation.kind == FieldOperation::Kind::kGet) {
    call.reply.Integer(before);
    return false;
  }
  const bool adds = operation.kind == FieldOperation::Kind::kIncrement;
  // A negative value for an unsigned field is a very large one.
  const Wide given = operation.type.is_signed || adds
                         ? static_cast<Wide>(operation.operand)
                         : static_cast<Wide>(static_cast<uint64_t>(operation.operand));
  const std::optional<int64_t> after = Fit(adds ? before + given : given, operation);
  if (!after) {
    call.reply.Null();
    return false;
  }
  call.reply.Integer(adds ? *after : before);
  if (*after == before) return grew;
  WriteField(call, key, bytes, operation, static_cast<uint64_t>(*after));
  return true;
}

void RunAll(Call& call, bool may_write) {
  if (!call.MayUse(call.args.size() * sizeof(FieldOperation))) return;
  const std::optional<std::vector<FieldOperation>> operations = ParseOperations(call);
  if (!operations) return;
  int64_t last_written = -1;
  for (const FieldOperation& operation : *operations) {
    if (operation.kind != FieldOperation::Kind::kGet) {
      last_written = std::max(last_written, operation.last());
    }
  }
  if (last_written >= 0 && !may_write) {
    return call.reply.Error("ERR BITFIELD_RO only supports the GET subcommand");
  }

  if (last_written < 0) call.set_reads(true);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = call.FindString(key);
  if (!found.ok) return;
  // Grow the string for all fields first, including the ones that OVERFLOW FAIL skips.
  const auto bytes = static_cast<size_t>((last_written >> 3) + 1);
  const bool grows = bytes > found.value.size();
  constexpr size_t kIntegerBytesMax = 23;
  if (!MayReply(call, operations->size() * kIntegerBytesMax)) return;
  if (!MayExtendString(call, found.item, bytes)) return;
  if (grows) call.db().WriteString(key, bytes, {});

  call.reply.Array(operations->size());
  size_t changes = 0;
  for (const FieldOperation& operation : *operations) {
    if (RunOperation(call, key, operation, grows)) ++changes;
  }
  if (!grows && changes == 0) return;
  call.LogAsIs();
  CountAs(call, changes);
  if (changes > 0) call.Notify(KeyEvent::kString, "setbit", key.key);
}

}  // namespace

void BitField(Call& call) { RunAll(call, /*may_write=*/true); }

void BitFieldRo(Call& call) { RunAll(call, /*may_write=*/false); }

}  // namespace server::commands
