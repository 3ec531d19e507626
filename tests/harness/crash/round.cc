#include "tests/harness/crash/round.h"

#include <algorithm>
#include <random>
#include <tuple>
#include <utility>

#include "discovery/partition_map.h"
#include "discovery/slots.h"
#include "tests/harness/crash/pipelined_reader.h"

namespace crash {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr size_t kObjectsOfAKind = 6;
constexpr uint64_t kWatcher = 500'000'000;  // A client id in the history.
constexpr size_t kFailuresKept = 20;
constexpr uint64_t kOperationsOfAnObject = 150;  // Keeps lists short and histories easy to check.

int64_t Nanoseconds(steady_clock::time_point time) { return time.time_since_epoch().count(); }

// Whether the error is normal while a cluster recovers. Other errors are reported.
bool IsOrdinaryRefusal(std::string_view error) {
  constexpr std::string_view kOfExec = "EXECABORT Transaction discarded because of: ";
  if (error.starts_with(kOfExec)) error.remove_prefix(kOfExec.size());
  for (const std::string_view prefix : {"MOVED", "ASK", "CLUSTERDOWN", "TRYAGAIN", "LOADING",
                                        "MASTERDOWN", "READONLY", "MISCONF", "cannot connect"}) {
    if (error.starts_with(prefix)) return true;
  }
  return false;
}

linearizability::Outcome OutcomeOf(Fate fate) {
  if (fate == Fate::kAcknowledged) return linearizability::Outcome::kDone;
  return fate == Fate::kUnknown ? linearizability::Outcome::kUnknown
                                : linearizability::Outcome::kNotExecuted;
}

std::string TagIn(uint32_t partition, const discovery::PartitionMap& map) {
  for (uint32_t n = 0;; ++n) {
    std::string tag = "{" + std::to_string(n) + "}";
    if (map.PartitionOf(discovery::SlotOf(tag)) == partition) return tag;
  }
}

}  // namespace

void Tally::Count(const Result& result) {
  if (result.fate == Fate::kAcknowledged) {
    ++acknowledged;
    latencies_us.push_back(
        static_cast<uint32_t>((Nanoseconds(result.returned) - Nanoseconds(result.invoked)) / 1000));
  }
  if (result.fate == Fate::kUnknown) ++unknown;
  if (result.fate == Fate::kRefused) {
    ++refused;
    if (refusal.empty() && !IsOrdinaryRefusal(result.error)) refusal = result.error;
  }
  if (!result.attempts.empty() && failures.size() < kFailuresKept) {
    failures.push_back(result.attempts);
  }
}

void Tally::Add(const Tally& other) {
  acknowledged += other.acknowledged;
  latencies_us.insert(latencies_us.end(), other.latencies_us.begin(), other.latencies_us.end());
  unknown += other.unknown;
  refused += other.refused;
  stale_reads += other.stale_reads;
  if (refusal.empty()) refusal = other.refusal;
  for (const std::vector<Attempt>& failure : other.failures) {
    if (failures.size() < kFailuresKept) failures.push_back(failure);
  }
}

Round::Round(uint32_t number, const LoadOptions& options)
    : number_(number),
      options_(options),
      registers_(options.partitions),
      service_(options.partitions, steady_clock::now()),
      transactions_({.nodes = options.nodes,
                     .partitions = options.partitions,
                     .clients = options.transactors,
                     .checks_order = options.checks_order,
                     .pace_ms = options.pace_ms,
                     .seed = options.seed * 1000 + number,
                     .prefix = Name("across", 0) + ":"}) {
  const discovery::PartitionMap map(options.partitions);
  for (uint32_t p = 0; p < options.partitions; ++p) tags_.push_back(TagIn(p, map));
  for (const Kind kind : kKinds) {
    for (size_t i = 0; i < kObjectsOfAKind; ++i) {
      shared_[kind].push_back(std::make_unique<Shared>());
    }
  }
}

std::string Round::Name(const std::string& kind, uint64_t i) const {
  return kind + ":" + std::to_string(options_.seed) + ":" + std::to_string(number_) + ":" +
         std::to_string(i);
}

std::string Round::RegisterName(uint32_t partition, size_t n) const {
  return tags_[partition] + Name("once", n);
}

ClusterClient Round::MakeClient(uint64_t number, int timeout_ms) const {
  return ClusterClient({.nodes = options_.nodes,
                        .timeout_ms = timeout_ms,
                        .stopping = &stopping_,
                        .attempts = options_.attempts},
                       options_.seed + number);
}

void Round::Start() {
  transactions_.Start();
  for (uint32_t p = 0; p < options_.partitions; ++p) {
    threads_.emplace_back([this, p] { Probe(p); });
  }
  for (uint32_t w = 0; w < options_.patient + options_.impatient; ++w) {
    threads_.emplace_back([this, w] { Work(w); });
  }
  for (uint32_t w = 0; w < options_.watchers; ++w) {
    threads_.emplace_back([this, w] { Watch(w); });
  }
}

void Round::Stop() {
  if (stopping_) return;
  service_.End(steady_clock::now());
  stopping_ = true;
  transactions_.Stop();
  for (std::thread& thread : threads_) thread.join();
}

void Round::Pause(const Result& result, std::mt19937_64& random) const {
  uint64_t ms = options_.pace_ms == 0 ? 0 : random() % (2 * options_.pace_ms + 1);
  if (result.fate != Fate::kAcknowledged) ms = std::max<uint64_t>(ms, 5);
  if (ms > 0) std::this_thread::sleep_for(milliseconds(ms));
}

void Round::Probe(uint32_t partition) {
  ClusterClient client = MakeClient(partition, options_.probe_ms);
  std::mt19937_64 random(options_.seed * 31 + number_ * 1000 + partition);
  const uint16_t slot = discovery::SlotOf(tags_[partition]);
  Tally tally;
  for (size_t n = 0; !stopping_; ++n) {
    const std::string key = RegisterName(partition, n);
    const std::string value = "v" + std::to_string(n);
    const Result result = client.Run(slot, {{"SET", key, value}});
    tally.Count(result);
    if (result.fate == Fate::kAcknowledged) {
      service_.OnAcknowledged(partition, result.returned);
      if (random() % 8 == 0) {
        const Result read = client.Run(slot, {{"GET", key}});
        const bool is_fresh = read.fate != Fate::kAcknowledged ||
                              (read.reply->str != nullptr && value == read.reply->str);
        tally.stale_reads += is_fresh ? 0 : 1;
      }
    }
    registers_[partition].push_back({value, result.fate});
    Pause(result, random);
  }
  const std::lock_guard lock(mutex_);
  tally_.Add(tally);
}

Round::Recorded Round::Record(Kind kind, const std::string& object, const Step& step,
                              const Result& result, uint64_t client) const {
  Recorded recorded{.kind = kind, .operation = {}, .journal_id = {}};
  recorded.operation = {.client = client,
                        .invoked = Nanoseconds(result.invoked),
                        .returned = Nanoseconds(result.returned),
                        .object = object,
                        .command = step.operation,
                        .outcome = OutcomeOf(result.fate),
                        .reply = {}};
  if (result.fate == Fate::kAcknowledged) {
    recorded.operation.reply = Canonical(step, *result.reply);
  }
  if (kind == Kind::kBank && step.is_write) recorded.journal_id = JournalId(step);
  return recorded;
}

std::pair<Kind, std::string> Round::PickObject(std::mt19937_64& random) {
  const Kind kind = kKinds[random() % std::size(kKinds)];
  const size_t i = random() % kObjectsOfAKind;
  const uint64_t generation = shared_[kind][i]->operations++ / kOperationsOfAnObject;
  return {kind, "{" + Name(NameOf(kind), i) + ":" + std::to_string(generation) + "}"};
}

// Keeps reading through one node, regardless of earlier replies and leader changes. This catches a
// deposed leader that still answers.
void Round::Watch(uint32_t watcher) {
  constexpr milliseconds kPace(10);
  const discovery::PartitionMap map(options_.partitions);
  std::mt19937_64 random(options_.seed * 41 + number_ * 1000 + watcher);
  PipelinedReader reader(options_.nodes[watcher % options_.nodes.size()]);
  Tally tally;
  std::vector<Recorded> recorded;
  std::vector<bool> refused(options_.partitions);  // Whether the node refused the last read.
  uint64_t name = kWatcher + watcher * 1'000'000;

  for (auto next = steady_clock::now(); !stopping_; next += kPace) {
    auto [kind, object] = PickObject(random);
    uint32_t partition = map.PartitionOf(discovery::SlotOf(object));
    for (int i = 0; i < 20 && refused[partition]; ++i) {
      std::tie(kind, object) = PickObject(random);
      partition = map.PartitionOf(discovery::SlotOf(object));
    }
    reader.Send(kind, object);
    for (PipelinedReader::Answer& answer : reader.Receive(next + kPace)) {
      tally.Count(answer.result);
      refused[map.PartitionOf(discovery::SlotOf(answer.object))] =
          answer.result.fate == Fate::kRefused;
      if (answer.result.fate != Fate::kAcknowledged) continue;
      recorded.push_back(Record(answer.kind, answer.object, answer.step, answer.result, name++));
    }
  }
  const std::lock_guard lock(mutex_);
  tally_.Add(tally);
  std::ranges::move(recorded, std::back_inserter(recorded_));
}

void Round::Work(uint32_t worker) {
  const bool is_patient = worker < options_.patient;
  std::mt19937_64 random(options_.seed * 37 + number_ * 1000 + worker);
  const discovery::PartitionMap map(options_.partitions);
  const int impatient_ms = 20 + static_cast<int>(random() % 100) * options_.probe_ms / 500;
  ClusterClient client = MakeClient(1000 + worker, is_patient ? options_.patient_ms : impatient_ms);
  Tally tally;
  std::vector<Recorded> recorded;
  // A command of unknown outcome may still take effect, so the worker continues under a new id.
  uint64_t name = worker * 1'000'000;

  for (uint64_t n = 0; !stopping_; ++n) {
    const auto [kind, object] = PickObject(random);
    const uint16_t slot = discovery::SlotOf(object);
    const std::string unique = std::to_string(worker) + "." + std::to_string(n);
    const Step step = RandomStep(kind, object, unique, random);
    const Result result = client.Run(slot, step.wire);
    tally.Count(result);
    if (result.fate == Fate::kAcknowledged && step.is_write) {
      service_.OnAcknowledged(map.PartitionOf(slot), result.returned);
    }
    recorded.push_back(Record(kind, object, step, result, name));
    name += result.fate == Fate::kUnknown ? 1 : 0;
    Pause(result, random);
  }
  const std::lock_guard lock(mutex_);
  tally_.Add(tally);
  std::ranges::move(recorded, std::back_inserter(recorded_));
}

linearizability::History Round::History() const {
  linearizability::History history;
  for (const Recorded& recorded : recorded_) history.push_back(recorded.operation);
  return history;
}

}  // namespace crash
