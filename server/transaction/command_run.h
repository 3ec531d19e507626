// A run: consecutive commands of one client, for any partitions, and their replies. The coordinator
// serves it in rounds, together with the runs of other clients (docs/internals/sessions.md).
//
// A round divides the unanswered commands into pieces that each stay within a partition. Usually
// the first round answers all commands.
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
#include "discovery/partition_map.h"
#include "raft/core/types.h"
#include "server/call/tracker.h"
#include "server/transaction/command_list.h"

namespace server {

class CommandRun {
 public:
  // The slot of a kEachKey command whose keys are in several partitions.
  static constexpr uint16_t kSeveralSlots = UINT16_MAX;
  // A larger command travels alone, so that it does not delay the commands of other clients.
  static constexpr size_t kCommandBytesMax = 256 << 10;

  struct Options {
    enum class Order : uint8_t {
      kPartition,   // The commands of each partition take effect in order.
      kConnection,  // All commands do.
      kAtomic,      // All take effect at once, or none does.
    };

    Order order = Order::kConnection;
    int resp_version = 2;
    bool touches = true;
    uint64_t client = 0;
    // With CLIENT TRACKING, the partitions must know whose commands they run.
    bool tracks = false;
    std::shared_ptr<const Tracker> tracker = nullptr;

    bool operator==(const Options&) const = default;
  };

  // How the next round runs, from the cheapest to the surest.
  enum class Way : uint8_t {
    kBatches,   // Without locks, if its commands allow that.
    kCombined,  // In one transaction with other runs.
    kAlone,     // In a transaction of its own.
  };

  struct Piece {
    enum class State : uint8_t { kOpen, kRan, kFailed, kPostponed };

    uint32_t command = 0;  // Its index in commands().
    uint32_t key = 0;      // The index of its one key among the arguments; 0 if it is the whole.
    uint32_t partition = 0;
    State state = State::kOpen;
    uint32_t age_ms = 0;  // See BatchResult for these three.
    raft::Term term = 0;
    raft::Index written = 0;
    size_t reply_begin = 0;
    size_t reply_size = 0;
  };

  // The slot to add a command with. Returns nullopt if a run cannot hold the command.
  static std::optional<uint16_t> SlotFor(const Command& command,
                                         std::span<const std::string_view> args,
                                         const discovery::PartitionMap& map);

  void Clear();
  void Add(const CommandList::Item& item, const resp::Parser::Command& parsed);
  const CommandList& commands() const { return commands_; }

  // Visits the replies that are new since the last call and follow no unanswered command.
  void TakeReplies(base::FunctionRef<void(const Command&, std::string_view reply)> visit);
  size_t reply_bytes() const { return reply_bytes_.size(); }
  bool complete() const { return taken_ == commands_.size(); }
  // Set if a kAtomic run has failed as a whole. It is a whole reply.
  const std::string& error() const { return error_; }

  void BeginRound(const discovery::PartitionMap& map, std::function<void()> done);
  // Answers the commands whose pieces have all run or one has failed, and calls `done`.
  void EndRound(Way next);
  // Lets the next round take fewer commands, because their replies are large.
  void Narrow(size_t commands);

  // These describe the current round, or the last one.
  std::span<Piece> pieces() { return pieces_; }
  std::span<const Piece> pieces() const { return pieces_; }
  size_t round_commands() const { return round_commands_; }
  bool writes() const { return writes_; }
  // Whether its pieces are in several partitions and must still appear to run at one instant.
  bool needs_one_instant() const { return needs_one_instant_; }
  bool atomic() const { return options.order == Options::Order::kAtomic; }
  Way way() const { return options.tracks ? Way::kAlone : way_; }

  const Command& CommandOf(const Piece& piece) const { return *commands_[piece.command].command; }
  // The result is valid until the next call.
  const resp::Parser::Command& Read(const Piece& piece);
  std::string_view RawOf(const Piece& piece);  // The same as a RESP array.
  void SetReply(Piece& piece, Piece::State state, std::string_view reply);
  // Gives `error`, a whole reply, to each unanswered command that has such a piece.
  void FailWhere(base::FunctionRef<bool(const Piece&)> fails, std::string_view error);

  // Leaves this command and the later ones to the next round, or all if the run is atomic.
  void PostponeFrom(uint32_t command);
  // The same behind a failed command, if a write follows. With
  // Order::kConnection, no write takes effect before the earlier errors have gone to the client.
  void PostponeBehindFailure();

  Options options;

  // The state of a round in batches; see Batcher.
  struct {
    uint64_t began_ms = 0;
    size_t unanswered = 0;
    bool rechecks = false;
    bool needs_locks = false;
  } batches;

 private:
  struct Reply {
    size_t begin = 0;
    size_t size = 0;  // 0 until the command is answered.
  };

  std::string_view ReplyOf(const Piece& piece) const {
    return std::string_view(reply_bytes_).substr(piece.reply_begin, piece.reply_size);
  }
  std::span<Piece> TakeCommand(std::span<Piece>& rest) const;
  Reply Join(std::span<const Piece> pieces);

  CommandList commands_;
  std::vector<Reply> replies_;  // By command.
  std::string reply_bytes_;
  std::string error_;
  size_t taken_ = 0;
  size_t window_ = SIZE_MAX;  // The most commands that a round takes.
  Way way_ = Way::kBatches;

  std::vector<Piece> pieces_;
  size_t round_commands_ = 0;
  bool writes_ = false;
  bool needs_one_instant_ = false;
  std::function<void()> done_;
  resp::Parser::Command parsed_;
  std::string scratch_;
};

using RunPtr = std::shared_ptr<CommandRun>;

}  // namespace server
