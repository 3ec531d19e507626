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
  // Since the process started. Counters in /metrics never decrease.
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
  Counter reads;  // System calls on client sockets, like the next.
  Counter writes;
  Counter peer_input_bytes;
  Counter peer_output_bytes;
  Counter errors;
  Counter expired_keys;
  Counter expired_fields;
  Counter evicted_keys;
  Counter evicted_clients;
  Counter closed_for_input;  // Clients beyond client-query-buffer-limit.
  Counter closed_for_output;
  Counter iterations;
  Counter cpu_micros;  // Of this thread.
  Counter keyspace_hits;
  Counter keyspace_misses;
  Counter forwarded_hits;    // The share of keyspace_hits that other nodes have reported.
  Counter expiry_cut_short;  // Expiry cycles that ran out of time.
  Counter moved;             // Replies that sent a client elsewhere.
  Counter lent_reads;        // Those that an I/O thread has made, also for the next.
  Counter lent_writes;
  Counter loop_busy_ms;  // See EventLoop::busy_ms, also for the next.
  Counter io_threads_busy_ms;
  Counter io_threads;      // In use now.
  Counter sent_to_master;  // Commands, in one Redis with one partition.
  Counter log_writes;
  Counter elections_won;  // Includes leaderships that were handed over.
  Counter checkpoints;
  Counter checkpoint_failures;
  Counter verify_passes;  // These four are never reset, so damage stays visible.
  Counter verify_ranges;
  Counter verify_mismatches;
  Counter verify_silent;         // Replicas that did not answer.
  Counter keyspace_bytes;        // Memory of this shard's keys.
  Counter client_bytes;          // 0 without maxmemory-clients, like the next.
  Counter largest_client_bytes;  // Among the clients that may be evicted.
  Counter traffic_bytes;         // See ClientSession::traffic_bytes. 0 without any limit of memory.
  Counter pinned_bytes;          // See pinned_values.h.
  Counter message_bytes;         // See MessageBacklog, as for the next.
  Counter awaited_message_bytes;
  Counter keys_changed;  // Since the last save.
  Counter move_bytes;    // Snapshot bytes sent to move replicas.
  // Gauges for Fitness.
  Counter entries_to_apply;
  Counter disk_is_full;
  Counter log_write_ms;
  Counter over_memory;  // A partition exceeds its share of maxmemory.
  Counter iteration_ms;

  // CONFIG RESETSTAT resets the event counters, but no gauge.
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
                             &expired_fields,
                             &evicted_keys,
                             &evicted_clients,
                             &closed_for_input,
                             &closed_for_output,
                             &iterations,
                             &cpu_micros,
                             &keyspace_hits,
                             &keyspace_misses,
                             &forwarded_hits,
                             &expiry_cut_short,
                             &moved,
                             &lent_reads,
                             &lent_writes,
                             &loop_busy_ms,
                             &io_threads_busy_ms,
                             &sent_to_master,
                             &log_writes,
                             &checkpoints,
                             &checkpoint_failures}) {
      counter->Reset();
    }
  }
};

}  // namespace server
