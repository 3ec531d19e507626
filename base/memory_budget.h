// Work whose size a client chooses reserves its memory before it allocates
// (docs/internals/process-memory.md). A process has one budget, which any thread may use.
//
// The budget measures the process instead of adding up allocations, so the next request corrects a
// low estimate or a forgotten buffer. To that it adds the reserved bytes that are not written yet,
// because only written pages are resident.
//
// A request costs a lock and sometimes a system call, so work below kUnreservedBytes does not
// reserve.
#pragma once

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace base {

inline constexpr size_t kUnreservedBytes = 64 << 10;

enum class MemoryUse : uint8_t {
  kWork,     // Replies, scripts, queries and copies. It evicts nothing.
  kRequest,  // Work that begins: a large request and its copies. It queues behind waiting work.
  kData,     // Keys, values and indexes. A cache evicts as much.
  kUpkeep,   // Checkpoints, snapshots and imports. It gets the last bytes below the limit.
  kReplica,  // Loading and applying. It may pass the limit, as long as the process survives.
};

enum class Grant : uint8_t {
  kYes,
  kLater,  // Eviction or the end of other work may free enough.
  kNever,
};

// Describes a run that was refused memory, and has been undone.
struct MemoryLack {
  size_t needed_bytes = 0;  // It needs at least that much.
  size_t stored_bytes = 0;  // The part of that for MemoryUse::kData.
  size_t kept_bytes = 0;    // What it has had, and has not freed yet, such as loaded values.
  size_t rival_bytes = 0;   // What other work held at the refusal.
};

class BudgetRef;

// Use it through a BudgetRef and a Reservation.
class MemoryBudget {
 public:
  struct Request {
    MemoryUse use;
    size_t bytes;
    size_t held_bytes;  // What the same reservation has already.
    bool waits;         // The caller will ask again, so room may be made for it.
  };
  struct State {
    size_t limit_bytes = SIZE_MAX;  // Of the whole process; higher while a store is overfull.
    size_t pool_bytes = 0;          // What clients' work can have however full the process is.
    size_t request_bytes_max = SIZE_MAX;  // The largest request that the pool always has room for.
    size_t reserved_bytes = 0;
    bool is_awaited = false;  // Some work is waiting for memory.
  };

  virtual ~MemoryBudget() = default;
  virtual Grant Take(const Request& request) = 0;
  virtual void Settle(size_t bytes) = 0;                 // They are written, or never will be.
  virtual void Return(MemoryUse use, size_t bytes) = 0;  // They must be settled.
  virtual size_t SpareForReplicas() = 0;                 // The most that kReplica would get now.
  virtual State state() const { return {}; }
  // Whether allocated memory counts before it is written, as under `ulimit -v`.
  virtual bool counts_addresses() const { return true; }
  // The budget that this one asks in turn. Work that outlasts its command must use that.
  inline virtual BudgetRef lasting();
  // Returns the room to await before the work runs again, or 0 if waiting cannot help.
  virtual size_t PlanRetry(const MemoryLack& lack) {
    const bool may_fit = AwaitRoom(MemoryUse::kWork, lack.needed_bytes) == Grant::kLater;
    return may_fit ? lack.needed_bytes : 0;
  }

  // Like Reservation::GrowOrWait, for work that asks for its memory itself once there is room.
  Grant AwaitRoom(MemoryUse use, size_t bytes, size_t held_bytes = 0) {
    const Grant grant = Take({use, bytes, held_bytes, /*waits=*/true});
    if (grant != Grant::kYes) return grant;
    Settle(bytes);
    Return(use, bytes);
    return grant;
  }
};

// The budget that some work asks. It has no default and takes no pointer, so each caller has to
// name a budget or kUnlimitedMemory. The budget must outlive it.
class BudgetRef {
 public:
  constexpr BudgetRef(MemoryBudget& budget) : budget_(&budget) {}  // NOLINT(*-explicit-*)
  static constexpr BudgetRef Unlimited() { return BudgetRef(nullptr); }

  // If it is false, a caller may skip the work of estimating its need.
  bool may_refuse() const { return budget_ != nullptr; }

  // See MemoryBudget.
  Grant Take(const MemoryBudget::Request& request) const {
    return may_refuse() ? budget_->Take(request) : Grant::kYes;
  }
  void Settle(size_t bytes) const {
    if (may_refuse()) budget_->Settle(bytes);
  }
  void Return(MemoryUse use, size_t bytes) const {
    if (may_refuse()) budget_->Return(use, bytes);
  }
  size_t SpareForReplicas() const { return may_refuse() ? budget_->SpareForReplicas() : SIZE_MAX; }
  MemoryBudget::State state() const {
    return may_refuse() ? budget_->state() : MemoryBudget::State();
  }
  size_t limit_bytes() const { return state().limit_bytes; }
  bool counts_addresses() const { return may_refuse() && budget_->counts_addresses(); }
  BudgetRef lasting() const { return may_refuse() ? budget_->lasting() : *this; }
  size_t PlanRetry(const MemoryLack& lack) const {
    return may_refuse() ? budget_->PlanRetry(lack) : 0;
  }
  Grant AwaitRoom(MemoryUse use, size_t bytes, size_t held_bytes = 0) const {
    return may_refuse() ? budget_->AwaitRoom(use, bytes, held_bytes) : Grant::kYes;
  }

 private:
  explicit constexpr BudgetRef(std::nullptr_t) : budget_(nullptr) {}

  MemoryBudget* budget_;
};

// For work that has its memory already or must not be refused, and for programs without a limit.
inline constexpr BudgetRef kUnlimitedMemory = BudgetRef::Unlimited();

inline BudgetRef MemoryBudget::lasting() { return *this; }

// Reserved memory. Keep it as long as the memory, or until the memory has become part of the keys.
class Reservation {
 public:
  Reservation() = default;  // It cannot grow.
  Reservation(BudgetRef budget, MemoryUse use) : budget_(budget), use_(use), may_grow_(true) {}
  ~Reservation() { ShrinkTo(0); }
  Reservation(Reservation&& other) noexcept { *this = std::move(other); }
  Reservation& operator=(Reservation&& other) noexcept {
    ShrinkTo(0);
    budget_ = other.budget_;
    use_ = other.use_;
    may_grow_ = other.may_grow_;
    bytes_ = std::exchange(other.bytes_, 0);
    unwritten_bytes_ = std::exchange(other.unwritten_bytes_, 0);
    return *this;
  }

  // Reserves `more` bytes, or returns false and changes nothing.
  [[nodiscard]] bool Grow(size_t more) { return Ask(more, /*waits=*/false) == Grant::kYes; }
  // The same for a caller that can wait. After kLater, ask again at least every 100 ms, up to a
  // deadline.
  [[nodiscard]] Grant GrowOrWait(size_t more) { return Ask(more, /*waits=*/true); }
  // For memory that grows in small steps, each written before the next call. It asks once for each
  // kUnreservedBytes of growth, so most calls only compare two numbers.
  [[nodiscard]] bool Cover(size_t total_bytes) {
    if (total_bytes <= bytes_ + kUnreservedBytes) return true;
    Settle();
    return Grow(total_bytes - bytes_);
  }

  // Call it once reserved memory has been written. Until then that memory counts twice.
  void Settle(size_t written_bytes = SIZE_MAX) {
    written_bytes = std::min(written_bytes, unwritten_bytes_);
    if (written_bytes != 0) budget_.Settle(written_bytes);
    unwritten_bytes_ -= written_bytes;
  }
  void ShrinkTo(size_t total_bytes) {
    if (total_bytes >= bytes_) return;
    Settle(bytes_ - total_bytes);
    budget_.Return(use_, bytes_ - total_bytes);
    bytes_ = total_bytes;
  }

  size_t bytes() const { return bytes_; }

 private:
  Grant Ask(size_t more, bool waits) {
    assert(may_grow_);  // Otherwise no budget would be asked.
    const Grant grant = budget_.Take({use_, more, bytes_, waits});
    if (grant != Grant::kYes) return grant;
    bytes_ += more;
    unwritten_bytes_ += more;
    return grant;
  }

  BudgetRef budget_ = kUnlimitedMemory;
  size_t bytes_ = 0;
  size_t unwritten_bytes_ = 0;
  MemoryUse use_ = MemoryUse::kWork;
  bool may_grow_ = false;
};

// For memory that the caller allocates and writes at once, and then frees or stores as keys.
[[nodiscard]] inline bool MayAllocate(BudgetRef budget, MemoryUse use, size_t bytes) {
  return bytes <= kUnreservedBytes || Reservation(budget, use).Grow(bytes);
}

}  // namespace base
