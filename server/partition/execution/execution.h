// Runs client commands and the nested commands of scripts. It adds their effects to the open entry
// and computes the gate of each reply.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "server/call/cold_values.h"
#include "server/partition/execution/admission_control.h"
#include "server/partition/execution/command_services.h"
#include "server/partition/execution/gates.h"
#include "server/partition/execution/key_notifier.h"
#include "server/partition/execution/memory/growth_meter.h"
#include "server/partition/execution/memory/write_meter.h"
#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/request.h"

namespace server {

class Savepoint;

class Execution final : private CommandRunner, private EffectLog {
 public:
  Execution(PartitionState& state, OpenEntry& entry, Gates& gates, KeyNotifier& notifier,
            AdmissionControl& admission, const Eviction& eviction, CommandServices& services);

  // See Partition::Execute.
  Gate Execute(const Request& request, resp::Writer& reply);
  // Runs a command of a Redis master. It needs no admission, and sees expired keys as the master
  // did. Only `memory` can refuse it.
  void ExecuteForMaster(const Request& request, resp::Writer& reply, base::BudgetRef memory);
  // Applies and logs an effect of a coordinator, or of a standby's source. It emits no keyspace
  // events. Returns false if the handler has failed.
  bool ApplyEffect(const Request& effect);
  // Deletes the key if it has expired. Returns false if it is live or was already absent.
  bool ExpireIfDue(int database, std::string_view key);
  // In a cache, a damaged value is deleted instead, and that counts as a success.
  storage::Status LoadValue(int database, std::string_view key, base::BudgetRef memory,
                            bool is_hit);
  // The key exists. Returns false unless this replica may evict it now.
  bool EvictUnreadable(int database, std::string_view key);

  // For work that cannot be refused once it runs; see GrowthMeter::Allows.
  bool MayGrow(const Command& command) {
    return !growth_.Watches(command.flags) || growth_.Allows(command);
  }
  // Whether a store's reserve has room for that kind of write. Ask before the write changes data.
  bool ReserveAllows(WriteKind kind, size_t request_bytes);
  // The commands of a transaction count as that kind, and the reserve refuses none of them.
  void set_transaction_kind(std::optional<WriteKind> kind) { transaction_kind_ = kind; }
  AttemptBudget& memory() { return memory_; }
  // Not 0 if the last work has changed nothing for lack of memory, and can run again after
  // base::MemoryBudget::AwaitRoom. Clear it before the work.
  size_t wanted_bytes() const { return wanted_bytes_; }
  void set_wanted_bytes(size_t bytes) { wanted_bytes_ = bytes; }

  // `tap` must outlive this. It sees the commands that run here, and their changes.
  void set_tap(KeyTap& tap) { environment_.tap = &tap; }
  void OnChange(int database, const storage::HashedKey& key) {
    KeyTap* const tap = environment_.tap;
    if (tap != nullptr && tap->Wants(key) && running_ != nullptr) [[unlikely]]
      tap->NoteChange(database, key);
  }
  void OnClear(int database) {
    if (environment_.tap != nullptr && running_ != nullptr) environment_.tap->OnClear(database);
  }

  const Request* running() const { return running_; }  // Null between commands.
  Flags running_flags() const {
    const bool has_row = running_ != nullptr && running_->command != nullptr;
    return has_row ? running_->command->flags | added_flags_ : 0;
  }
  CommandServices& services() { return services_; }
  // Counts a command of a transaction or script, once it is certain to take effect.
  void OnNested(const Request& request, uint64_t ticks, std::string_view error);
  struct Counts {
    uint64_t commands = 0;
    uint64_t nested = 0;  // See OnNested.
  };
  const Counts& counts() const { return counts_; }
  Savepoint* savepoint() const { return savepoint_; }  // Null unless the commands may be undone.
  void set_savepoint(Savepoint* savepoint);
  // Returns the slot of a script's first key if another partition holds it. The script has then
  // done nothing and can run there.
  std::optional<uint16_t> TakeWantedSlot() { return std::exchange(wanted_slot_, std::nullopt); }

 private:
  // EffectLog
  void LogAsIs(int database) override;
  void Log(int database, std::span<const std::string_view> command) override;
  size_t BytesLeft() const override { return entry_.BytesLeft(); }
  size_t MemoryToLog(size_t bytes) const override { return entry_.MemoryFor(bytes); }
  bool ReplicasMayHold(size_t more_bytes) override;
  bool IsDecided() const override { return running_ != nullptr && running_->is_decided; }
  void OnMemoryLack(size_t bytes) override {
    if (memory_.lacks()) memory_.NoteLack(bytes);
  }
  void KeepWatches() override { added_flags_ = kKeepsWatches; }
  // CommandRunner
  void RunNested(const Command& command, std::span<const std::string_view> args, int database,
                 resp::Writer& reply) override;
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override;
  std::string_view RefusalOf(const Command& command) override;
  std::string_view WhyTooLarge(std::span<const std::string_view> args) override;
  uint16_t SlotOf(std::string_view key) const override { return state_.map().SlotOf(key); }
  bool HasSlot(uint16_t slot) const override;
  void WantSlot(uint16_t slot) override { wanted_slot_ = slot; }
  bool MayRun(const Command& command, std::span<const std::string_view> args) override;
  bool IsAbandoned() override;
  void HoldVariables(std::unique_ptr<VariableChange> change) override;
  scripting::Engine* scripts() override { return services_.scripts(); }

  Call::Context ContextFor(const Request& request, Flags flags);
  std::string_view WhyNotStored(const Request& request, size_t bytes);
  bool PrepareLoads(const Request& request);
  std::string LoadValues(const Request& request);
  Gate Refuse(const Request& request, std::string_view error, resp::Writer& reply);
  void RunHandler(const Request& request, Call& call);
  void RunInReserve(const Request& request, Call& call);
  void EndReserveWrite();
  void RunMetered(const Request& request, Call& call);
  void OnRefusal(const Request& request, resp::Writer& reply, bool has_written);
  void RunSampled(const Request& request, Call& call);
  void AfterHandler(Flags flags);

  PartitionState& state_;
  OpenEntry& entry_;
  Gates& gates_;
  KeyNotifier& notifier_;
  AdmissionControl& admission_;
  const Eviction& eviction_;
  CommandServices& services_;
  AttemptBudget memory_{state_.options().memory};
  GrowthMeter growth_{state_, eviction_, memory_};
  StoreReserve reserve_;
  std::optional<WriteKind> transaction_kind_;
  struct ReserveWrite {
    WriteKind kind;
    uint64_t bytes_before;
  };
  std::optional<ReserveWrite> reserve_write_;  // Until its effect is certain.
  Call::Environment environment_;
  std::array<KeyScope, 2> scopes_;  // Indexed by Request::any_slot.
  const Request* running_ = nullptr;
  const Request* script_ = nullptr;          // While `running_` is one of its commands.
  Flags added_flags_ = 0;                    // Until the running handler returns.
  bool wrote_ = false;                       // The running command has logged an effect.
  std::optional<WriteMeter> script_writes_;  // From the running script's first write or message.
  std::optional<uint16_t> wanted_slot_;
  Savepoint* savepoint_ = nullptr;
  size_t wanted_bytes_ = 0;
  size_t loaded_bytes_ = 0;  // By the running command.
  Counts counts_;
};

}  // namespace server
