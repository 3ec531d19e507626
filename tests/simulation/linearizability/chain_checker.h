// Checks that a connection's commands take effect in order for every observer, and that a read of
// several keys sees one instant.
//
// A chain is a group of keys with a single writer, which numbers its writes. Every read must show
// the state after some number of these writes. That number must not be below one that an earlier
// operation has shown: an earlier one in the same pipeline, or any that had already returned.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace linearizability {

// A register holds the number of its last write. Any other key counts its writes.
constexpr bool IsRegister(size_t key) { return key % 4 < 2; }

// One command, transaction or script on a chain.
struct ChainOperation {
  enum class End {
    kDone,
    kRefused,
    kUnknown,  // It may take effect at any time, also after later writes.
    // The client kept listening, and got no reply. So the server has not given up on it, and later
    // writes may take effect only after it.
    kCutOff,
    kOwed,  // The client has left a healthy cluster. It must take effect in order, by `returned`.
  };
  struct Seen {
    size_t key;
    uint64_t value;  // 0: the key does not exist.
  };

  size_t chain = 0;
  uint64_t pipeline = 0;
  int64_t invoked = 0;
  int64_t returned = 0;
  End end = End::kCutOff;
  uint64_t number = 0;  // 0: it only reads.
  std::vector<size_t> written = {};
  std::vector<Seen> seen = {};  // After its own writes.
  std::string unexpected = {};  // A reply that no correct server gives.
  std::string text = {};        // For reports.
};

// In the order of sending. The operations of a pipeline are adjacent.
using ChainHistory = std::vector<ChainOperation>;

// Returns one report for each operation that has seen something wrong.
std::vector<std::string> CheckChains(const ChainHistory& history);

}  // namespace linearizability
