// The memory of one query on the client's node.
//
// A query never waits while it holds memory, or queries would wait for each other. After a refusal
// it frees everything, waits for twice as much, and starts again.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "base/memory_budget.h"
#include "server/families/search/queries/schema.h"

namespace server::queries {

inline std::unexpected<std::string> NoMemory() {
  return std::unexpected<std::string>(
      "OOM The server lacks the memory for this query: ask for fewer results or fields, or raise "
      "maxmemory-work");
}

// A step's error, after which the query starts again. It is a resp::PostponedReply.
inline constexpr const char* kNoMemoryForStep =
    "OOM The server lacks the memory for this command at the moment. Bytes needed: 65536";

class QueryMemory {
 public:
  enum Part { kRequests, kHits, kPage, kRows, kReply, kParts };

  explicit QueryMemory(base::BudgetRef budget) : reservation_(budget, base::MemoryUse::kWork) {}

  // Sets the size of a part. After a refusal, it fails until Restart succeeds.
  Result<void> Hold(Part part, size_t bytes);
  bool refused() const { return wanted_bytes_ != 0; }
  void Release();  // Call it once all parts are freed.
  // Releases, and after a refusal reserves for the next attempt. Repeat it after kLater.
  base::Grant Restart();
  // Ends the query, and reserves exactly `bytes` for a result that outlives it.
  std::optional<base::Reservation> Keep(size_t bytes);

 private:
  base::Grant GrowTo(size_t bytes, bool waits);

  base::Reservation reservation_;
  std::array<size_t, kParts> parts_ = {};
  size_t held_bytes_ = 0;
  size_t settled_bytes_ = 0;
  size_t wanted_bytes_ = 0;  // What it held with the refused part.
};

}  // namespace server::queries
