#include "server/transfer/redis/master_stream.h"

#include <utility>

#include "base/parse_number.h"
#include "resp/split_args.h"
#include "server/transfer/redis/indexes/source_indexes.h"

namespace server {
namespace {

// A unit must fit into one log entry, next to the units before it.
constexpr int64_t kUnitBytesMax = int64_t{2} << 30;

}  // namespace

MasterStream::MasterStream(MasterPosition start, int databases, CommandNames names)
    : databases_(databases),
      names_(std::move(names)),
      parser_({.bulk_bytes_max = kUnitBytesMax}),
      position_(std::move(start)),
      fed_offset_(position_.offset),
      database_(position_.database) {}

MasterStream::Outcome MasterStream::Next() {
  if (!in_transaction_) {
    steps_.clear();
    index_commands_.clear();
    copies_.clear();
    copied_bytes_ = 0;
  }
  while (error_.empty() && ReadCommand()) {
    AddCommand();
    if (in_transaction_ || !error_.empty()) continue;
    position_.offset = fed_offset_ - static_cast<int64_t>(parser_.unread_bytes());
    position_.database = database_;
    return Outcome::kUnit;
  }
  if (copied_bytes_ + parser_.buffered_bytes() > kUnitBytesMax)
    error_ = "a command or transaction exceeds 2 GiB";
  return error_.empty() ? Outcome::kNeedMore : Outcome::kFailed;
}

bool MasterStream::ReadCommand() {
  while (true) {
    if (parser_.Next(parsed_) == resp::Parser::Outcome::kCommand) return true;
    if (!parser_.error().empty()) resp::AppendQuoted(parser_.error(), error_);
    if (!error_.empty() || queued_.empty()) return false;
    parser_.Release();
    std::swap(parsing_, queued_);
    queued_.clear();
    fed_offset_ += static_cast<int64_t>(parsing_.size());
    parser_.Feed(parsing_);
  }
}

void MasterStream::AddCommand() {
  const Command* command = names_.ResolveReplicated(parsed_.args);
  if (parsed_.raw.empty()) {
    error_ = "the stream is out of step";  // Masters send no inline commands.
  } else if (ChangesIndexes(parsed_.args[0])) {
    index_commands_.emplace_back(parsed_.args.begin(), parsed_.args.end());
    copied_bytes_ += parsed_.raw.size() + parsed_.args.size() * sizeof(std::string);
  } else if (command == nullptr || !ArityFits(*command, parsed_.args.size())) {
    error_ = command == nullptr ? "unknown command " : "wrong number of arguments for ";
    resp::AppendQuoted(parsed_.args[0].substr(0, 64), error_);
  } else if (command->verb() == Verb::kMulti || command->verb() == Verb::kExec) {
    in_transaction_ = command->verb() == Verb::kMulti;
  } else if (command->verb() == Verb::kSelect) {
    database_ = base::ParseNumber<int>(parsed_.args[1]).value_or(-1);
    if (database_ < 0 || database_ >= databases_)
      error_ = "database " + std::to_string(database_) + " is beyond the setting 'databases'";
  } else {
    if (FlushesIndexes(*command, database_)) index_commands_.push_back({"FLUSHALL"});
    steps_.push_back({command, parsed_.args, parsed_.raw, database_});
    if (in_transaction_) CopyLastStep();
    if (!names_.has_no_renames()) steps_.back().raw = {};
  }
}

// A transaction may outlive the parser's buffers.
void MasterStream::CopyLastStep() {
  Step& step = steps_.back();
  const std::string_view copy = copies_.emplace_back(step.raw);
  copied_bytes_ += copy.size();
  step.args[0] = NameOf(*step.command);
  for (std::string_view& arg : std::span(step.args).subspan(1))
    arg = copy.substr(static_cast<size_t>(arg.data() - step.raw.data()), arg.size());
  step.raw = copy;
}

}  // namespace server
