#include "server/partition/host/command_batch_runner.h"

#include <algorithm>
#include <cassert>
#include <span>
#include <utility>

#include "base/field_codec.h"
#include "base/large_string.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/call/lease_read.h"
#include "server/call/replies_ok.h"
#include "server/call/ticks.h"
#include "server/partition/execution/refusals.h"
#include "server/partition/execution/replica_read.h"
#include "server/partition/execution/savepoint.h"
#include "server/partition/host/reply_congestion.h"
#include "server/partition/replica/replica_id.h"

namespace server {
namespace {

using Fate = BatchResult::Status;

// Further commands are skipped. Small commands may have large replies, which must fit the link.
constexpr size_t kResultBytesMax = 4 << 20;
constexpr size_t kKeptResultBytesMax = 256 << 10;

// A batch runs a kReadsIfFresh command only if it reads.
bool TakesValues(const Command& command, std::span<const std::string_view> args) {
  return command.Has(kWrite) && !command.Has(kReadsIfFresh) && WriteReturnsValues(command, args);
}

// Returns `results` with `failure` in place of each.
std::string FailAll(std::string_view results, const Outcome& failure) {
  base::Reader in(results);
  std::string failed;
  PutBatchHeader(TakeBatchHeader(in), failed);
  const Fate fate =
      failure.status == Outcome::Status::kNotExecuted ? Fate::kNotExecuted : Fate::kUnknown;
  while (const std::optional<BatchResult> result = TakeBatchResult(in))
    PutBatchResult({.index = result->index, .status = fate, .reply = failure.reply}, failed);
  return failed;
}

size_t CountBatchClients(std::string_view batch) {
  base::Reader in(batch);
  (void)TakeBatchHeader(in);
  size_t count = 0;
  for (Caller caller; in.ok() && !in.AtEnd(); (void)TakeBatchCommand(in)) {
    if (count > 0 && !IsAtBatchCaller(in)) continue;
    (void)TakeBatchCaller(in, caller);
    ++count;
  }
  return std::max<size_t>(count, 1);
}

}  // namespace

void CommandBatchRunner::Run(raft::NodeId from, std::string_view bytes, bool may_run) {
  assert(clients_.empty());  // No command of a batch serves other clients while it runs.
  base::Reader in(bytes);
  header_ = TakeBatchHeader(in);
  if (from != raft::kNobody) header_.sender.node = from;
  bytes_ = bytes;
  share_ticks_.reset();
  may_run_ = may_run;
  last_name_ = {};
  last_named_ = nullptr;
  // Each slow client may hold one batch's results, in several copies.
  const uint64_t limit = env_.process_bytes_max ? env_.process_bytes_max() : 0;
  result_bytes_max_ = limit == 0
                          ? kResultBytesMax
                          : std::clamp<size_t>(limit / 1024, kKeptResultBytesMax, kResultBytesMax);
  result_bytes_ = 0;
  results_.clear();
  PutBatchHeader(header_, results_);
  const size_t header_bytes = results_.size();

  while (const size_t count = ParseSome(in)) {
    is_single_ = count == 1;
    for (const Parsed& next : std::span(parsed_).first(count)) RunOne(next);
  }
  clients_.clear();
  parser_.Release();
  if (header_.sender.remote() && env_.on_lookups)
    env_.on_lookups(header_.sender.node, std::exchange(lookups_, {}));

  for (uint32_t shard = 0; shard < passed_.size(); ++shard) {
    std::string& commands = passed_[shard].commands;
    if (!commands.empty()) env_.transport.Send({.shard = shard}, BatchPart::kCommands, commands);
    commands.clear();
  }
  if (results_.size() > header_bytes)
    env_.transport.Send(header_.sender, BatchPart::kResults, results_);
  if (results_.capacity() > kKeptResultBytesMax) std::string().swap(results_);
  for (Held& held : held_) SendWhenOpen(std::move(held));
  held_.clear();
}

// Prefetches the keys in two passes, like Pipeline. A malformed batch ends at its fault.
size_t CommandBatchRunner::ParseSome(base::Reader& in) {
  size_t count = 0;
  while (count < parsed_.size() && in.ok() && !in.AtEnd()) {
    if (clients_.empty() || IsAtBatchCaller(in)) {
      Client& client = clients_.emplace_back();
      client.service = TakeBatchCaller(in, client.caller);
      client.number = ++clients_seen_;
      client.caller.remote = header_.sender.remote();
      client.caller.counted_by = header_.sender.node;
      client.caller.client = RemoteClientId(header_.sender.node, client.caller.client);
    }
    Parsed& next = parsed_[count];
    next.item = TakeBatchCommand(in);
    if (!in.ok()) break;
    next.client = clients_.size() - 1;
    next.host = env_.find_host(next.item.partition);
    if (next.host == nullptr && PassOn(next.item)) continue;
    Prepare(next);
    ++count;
  }
  for (const Parsed& next : std::span(parsed_).first(count)) {
    if (!next.first_key) continue;
    next.host->partition()
        .keyspace()
        .database(next.item.database)
        .PrefetchItem(next.first_key->hash);
  }
  return count;
}

// Another node does not know which thread has a partition.
bool CommandBatchRunner::PassOn(const BatchCommand& item) {
  const uint32_t shard = env_.transport.Locate(item.partition, /*local=*/true).shard;
  if (shard == env_.shard || !may_run_) return false;
  if (passed_.size() <= shard) passed_.resize(shard + 1);
  Passed& passed = passed_[shard];
  if (passed.commands.empty()) PutBatchHeader(header_, passed.commands);
  const Client& client = clients_.back();
  if (std::exchange(passed.client, client.number) != client.number) {
    Caller as_sent = client.caller;
    as_sent.client = RemoteClientId(header_.sender.node, as_sent.client);
    PutBatchCaller(as_sent, client.service, passed.commands);
  }
  PutBatchCommand(item, passed.commands);
  return true;
}

void CommandBatchRunner::Prepare(Parsed& next) {
  next.command = nullptr;
  next.first_key.reset();
  if (next.host == nullptr || !may_run_) return;
  parser_.Feed(next.item.raw);
  if (parser_.Next(next.parsed) != resp::Parser::Outcome::kCommand ||
      next.parsed.raw.size() != next.item.raw.size()) {
    parser_ = resp::Parser({});
    return;
  }
  const std::span<const std::string_view> args = next.parsed.args;
  if (std::exchange(last_name_, args[0]) != args[0]) last_named_ = FindCommand(args[0]);
  const Command* command = SubcommandOf(last_named_, args);
  if (command == nullptr || !MayBatch(*command) || !ArityFits(*command, args.size()) ||
      UsesUnnamedKeys(*command, args))
    return;
  next.command = command;
  if (command->keys.first != 1 || args.size() < 2) return;
  Partition& partition = next.host->partition();
  next.first_key = partition.keyspace().Hash(args[1]);
  partition.keyspace().database(next.item.database).Prefetch(next.first_key->hash);
  partition.gates().hazards().Prefetch(next.first_key->hash);
}

BatchResult::Status CommandBatchRunner::Admit(const Parsed& next, const Client& client,
                                              std::string_view& refusal) {
  if (client.fate != Fate::kRan) return client.fate;
  if (next.command == nullptr) return Fate::kDeclined;
  if (result_bytes_ > result_bytes_max_) return Fate::kSkipped;
  Partition& partition = next.host->partition();
  const bool is_congested =
      header_.sender.remote() &&
      AreRepliesCongested(partition.gates().held_reply_bytes(), partition.options().memory);
  const bool must_wait =
      next.host->deferred().MayDelay({*next.command, next.parsed.args, next.item.database,
                                      next.first_key ? &*next.first_key : nullptr},
                                     client.caller.client);
  const bool is_misrouted = next.item.slot_epoch != partition.state().slot_record().epoch;
  if (is_congested || must_wait || is_misrouted) return Fate::kDeclined;
  const bool is_fresh = IsFreshRead(partition, request_, partition.state().wall_ms());
  if (next.command->Has(kReadsIfFresh) && !is_fresh) return Fate::kDeclined;
  const Admission admission = partition.Admit(is_fresh ? kFreshRead : *next.command,
                                              client.caller.stale, partition.monotonic_ms());
  refusal = RefusalText(admission);
  return admission == Admission::kYes || !refusal.empty() ? Fate::kRan : Fate::kDeclined;
}

inline void CommandBatchRunner::SetRequest(const Parsed& next, const Client& client) {
  request_.command = next.command;
  request_.args = next.parsed.args;
  request_.raw = next.item.raw;
  request_.database = next.item.database;
  request_.first_key = next.first_key;
  request_.has_values = true;  // Admit sees to that.
  if (std::exchange(request_client_, client.number) != client.number)
    request_.caller = client.caller;
}

// The leader has seen to the locks and the gate.
void CommandBatchRunner::Repeat(const Parsed& next, const Client& client) {
  const size_t offset = BeginBatchResult(results_);
  const size_t begin = results_.size();
  resp::Writer reply(results_, client.caller.resp_version);
  reply.set_is_copied(true);
  const bool has_run = next.command != nullptr && !header_.sender.remote() &&
                       result_bytes_ <= 2 * result_bytes_max_ &&
                       next.item.slot_epoch == next.host->state().slot_record().epoch &&
                       RepeatRead(next.host->partition(), request_, client.service.voucher, reply);
  if (!has_run) results_.resize(begin);
  result_bytes_ += results_.size() - offset;
  EndBatchResult({next.item.index, has_run ? Fate::kRan : Fate::kDeclined}, offset, results_);
}

bool CommandBatchRunner::ReplaceByVoucher(Partition& partition, ReplicaUse use,
                                          size_t reply_begin) {
  const std::string_view reply = std::string_view(results_).substr(reply_begin);
  if (!IsWorthVoucher(use, *request_.command, reply.size()) || resp::IsError(reply) ||
      DownloadTicket::IsIn(reply))
    return false;
  const auto& followers = partition.state().core().followers();
  const auto sender = std::ranges::find_if(followers, [this](const raft::Progress& each) {
    return NodeOf(each.id) == header_.sender.node;
  });
  if (sender == followers.end()) return false;
  const std::optional<ReadVoucher> voucher = VouchForRead(partition, request_, *sender);
  if (!voucher) return false;
  results_.resize(reply_begin);
  base::PutFields(*voucher, results_);
  return true;
}

// The sender will repeat these commands, so their values can be read together meanwhile.
void CommandBatchRunner::Anticipate(const Parsed& next) {
  const int database = next.item.database;
  ForEachColdValue(
      next.host->keyspace(),
      {*next.command, next.parsed.args, database, nullptr, ExpiryMs(next.host->state())},
      [&](const storage::ItemHead& item) {
        next.host->tier().Anticipate(database, item, storage::Urgency::kCommand);
      });
}

void CommandBatchRunner::RunOne(const Parsed& next) {
  Client& client = clients_[next.client];
  const BatchService& service = client.service;
  SetRequest(next, client);
  if (service.wants == BatchWants::kRepeatedReplies) return Repeat(next, client);
  std::string_view refusal;
  client.fate = Admit(next, client, refusal);
  BatchResult result{next.item.index, client.fate};
  const size_t offset = BeginBatchResult(results_);
  if (client.fate == Fate::kDeclined && next.command != nullptr) Anticipate(next);
  if (client.fate != Fate::kRan) return EndBatchResult(result, offset, results_);

  PartitionHost& host = *next.host;
  Partition& partition = host.partition();
  Gates& gates = partition.gates();
  const size_t reply_begin = results_.size();
  const bool takes_values = client.caller.remote && TakesValues(*next.command, next.parsed.args);
  Gate gate;
  if (service.wants == BatchWants::kAges) {
    gates.BeginCommand();
    gate = gates.GateOfRead();
  } else if (refusal.empty()) {
    const std::optional<Gate> ran =
        takes_values ? ExecuteUndoably(next, client) : Execute(next, client);
    if (!ran) [[unlikely]] {
      base::Truncate(results_, reply_begin);
      result.status = client.fate = Fate::kDeclined;
      EndBatchResult(result, offset, results_);
      return host.deferred().AfterDirectCommand();
    }
    gate = *ran;
  } else {
    resp::Writer(results_, 2).Error(refusal);
  }
  const bool wrote = gate.index == partition.entry().index();
  if (service.wants != BatchWants::kReplies) {
    // This follows the command, because a read deletes a key that has expired.
    result.written = LastWriteOf(partition, request_);
    result.term = static_cast<uint32_t>(partition.term());
    gates.NoteTime();
    result.age_ms = gates.AgeMs(result.written);
    // A later write to the same entry would go unnoticed by a reader that compares indexes.
    if (result.written == partition.entry().index()) partition.Seal();
  }
  result_bytes_ += results_.size() - offset;  // A voucher saves the sender no memory.
  if (service.replica_use != ReplicaUse::kNever && gate.index == 0 &&
      ReplaceByVoucher(partition, service.replica_use, reply_begin))
    result.status = Fate::kVouched;
  EndBatchResult(result, offset, results_);
  const bool leaves_apart = takes_values || results_.size() - offset >= kUnsizedResultBytes;
  if (leaves_apart || !partition.IsOpen(gate)) Hold(host, gate, wrote, offset);
  host.deferred().AfterDirectCommand();
}

std::optional<Gate> CommandBatchRunner::Execute(const Parsed& next, Client& client) {
  const size_t begin = results_.size();
  resp::Writer reply(results_, client.caller.resp_version);
  reply.set_is_copied(true);
  const bool is_timed = is_single_ || env_.timer.Times(next.command, next.item.raw.size());
  const uint64_t began = is_timed ? ReadTicks() : 0;
  KeyCounts& counts = next.host->state().key_counts();
  if (client.caller.remote) counts.SwapLookups(lookups_);
  const Gate gate = ExecuteOrOffer(next.host->partition(), request_, reply);
  if (client.caller.remote) counts.SwapLookups(lookups_);
  // The sender may repeat this command, so the later ones must not run first. Nor may one client
  // freeze a value for each command of its run.
  if (reply.rest() != resp::Writer::Rest::kNone) client.fate = Fate::kSkipped;
  if (is_timed) Charge(client, ReadTicks() - began);
  // Only a read, or a write that ExecuteUndoably takes back, has such a reply.
  if (client.caller.remote && results_.size() - begin > kForwardedReplyBytesMax)
    return std::nullopt;
  return gate;
}

// The sender has reserved nothing for the values. A call can ask it for room; see ReplyRoom.
std::optional<Gate> CommandBatchRunner::ExecuteUndoably(const Parsed& next, Client& client) {
  const size_t begin = results_.size();
  Savepoint savepoint(next.host->partition(), /*may_span=*/false);
  const std::optional<Gate> gate = Execute(next, client);
  client.value_bytes += results_.size() - begin;
  if (savepoint.abandoned() || client.value_bytes > base::kUnreservedBytes) {
    savepoint.Undo();
    return std::nullopt;
  }
  savepoint.Keep();
  return gate;
}

// The commands beyond a client's share are skipped, and its session sends them again.
void CommandBatchRunner::Charge(Client& client, uint64_t ticks) {
  constexpr uint64_t kShareTicksMin = CommandTimer::kLongTicks / 16;  // Worth a round trip.
  env_.on_timed(request_, ticks);
  free_ticks_ -= std::min(free_ticks_, ticks);
  client.ticks += ticks;
  if (client.ticks < kShareTicksMin) return;
  if (!share_ticks_) share_ticks_ = free_ticks_ / CountBatchClients(bytes_);
  if (client.ticks > *share_ticks_) client.fate = Fate::kSkipped;
}

// Moves the result at `offset`. A write shares its gate with no later entry, whose failure would
// report the write as not executed. Nor does it share a message with a huge reply, which the sender
// may have to drop.
void CommandBatchRunner::Hold(PartitionHost& host, Gate gate, bool wrote, size_t offset) {
  const auto last = std::ranges::find(held_.rbegin(), held_.rend(), &host, &Held::host);
  const bool joins = last != held_.rend() && results_.size() - offset <= kResultBytesMax &&
                     (!last->wrote || gate.index <= last->gate.index);
  Held& held = joins ? *last : held_.emplace_back();
  if (!joins) {
    held.host = &host;
    held.results.reserve(512);
    PutBatchHeader(header_, held.results);
  }
  held.wrote = held.wrote || wrote;
  held.gate.index = std::max(held.gate.index, gate.index);
  // The entry's commit proves leadership; see StepRunner::Run.
  held.gate.read = held.wrote ? 0 : std::max(held.gate.read, gate.read);
  held.results.append(results_, offset);
  results_.resize(offset);
}

void CommandBatchRunner::SendWhenOpen(Held held) {
  if (header_.sender.remote()) held.host->partition().gates().CountHeldReply(held.results.size());
  const BatchPart part =
      held.wrote && header_.sender.remote() ? BatchPart::kWriteResults : BatchPart::kResults;
  held.host->replies().AnswerWhenOpen(
      held.gate, {},
      [this, alive = lifetime_.token(), to = header_.sender, part,
       results = std::move(held.results)](const Outcome& outcome) mutable {
        if (!alive) return;
        if (outcome.status != Outcome::Status::kReplied) results = FailAll(results, outcome);
        env_.transport.Send(to, part, results);
      });
}

}  // namespace server
