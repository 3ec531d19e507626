// One round of load with a record of every answer, and the check of it afterwards.
//
// One probe per partition writes each key once and measures the pauses. Clients work on small
// shared objects, whose histories must be linearizable. Some have long timeouts and others short
// ones. Each watcher reads those objects through one node, whether or not it leads.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/harness/crash/checker.h"
#include "tests/harness/crash/cluster_client.h"
#include "tests/harness/crash/service.h"
#include "tests/harness/crash/transaction_load.h"
#include "tests/harness/crash/workload.h"
#include "tests/simulation/linearizability/history.h"

namespace crash {

struct LoadOptions {
  std::vector<std::string> nodes;  // "host:port"
  uint32_t partitions = 16;
  uint32_t patient = 6;  // The number of clients of each kind.
  uint32_t impatient = 6;
  uint32_t watchers = 0;     // Each reads through one node, leader or not.
  uint32_t transactors = 0;  // See TransactionLoad.
  bool checks_order = false;
  int patient_ms =
      8000;  // Reply timeout. Impatient clients wait up to a fifth of the probes' timeout.
  int probe_ms = 3000;
  uint32_t pace_ms = 0;  // The mean delay between a reply and the next command.
  int attempts = 1;      // Only commands that were certainly not executed are retried.
  uint64_t seed = 1;
};

struct Tally {
  uint64_t acknowledged = 0;  // Reads too.
  uint64_t unknown = 0;
  uint64_t refused = 0;
  uint64_t stale_reads = 0;  // A read that did not see the acknowledged write before it.
  std::string refusal;  // An example of an error that asks for neither a redirection nor a retry.
  // All attempts of the first few commands that were not acknowledged.
  std::vector<std::vector<Attempt>> failures;
  std::vector<uint32_t> latencies_us;  // The last attempt of each acknowledged command.

  void Count(const Result& result);
  void Add(const Tally& other);
};

class Round {
 public:
  Round(uint32_t number, const LoadOptions& options);
  ~Round() { Stop(); }

  // Starts the load, which runs until Stop. Call it only once.
  void Start();
  void Stop();
  // Reads everything back and checks it. It may be called again in later rounds. `unreadable`
  // counts keys that no node returned within the limit.
  Verdict Verify(std::chrono::milliseconds limit, uint64_t& unreadable);

  const Tally& tally() const { return tally_; }
  const Service& service() const { return service_; }
  const TransactionLoad& transactions() const { return transactions_; }
  // Returns the clients' operations and the reads of Verify.
  linearizability::History History() const;

 private:
  struct Register {
    std::string value;
    Fate fate = Fate::kRefused;
  };
  struct Recorded {
    Kind kind;
    linearizability::Operation operation;
    std::string journal_id;  // Set for a transfer.
  };
  struct Shared {  // An object that clients share; replaced by a fresh one after some operations.
    std::atomic<uint64_t> operations = 0;
  };
  struct Final {
    Kind kind;
    Step step;
    Result read;
    std::vector<std::string> journal;
  };

  std::string Name(const std::string& kind, uint64_t i) const;
  std::string RegisterName(uint32_t partition, size_t n) const;
  ClusterClient MakeClient(uint64_t number, int timeout_ms) const;
  void Probe(uint32_t partition);
  // An object that is in use now; counts as an operation on it.
  std::pair<Kind, std::string> PickObject(std::mt19937_64& random);
  void Watch(uint32_t watcher);
  void Work(uint32_t worker);
  Recorded Record(Kind kind, const std::string& object, const Step& step, const Result& result,
                  uint64_t client) const;
  void Pause(const Result& result, std::mt19937_64& random) const;

  Verdict VerifyRegisters(ClusterClient& client, uint32_t partition, size_t first,
                          std::chrono::milliseconds limit, uint64_t& unreadable) const;
  bool ReadObject(ClusterClient& client, const std::string& object, Final& final,
                  std::chrono::milliseconds limit) const;
  static Verdict CheckOnce(const std::string& object, const Final& final,
                           const std::vector<const Recorded*>& operations);
  Verdict VerifyObjects(std::chrono::milliseconds limit, uint64_t& unreadable);

  const uint32_t number_;
  const LoadOptions options_;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;
  std::vector<std::string> tags_;                 // By partition: a hash tag in it.
  std::vector<std::vector<Register>> registers_;  // By partition; each touched by its probe only.
  std::map<Kind, std::vector<std::unique_ptr<Shared>>> shared_;
  Service service_;
  TransactionLoad transactions_;
  std::mutex mutex_;  // Guards the members below.
  Tally tally_;
  std::vector<Recorded> recorded_;
};

}  // namespace crash
