// Counters of one shard. Written by its thread, read by any: INFO adds them up.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace server {

class Counter {
 public:
  void Add(uint64_t amount = 1) {  // The owner's thread only: no locked instruction is needed.
    value_.store(value_.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
  }
  void Set(uint64_t value) { value_.store(value, std::memory_order_relaxed); }
  // Since the last Reset, for INFO.
  uint64_t get() const {
    const uint64_t before = before_.load(std::memory_order_relaxed);
    const uint64_t value = value_.load(std::memory_order_relaxed);
    return value - std::min(before, value);
  }
  // Since the process started: what /metrics calls a counter never decreases.
  uint64_t total() const { return value_.load(std::memory_order_relaxed); }
  void Reset() { before_.store(total(), std::memory_order_relaxed); }  // The owner's thread.

 private:
  std::atomic<uint64_t> value_ = 0;
  std::atomic<uint64_t> before_ = 0;  // `value_` at the last Reset.
};

struct ShardStats {
  Counter connections;  // Open now.
  Counter connections_received;
  Counter connections_rejected;
  Counter commands;
  Counter input_bytes;
  Counter output_bytes;
  Counter reads;  // From clients' sockets, and writes to them.
  Counter writes;
  Counter peer_input_bytes;  // From other nodes, and to them.
  Counter peer_output_bytes;
  Counter errors;
  Counter expired_keys;
  Counter evicted_keys;
  Counter evicted_clients;
  Counter keyspace_hits;
  Counter keyspace_misses;
  Counter expiry_ns;         // Spent on looking for keys whose time is over.
  Counter expiry_cut_short;  // Rounds of that whose time ran out.
  Counter moved;             // Replies that sent a client elsewhere.
  Counter log_writes;
  Counter elections_won;  // Leaderships that began here, handed over ones too.
  Counter checkpoints;
  Counter checkpoint_failures;
  Counter verify_passes;  // As leader. These four are not reset: damage is not forgotten.
  Counter verify_ranges;
  Counter verify_mismatches;
  Counter verify_silent;         // Replicas that did not answer.
  Counter keyspace_bytes;        // Memory of this shard's keys.
  Counter client_bytes;          // Of its clients; 0 without maxmemory-clients, as is the next.
  Counter largest_client_bytes;  // Of those that may be evicted.
  Counter keys_changed;          // Since the last checkpoint.
  Counter move_bytes;            // Of snapshots sent to move replicas.
  // What Fitness asks for, as it is now.
  Counter entries_to_apply;
  Counter log_is_full;
  Counter log_write_ms;
  Counter over_memory;  // Keys take more than they may.
  Counter iteration_ms;

  // CONFIG RESETSTAT: what counts events; not what is open or stored now.
  void Reset() {
    for (Counter* counter : {&connections_received,
                             &connections_rejected,
                             &commands,
                             &input_bytes,
                             &output_bytes,
                             &reads,
                             &writes,
                             &peer_input_bytes,
                             &peer_output_bytes,
                             &errors,
                             &expired_keys,
                             &evicted_keys,
                             &evicted_clients,
                             &keyspace_hits,
                             &keyspace_misses,
                             &expiry_ns,
                             &expiry_cut_short,
                             &moved,
                             &log_writes,
                             &checkpoints,
                             &checkpoint_failures}) {
      counter->Reset();
    }
  }
};

}  // namespace server
