// CACHE.INVALIDATE: sweeps all partitions in steps, from the client's node.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/peer_commands.h"
#include "server/commands/api/services.h"
#include "server/commands/cache/cache.h"
#include "server/commands/cache/sweep.h"
#include "server/commands/cache/tags.h"
#include "server/commands/session/session.h"
#include "server/commands/session/session_call.h"
#include "server/partition/field_codec.h"
#include "server/partition/partition_call.h"

namespace server::commands {
namespace {

std::optional<SweepReply> SweepReplyIn(std::string_view bulk) {
  const size_t begin = bulk.find('\n') + 1;
  if (!bulk.starts_with('$') || bulk.size() < begin + 2) return std::nullopt;
  return DecodeFields<SweepReply>(bulk.substr(begin, bulk.size() - begin - 2));
}

// It goes on if its client disconnects.
class Invalidation : public std::enable_shared_from_this<Invalidation> {
 public:
  Invalidation(SessionCall& call, int64_t stale_ms)
      : node_(call.node),
        request_{.tag = std::string(call.args[1]),
                 .stale_ms = stale_ms,
                 .keys_max = std::max(kKeysAtOnce / node_.state.partitions(), kStepKeysMin)},
        database_(call.session.database),
        caller_{.forwards = true, .rights = call.session.login.rights},
        moves_(node_.state.partitions()),
        answer_(call.session.Defer()) {}

  void StartPass() {
    ++passes_;
    has_moved_ = false;
    sweeping_ = moves_.size();
    for (uint32_t partition = 0; partition < moves_.size(); ++partition) Send({partition});
  }

 private:
  static constexpr uint32_t kKeysAtOnce = 512;  // In all partitions.
  static constexpr uint32_t kStepKeysMin = 16;
  static constexpr int64_t kPauseMs = 1;  // Between steps, for the other clients.
  static constexpr int kTriesMax = 3;     // Each waits for an election.
  static constexpr int kPassesMax = 32;

  struct Step {
    uint32_t partition = 0;
    SweepCursor cursor = {};
    int tries = 1;
  };

  void Send(const Step& step) {
    request_.cursor = step.cursor;
    PartitionCall call = PeerCallOf(kSweepTag, EncodeFields(request_));
    call.steps.front().database = database_;
    SetCaller(call, caller_, /*may_span=*/false);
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
      if (reply->next.position != 0) return SendSoon({step.partition, reply->next});
      if (std::exchange(moves_[step.partition], reply->moves) != reply->moves) has_moved_ = true;
    } else if (!is_final && step.tries < kTriesMax) {
      return SendSoon({step.partition, step.cursor, step.tries + 1});
    } else {
      error_ =
          is_final && outcome.is_error()
              ? outcome.reply
              : ErrorReply("TRYAGAIN The invalidation is incomplete: a partition did not answer");
    }
    if (--sweeping_ == 0) EndPass();
  }

  // A key that was renamed during the pass may have gone to where the sweep had been already.
  void EndPass() {
    if (!error_.empty()) return answer_(error_);
    if (!has_moved_) return answer_(":" + std::to_string(keys_) + "\r\n");
    if (passes_ < kPassesMax) return StartPass();
    answer_(ErrorReply("TRYAGAIN The invalidation is incomplete: its keys keep being renamed"));
  }

  Services& node_;
  SweepRequest request_;
  const int database_;
  const Caller caller_;
  std::vector<uint64_t> moves_;  // By partition, at the end of its last sweep.
  const std::function<void(std::string)> answer_;
  size_t sweeping_ = 0;
  int passes_ = 0;
  bool has_moved_ = false;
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
  if (stale_ms) std::make_shared<Invalidation>(call, *stale_ms)->StartPass();
}

}  // namespace server::commands
