// CACHE.INVALIDATE: sweeps all partitions in steps, from the client's node.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "server/api/rerouting.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/peer_commands.h"
#include "server/commands/cache/cache.h"
#include "server/commands/cache/sweep.h"
#include "server/commands/cache/tags.h"
#include "server/commands/session/session_call.h"
#include "server/partition/execution/partition_call.h"

namespace server::commands {
namespace {

std::optional<SweepReply> SweepReplyIn(std::string_view bulk) {
  const size_t begin = bulk.find('\n') + 1;
  if (!bulk.starts_with('$') || bulk.size() < begin + 2) return std::nullopt;
  return base::DecodeFields<SweepReply>(bulk.substr(begin, bulk.size() - begin - 2));
}

// A key that is renamed or copied during a sweep may go to where the sweep has been. So if any
// partition knows of a move with the tag, all are asked afterwards whether one has happened since
// their first step, and are then swept again. It all goes on if the client disconnects.
class Invalidation : public std::enable_shared_from_this<Invalidation> {
 public:
  Invalidation(SessionCall& call, int64_t stale_ms)
      : node_(call.node),
        tag_(call.args[1]),
        stale_ms_(stale_ms),
        database_(call.session.database),
        caller_{.forwards = true, .rights = call.session.login.rights},
        answer_(call.session.Defer()) {}

  void Sweep() {
    ++sweeps_;
    map_ = node_.state.partition_map;
    first_replies_.assign(map_.partitions(), {});
    StartRound(std::max(kKeysAtOnce / node_.state.partitions(), kStepKeysMin));
  }

 private:
  static constexpr uint32_t kKeysAtOnce = 512;  // In all partitions.
  static constexpr uint32_t kStepKeysMin = 16;
  static constexpr int64_t kPauseMs = 1;  // Between steps, for the other clients.
  static constexpr int kTriesMax = 3;     // Each waits for an election.
  static constexpr int kSweepsMax = 32;

  struct Step {
    uint32_t partition = 0;
    SweepCursor cursor = {};
    int tries = 1;
  };

  void StartRound(uint32_t keys_max) {
    keys_max_ = keys_max;
    saw_moves_ = false;
    unfinished_ = first_replies_.size();
    for (uint32_t partition = 0; partition < first_replies_.size(); ++partition) Send({partition});
  }

  void Send(const Step& step) {
    PartitionCall call = PeerCallOf(
        kSweepTag, base::EncodeFields(SweepRequest{tag_, stale_ms_, keys_max_, step.cursor}));
    call.steps.front().database = database_;
    SetCaller(call, caller_, /*may_span=*/false);
    call.caller.slot_epoch = map_.EpochOf(step.partition);
    Deferred command = DeferredOf(std::move(call), /*slot=*/0);
    command.answer = [self = shared_from_this(), step](const Outcome& outcome) {
      self->OnOutcome(step, outcome);
    };
    node_.partitions.Submit(step.partition, std::move(command));
  }

  void SendSoon(const Step& step) {
    node_.scheduler.After(kPauseMs, [self = shared_from_this(), step] { self->Send(step); });
  }

  void OnOutcome(const Step& step, const Outcome& outcome) {
    const std::optional<SweepReply> reply = SweepReplyIn(outcome.reply);
    const bool is_final =
        outcome.status == Outcome::Status::kReplied || outcome.status == Outcome::Status::kRefused;
    if (reply) {
      keys_ += reply->keys;
      if (MayHaveMoved(step, *reply)) saw_moves_ = true;
      if (reply->next.position != 0) return SendSoon({step.partition, reply->next});
    } else if (outcome.status == Outcome::Status::kMisrouted) {
      is_misrouted_ = true;
    } else if (!is_final && step.tries < kTriesMax) {
      return SendSoon({step.partition, step.cursor, step.tries + 1});
    } else {
      error_ =
          is_final && outcome.is_error()
              ? outcome.reply
              : ErrorReply("TRYAGAIN The invalidation is incomplete: a partition did not answer");
    }
    if (--unfinished_ == 0) EndRound();
  }

  bool MayHaveMoved(const Step& step, const SweepReply& reply) {
    SweepReply& first = first_replies_[step.partition];
    if (keys_max_ == 0)
      return reply.next.index_id != first.next.index_id || reply.last_move_of_tag > first.last_move;
    if (step.cursor.position == 0) first = reply;
    return reply.last_move_of_tag != 0;
  }

  void EndRound() {
    if (!error_.empty()) return answer_(error_);
    if (std::exchange(is_misrouted_, false)) {
      return AwaitNextMap(node_, map_.version(), [self = shared_from_this()](bool changed) {
        changed ? self->Sweep() : self->answer_(Outcome::WithoutMap().reply);
      });
    }
    if (!saw_moves_) return answer_(":" + std::to_string(keys_) + "\r\n");
    if (keys_max_ != 0) return StartRound(/*keys_max=*/0);
    if (sweeps_ < kSweepsMax) return Sweep();
    answer_(ErrorReply("TRYAGAIN The invalidation is incomplete: its keys keep being renamed"));
  }

  Services& node_;
  const std::string tag_;
  const int64_t stale_ms_;
  const int database_;
  const Caller caller_;
  discovery::PartitionMap map_;  // When the last sweep began.
  bool is_misrouted_ = false;
  std::vector<SweepReply> first_replies_;  // Of the last sweep, by partition.
  const std::function<void(std::string)> answer_;
  uint32_t keys_max_ = 0;  // 0: this round only asks for moves.
  size_t unfinished_ = 0;
  int sweeps_ = 0;
  bool saw_moves_ = false;
  uint64_t keys_ = 0;
  std::string error_;
};

}  // namespace

void CacheInvalidate(SessionCall& call) {
  if (const std::string_view why = WhyNoTag(call.args[1]); !why.empty())
    return call.reply.Error(why);
  std::optional<int64_t> stale_ms = 0;
  if (call.args.size() == 4 && EqualsIgnoreCase(call.args[2], "stale")) {
    stale_ms = ParseMilliseconds(call.reply, "STALE", call.args[3], 0);
  } else if (call.args.size() != 2) {
    return call.reply.Error(kSyntaxError);
  }
  if (stale_ms) std::make_shared<Invalidation>(call, *stale_ms)->Sweep();
}

}  // namespace server::commands
