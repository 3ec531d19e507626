#include "server/client/upload.h"

#include <algorithm>
#include <utility>

#include "base/system_random.h"
#include "server/api/rerouting.h"
#include "server/call/key_length.h"
#include "server/call/peer_commands.h"
#include "server/call/replies_ok.h"
#include "server/client/request_memory.h"
#include "server/partition/execution/request_copies.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {

constexpr size_t kUploadPieceBytes = 512 << 10;  // A piece may be longer by one read.

// A session that closes cannot send anything more, so a timer does that for it.
void DropAfterUpload(Services& services, const base::Lifetime::Token& upload,
                     const std::string& key, const std::string& id) {
  constexpr int64_t kPollMs = 50;
  if (upload)
    return services.scheduler.After(kPollMs,
                                    [=, &services] { DropAfterUpload(services, upload, key, id); });
  const std::string_view args[] = {commands::kUploadDrop.name, key, id};
  Deferred drop = DeferredOf(CallOf(commands::kUploadDrop, args, 0, 2), /*slot=*/0);
  drop.caller.forwards = true;
  drop.answer = [](const Outcome&) {};  // If it fails, StagingArea drops the value later.
  SubmitToKey(services, key, drop);
}

}  // namespace

bool Upload::IsNeeded(const SessionContext& context, const Session& session,
                      const resp::Parser& parser) {
  const ShardState& state = context.state;
  const resp::Parser::Partial request = parser.partial();
  if (request.received_bytes > kUploadPieceBytes || session.multi.open || Speaks040(state) ||
      request.announced_bytes - request.argument_bytes > kAlwaysAllowedKeyBytes)
    return false;
  const Command* command = state.command_names.Find(request.name);
  if (command == nullptr || command->string_at == 0 ||
      request.arguments != command->string_at + 1 ||
      request.argument_bytes <= state.memory.state().request_bytes_max)
    return false;
  // A whole request may take half of the free memory. The write asks for its value once more, and
  // another node reserves nothing while the request arrives here.
  const size_t bytes = 2 * RequestMemory::BytesFor(state, request);
  if (state.clustered()) {
    const uint32_t partition = state.partition_map.OwnerOf(parser.CompleteArguments()[1]);
    const PartitionPlacement* placement = state.PlacementOf(partition);
    const raft::NodeId leader = placement != nullptr ? placement->last_leader : raft::kNobody;
    if (leader != state.topology->self && context.owner.UnusedOnPeer(leader) < bytes) return true;
  }
  return !base::MayAllocate(state.memory, base::MemoryUse::kRequest, bytes);
}

Upload::Upload(const SessionContext& context, Session& session, SessionStatus& status,
               Replies& replies, Dispatcher& dispatcher, resp::Parser& parser)
    : context_(context),
      session_(session),
      status_(status),
      replies_(replies),
      dispatcher_(dispatcher),
      parser_(parser),
      command_(*context.state.command_names.Find(parser.partial().name)),
      id_(std::to_string(base::RandomBits())),
      size_(std::to_string(storage::kPlainStringHead.size() + parser.partial().argument_bytes)),
      args_(parser.CompleteArguments()),
      piece_(storage::kPlainStringHead) {
  args_[0] = command_.name;  // The client may know it by another name.
  args_.push_back("(" + std::to_string(parser.partial().argument_bytes) + " bytes, upload " + id_ +
                  ")");
  DropAfterUpload(context.services, lifetime_.token(), args_[1], id_);
}

bool Upload::reads_string() const {
  const resp::Parser::Partial request = parser_.partial();
  return !has_arrived_ && request.arguments == command_.string_at + 1 &&
         request.argument_bytes != 0;
}

bool Upload::Continue(size_t later_bytes, base::FunctionRef<bool()> feed) {
  Read();
  const size_t waiting_bytes = piece_.size() + (reads_string() ? later_bytes : 0);
  if (!has_arrived_ && waiting_bytes < RequestMemory::kUnaskedBytes) return false;
  Check();
  if (!is_answered_ && !status_.held()) AwaitTurn();
  if (!is_answered_ && !status_.held()) Reserve(std::min(waiting_bytes, kUploadPieceBytes));
  if (is_answered_ || status_.held() || status_.ended()) return true;
  while (piece_.size() < kUploadPieceBytes && reads_string() && feed()) Read();
  if (!piece_.empty()) {
    SendPiece();
  } else if (has_arrived_) {
    Finish();
  } else {
    memory_.ShrinkTo(0);
  }
  return true;
}

void Upload::Read() {
  if (has_arrived_ || piece_.size() >= kUploadPieceBytes) return;
  resp::Parser::Command request;
  has_arrived_ = parser_.Next(request) == resp::Parser::Outcome::kCommand;
  if (has_arrived_) {
    piece_ += request.args[command_.string_at];
    const auto options = std::span(request.args).subspan(command_.string_at + 1);
    args_.insert(args_.end(), options.begin(), options.end());
  } else if (reads_string()) {
    parser_.MoveArgumentBytesTo(piece_);
  }
}

PreparedCommand Upload::Prepare() const {
  PreparedCommand prepared;
  prepared.command = &command_;
  prepared.parsed.args.assign(args_.begin(), args_.end());
  return prepared;
}

// Each step is a write of the client. Its rights may end, or a pause may begin, between two of
// them.
void Upload::Check() {
  if (replies_.awaited() != 0) return status_.Add(Hold::kDrain);  // They may wait for memory too.
  PreparedCommand prepared = Prepare();
  if (!dispatcher_.AdmitStep(prepared)) OnAnswered();
}

// A node's uploads take turns. Side by side, their parts could displace all keys before any is
// whole. A sender that pauses lets the next begin.
bool Upload::TakeTurn() {
  constexpr uint64_t kPauseMsMax = 2000;
  const uint64_t now_ms = context_.state.time.monotonic_ms;
  std::atomic<uint64_t>& shared_ms = context_.state.counters.upload_turn_ends_ms;
  uint64_t before_ms = shared_ms;
  if (turn_ends_ms_ == 0 && now_ms < before_ms) return false;
  if (shared_ms.compare_exchange_strong(before_ms, now_ms + kPauseMsMax))
    turn_ends_ms_ = now_ms + kPauseMsMax;
  return turn_ends_ms_ != 0;
}

// A wait for memory or for the leader is no pause.
void Upload::OnSecond() {
  if (turn_ends_ms_ != 0 && !is_answered_ && status_.held()) TakeTurn();
}

void Upload::AwaitTurn() {
  if (TakeTurn()) return;
  const auto is_free = [&state = context_.state] {
    return state.time.monotonic_ms >= state.counters.upload_turn_ends_ms;
  };
  if (replies_.retry().WaitUntil(is_free,
                                 [&status = status_] { status.Release(Hold::kRequestMemory); }))
    return status_.Add(Hold::kRequestMemory);
  replies_.retry().End();
  Refuse("TRYAGAIN Other large values have been arriving for too long: send it again");
}

void Upload::Reserve(size_t piece_bytes) {
  const size_t bytes = RequestCopies(/*clustered=*/true, context_.state.shards) * piece_bytes;
  if (memory_.Grow(bytes)) return replies_.retry().End();
  if (replies_.retry().Wait(bytes, [this] { status_.Release(Hold::kRequestMemory); }))
    return status_.Add(Hold::kRequestMemory);
  replies_.retry().End();
  Refuse(kNoMemoryForRequestError);
}

void Upload::SendPiece() {
  const std::string piece = std::exchange(piece_, {});
  const std::string offset = std::to_string(std::exchange(sent_bytes_, sent_bytes_ + piece.size()));
  const std::string_view args[] = {
      commands::kUploadPiece.name, args_[1], id_, offset, size_, piece};
  Submit(commands::kUploadPiece, args, [this](Outcome& outcome) {
    if (resp::IntegerOf<uint64_t>(outcome.reply) == sent_bytes_) return false;
    if (!outcome.is_error()) outcome = Outcome::Refused(commands::kUploadLostError);
    return true;
  });
}

void Upload::Finish() {
  PreparedCommand prepared = Prepare();
  // A reply with the old value would need an undo, which does not cover staged values.
  if (WriteReturnsValues(command_, prepared.parsed.args)) return Refuse(kNoMemoryForRequestError);
  dispatcher_.ReportUploaded(prepared, sent_bytes_);
  std::vector<std::string_view> args = {commands::kUploadFinish.name, args_[1], id_, size_};
  args.append_range(args_);
  Submit(commands::kUploadFinish, args, [](Outcome&) { return true; });
}

// `is_answer` says whether the step's outcome is that of the command, and may change it.
void Upload::Submit(const Command& step, Args args, std::function<bool(Outcome&)> is_answer) {
  const uint64_t reservation = replies_.Reserve();
  replies_.Await();
  status_.Add(Hold::kDrain);
  const auto answer = [this, reservation, is_answer = std::move(is_answer)](Outcome outcome) {
    memory_.ShrinkTo(0);
    if (is_answer(outcome)) OnAnswered();
    const bool is_discarded = !is_answered_ || replies_.TakeDiscard();
    replies_.OnReply({reservation, &command_, is_discarded}, std::move(outcome));
  };
  dispatcher_.keys().SubmitStep(step, args, status_.lifetime().Guard(answer));
}

void Upload::Refuse(std::string_view error) {
  dispatcher_.Reject(&command_, error);
  OnAnswered();
}

void Upload::OnAnswered() {
  is_answered_ = true;
  context_.state.counters.upload_turn_ends_ms.compare_exchange_strong(turn_ends_ms_, 0);
  session_.tracking.caching.reset();  // CLIENT CACHING applies to one command.
  lifetime_.End();
}

}  // namespace server
