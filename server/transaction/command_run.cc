#include "server/transaction/command_run.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/parse_number.h"
#include "discovery/slots.h"
#include "resp/writer.h"
#include "server/call/key_positions.h"
#include "server/partition/command_batch.h"

namespace server {

using PieceState = CommandRun::Piece::State;

std::optional<uint16_t> CommandRun::SlotFor(const Command& command,
                                            std::span<const std::string_view> args,
                                            const discovery::PartitionMap& map) {
  if (!MayBatch(command) || UsesUnnamedKeys(command, args)) return std::nullopt;
  std::optional<uint16_t> slot;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    if (slot == kSeveralSlots) return;
    const uint16_t its = discovery::SlotOf(key);
    slot = !slot || map.PartitionOf(*slot) == map.PartitionOf(its) ? its : kSeveralSlots;
  });
  if (slot != kSeveralSlots) return slot;
  const bool splits =
      command.Has(kEachKey) && (args.size() - 1) % static_cast<size_t>(command.keys.step) == 0;
  return splits ? slot : std::nullopt;
}

void CommandRun::Clear() {
  assert(!done_);
  commands_.Clear();
  ClearForReuse(replies_);
  ClearForReuse(reply_bytes_);
  ClearForReuse(pieces_);
  ClearForReuse(parsed_.args);
  ClearForReuse(scratch_);
  error_.clear();
  options = {};
  taken_ = 0;
  window_ = SIZE_MAX;
  way_ = Way::kBatches;
}

void CommandRun::Add(const CommandList::Item& item, const resp::Parser::Command& parsed) {
  assert(item.slot != kSeveralSlots || item.command->Has(kEachKey));
  commands_.Add(item, parsed);
  replies_.emplace_back();
}

void CommandRun::TakeReplies(base::FunctionRef<void(const Command&, std::string_view)> visit) {
  const std::string_view bytes = reply_bytes_;
  for (; !complete() && replies_[taken_].size != 0; ++taken_)
    visit(*commands_[taken_].command, bytes.substr(replies_[taken_].begin, replies_[taken_].size));
  if (complete()) return;
  // Only the replies that wait for an earlier command stay.
  std::string kept;
  for (Reply& reply : std::span(replies_).subspan(taken_)) {
    kept += bytes.substr(reply.begin, reply.size);
    reply.begin = kept.size() - reply.size;
  }
  reply_bytes_ = std::move(kept);
}

void CommandRun::BeginRound(const discovery::PartitionMap& map, std::function<void()> done) {
  assert(!done_ && !complete());
  done_ = std::move(done);
  pieces_.clear();
  round_commands_ = 0;
  writes_ = false;
  bool splits = false;
  for (size_t i = taken_; i < commands_.size() && i - taken_ < window_; ++i) {
    const bool is_answered = replies_[i].size != 0;
    if (is_answered && options.order == Options::Order::kConnection) break;  // It has failed.
    if (is_answered) continue;
    const CommandList::Item& item = commands_[i];
    const auto command = static_cast<uint32_t>(i);
    ++round_commands_;
    writes_ = writes_ || (item.command->flags & kWrite) != 0;
    if (item.slot != kSeveralSlots) {
      pieces_.push_back({.command = command, .partition = map.PartitionOf(item.slot)});
      continue;
    }
    splits = true;
    const auto step = static_cast<uint32_t>(item.command->keys.step);
    for (uint32_t key = 1; key < commands_.CountArgs(i); key += step)
      pieces_.push_back({command, key, map.PartitionOf(discovery::SlotOf(commands_.Arg(i, key)))});
  }
  const bool spreads = std::ranges::any_of(
      pieces_, [this](const Piece& piece) { return piece.partition != pieces_[0].partition; });
  needs_one_instant_ =
      splits || atomic() || (spreads && options.order == Options::Order::kConnection);
}

void CommandRun::EndRound(Way next) {
  size_t answered = 0;
  for (std::span<Piece> rest = pieces_; !rest.empty();) {
    const std::span<Piece> its = TakeCommand(rest);
    const auto failed = std::ranges::find(its, PieceState::kFailed, &Piece::state);
    if (failed == its.end() && !std::ranges::all_of(its, [](const Piece& piece) {
          return piece.state == PieceState::kRan;
        }))
      continue;
    if (failed != its.end() && atomic()) error_ = ReplyOf(*failed);
    replies_[its[0].command] = Join(failed != its.end() ? std::span(failed, 1) : its);
    ++answered;
  }
  if (answered == round_commands_ && window_ < commands_.size()) window_ *= 2;
  way_ = next;
  std::exchange(done_, nullptr)();
}

void CommandRun::Narrow(size_t commands) {
  if (!atomic()) window_ = std::max<size_t>(commands, 1);
}

// Removes the pieces of the first command from `rest`.
std::span<CommandRun::Piece> CommandRun::TakeCommand(std::span<Piece>& rest) const {
  size_t count = 1;
  while (count < rest.size() && rest[count].command == rest[0].command) ++count;
  return std::exchange(rest, rest.subspan(count)).first(count);
}

// The pieces of MGET are arrays of one value, those of DEL are counts, and those of MSET are alike.
CommandRun::Reply CommandRun::Join(std::span<const Piece> pieces) {
  constexpr std::string_view kArrayOfOne = "*1\r\n";
  const char kind = ReplyOf(pieces[0])[0];
  const auto differs = [&](const Piece& piece) { return ReplyOf(piece)[0] != kind; };
  const auto odd = std::ranges::find_if(pieces, differs);
  if (pieces.size() == 1 || odd != pieces.end() || (kind != '*' && kind != ':')) {
    const Piece& chosen = odd != pieces.end() && kind != '-' ? *odd : pieces[0];  // An error wins.
    return {chosen.reply_begin, chosen.reply_size};
  }
  const size_t begin = reply_bytes_.size();
  resp::Writer writer(reply_bytes_, 2);
  if (kind == '*') {
    writer.Array(pieces.size());
    for (const Piece& piece : pieces) {
      const size_t skipped = std::min(kArrayOfOne.size(), piece.reply_size);
      reply_bytes_.append(reply_bytes_, piece.reply_begin + skipped, piece.reply_size - skipped);
    }
  } else {
    int64_t sum = 0;
    for (const Piece& piece : pieces)
      sum += base::ParseNumber<uint8_t>(ReplyOf(piece).substr(1, piece.reply_size - 3)).value_or(0);
    writer.Integer(sum);
  }
  return {begin, reply_bytes_.size() - begin};
}

const resp::Parser::Command& CommandRun::Read(const Piece& piece) {
  if (piece.key == 0) {
    commands_.Read(piece.command, parsed_);
    return parsed_;
  }
  parsed_.raw = {};
  parsed_.args.assign(1, commands_.Arg(piece.command, 0));
  for (size_t i = 0; i < static_cast<size_t>(CommandOf(piece).keys.step); ++i)
    parsed_.args.push_back(commands_.Arg(piece.command, piece.key + i));
  return parsed_;
}

std::string_view CommandRun::RawOf(const Piece& piece) {
  if (piece.key == 0) return commands_.Raw(piece.command);
  const std::vector<std::string_view>& args = Read(piece).args;
  scratch_.clear();
  resp::Writer writer(scratch_, 2);
  writer.Array(args.size());
  for (const std::string_view arg : args) writer.Bulk(arg);
  return scratch_;
}

void CommandRun::SetReply(Piece& piece, PieceState state, std::string_view reply) {
  assert(state != PieceState::kOpen);
  assert(!reply.empty());
  piece.state = state;
  piece.reply_begin = reply_bytes_.size();
  piece.reply_size = reply.size();
  reply_bytes_ += reply;
}

void CommandRun::FailWhere(base::FunctionRef<bool(const Piece&)> fails, std::string_view error) {
  for (std::span<Piece> rest = pieces_; !rest.empty();) {
    const std::span<Piece> unit = atomic() ? std::exchange(rest, {}) : TakeCommand(rest);
    if (unit[0].state != PieceState::kOpen || !std::ranges::any_of(unit, fails)) continue;
    for (Piece& piece : unit) SetReply(piece, PieceState::kFailed, error);
  }
}

void CommandRun::PostponeBehindFailure() {
  if (options.order != Options::Order::kConnection) return;
  const std::span behind(std::ranges::find(pieces_, PieceState::kFailed, &Piece::state),
                         pieces_.end());
  const auto is_open_write = [this](const Piece& piece) {
    return piece.state == PieceState::kOpen && CommandOf(piece).Has(kWrite);
  };
  if (std::ranges::any_of(behind, is_open_write)) PostponeFrom(behind.front().command);
}

void CommandRun::PostponeFrom(uint32_t command) {
  for (Piece& piece : pieces_) {
    if (piece.state == PieceState::kOpen && (piece.command >= command || atomic()))
      piece.state = PieceState::kPostponed;
  }
}

}  // namespace server
