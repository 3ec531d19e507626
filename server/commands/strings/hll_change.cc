// Changes to a HyperLogLog. Runs are split and joined exactly where Redis does so: what a client
// reads with GET must be the same after the same commands.

#include "server/commands/strings/hll_value.h"
#include "server/commands/strings/kernels.h"

namespace server::commands {
namespace {

constexpr size_t kShortZerosMax = 64;  // In one byte.
constexpr size_t kRunMax = 4;          // The longest run of non-zero registers.
constexpr uint8_t kSparseCountMax = 32;

bool IsCount(char byte) { return (byte & 0x80) != 0; }
bool IsLongZeros(char byte) { return (byte & 0xc0) == 0x40; }
uint8_t CountOf(char byte) { return static_cast<uint8_t>(((byte >> 2) & 31) + 1); }
size_t LengthOf(char byte) { return (static_cast<uint8_t>(byte) & 3u) + 1; }

void AppendRun(std::string& out, uint8_t count, size_t length) {
  if (length == 0) return;
  if (count > 0) {
    out.push_back(static_cast<char>(0x80u | (count - 1u) << 2 | (length - 1)));
  } else if (length <= kShortZerosMax) {
    out.push_back(static_cast<char>(length - 1));
  } else {
    out.push_back(static_cast<char>(0x40u | (length - 1) >> 8));
    out.push_back(static_cast<char>(length - 1));
  }
}

// The run that covers a register.
struct Run {
  size_t before = 0;  // The offset of the previous run, or of this one if it is the first.
  size_t at = 0;
  size_t bytes = 0;
  size_t first = 0;  // The index of its first register.
  size_t length = 0;
  uint8_t count = 0;
};

std::optional<Run> FindRun(std::string_view value, size_t index) {
  Run run{.before = kHllHeaderBytes, .at = kHllHeaderBytes};
  while (run.at < value.size()) {
    const char head = value[run.at];
    run.bytes = 1;
    run.count = 0;
    if (IsCount(head)) {
      run.length = LengthOf(head);
      run.count = CountOf(head);
    } else if (IsLongZeros(head)) {
      if (run.at + 1 == value.size()) return std::nullopt;
      run.bytes = 2;
      run.length =
          ((static_cast<uint8_t>(head) & 63u) << 8 | static_cast<uint8_t>(value[run.at + 1])) + 1;
    } else {
      run.length = static_cast<uint8_t>(head) + size_t{1};
    }
    if (index < run.first + run.length) return run;
    run.first += run.length;
    run.before = run.at;
    run.at += run.bytes;
  }
  return std::nullopt;
}

}  // namespace

HllValue::HllValue(size_t sparse_bytes_max) : sparse_bytes_max_(sparse_bytes_max) {
  bytes_.assign("HYLL\1", 5).resize(kHllHeaderBytes);
  AppendRun(bytes_, 0, kHllRegisters);
}

HllValue::HllValue(std::string_view value, size_t sparse_bytes_max)
    : bytes_(value), sparse_bytes_max_(sparse_bytes_max) {}

std::optional<bool> HllValue::Raise(const HllMark& mark) {
  return IsDenseHll(bytes_) ? RaiseDense(mark) : RaiseSparse(mark);
}

std::optional<bool> HllValue::RaiseDense(const HllMark& mark) {
  if (DenseRegister(bytes_, mark.index) >= mark.count) return false;
  const std::string changed = DenseBytesWith(bytes_, mark);
  bytes_.replace(DenseOffset(mark.index), changed.size(), changed);
  return true;
}

std::optional<bool> HllValue::RaiseSparse(const HllMark& mark) {
  if (mark.count > kSparseCountMax) {
    if (!MakeDense()) return std::nullopt;
    return RaiseDense(mark);
  }
  const std::optional<Run> run = FindRun(bytes_, mark.index);
  if (!run) return std::nullopt;
  if (run->count >= mark.count) return false;

  std::string split;
  AppendRun(split, run->count, mark.index - run->first);
  AppendRun(split, mark.count, 1);
  AppendRun(split, run->count, run->first + run->length - 1 - mark.index);
  if (split.size() > run->bytes && bytes_.size() + split.size() - run->bytes > sparse_bytes_max_) {
    if (!MakeDense()) return std::nullopt;
    outgrew_limit_ = true;
    return RaiseDense(mark);
  }
  bytes_.replace(run->at, run->bytes, split);
  JoinRuns(run->before);
  ForgetCardinality();
  return true;
}

void HllValue::JoinRuns(size_t from) {
  size_t at = from;
  for (int step = 0; step < 5 && at < bytes_.size(); ++step) {
    if (!IsCount(bytes_[at])) {
      at += IsLongZeros(bytes_[at]) ? 2 : 1;
      continue;
    }
    const char next = at + 1 < bytes_.size() ? bytes_[at + 1] : '\0';
    const size_t length = LengthOf(bytes_[at]) + LengthOf(next);
    if (!IsCount(next) || CountOf(next) != CountOf(bytes_[at]) || length > kRunMax) {
      ++at;
      continue;
    }
    std::string joined;
    AppendRun(joined, CountOf(next), length);
    bytes_.replace(at, 2, joined);
  }
}

bool HllValue::MakeDense() {
  if (IsDenseHll(bytes_)) return true;
  HllRegisters registers{};
  if (!MergeHll(bytes_, registers)) return false;
  SetDense(registers);
  return true;
}

void HllValue::SetDense(const HllRegisters& registers) {
  bytes_.resize(kHllDenseBytes);
  bytes_[kHllEncodingAt] = 0;
  FastestKernels().pack_dense(registers, bytes_.data() + kHllHeaderBytes);
}

void HllValue::ForgetCardinality() {
  char& top = bytes_[kHllHeaderBytes - 1];
  top = static_cast<char>(top | 0x80);
}

}  // namespace server::commands
