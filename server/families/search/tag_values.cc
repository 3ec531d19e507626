// FT.TAGVALS. It is a query over all documents, so it shows only tags of keys that the user may
// read.
#include <memory>
#include <set>
#include <utility>

#include "server/commands/session/session_call.h"
#include "server/families/search/family.h"
#include "server/families/search/gathering.h"
#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/limits.h"

namespace server::search {
namespace {

class TagReceiver final : public Receiver {
 public:
  explicit TagReceiver(int resp_version) : resp_version_(resp_version) {}

  void Restart() override {
    tags_.clear();
    bytes_ = 0;
  }

  queries::Result<void> Take(StepReply& reply, StepRequest& /*request*/) override {
    constexpr size_t kEntryBytes = 80;
    for (queries::Hit& hit : reply.hits) {
      const auto [tag, is_new] = tags_.insert(std::move(hit.key));
      if (is_new) bytes_ += kEntryBytes + tag->size();
    }
    if (tags_.size() > queries::kListedTagsMax)
      return std::unexpected(queries::TooMany("tags", queries::kListedTagsMax));
    if (bytes_ > queries::kHitsBytesMax)
      return std::unexpected(queries::TooMany("bytes of tags", queries::kHitsBytesMax));
    return memory.Hold(queries::QueryMemory::kHits, bytes_);
  }

  std::string Finish() override {
    if (!memory.Hold(queries::QueryMemory::kReply, bytes_)) return {};
    std::string out;
    resp::Writer reply(out, resp_version_);
    reply.Set(tags_.size());
    for (const std::string& tag : tags_) reply.Bulk(tag);
    return out;
  }

 private:
  const int resp_version_;
  std::set<std::string> tags_;
  size_t bytes_ = 0;
};

}  // namespace

void TagValues(SessionCall& call) {
  std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[1]));
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  const queries::Field* const field = (*schema)->Find(call.args[2]);
  if (field == nullptr) return call.reply.Error("ERR No such field");
  if (field->type != queries::FieldType::kTag) return call.reply.Error("ERR Not a tag field");

  Gathering gathering;
  gathering.request.index = std::move(*index);
  queries::QueryText& query = gathering.request.selection.query;
  query = {.text = "*"};
  query.extras.lists_tags = (*schema)->IndexOf(*field);
  gathering.receiver = std::make_shared<TagReceiver>(call.reply.version());
  Gather(call, std::move(gathering));
}

}  // namespace server::search
