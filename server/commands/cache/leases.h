// Leases on string keys, for the RESP commands and for HTTP. These functions reply only errors.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/call/call.h"
#include "storage/keyspace/note.h"

namespace server::commands {

inline constexpr int64_t kLeaseMsMax = 3'600'000;

struct LeaseOptions {
  int64_t lease_ms = 10'000;
  int64_t wait_ms = 0;
  int64_t early_ms = 0;  // A fresh value with less time to live than this comes with a lease.
  bool takes_stale = true;
};

struct LeasedValue {
  enum class State { kFresh, kStale, kMiss };

  State state = State::kMiss;
  const storage::Item* item = nullptr;  // Null with kMiss.
  std::string token = {};               // Hexadecimal. Empty unless the caller has got the lease.

  std::string_view state_name() const {
    if (state == State::kMiss) return "miss";
    return state == State::kFresh ? "fresh" : "stale";
  }
};

// Returns nullopt after an error reply, or if the call has blocked. Its row needs kMayGrow,
// kBlocking and Verb::kLeaseKey.
std::optional<LeasedValue> AcquireLease(Call& call, const storage::HashedKey& key,
                                        const LeaseOptions& options);

// Lets the lease last for `lease_ms` from now; 0 releases it. Returns false if the token is not
// valid.
bool RenewLease(Call& call, const storage::HashedKey& key, std::string_view token,
                int64_t lease_ms);

struct StoreOptions {
  std::optional<std::string_view> token = {};
  int64_t deadline_ms = storage::kNoExpiry;
  int64_t stale_ms = 0;
  storage::Tags tags = {};  // See AddTags.
};

// Returns false if the lease was overtaken.
bool StoreValue(Call& call, const storage::HashedKey& key, std::string_view value,
                const StoreOptions& options);

}  // namespace server::commands
