// FT.AGGREGATE and FT.CURSOR.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/ascii.h"
#include "base/system_random.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/best_hits.h"
#include "server/families/search/family.h"
#include "server/families/search/page_reader.h"
#include "server/families/search/query_commands.h"

namespace server::search {
namespace {

class AggregateReceiver final : public Receiver {
 public:
  // With a cursor, the result goes there, and the reply is empty.
  AggregateReceiver(int resp_version, SchemaPtr schema, const QueryOptions& options,
                    aggregation::Pipeline pipeline, std::shared_ptr<OpenCursor> cursor)
      : resp_version_(resp_version),
        streams_(!options.query.nearest && options.selection.count == queries::kAllHits),
        schema_(std::move(schema)),
        cursor_(std::move(cursor)),
        pipeline_(std::move(pipeline)),
        best_(options.selection, options.query) {
    pipeline_.set_memory(memory);
  }

  void Restart() override {
    best_.Clear();
    pipeline_.Restart();
    total_.reset();
    unpushed_ = std::vector<queries::Hit>();
    progress_ = false;
  }

  queries::Result<void> Take(StepReply& reply, StepRequest& request) override {
    const queries::Result<void> pushed = streams_ ? Push(std::exchange(reply.hits, {})) : Push({});
    const queries::Result<void> taken = pushed ? best_.Take(reply, request) : pushed;
    return taken ? memory.Hold(queries::QueryMemory::kHits, best_.memory_bytes()) : taken;
  }

  Sequel EndRound() override {
    if (!total_) {
      total_ = best_.total();
      unpushed_ = best_.Release();
      std::ranges::reverse(unpushed_);
    }
    progress_ = pipeline_.PushSome([this]() -> std::optional<queries::Hit> {
      if (unpushed_.empty()) return std::nullopt;
      queries::Hit hit = std::move(unpushed_.back());
      unpushed_.pop_back();
      return hit;
    });
    if (progress_ && !*progress_ && cursor_) progress_ = pipeline_.FinishSome();
    return {.yields = progress_.value_or(false)};
  }

  std::string Finish() override {
    if (!progress_) return commands::ErrorReply(progress_.error());
    queries::Result<aggregation::Rows> rows = pipeline_.Finish(*total_);
    if (!rows) return commands::ErrorReply(rows.error());
    if (!memory.Hold(queries::QueryMemory::kHits, 0)) return {};
    if (!cursor_) return ReplyWith(*rows);
    if (auto kept = memory.Keep(cursor_->bytes() + rows->entries.bytes())) {
      cursor_->total = rows->total;
      cursor_->entries = std::move(rows->entries);
      cursor_->memory = std::move(*kept);
    }
    return {};
  }

 private:
  queries::Result<void> Push(std::vector<queries::Hit> hits) {
    for (queries::Hit& hit : hits) {
      if (queries::Result<void> pushed = pipeline_.Push(std::move(hit)); !pushed) return pushed;
    }
    return {};
  }

  std::string ReplyWith(const aggregation::Rows& rows) {
    size_t bytes = kFrameBytes;
    for (const aggregation::Row& row : rows.rows) bytes += ReplyBytesOf(row);
    if (!memory.Hold(queries::QueryMemory::kReply, bytes)) return {};
    std::string out;
    out.reserve(bytes);
    resp::Writer reply(out, resp_version_);
    WriteAroundResults(reply, rows.total, rows.rows.size(), 1, [&] {
      for (const aggregation::Row& row : rows.rows) WriteRow(row, reply);
    });
    return out;
  }

  const int resp_version_;
  const bool streams_;
  const SchemaPtr schema_;  // The pipeline refers to it.
  const std::shared_ptr<OpenCursor> cursor_;
  aggregation::Pipeline pipeline_;
  BestHits best_;
  std::optional<uint64_t> total_;           // Set once all partitions have answered.
  std::vector<queries::Hit> unpushed_;      // Of the best hits, the worst first.
  queries::Result<bool> progress_ = false;  // Whether the pipeline has more to do.
};

uint64_t CursorIdOf(const SessionCall& call) {
  return static_cast<uint64_t>(commands::ParseInteger(call.args[3]).value_or(0));
}

}  // namespace

void Aggregate(SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[1]));
  const queries::Words args = call.args.subspan(2);
  queries::Result<base::Reservation> parsed = ReserveToParse(call.node.state.memory, args, *index);
  if (!parsed) return call.reply.Error(parsed.error());
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  aggregation::Pipeline pipeline(**schema);
  queries::Result<QueryOptions> options =
      ParseAggregate(**schema, args, pipeline, {.dialect = DefaultDialect(call)});
  if (!options) return call.reply.Error(options.error());

  std::shared_ptr<OpenCursor> cursor;
  if (options->with_cursor) {
    cursor = std::make_shared<OpenCursor>();
    cursor->idle_ms = options->cursor_idle_ms;
    cursor->budget = call.node.state.memory;
    if (pipeline.PlanCursor(options->selection) == aggregation::Pipeline::Output::kKeys) {
      cursor->args.assign(args.begin(), args.end());
      // The default may change before the last page.
      cursor->args.insert(cursor->args.begin() + 1,
                          {"DIALECT", std::to_string(DefaultDialect(call))});
    }
  }
  Gathering gathering = GatheringOf(*index, *options, std::move(*parsed));
  gathering.receiver = std::make_shared<AggregateReceiver>(call.reply.version(), *schema, *options,
                                                           std::move(pipeline), cursor);
  if (!cursor) return Gather(call, std::move(gathering));

  // Another node must not have the same id, and JavaScript must hold it exactly.
  const uint64_t id = base::RandomBits() >> 11 | 1;
  const auto reader = std::make_shared<PageReader>(call, *index, id, options->page_rows);
  SetClient(call, gathering);
  Gather(call.node, std::move(gathering), [reader, cursor](Outcome outcome) {
    outcome.is_error() ? reader->Fail(std::move(outcome)) : reader->ReadFirst(cursor);
  });
}

void CursorRead(SessionCall& call) {
  int64_t count = 0;
  if (call.args.size() != 4) {
    if (call.args.size() == 6 && base::EqualsIgnoreCase(call.args[4], "count"))
      count = commands::ParseInteger(call.args[5]).value_or(0);
    if (count <= 0) return call.reply.Error(commands::kSyntaxError);
  }
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[2]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[2]));
  std::make_shared<PageReader>(call, *index, CursorIdOf(call), static_cast<uint64_t>(count))
      ->Read();
}

// A cursor outlives its index, and keeps its memory until it is deleted or idle.
void CursorDel(SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[2]);
  const std::string name = index ? index->name : std::string(call.args[2].substr(0, kNameBytesMax));
  const auto answer = commands::AnswerOkOrError(call.session.Defer());
  AskCursor(call.node,
            {.action = CursorRequest::Action::kClose,
             .name = {CursorIdOf(call), name, call.session.login.user}},
            [answer](const std::optional<CursorReply>& reply) {
              answer(std::string(reply ? "" : kCursorNotFound));
            });
}

}  // namespace server::search
