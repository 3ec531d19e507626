// A run: consecutive commands of one client, for any partitions, and their replies. The coordinator
// serves it in rounds, together with the runs of other clients (docs/internals/sessions.md).
//
// It consists of units, which have one reply each: a command, or the commands of an EXEC. A round
// divides the unanswered units into portions that each stay within a partition. Usually the first
// round answers all units.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "base/lifetime.h"
#include "base/memory_budget.h"
#include "raft/core/types.h"
#include "server/partition/execution/caller.h"
#include "server/partition/execution/command_batch.h"
#include "server/partition/execution/partition_call.h"
#include "server/transaction/coordinator/environment.h"
#include "server/transaction/pipelines/command_list.h"

namespace server {

class CommandRun {
 public:
  // The slot of a kEachKey command whose keys are in several partitions.
  static constexpr uint16_t kSeveralSlots = UINT16_MAX;
  // The slot of another command whose keys a move of slots has since separated.
  static constexpr uint16_t kSeparated = UINT16_MAX - 1;
  // A larger unit travels alone, so that it does not delay the commands of other clients.
  static constexpr size_t kUnitBytesMax = 256 << 10;

  struct Options {
    Caller caller;
    bool ordered = false;  // All units take effect in order, and not only those of each partition.
    bool local = false;    // Its batches stay on this node.
    bool needs_receipts =
        false;                // Its writes go to other nodes as calls, which outlast a failover.
    bool speaks_040 = false;  // That protocol has no ReplyRoom and no downloads.

    bool operator==(const Options&) const = default;
  };

  // How the next round runs, from the cheapest to the surest.
  enum class Way : uint8_t {
    kBatches,  // Without waiting or locks, if its commands allow that.
    kWaiting,  // As calls, or in one transaction with other runs.
    kAlone,    // As calls, or in a transaction of its own.
  };

  struct Unit {
    const Command* command = nullptr;
    uint64_t reservation = 0;  // These two are for the session.
    bool discards = false;
    Outcome::Status status = Outcome::Status::kReplied;
    uint32_t first = 0;  // The index of its first command in commands().
    size_t reply_begin = 0;
    size_t reply_size = 0;  // 0 until it is answered.

    bool is_transaction() const { return command->verb() == Verb::kExec; }
  };

  struct Portion {
    enum class State : uint8_t { kOpen, kRan, kFailed, kPostponed };

    uint32_t unit = 0;
    uint32_t command = 0;  // Its index in commands().
    uint32_t key = 0;      // The index of its one key among the arguments; 0 if it is the whole.
    uint32_t partition = 0;
    discovery::SlotEpoch slot_epoch = 0;
    State state = State::kOpen;
    Outcome::Status failure = Outcome::Status::kReplied;
    uint32_t age_ms = 0;  // See BatchResult for these three.
    uint32_t term = 0;
    raft::Index written = 0;
    size_t reply_begin = 0;
    size_t reply_size = 0;
  };

  // What a run takes for a command of two arguments, beside the command's own bytes.
  static constexpr size_t kBytesPerCommand =
      sizeof(CommandList::Item) + 2 * sizeof(std::string_view) + sizeof(Unit) + sizeof(Portion);

  static bool Fits(const Command& command, size_t bytes) {
    return MayBatch(command) && bytes <= kUnitBytesMax;
  }
  // The slot to add a command with. Returns nullopt if a run cannot hold the command.
  static std::optional<uint16_t> SlotFor(const Command& command,
                                         std::span<const std::string_view> args,
                                         const discovery::PartitionMap& map);

  explicit CommandRun(const CoordinatorEnvironment& env) : env_(env) {}

  void Clear();
  // Its commands must follow.
  void BeginUnit(const Command& command, uint64_t reservation = 0, bool discards = false);
  void Add(const CommandList::Item& item, const resp::Parser::Command& parsed);
  const CommandList& commands() const { return commands_; }

  // Visits the units that are new since the last call and follow no unanswered one. `ends` is true
  // for the last unit of a reservation. The visitor may move from a large reply with TakeReply.
  void TakeAnswered(base::FunctionRef<void(const Unit&, std::string_view reply, bool ends)> visit);
  std::string TakeReply(const Unit& unit);
  bool complete() const { return taken_ == units_.size(); }
  bool has_answer() const { return units_[taken_].reply_size != 0; }  // For TakeAnswered.
  size_t AnsweredBytesFrom(const Unit& first) const;  // Up to the end of its reservation.

  void BeginRound();
  // Answers the units whose portions have all run or one has failed, and calls `on_round_ended`.
  void EndRound(Way next);
  // After BeginRound: set if the round has one unit that portions cannot express. It must run
  // across partitions, and the round ends with EndRoundWith.
  std::optional<PartitionCall> CallInsteadOfPortions();
  void EndRoundWith(Outcome outcome);
  // Lets the next round take fewer units, because they are slow or have large replies.
  void Narrow(size_t units);
  // Ends this round after `units`, before any of it has run. It must not need one instant.
  void Shorten(size_t units);
  // Lets that unit run as a call from the next round on. A call can wait for memory.
  void Separate(size_t unit);

  // These describe the current round, or the last one.
  std::span<Portion> portions() { return portions_; }
  std::span<const Portion> portions() const { return portions_; }
  size_t round_units() const { return round_units_; }
  bool writes() const { return writes_; }
  // Whether a unit's reply may be a DownloadTicket. A transaction's reply cannot contain one.
  bool may_download() const { return !options.speaks_040 && !has_transaction_; }
  uint64_t map_version() const { return map_version_; }  // The slots and portions are of that map.
  // Whether its portions must appear to run at one instant, which no single partition ensures.
  bool needs_one_instant() const { return needs_one_instant_; }
  // A combined transaction names no client, so its participants could not track the keys that a
  // client has read.
  Way way() const { return options.caller.tracks ? Way::kAlone : way_; }

  const Command& CommandOf(const Portion& portion) const {
    return *commands_[portion.command].command;
  }
  // The result is valid until the next call.
  const resp::Parser::Command& Read(const Portion& portion);
  std::string_view RawOf(const Portion& portion);  // The same as a RESP array.
  // The portion has run if `status` is kReplied, and has failed otherwise.
  void SetReply(Portion& portion, std::string_view reply,
                Outcome::Status status = Outcome::Status::kReplied);
  void SetOutcome(Portion& portion, Outcome outcome);  // The same, and may save a copy.
  // Fails each unanswered unit that has such a portion.
  void FailWhere(base::FunctionRef<bool(const Portion&)> fails, const Outcome& failure);

  // After calls: leaves those that have lacked memory to the next round, except for the first,
  // which has waited already, and those that a later call has overtaken.
  void PostponeReturnedCalls();
  void PostponeFrom(uint32_t unit);  // Leaves this unit and the later ones to the next round.
  // The same behind a failed unit, if a write follows. In an ordered run, no write takes effect
  // before the earlier errors have gone to the client.
  void PostponeBehindFailure();

  Options options;
  std::function<void()> on_round_ended;  // It is called only while `owner` is true.
  base::Lifetime::Token owner;

  // The state of a round without locks; see CommandBatcher.
  struct {
    uint64_t began_ms = 0;
    size_t unanswered = 0;
    size_t call_bytes = 0;
    bool uses_replicas = false;
    bool missed_replica = false;  // The next round gets all replies from the leaders.
    bool rechecks = false;
    bool must_wait = false;
    bool lost_read = false;
    bool lacked_memory = false;  // One of its calls.
  } batches;
  size_t value_bytes = 0;  // About the longest recent reply with a ReplyRoom; see FirstRoomBytes.

  // The first unit whose reply has found no memory, and behind which no write has run.
  struct Postponed {
    size_t unit = 0;          // Among those that are not taken.
    size_t wanted_bytes = 0;  // 0 if there is none.
  };
  Postponed FindPostponed() const;
  void Reopen(size_t first);                        // That unit and the later ones run again.
  base::BudgetRef memory = base::kUnlimitedMemory;  // For the replies.

 private:
  bool Writes(const Command& command) const;
  bool MustKeepReply(const Command& command) const;
  void AppendIfMemory(const Command& command, std::string_view reply);
  void FollowMap();
  size_t EndOf(size_t unit) const;
  bool IsSeparated(size_t unit) const;
  void AddPortions(uint32_t unit);
  void AddPortion(uint32_t unit, uint32_t command, uint32_t key, uint32_t partition);
  void Answer(Unit& unit, std::span<const Portion> portions);
  void AppendUnit(const Unit& unit, std::span<const Portion> portions, std::string& out);
  void AppendJoined(std::span<const Portion> portions, std::string& out);
  std::string_view ReplyOf(const Portion& portion) const {
    return {reply_bytes_.data() + portion.reply_begin, portion.reply_size};
  }

  const CoordinatorEnvironment& env_;
  CommandList commands_;
  std::vector<Unit> units_;
  std::string reply_bytes_;
  uint64_t map_version_ = 0;
  bool has_errors_ = false;
  bool has_separated_ = false;
  bool has_written_ = false;  // In any round.
  size_t taken_ = 0;
  size_t window_ = SIZE_MAX;  // The most units that a round takes.
  Way way_ = Way::kBatches;

  std::vector<Portion> portions_;
  size_t round_units_ = 0;  // 0 before the first round.
  bool in_round_ = false;
  bool writes_ = false;
  bool has_transaction_ = false;
  bool needs_one_instant_ = false;
  resp::Parser::Command parsed_;
  std::string scratch_;
};

using RunPtr = std::shared_ptr<CommandRun>;

}  // namespace server
