// CACHE.INVALIDATE: sweeps all partitions in steps, from the client's node.
//
// Each step deletes its keys with an ordinary DEL, or hides them. A version for each tag that
// readers compare would answer sooner, but tracking clients, subscribers and Redis replicas would
// not learn of the invalidation.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/scatter.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/commands/cache/cache.h"
#include "server/commands/cache/sweep.h"
#include "server/commands/cache/tags.h"
#include "server/commands/session/session_call.h"
#include "server/partition/execution/partition_call.h"

namespace server::commands {
namespace {

// A key that is renamed or copied during a sweep may go to where the sweep has been. So if any
// partition knows of a move with the tag, all are asked afterwards whether one has happened since
// their first step, and are then swept again. It all goes on if the client disconnects.
class Invalidation final : public Scatter<SweepReply, SweepCursor> {
 public:
  Invalidation(SessionCall& call, int64_t stale_ms)
      : Scatter(call.node, {.tries_max = 3, .pause_ms = 1}),
        tag_(call.args[1]),
        stale_ms_(stale_ms),
        database_(call.session.database),
        caller_{.forwards = true, .rights = call.session.login.rights} {}

 private:
  static constexpr uint32_t kKeysAtOnce = 512;  // In all partitions.
  static constexpr uint32_t kStepKeysMin = 16;
  static constexpr int kSweepsMax = 32;

  std::vector<uint32_t> Begin() override {
    ++sweeps_;
    first_replies_.assign(map().partitions(), {});
    keys_max_ = std::max(kKeysAtOnce / map().partitions(), kStepKeysMin);
    saw_moves_ = false;
    error_.reset();
    return AllPartitions();
  }

  Deferred Ask(const Step& step) override {
    PartitionCall call = PeerCallOf(
        kSweepTag, base::EncodeFields(SweepRequest{tag_, stale_ms_, keys_max_, step.cursor}));
    call.steps.front().database = database_;
    SetCaller(call, caller_, /*may_span=*/false);
    return Wrap(step, std::move(call));
  }

  Next Take(const Step& step, SweepReply reply) override {
    keys_ += reply.keys;
    const bool continues = step.cursor.position != 0 && reply.next.index_id == step.cursor.index_id;
    if (reply.keys != 0 || continues) RenewDeadline();
    if (MayHaveMoved(step, reply)) saw_moves_ = true;
    return reply.next.position != 0 ? Next(reply.next) : std::nullopt;
  }

  // The other partitions are still swept to their end.
  void OnFailure(Outcome error) override {
    error_ = error.is_final() ? error : Incomplete("a partition did not answer");
  }

  Outcome Timeout() const override { return Incomplete("it makes no progress"); }

  bool MayHaveMoved(const Step& step, const SweepReply& reply) {
    SweepReply& first = first_replies_[step.partition];
    if (keys_max_ == 0)
      return reply.next.index_id != first.next.index_id || reply.last_move_of_tag > first.last_move;
    if (step.cursor.position == 0) first = reply;
    return reply.last_move_of_tag != 0;
  }

  void EndRound() override {
    if (error_) return Answer(*error_);
    if (!saw_moves_) return Answer(Outcome::Replied(IntegerReply(keys_)));
    saw_moves_ = false;
    if (std::exchange(keys_max_, 0) != 0) return StartRound();
    sweeps_ < kSweepsMax ? Start() : Answer(Incomplete("its keys keep being renamed"));
  }

  static Outcome Incomplete(const std::string& why) {
    return Outcome::Replied(ErrorReply("TRYAGAIN The invalidation is incomplete: " + why));
  }

  const std::string tag_;
  const int64_t stale_ms_;
  const int database_;
  const Caller caller_;
  std::vector<SweepReply> first_replies_;  // Of the last sweep, by partition.
  uint32_t keys_max_ = 0;                  // 0: this round only asks for moves.
  int sweeps_ = 0;
  bool saw_moves_ = false;
  uint64_t keys_ = 0;
  std::optional<Outcome> error_;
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
  if (stale_ms) std::make_shared<Invalidation>(call, *stale_ms)->Run(call.session.DeferOutcome());
}

}  // namespace server::commands
