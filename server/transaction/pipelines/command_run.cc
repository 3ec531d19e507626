#include "server/transaction/pipelines/command_run.h"

#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

#include "base/large_string.h"
#include "base/parse_number.h"
#include "discovery/slots.h"
#include "resp/memory_errors.h"
#include "resp/writer.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/command_batch.h"

namespace server {

namespace {

using PortionState = CommandRun::Portion::State;

// Removes the leading portions that agree in `field` from `rest`.
template <typename T>
std::span<T> TakeAlike(std::span<T>& rest, uint32_t CommandRun::Portion::*field) {
  size_t count = 1;
  while (count < rest.size() && rest[count].*field == rest[0].*field) ++count;
  return std::exchange(rest, rest.subspan(count)).first(count);
}

}  // namespace

std::optional<uint16_t> CommandRun::SlotFor(const Command& command,
                                            std::span<const std::string_view> args,
                                            const discovery::PartitionMap& map) {
  if (!MayBatch(command) || UsesUnnamedKeys(command, args)) return std::nullopt;
  std::optional<uint16_t> slot;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    if (slot == kSeveralSlots) return;
    const uint16_t its = map.SlotOf(key);
    slot = !slot || map.PartitionOf(*slot) == map.PartitionOf(its) ? its : kSeveralSlots;
  });
  if (slot != kSeveralSlots) return slot;
  // A portion has only a key and its values, and no argument that all keys share.
  const bool splits = command.Has(kEachKey) && command.keys.last == -1 &&
                      (args.size() - 1) % static_cast<size_t>(command.keys.step) == 0;
  return splits ? slot : std::nullopt;
}

void CommandRun::Clear() {
  assert(!in_round_);
  commands_.Clear();
  ClearForReuse(units_);
  ClearForReuse(reply_bytes_);
  ClearForReuse(portions_);
  ClearForReuse(parsed_.args);
  ClearForReuse(scratch_);
  options = {};
  batches.missed_replica = false;
  taken_ = round_units_ = value_bytes = 0;
  window_ = SIZE_MAX;
  has_separated_ = has_errors_ = has_written_ = false;
  way_ = Way::kBatches;
}

// Units and portions are filled in place. Copying a struct right after its fields were set stalls
// the processor.
void CommandRun::BeginUnit(const Command& command, uint64_t reservation, bool discards) {
  assert(round_units_ == 0);
  if (units_.empty()) map_version_ = env_.map.version();
  Unit& unit = units_.emplace_back();
  unit.command = &command;
  unit.reservation = reservation;
  unit.discards = discards;
  unit.first = static_cast<uint32_t>(commands_.size());
}

void CommandRun::Add(const CommandList::Item& item, const resp::Parser::Command& parsed) {
  assert(item.slot != kSeveralSlots || item.command->Has(kEachKey));
  assert(units_.back().first == commands_.size() || units_.back().is_transaction());
  commands_.Add(item, parsed);
}

void CommandRun::TakeAnswered(base::FunctionRef<void(const Unit&, std::string_view, bool)> visit) {
  while (!complete() && units_[taken_].reply_size != 0) {
    const Unit& unit = units_[taken_++];
    visit(unit, {reply_bytes_.data() + unit.reply_begin, unit.reply_size},
          complete() || units_[taken_].reservation != unit.reservation);
  }
  if (complete()) return;
  // Only the replies that wait for an earlier unit must stay. No memory is reserved for a copy.
  size_t kept_bytes = 0;
  for (const Unit& unit : std::span(units_).subspan(taken_)) kept_bytes += unit.reply_size;
  if (kept_bytes > reply_bytes_.size() / 2) return;
  std::string kept;
  kept.reserve(kept_bytes);
  for (Unit& unit : std::span(units_).subspan(taken_)) {
    if (unit.reply_size != 0) kept.append(reply_bytes_, unit.reply_begin, unit.reply_size);
    unit.reply_begin = kept.size() - unit.reply_size;
  }
  reply_bytes_.swap(kept);  // An assignment may keep the old memory.
}

size_t CommandRun::AnsweredBytesFrom(const Unit& first) const {
  size_t bytes = 0;
  for (const Unit& unit : std::span(&first, &units_.back() + 1)) {
    if (unit.reply_size == 0 || unit.reservation != first.reservation) break;
    bytes += unit.reply_size;
  }
  return bytes;
}

std::string CommandRun::TakeReply(const Unit& unit) {
  if (unit.reply_size == reply_bytes_.size()) return std::exchange(reply_bytes_, {});
  if (unit.reply_begin + unit.reply_size == reply_bytes_.size())
    return base::SplitOff(reply_bytes_, unit.reply_begin);
  std::string reply;
  reply.reserve(unit.reply_size);
  base::MoveBytes(std::span(reply_bytes_).subspan(unit.reply_begin, unit.reply_size), reply);
  return reply;
}

size_t CommandRun::EndOf(size_t unit) const {
  return unit + 1 == units_.size() ? commands_.size() : units_[unit + 1].first;
}

// Keys that shared a partition may no longer do so. With one partition, the session has not even
// computed their slots.
void CommandRun::FollowMap() {
  map_version_ = env_.map.version();
  if (options.caller.any_slot && !options.caller.stale) options.ordered = true;
  for (size_t command = units_[taken_].first; command < commands_.size(); ++command) {
    commands_.Read(command, parsed_);
    const uint16_t slot =
        SlotFor(*commands_[command].command, parsed_.args, env_.map).value_or(kSeparated);
    commands_.set_slot(command, slot);
    has_separated_ = has_separated_ || slot == kSeparated;
  }
}

bool CommandRun::IsSeparated(size_t unit) const {
  const auto items = std::span(commands_.items()).first(EndOf(unit)).subspan(units_[unit].first);
  return std::ranges::count(items, kSeparated, &CommandList::Item::slot) > 0;
}

std::optional<PartitionCall> CommandRun::CallInsteadOfPortions() {
  if (!portions_.empty()) return std::nullopt;
  PartitionCall call;
  call.transaction = units_[taken_].is_transaction();
  for (size_t command = units_[taken_].first; command < EndOf(taken_); ++command) {
    commands_.Read(command, parsed_);
    const CommandList::Item& item = commands_[command];
    has_written_ = has_written_ || item.command->Has(kWrite);
    call.steps.push_back({item.command, base::PackedStrings(parsed_.args), item.database, {}});
  }
  SetCaller(call, options.caller, /*may_span=*/false);
  return call;
}

void CommandRun::EndRoundWith(Outcome outcome) {
  Unit& unit = units_[taken_];
  unit.status = outcome.status;
  unit.reply_begin = reply_bytes_.size();
  unit.reply_size = outcome.reply.size();
  base::Append(reply_bytes_, std::move(outcome.reply));
  EndRound(Way::kBatches);
}

void CommandRun::BeginRound() {
  // Each command may become a call, and all clients share the links that carry those.
  constexpr size_t kWaitingUnitsMax = 256;
  assert(!in_round_ && !complete());
  in_round_ = true;
  if (map_version_ != env_.map.version()) [[unlikely]]
    FollowMap();
  portions_.clear();
  round_units_ = 0;
  writes_ = has_transaction_ = needs_one_instant_ = false;
  const size_t window = way() == Way::kBatches ? window_ : std::min(window_, kWaitingUnitsMax);
  for (size_t i = taken_; i < units_.size() && i - taken_ < window; ++i) {
    const bool is_answered = units_[i].reply_size != 0;
    if (is_answered && options.ordered) break;  // It has failed.
    if (!is_answered && has_separated_ && IsSeparated(i)) break;
    if (!is_answered) AddPortions(static_cast<uint32_t>(i));
  }
  has_written_ = has_written_ || writes_;
  const auto is_elsewhere = [this](const Portion& portion) {
    return portion.partition != portions_[0].partition;
  };
  if (options.ordered && std::ranges::any_of(portions_, is_elsewhere)) needs_one_instant_ = true;
}

inline void CommandRun::AddPortion(uint32_t unit, uint32_t command, uint32_t key,
                                   uint32_t partition) {
  Portion& portion = portions_.emplace_back();
  portion.unit = unit;
  portion.command = command;
  portion.key = key;
  portion.partition = partition;
  portion.slot_epoch = env_.map.EpochOf(partition);
}

// A batch declines a kReadsIfFresh command that would write, but a transaction runs it.
inline bool CommandRun::Writes(const Command& command) const {
  if (!command.Has(kReadsIfFresh)) return command.Has(kWrite);
  return way() != Way::kBatches || (env_.notifies_misses && env_.notifies_misses());
}

void CommandRun::AddPortions(uint32_t unit) {
  ++round_units_;
  if (units_[unit].is_transaction()) has_transaction_ = needs_one_instant_ = true;
  const size_t end = EndOf(unit);
  for (uint32_t command = units_[unit].first; command < end; ++command) {
    const CommandList::Item& item = commands_[command];
    writes_ = writes_ || Writes(*item.command);
    if (item.slot != kSeveralSlots) {
      AddPortion(unit, command, /*key=*/0, env_.map.PartitionOf(item.slot));
      continue;
    }
    needs_one_instant_ = true;
    const auto step = static_cast<uint32_t>(item.command->keys.step);
    for (uint32_t key = 1; key < commands_.CountArgs(command); key += step)
      AddPortion(unit, command, key, env_.PartitionOf(commands_.Arg(command, key)));
  }
}

void CommandRun::EndRound(Way next) {
  assert(in_round_);
  size_t answered = 0;
  for (std::span<const Portion> rest = portions_; !rest.empty();) {
    const std::span<const Portion> its = TakeAlike(rest, &Portion::unit);
    Unit& unit = units_[its[0].unit];
    Answer(unit, its);
    answered += unit.reply_size != 0 ? 1 : 0;
  }
  if (answered == round_units_ && window_ < units_.size()) window_ *= 2;
  way_ = next;
  in_round_ = false;
  if (owner) on_round_ended();
}

void CommandRun::Narrow(size_t units) { window_ = std::max<size_t>(units, 1); }

void CommandRun::Shorten(size_t units) {
  assert(in_round_ && !needs_one_instant_ && units > 0);  // So each unit has one portion.
  if (units >= round_units_) return;
  portions_.resize(units);
  round_units_ = units;
}

// Does nothing unless a portion has failed or all have run.
void CommandRun::Answer(Unit& unit, std::span<const Portion> portions) {
  auto failed = std::ranges::find(portions, PortionState::kFailed, &Portion::state);
  const auto has_run = [](const Portion& portion) { return portion.state == PortionState::kRan; };
  if (failed == portions.end() && !std::ranges::all_of(portions, has_run)) return;
  // A transaction that only reads waits for memory as a whole; see FindPostponed.
  const auto lacks_memory = [this](const Portion& portion) {
    return resp::WantedMemoryOf(ReplyOf(portion)) != 0;
  };
  if (has_errors_ && !has_written_ && failed == portions.end() && unit.is_transaction())
    failed = std::ranges::find_if(portions, lacks_memory);
  if (failed != portions.end() || (portions.size() == 1 && !unit.is_transaction())) {
    const Portion& only = failed != portions.end() ? *failed : portions[0];
    unit.status = only.failure;
    unit.reply_begin = only.reply_begin;
    unit.reply_size = only.reply_size;
    return;
  }
  size_t bytes = 0;
  for (const Portion& portion : portions) bytes += portion.reply_size;
  // A large reply replaces its portions. Behind them it would double the buffer, and be copied
  // again.
  if (bytes > base::kUnreservedBytes && bytes == reply_bytes_.size()) {
    constexpr size_t kHeaderBytesMax = 16;
    std::string joined;
    joined.reserve(bytes + kHeaderBytesMax);
    AppendUnit(unit, portions, joined);
    reply_bytes_.swap(joined);
    unit.reply_begin = 0;
  } else {
    unit.reply_begin = reply_bytes_.size();
    AppendUnit(unit, portions, reply_bytes_);
  }
  unit.reply_size = reply_bytes_.size() - unit.reply_begin;
}

void CommandRun::AppendUnit(const Unit& unit, std::span<const Portion> portions, std::string& out) {
  if (unit.is_transaction()) resp::Writer(out, 2).Array(portions.back().command - unit.first + 1);
  while (!portions.empty()) {
    const std::span<const Portion> its = TakeAlike(portions, &Portion::command);
    const size_t begin = out.size();
    AppendJoined(its, out);
    if (unit.is_transaction())
      env_.services.OnNested(CommandOf(its[0]), /*ticks=*/0,
                             resp::FailureOf(std::string_view(out).substr(begin)));
  }
}

// The portions of MGET are arrays of one value, those of DEL are counts, and those of MSET are
// alike.
void CommandRun::AppendJoined(std::span<const Portion> portions, std::string& out) {
  constexpr std::string_view kArrayOfOne = "*1\r\n";
  const char kind = ReplyOf(portions[0])[0];
  const auto differs = [&](const Portion& portion) { return ReplyOf(portion)[0] != kind; };
  const auto odd = std::ranges::find_if(portions, differs);
  resp::Writer writer(out, 2);
  if (portions.size() == 1 || odd != portions.end() || (kind != '*' && kind != ':')) {
    const Portion& chosen =
        odd == portions.end() || resp::IsError(ReplyOf(portions[0])) ? portions[0] : *odd;
    out.append(reply_bytes_, chosen.reply_begin, chosen.reply_size);
  } else if (kind == '*') {
    writer.Array(portions.size());
    for (const Portion& portion : portions) {
      const size_t skipped = std::min(kArrayOfOne.size(), portion.reply_size);
      out.append(reply_bytes_, portion.reply_begin + skipped, portion.reply_size - skipped);
    }
  } else {
    int64_t sum = 0;
    for (const Portion& portion : portions)
      sum += base::ParseNumber<uint8_t>(ReplyOf(portion).substr(1, portion.reply_size - 3))
                 .value_or(0);
    writer.Integer(sum);
  }
}

const resp::Parser::Command& CommandRun::Read(const Portion& portion) {
  if (portion.key == 0) {
    commands_.Read(portion.command, parsed_);
    return parsed_;
  }
  parsed_.raw = {};
  parsed_.args.assign(1, commands_.Arg(portion.command, 0));
  for (size_t i = 0; i < static_cast<size_t>(CommandOf(portion).keys.step); ++i)
    parsed_.args.push_back(commands_.Arg(portion.command, portion.key + i));
  return parsed_;
}

std::string_view CommandRun::RawOf(const Portion& portion) {
  if (portion.key == 0) return commands_.Raw(portion.command);
  const std::vector<std::string_view>& args = Read(portion).args;
  scratch_.clear();
  resp::Writer writer(scratch_, 2);
  writer.Array(args.size());
  for (const std::string_view arg : args) writer.Bulk(arg);
  return scratch_;
}

void CommandRun::SetReply(Portion& portion, std::string_view reply, Outcome::Status status) {
  assert(!reply.empty());
  portion.state = status == Outcome::Status::kReplied ? PortionState::kRan : PortionState::kFailed;
  portion.failure = status;
  portion.reply_begin = reply_bytes_.size();
  const size_t end = portion.reply_begin + reply.size();
  const bool asks = end / base::kUnreservedBytes != portion.reply_begin / base::kUnreservedBytes;
  if (asks && portion.state == PortionState::kRan && reply.size() > resp::kShortReplyBytes)
      [[unlikely]] {
    AppendIfMemory(CommandOf(portion), reply);
  } else {
    reply_bytes_ += reply;
  }
  portion.reply_size = reply_bytes_.size() - portion.reply_begin;
  if (resp::IsError({&reply_bytes_[portion.reply_begin], 1})) has_errors_ = true;
}

void CommandRun::SetOutcome(Portion& portion, Outcome outcome) {
  if (outcome.reply.size() <= base::kUnreservedBytes || outcome.is_error() ||
      !MustKeepReply(CommandOf(portion)))
    return SetReply(portion, outcome.reply, outcome.status);
  portion.state = PortionState::kRan;
  portion.failure = Outcome::Status::kReplied;
  portion.reply_begin = reply_bytes_.size();
  portion.reply_size = outcome.reply.size();
  base::Append(reply_bytes_, std::move(outcome.reply));
}

// Such a reply has found its memory before the commit. A transaction may have deleted what its
// reads return.
bool CommandRun::MustKeepReply(const Command& command) const {
  return writes_ && (command.Has(kWrite) || needs_one_instant_);
}

// The earlier replies count, because they are copied when the buffer grows and when they are taken.
void CommandRun::AppendIfMemory(const Command& command, std::string_view reply) {
  // A read cannot run again behind a write, which may have deleted what it has read.
  base::Reservation reserved(memory, writes_ ? base::MemoryUse::kReplica : base::MemoryUse::kWork);
  if (MustKeepReply(command) || reserved.Grow(reply_bytes_.size() + reply.size())) {
    base::MakeRoom(reply_bytes_, reply_bytes_.size() + reply.size());
    reply_bytes_ += reply;
  } else {
    reply_bytes_ += resp::PostponedReply(reply_bytes_.size() + 2 * reply.size());
  }
}

CommandRun::Postponed CommandRun::FindPostponed() const {
  Postponed first;
  if (!has_errors_) return first;
  for (size_t i = units_.size(); i-- > taken_;) {
    const Unit& unit = units_[i];
    if (unit.reply_size == 0) continue;
    const size_t wanted = resp::WantedMemoryOf({&reply_bytes_[unit.reply_begin], unit.reply_size});
    if (has_written_ && (unit.is_transaction() || (wanted == 0 && unit.command->Has(kWrite))))
      break;
    if (wanted != 0) first = {i - taken_, wanted};
  }
  return first;
}

void CommandRun::Reopen(size_t first) {
  const Unit& unit = units_[taken_ + first];
  const bool lacks_memory =
      unit.reply_size != 0 && resp::IsError({&reply_bytes_[unit.reply_begin], 1});
  for (Unit& each : std::span(units_).subspan(taken_ + first)) each.reply_size = 0;
  // A unit of several portions cannot be narrowed. As a call, it asks for more with each attempt.
  if (unit.is_transaction() || (lacks_memory && commands_[unit.first].slot == kSeveralSlots))
    Separate(taken_ + first);
  Narrow(1);
}

void CommandRun::Separate(size_t unit) {
  commands_.set_slot(units_[unit].first, kSeparated);
  has_separated_ = true;
}

void CommandRun::FailWhere(base::FunctionRef<bool(const Portion&)> fails, const Outcome& failure) {
  assert(failure.status != Outcome::Status::kReplied);
  for (std::span<Portion> rest = portions_; !rest.empty();) {
    const std::span<Portion> its = TakeAlike(rest, &Portion::unit);
    if (its[0].state != PortionState::kOpen || !std::ranges::any_of(its, fails)) continue;
    for (Portion& portion : its) SetReply(portion, failure.reply, failure.status);
  }
}

void CommandRun::PostponeBehindFailure() {
  if (!options.ordered) return;
  const std::span behind(std::ranges::find(portions_, PortionState::kFailed, &Portion::state),
                         portions_.end());
  const auto is_open_write = [this](const Portion& portion) {
    return portion.state == PortionState::kOpen && CommandOf(portion).Has(kWrite);
  };
  if (std::ranges::any_of(behind, is_open_write)) PostponeFrom(behind.front().unit);
}

void CommandRun::PostponeReturnedCalls() {
  std::set<uint32_t> overtaken;  // Partitions.
  for (size_t i = portions_.size(); i-- > 1;) {
    Portion& portion = portions_[i];
    if (portion.state == PortionState::kOpen) continue;
    const std::string_view reply = ReplyOf(portion);
    if (!resp::IsError(reply) || portion.failure == Outcome::Status::kUnknown) {
      overtaken.insert(portion.partition);
    } else if (resp::WantedMemoryOf(reply) != 0 && !overtaken.contains(portion.partition)) {
      portion.state = PortionState::kPostponed;
    }
  }
}

void CommandRun::PostponeFrom(uint32_t unit) {
  for (Portion& portion : portions_) {
    if (portion.state == PortionState::kOpen && portion.unit >= unit)
      portion.state = PortionState::kPostponed;
  }
}

}  // namespace server
