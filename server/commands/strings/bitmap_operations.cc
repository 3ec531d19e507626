// BITOP: whole strings combined bit by bit.
#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/strings/bitmaps.h"
#include "server/commands/strings/kernels.h"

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

// The functions below treat a string as if zeros followed it. They write into `to`, which has space
// for the longest source, and return a result that may omit such zeros.

std::string_view ApplyLogic(BitLogic logic, std::string_view a, std::string_view b, char* to) {
  const size_t common = std::min(a.size(), b.size());
  FastestKernels().combine(logic, a.data(), b.data(), {to, common});
  if (logic == BitLogic::kAnd) return {to, common};
  const std::string_view kept = logic == BitLogic::kAndNot || a.size() > common ? a : b;
  if (kept.data() != to) std::ranges::copy(kept.substr(common), to + common);
  return {to, kept.size()};
}

using BitSources = std::span<const std::string_view>;

// Combines the sources from left to right. A single source is returned as it is.
std::string_view FoldBits(BitLogic logic, BitSources sources, char* to) {
  std::string_view result = sources[0];
  for (const std::string_view source : sources.subspan(1)) {
    result = ApplyLogic(logic, result, source, to);
  }
  return result;
}

std::string_view BitsSetOnce(BitSources sources, std::span<char> to) {
  std::string seen_buffer(to.size(), '\0');
  std::string_view seen;
  std::string_view once;
  for (const std::string_view source : sources) {
    // The source clears the bits that it repeats, and sets those that are new.
    once = ApplyLogic(BitLogic::kAndNot, once, source, to.data());
    once = ApplyLogic(BitLogic::kXor, once, seen, to.data());
    seen = ApplyLogic(BitLogic::kOr, seen, source, seen_buffer.data());
    once = ApplyLogic(BitLogic::kXor, once, seen, to.data());
  }
  return once;
}

std::string_view CombineBits(BitOperation operation, BitSources sources, std::span<char> to) {
  const auto others = [&] { return FoldBits(BitLogic::kOr, sources.subspan(1), to.data()); };
  switch (operation) {
    case BitOperation::kAnd:
      return FoldBits(BitLogic::kAnd, sources, to.data());
    case BitOperation::kOr:
      return FoldBits(BitLogic::kOr, sources, to.data());
    case BitOperation::kXor:
      return FoldBits(BitLogic::kXor, sources, to.data());
    case BitOperation::kDiff:
      return FoldBits(BitLogic::kAndNot, sources, to.data());
    case BitOperation::kDiff1:
      return ApplyLogic(BitLogic::kAndNot, others(), sources[0], to.data());
    case BitOperation::kAndOr:
      return ApplyLogic(BitLogic::kAnd, others(), sources[0], to.data());
    case BitOperation::kOne:
      return BitsSetOnce(sources, to);
    case BitOperation::kNot:
      break;
  }
  std::ranges::fill(to, '\xff');
  return ApplyLogic(BitLogic::kXor, {to.data(), to.size()}, sources[0], to.data());
}

// Computes the result in the destination's own memory, because a copy would cost as much again.
// `size` is that of the longest source.
std::string_view StoreBits(Call& call, BitOperation operation, const storage::HashedKey& key,
                           size_t size) {
  const storage::Item* old = call.Find(key);  // Expires it first, so that subscribers are notified.
  const auto names = call.args.subspan(3);
  std::string overwritten;
  if (old != nullptr && std::ranges::find(names, key.key) != names.end()) {
    overwritten = old->string();
  }
  std::vector<std::string_view> sources;
  for (const std::string_view name : names) {
    sources.push_back(name == key.key ? std::string_view(overwritten)
                                      : call.FindString(call.Hash(name)).value);
  }

  // Any value of the right size prepares the key. Its own old value needs no copy.
  const bool fits =
      old != nullptr && old->type() == storage::Type::kString && old->string().size() == size;
  const std::string_view filler =
      fits ? old->string() : *std::ranges::find(sources, size, &std::string_view::size);
  char* to = storage::ItemFactory::MutableString(call.db().PutString(key, filler));

  const std::string_view result = CombineBits(operation, sources, {to, size});
  if (result.data() != to) std::ranges::copy(result, to);
  std::fill(to + result.size(), to + size, '\0');
  return {to, size};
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
    if (call.Find(to) != nullptr) DeleteKey(call, to);
    return call.reply.Integer(0);
  }

  if (given->is_newer && LoggedBytes(to.key) + size > call.LogBytesLeft()) {
    return call.reply.Error(kTooMuchAtOnce);
  }
  MemoryNeed need{.stored = size, .logged = given->is_newer ? size : 0};
  if (given->operation == BitOperation::kOne) need.used += size;
  if (std::ranges::count(call.args.subspan(3), to.key) != 0) need.used += size;
  if (!CommandMemory(call).Check(need)) return;
  const std::string_view result = StoreBits(call, given->operation, to, size);
  given->is_newer ? call.LogEffect({"set", to.key, result}) : call.LogAsIs();
  call.Notify(KeyEvent::kString, "set", to.key);
  call.reply.Integer(static_cast<int64_t>(size));
}

}  // namespace server::commands
