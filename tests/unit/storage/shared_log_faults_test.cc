// Checks random workloads under every disk fault against a model. A partition that is not reported
// as corrupt holds a prefix of its records that includes the durable ones. A corrupt partition was
// really damaged and can be reset. Power losses, failed syncs and full disks corrupt nothing.
#include <doctest/doctest.h>

#include <cstdlib>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "storage/wal/shared_log.h"
#include "tests/simulation/simulated_disk.h"

namespace {

using storage::Code;
using storage::PartitionId;
using storage::SharedLog;

constexpr PartitionId kLogPartitions = 4;

struct State {
  raft::HardState hard_state;
  raft::Position base;
  std::map<raft::Index, raft::Entry> entries;

  raft::Position last() const {
    if (entries.empty()) return base;
    return {.term = entries.rbegin()->second.term, .index = entries.rbegin()->first};
  }
  void Put(const raft::Entry& entry) {
    entries.erase(entries.lower_bound(entry.index), entries.end());
    entries[entry.index] = entry;
  }
  void Release(raft::Index index) {
    while (!entries.empty() && entries.begin()->first <= index) {
      base = {.term = entries.begin()->second.term, .index = entries.begin()->first};
      entries.erase(entries.begin());
    }
  }
};

// A partition's durable state, and the later changes that may have become durable.
struct Model {
  State durable;
  State newest;
  struct Change {
    uint64_t sequence;
    std::function<void(State&)> apply;
  };
  std::deque<Change> pending;
  bool known_corrupt = false;  // Found corrupt, and its reset is not durable yet.

  void Do(uint64_t sequence, std::function<void(State&)> apply) {
    apply(newest);
    pending.push_back({sequence, std::move(apply)});
  }
  void DurableUpTo(uint64_t sequence) {
    while (!pending.empty() && pending.front().sequence <= sequence) {
      pending.front().apply(durable);
      pending.pop_front();
    }
  }
};

struct Totals {
  sim::DiskFaultCounts faults;
  uint64_t incarnations = 0;
  uint64_t damaged_incarnations = 0;  // Starts with a damaged log.
  uint64_t corrupt = 0;               // Corrupt partitions in these starts.
  uint64_t intact = 0;                // Intact partitions in these starts.
  uint64_t discarded = 0;
  uint64_t could_not_open = 0;
  uint64_t reads_refused = 0;
};

class FaultsWorkload {
 public:
  FaultsWorkload(uint64_t seed, bool damages, Totals& totals)
      : random_(seed), disk_(seed * 3), damages_(damages), totals_(totals) {
    options_ = {.directory = "wal",
                .segment_bytes = uint64_t{16384} << random_.Below(3),
                .cluster_id = "c",
                .node_id = "n"};
    sync_ = random_.Percent(60);
  }

  void Run(int incarnations) {
    for (int incarnation = 0; incarnation < incarnations; ++incarnation) {
      CAPTURE(incarnation);
      Open();
      if (log_) Live();
      End();
    }
    totals_.faults += disk_.counts();
  }

 private:
  void Open() {
    if (random_.Percent(5)) disk_.faults().no_space_to_create = true;
    if (random_.Percent(5)) disk_.faults().read_errors = 1;
    if (random_.Percent(10)) disk_.LosePowerAfter(random_.Between(1, 10));
    auto log = SharedLog::Open(disk_, options_, nullptr);
    ++totals_.incarnations;
    if (!log) {
      REQUIRE(log.error().code != Code::kInvalid);
      REQUIRE((disk_.power_is_off() || disk_.faults().no_space_to_create));
      ++totals_.could_not_open;
      return;
    }
    log_ = std::move(*log);
    disk_.faults() = {};
    options_.must_exist = true;
    if (!log_->HasPending()) damage_open_ = false;
    CheckRecovered();
  }

  void CheckRecovered() {
    const auto recovered = log_->TakeRecovered();
    const bool damaged = !log_->damage().empty();
    if (damaged) REQUIRE(damages_);
    totals_.damaged_incarnations += damaged ? 1 : 0;
    for (PartitionId id = 0; id < kLogPartitions; ++id) {
      CAPTURE(id);
      Model& model = models_[id];
      const auto found = recovered.find(id);
      const bool is_there = found != recovered.end();
      if (is_there ? found->second.corrupt : log_->lost_partitions()) {
        REQUIRE(damages_);
        if (!model.known_corrupt) ++totals_.corrupt;
        model.known_corrupt = true;
        Revive(id, model);
        continue;
      }
      if (damaged) ++totals_.intact;
      if (model.known_corrupt) {  // The reset became durable, or none of it may be visible.
        REQUIRE(!model.pending.empty());
        model.pending.front().apply(model.durable);
        model.pending.pop_front();
        model.known_corrupt = false;
      }
      while (!Matches(id, model.durable, is_there ? &found->second : nullptr)) {
        REQUIRE(!model.pending.empty());  // No prefix matches: lost, reordered or invented.
        model.pending.front().apply(model.durable);
        model.pending.pop_front();
      }
      model.pending.clear();
      model.newest = model.durable;
    }
  }

  bool Matches(PartitionId id, const State& expected, const SharedLog::Recovered* recovered) {
    const SharedLog::Recovered none;
    if (recovered == nullptr) recovered = &none;
    if (log_->Last(id) != expected.last()) return false;
    if (recovered->hard_state != expected.hard_state) return false;
    if (recovered->start != expected.base) return false;
    const auto entries = log_->Read(id, expected.base.index + 1, SIZE_MAX);
    if (entries.size() != expected.entries.size()) return false;
    for (const raft::Entry& entry : entries) {
      const raft::Entry& stored = expected.entries.at(entry.index);
      if (entry.term != stored.term || entry.kind != stored.kind) return false;
      if ((entry.payload ? *entry.payload : "") != (stored.payload ? *stored.payload : "")) {
        return false;
      }
    }
    return true;
  }

  // Resets the partition like a re-created replica that got its state from its peers.
  void Revive(PartitionId id, Model& model) {
    const raft::Position start = {.term = ++generation_, .index = generation_ * 1000};
    const raft::HardState hard_state = {.term = generation_, .voted_for = 0};
    model.pending.clear();
    const uint64_t sequence = log_->Reset(id, start, hard_state);
    model.Do(sequence, [=](State& state) {
      state = {.hard_state = hard_state, .base = start, .entries = {}};
    });
  }

  void End() {
    job_.reset();
    sync_job_.reset();
    prepare_.reset();
    const bool failed = log_ && log_->error();
    log_.reset();
    if (failed && !disk_.power_is_off() && damages_ && random_.Percent(30)) return Discard();
    if (disk_.power_is_off() || random_.Percent(50)) {
      disk_.Crash();
    } else if (random_.Percent(50)) {
      disk_.DropCaches();
    }
    disk_.LosePowerAfter(0);
    disk_.faults() = {};
    if (random_.Percent(40) && MayDamage()) Damage();
  }

  void Discard() {
    disk_.faults() = {};
    disk_.LosePowerAfter(0);
    REQUIRE(SharedLog::Discard(disk_, options_));
    ++totals_.discarded;
  }

  // Allows new damage only after the previous damage was detected and durably recorded.
  bool MayDamage() { return damages_ && !std::exchange(damage_open_, true); }

  void Damage() {
    switch (random_.Below(8)) {
      case 0:
        disk_.LoseFile();
        return;
      case 1:
        disk_.TruncateFile();
        return;
      case 2:
      case 3:
        disk_.LoseSector();
        return;
      default:
        disk_.FlipBit();
        return;
    }
  }

  void Live() {
    const uint64_t steps = random_.Below(150);
    for (uint64_t step = 0; step < steps && !log_->error() && !disk_.power_is_off(); ++step) {
      if (random_.Percent(1)) Trouble();
      Step();
    }
    // All partitions are reset by the time this is durable.
    if (random_.Percent(10)) log_->ForgetLost();
  }

  void Trouble() {
    sim::DiskFaults& faults = disk_.faults();
    switch (random_.Below(8)) {
      case 0:
        faults.write_errors = 1;
        return;
      case 1:
        faults.sync_errors = random_.Percent(80) ? 1 : sim::DiskFaults::kForEver;
        return;
      case 2:
        faults.no_space_to_create = true;
        return;
      case 3:
        faults.no_space_to_write = true;
        return;
      case 4:
        if (MayDamage()) disk_.FlipBit();
        return;
      case 5:
        if (damages_) faults.read_flip_ppm = 100'000;
        return;
      case 6:
        return disk_.LosePowerAfter(random_.Between(1, 20));
      default:
        faults = {};
    }
  }

  void Step() {
    const PartitionId id = static_cast<PartitionId>(random_.Below(kLogPartitions));
    switch (random_.Below(16)) {
      case 0:
        return HardState(id);
      case 1:
        return Release(id);
      case 2:
        for (const std::string& path : log_->TakeObsoleteSegments()) {
          if (!disk_.Remove(path)) return;
        }
        return;
      case 3:
        return Prepare();
      case 4:
        return log_->AppendSyncMarker();
      case 5:
        return CheckRead(id);
      case 6:
        return Sync();
      case 7:
      case 8:
      case 9:
      case 10:
        return Write();
      default:
        return Entries(id);
    }
  }

  void Entries(PartitionId id) {
    Model& model = models_[id];
    raft::Term term = model.newest.last().term + (random_.Percent(10) ? 1 : 0);
    raft::Index index = model.newest.last().index + 1;
    if (random_.Percent(10) && !model.newest.entries.empty()) {  // A new leader overwrites entries.
      index -= random_.Below(model.newest.entries.size());
      ++term;
    }
    std::vector<raft::Entry> entries;
    for (uint64_t count = random_.Between(1, 8); count > 0; --count, ++index) {
      const uint64_t bytes = random_.Percent(5) ? random_.Below(20000) : random_.Below(300);
      std::string payload(bytes, static_cast<char>('a' + random_.Below(26)));
      entries.push_back({.term = term,
                         .index = index,
                         .kind = static_cast<raft::EntryKind>(random_.Below(3)),
                         .payload = std::make_shared<const std::string>(std::move(payload))});
    }
    const uint64_t sequence = log_->AppendEntries(id, entries);
    for (const raft::Entry& entry : entries) {
      model.Do(sequence, [entry](State& state) { state.Put(entry); });
    }
  }

  void HardState(PartitionId id) {
    const raft::HardState hard_state = {.term = random_.Below(100), .voted_for = random_.Below(5)};
    models_[id].Do(log_->AppendHardState(id, hard_state),
                   [=](State& state) { state.hard_state = hard_state; });
  }

  void Release(PartitionId id) {
    Model& model = models_[id];
    if (model.newest.entries.empty()) return;
    const raft::Index index =
        model.newest.base.index + 1 + random_.Below(model.newest.entries.size());
    model.Do(log_->Release(id, index), [=](State& state) { state.Release(index); });
  }

  // A read returns the appended entries, or nothing and an error.
  void CheckRead(PartitionId id) {
    const State& state = models_[id].newest;
    const auto entries = log_->Read(id, state.base.index + 1, 10000);
    for (const raft::Entry& entry : entries) {
      const raft::Entry& stored = state.entries.at(entry.index);
      REQUIRE(entry.term == stored.term);
      REQUIRE(entry.payload_bytes() == stored.payload_bytes());
      if (entry.payload) REQUIRE(*entry.payload == *stored.payload);
    }
    if (!entries.empty() || state.entries.empty()) return;
    REQUIRE(log_->read_error());
    ++totals_.reads_refused;
  }

  void Prepare() {
    if (!prepare_) {
      prepare_ = log_->TakePrepareJob();
      return;
    }
    prepare_->Run();
    (void)log_->CompletePrepare(std::move(prepare_));
  }

  void Write() {
    if (!job_) {
      job_ = log_->TakeJob(sync_ || random_.Percent(25));
      return;
    }
    job_->Run();
    const storage::Status status = log_->Complete(std::move(job_));
    if (!status && status.error().code != Code::kNoSpace) REQUIRE(log_->error());
    NoteDurable();
  }

  void Sync() {
    if (!sync_job_) {
      sync_job_ = log_->TakeSyncJob();
      return;
    }
    sync_job_->Run();
    (void)log_->CompleteSync(std::move(sync_job_));
    NoteDurable();
  }

  void NoteDurable() {
    for (auto& [id, model] : models_) {
      const bool revived = model.known_corrupt && !model.pending.empty() &&
                           model.pending.front().sequence <= log_->durable_sequence();
      if (revived) model.known_corrupt = false;
      model.DurableUpTo(log_->durable_sequence());
    }
  }

  sim::Random random_;
  sim::SimulatedDisk disk_;
  const bool damages_;
  Totals& totals_;
  bool sync_ = true;
  bool damage_open_ = false;
  SharedLog::Options options_;
  std::unique_ptr<SharedLog> log_;
  std::unique_ptr<SharedLog::WriteJob> job_;
  std::unique_ptr<SharedLog::WriteJob> sync_job_;
  std::unique_ptr<SharedLog::WriteJob> prepare_;
  std::map<PartitionId, Model> models_;
  uint64_t generation_ = 100;
};

Totals RunSeeds(uint64_t count, bool damages) {
  Totals totals;
  for (const uint64_t seed : sim::Seeds(count)) {
    CAPTURE(seed);
    FaultsWorkload(seed, damages, totals).Run(12);
  }
  return totals;
}

bool OneSeed() { return std::getenv("LOOM_SEED") != nullptr; }

}  // namespace

TEST_CASE("shared log: crashes, failed syncs and full disks corrupt nothing and lose nothing") {
  const Totals totals = RunSeeds(60, /*damages=*/false);
  CHECK(totals.corrupt == 0);
  if (OneSeed()) return;
  CHECK(totals.faults.power_losses > 100);
  CHECK(totals.faults.cut_changes > 20);
  CHECK(totals.faults.writes_torn > 20);
  CHECK(totals.faults.writes_reordered > 20);
  CHECK(totals.faults.sync_errors > 20);
  CHECK(totals.faults.syncs_dropped > 5);
  CHECK(totals.faults.write_errors > 20);
  CHECK(totals.faults.no_space > 20);
}

TEST_CASE("shared log: under all faults no partition is silently wrong, and all come back") {
  const Totals totals = RunSeeds(120, /*damages=*/true);
  if (OneSeed()) return;
  CHECK(totals.faults.bits_flipped > 50);
  CHECK(totals.faults.reads_flipped > 20);
  CHECK(totals.faults.sectors_lost > 20);
  CHECK(totals.faults.files_lost > 20);
  CHECK(totals.faults.files_truncated > 20);
  CHECK(totals.discarded > 5);
  CHECK(totals.corrupt > 100);
  CHECK(totals.intact > 100);  // Undamaged partitions stay usable.
  CHECK(totals.reads_refused > 0);
}
