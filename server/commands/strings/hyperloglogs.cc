#include "server/commands/strings/hyperloglogs.h"

#include <cmath>
#include <limits>
#include <string>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/count_as.h"
#include "server/commands/own_log.h"
#include "server/commands/strings/hll_value.h"

namespace server::commands {
namespace {

constexpr std::string_view kNotAnHll = "WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr std::string_view kCorrupt = "INVALIDOBJ Corrupted HLL object detected";

// Like FindString, but also requires a HyperLogLog header.
Call::FoundString FindHll(Call& call, const storage::HashedKey& key) {
  Call::FoundString found = call.FindString(key);
  if (found.item != nullptr && !IsHll(found.value)) {
    call.reply.Error(kNotAnHll);
    found.ok = false;
  }
  // APPEND can make a sparse value of any size. Commands copy it, or list its runs as text.
  if (found.ok && found.value.size() > base::kUnreservedBytes)
    found.ok = call.MayUse(16 * found.value.size());
  return found;
}

// The limit is a setting of this node. Followers apply none, because the leader logs the
// conversion.
HllValue ValueOf(const Call& call, const Call::FoundString& found) {
  const size_t limit =
      FromOwnLog(call) ? std::numeric_limits<size_t>::max() : call.thresholds().hll_sparse_bytes;
  return found.item != nullptr ? HllValue(found.value, limit) : HllValue(limit);
}

void Store(Call& call, const storage::HashedKey& key, const HllValue& value) {
  call.db().PutString(key, value.bytes(), /*keep_expiry=*/true);
  call.db().WriteString(key, 0, {});  // So that OBJECT ENCODING says "raw", however short it is.
  if (value.outgrew_limit()) {
    call.LogEffect({"set", key.key, value.bytes(), "keepttl"});
  } else {
    call.LogAsIs();
  }
}

// Writes just the registers that change: copying 12 kB for each call would cost more than all else.
bool AddToDense(Call& call, const storage::HashedKey& key, std::string_view value) {
  size_t changes = 0;
  for (const std::string_view element : call.args.subspan(2)) {
    const HllMark mark = HllMarkOf(element);
    if (DenseRegister(value, mark.index) >= mark.count) continue;
    const std::string bytes = DenseBytesWith(value, mark);
    value = call.db().WriteString(key, DenseOffset(mark.index), bytes)->string();
    ++changes;
  }
  if (changes == 0) return false;
  if (CachedCardinality(value)) {
    const char top = static_cast<char>(value[kHllHeaderBytes - 1] | 0x80);
    call.db().WriteString(key, kHllHeaderBytes - 1, {&top, 1});
  }
  call.LogAsIs();
  CountAs(call, changes);
  return true;
}

// Returns nullopt and changes nothing if the value is malformed.
std::optional<bool> AddToSparse(Call& call, const storage::HashedKey& key,
                                const Call::FoundString& found) {
  HllValue value = ValueOf(call, found);
  size_t changes = found.item == nullptr ? 1 : 0;
  for (const std::string_view element : call.args.subspan(2)) {
    const std::optional<bool> raised = value.Raise(HllMarkOf(element));
    if (!raised) return std::nullopt;
    if (*raised) ++changes;
  }
  if (changes == 0) return false;
  value.ForgetCardinality();
  Store(call, key, value);
  CountAs(call, changes);
  return true;
}

// Computes the union of all keys. Returns false after an error reply.
bool MergeKeys(Call& call, HllRegisters& registers, bool& any_dense) {
  for (const std::string_view name : call.args.subspan(1)) {
    const Call::FoundString found = FindHll(call, call.Hash(name));
    if (!found.ok) return false;
    if (found.item == nullptr) continue;
    any_dense = any_dense || IsDenseHll(found.value);
    if (!MergeHll(found.value, registers)) {
      call.reply.Error(kCorrupt);
      return false;
    }
  }
  return true;
}

void DebugDecode(Call& call, std::string_view value) {
  if (IsDenseHll(value)) return call.reply.Error("ERR HLL encoding is not sparse");
  std::string text;
  ForEachSparseRun(value, [&text](uint8_t count, size_t length) {
    if (!text.empty()) text += ' ';
    if (count > 0) {
      text += "v:" + std::to_string(count) + "," + std::to_string(length);
    } else {
      text += (length > 64 ? "Z:" : "z:") + std::to_string(length);
    }
  });
  call.reply.Bulk(text);
}

}  // namespace

void PfAdd(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = FindHll(call, key);
  if (!found.ok) return;
  const bool dense = found.item != nullptr && IsDenseHll(found.value);
  const std::optional<bool> changed =
      dense ? AddToDense(call, key, found.value) : AddToSparse(call, key, found);
  if (!changed) return call.reply.Error(kCorrupt);
  if (*changed) call.Notify(KeyEvent::kString, "pfadd", key.key);
  call.reply.Integer(*changed ? 1 : 0);
}

void PfCount(Call& call) {
  HllRegisters registers{};
  if (call.args.size() > 2) {
    bool any_dense = false;
    if (!MergeKeys(call, registers, any_dense)) return;
    return call.reply.Integer(static_cast<int64_t>(EstimateCardinality(registers)));
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = FindHll(call, key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);
  if (const std::optional<uint64_t> cached = CachedCardinality(found.value)) {
    return call.reply.Integer(static_cast<int64_t>(*cached));
  }
  if (!MergeHll(found.value, registers)) return call.reply.Error(kCorrupt);
  const uint64_t cardinality = EstimateCardinality(registers);
  if (call.may_tidy()) {
    const std::string bytes = EncodeCardinality(cardinality);
    call.db().WriteString(key, kHllCardinalityAt, bytes);
    call.LogEffect({"setrange", key.key, Decimal(kHllCardinalityAt).view(), bytes});
  }
  call.reply.Integer(static_cast<int64_t>(cardinality));
}

void PfMerge(Call& call) {
  HllRegisters registers{};
  bool any_dense = false;
  call.set_reads(true);
  if (!MergeKeys(call, registers, any_dense)) return;
  call.set_reads(false);
  const storage::HashedKey key = call.Hash(call.args[1]);
  HllValue value = ValueOf(call, call.FindString(key));
  if (any_dense) {
    value.SetDense(registers);  // The union includes the destination's own registers.
  } else {
    for (size_t i = 0; i < kHllRegisters; ++i) {
      if (registers[i] > 0) value.Raise({i, registers[i]});
    }
  }
  value.ForgetCardinality();
  Store(call, key, value);
  call.Notify(KeyEvent::kString, "pfadd", key.key);
  call.reply.Ok();
}

void PfDebug(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[2]);
  const Call::FoundString found = FindHll(call, key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error("ERR The specified key does not exist");
  const std::string_view subcommand = call.args[1];
  const bool get_registers = EqualsIgnoreCase(subcommand, "getreg");
  if (EqualsIgnoreCase(subcommand, "decode")) return DebugDecode(call, found.value);
  if (EqualsIgnoreCase(subcommand, "encoding")) {
    return call.reply.Simple(IsDenseHll(found.value) ? "dense" : "sparse");
  }
  if (!get_registers && !EqualsIgnoreCase(subcommand, "todense")) {
    return call.reply.Error("ERR Unknown PFDEBUG subcommand '" + Excerpt(subcommand) + "'");
  }

  const bool converts = !IsDenseHll(found.value);
  HllValue value = ValueOf(call, found);
  if (!value.MakeDense()) return call.reply.Error(kCorrupt);
  if (converts) Store(call, key, value);
  if (!get_registers) return call.reply.Integer(converts ? 1 : 0);
  call.reply.Array(kHllRegisters);
  for (size_t i = 0; i < kHllRegisters; ++i) {
    call.reply.Integer(DenseRegister(value.bytes(), i));
  }
}

// Checks on known cardinalities that sparse and dense values agree and the estimate is accurate.
void PfSelfTest(SessionCall& call) {
  constexpr int kElements = 100'000;
  constexpr double kErrorMax = 0.0081 * 5;  // Five times the standard error.
  HllValue sparse(std::numeric_limits<size_t>::max());
  HllValue dense(0);
  for (int i = 1; i <= kElements; ++i) {
    const HllMark mark = HllMarkOf(Decimal(i).view());
    // A large sparse value is slow, and differs from a dense one only in how it is read.
    if (i <= 1000) sparse.Raise(mark);
    dense.Raise(mark);
    if (i != 1000 && i != kElements) continue;
    HllRegisters registers{};
    HllRegisters same{};
    if (!MergeHll(dense.bytes(), registers) || !MergeHll(sparse.bytes(), same)) {
      return call.reply.Error("TESTFAILED Registers cannot be read back");
    }
    if (i == 1000 && registers != same) {
      return call.reply.Error("TESTFAILED Sparse and dense registers differ");
    }
    const auto estimate = static_cast<double>(EstimateCardinality(registers));
    if (std::abs(estimate - i) > i * kErrorMax) {
      return call.reply.Error("TESTFAILED Too big error. card:" + std::to_string(i));
    }
  }
  call.reply.Ok();
}

}  // namespace server::commands
