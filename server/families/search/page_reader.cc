#include "server/families/search/page_reader.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "base/field_codec.h"
#include "server/call/errors.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/query_commands.h"

namespace server::search {
namespace {

// Computes the rows of some keys. A key that no longer matches has none.
class RowReceiver final : public Receiver {
 public:
  RowReceiver(SchemaPtr schema, std::vector<std::string> keys)
      : schema_(std::move(schema)), pipeline_(*schema_), keys_(std::move(keys)) {}

  queries::Result<QueryOptions> Plan(queries::Words args) {
    queries::Result<QueryOptions> options = ParseAggregate(*schema_, args, pipeline_);
    if (!options) return options;
    pipeline_.set_memory(memory);
    options->selection.count = queries::kAllHits;
    options->selection.sort_by.clear();
    options->selection.in_keys = keys_;
    std::ranges::sort(options->selection.in_keys);
    return options;
  }

  void Restart() override {
    rows_.clear();
    pipeline_.Restart();
  }

  queries::Result<void> Take(StepReply& reply, StepRequest& /*request*/) override {
    for (queries::Hit& hit : reply.hits) {
      std::string key = hit.key;
      queries::Result<std::optional<aggregation::Row>> row = pipeline_.RowOf(std::move(hit));
      if (!row) return std::unexpected(row.error());
      if (*row) rows_[std::move(key)] = std::move(**row);
    }
    return {};
  }

  std::string Finish() override { return {}; }

  std::vector<aggregation::Row> Release() {
    std::vector<aggregation::Row> ordered;
    for (const std::string& key : keys_) {
      if (auto found = rows_.extract(key)) ordered.push_back(std::move(found.mapped()));
    }
    return ordered;
  }

 private:
  const SchemaPtr schema_;  // The pipeline refers to it.
  aggregation::Pipeline pipeline_;
  const std::vector<std::string> keys_;
  std::unordered_map<std::string, aggregation::Row> rows_;
};

}  // namespace

PageReader::PageReader(SessionCall& call, IndexDefinition index, uint64_t id, uint64_t page_rows)
    : node_(call.node),
      index_(std::move(index)),
      resp_version_(call.reply.version()),
      client_(node_.clients.AddressOf(call.session.id) ? call.session.id : 0),
      rights_(call.session.login.rights),
      answer_(call.session.DeferOutcome()),
      request_{.name = {id, index_.name, call.session.login.user}, .page_rows = page_rows},
      memory_(node_.state.memory, base::MemoryUse::kWork) {}

void PageReader::ReadFirst(std::shared_ptr<OpenCursor> cursor) {
  fresh_ = std::move(cursor);
  Read();
}

void PageReader::Read() {
  if (fresh_) return OnEntries(fresh_->Serve(request_));
  AskCursor(node_, request_, std::bind_front(&PageReader::OnEntries, shared_from_this()));
}

void PageReader::OnEntries(std::optional<CursorReply> reply) {
  if (!reply) return Refuse(kCursorNotFound);
  if (!reply->error.empty()) return Refuse(reply->error);
  total_ = reply->total;
  end_ = reply->end;
  request_.begin = reply->begin;
  request_.page_rows = reply->page_rows;
  request_.taken += reply->entries.size();
  if (reply->entries.empty()) return Finish();
  if (!reply->args.empty()) return LoadDocuments(reply->args, std::move(reply->entries));

  constexpr size_t kDecodedGrowth = 8;  // An element of a list grows from 4 bytes to a string.
  std::vector<aggregation::Row> rows;
  for (const std::string& entry : reply->entries) {
    if (!base::MayAllocate(node_.state.memory, base::MemoryUse::kWork,
                           kDecodedGrowth * entry.size()))
      return Refuse(queries::NoMemory().error());
    std::optional<aggregation::Row> row = base::DecodeFields<aggregation::Row>(entry);
    if (!row) return Refuse(commands::kNotUpgradedError);
    rows.push_back(std::move(*row));
  }
  Append(rows);
}

void PageReader::LoadDocuments(const std::vector<std::string>& args,
                               std::vector<std::string> keys) {
  const std::vector<std::string_view> words(args.begin(), args.end());
  queries::Result<base::Reservation> parsed = ReserveToParse(node_.state.memory, words, index_);
  if (!parsed) return Refuse(parsed.error());
  const queries::Result<SchemaPtr> schema = SchemaOf(index_.bytes);
  if (!schema) return Refuse(schema.error());
  const auto receiver = std::make_shared<RowReceiver>(*schema, std::move(keys));
  const queries::Result<QueryOptions> options = receiver->Plan(words);
  if (!options) return Refuse(options.error());

  Gathering gathering = GatheringOf(index_, *options, std::move(*parsed));
  gathering.request.command = "ft.aggregate";
  gathering.keys = std::exchange(gathering.request.selection.in_keys, {});
  gathering.caller.rights = rights_;
  gathering.client = client_;
  gathering.receiver = receiver;
  Gather(node_, std::move(gathering), [self = shared_from_this(), receiver](Outcome outcome) {
    outcome.is_error() ? self->Fail(std::move(outcome)) : self->Append(receiver->Release());
  });
}

void PageReader::Append(const std::vector<aggregation::Row>& rows) {
  constexpr size_t kPageBytes = 32 << 20;
  if (client_ != 0 && !node_.clients.AddressOf(client_))
    return Refuse("ERR The request was cancelled");
  size_t bytes_max = 0;
  for (const aggregation::Row& row : rows) bytes_max += ReplyBytesOf(row);
  if (!memory_.Cover(bytes_ + 2 * bytes_max)) return Refuse(queries::NoMemory().error());
  std::string& piece = pieces_.emplace_back();
  piece.reserve(bytes_max);
  resp::Writer writer(piece, resp_version_);
  for (const aggregation::Row& row : rows) WriteRow(row, writer);
  piece.shrink_to_fit();
  memory_.Settle();
  bytes_ += piece.size();
  request_.rows += rows.size();
  if (!has_more() || request_.rows >= request_.page_rows || bytes_ >= kPageBytes) return Finish();
  node_.scheduler.Defer([self = shared_from_this()] { self->Read(); });
}

void PageReader::Finish() {
  if (!memory_.Cover(2 * bytes_)) return Refuse(queries::NoMemory().error());
  page_.reserve(kFrameBytes + bytes_);
  resp::Writer writer(page_, resp_version_);
  writer.Array(2);
  WriteAroundResults(writer, total_, request_.rows, 1, [&] {
    for (const std::string& piece : std::exchange(pieces_, {})) writer.Raw(piece);
  });
  writer.Integer(has_more() ? static_cast<int64_t>(request_.name.id) : 0);
  Advance();
}

void PageReader::Advance() {
  request_.action = CursorRequest::Action::kAdvance;
  if (fresh_) {
    fresh_->Serve(request_);
    if (!KeepCursor(node_.state, request_.name, fresh_))
      return Refuse("ERR The open cursors of this node exceed 1024 or 256 MiB");
    return answer_(Outcome::Replied(std::move(page_)));
  }
  AskCursor(node_, request_, [self = shared_from_this()](const std::optional<CursorReply>& reply) {
    // Without a reply the cursor may have advanced, so another read could miss this page.
    if (!reply) return self->Refuse("ERR The cursor was lost during the read: run the query again");
    if (!reply->error.empty()) return self->Refuse(reply->error);
    self->answer_(Outcome::Replied(std::move(self->page_)));
  });
}

}  // namespace server::search
