#include "server/commands/cache/tags.h"

#include "server/call/call.h"
#include "server/call/notes.h"
#include "server/call/numbers.h"
#include "server/commands/cache/cache.h"
#include "storage/keyspace/note.h"

namespace server::commands {

static_assert(storage::kTagsMax == 64 && storage::kTagBytesMax == 256, "The errors name them.");

std::optional<int64_t> ParseMilliseconds(resp::Writer& reply, std::string_view what,
                                         std::string_view text, int64_t least, int64_t most) {
  const std::optional<int64_t> number = ParseInteger(text);
  if (number && *number >= least && *number <= most) return number;
  return reply.Fail("ERR " + std::string(what) + " must be a number of milliseconds from " +
                    std::to_string(least) + " to " + std::to_string(most));
}

std::string_view WhyNoTag(std::string_view tag) {
  if (tag.empty() || tag.size() > storage::kTagBytesMax) return "ERR A tag has 1 to 256 bytes";
  return {};
}

std::string_view AddTags(std::span<const std::string_view> tags, std::string& bytes) {
  size_t count = storage::Tags(bytes).size();
  for (const std::string_view tag : tags) {
    if (const std::string_view why = WhyNoTag(tag); !why.empty()) return why;
    if (storage::Tags::Add(tag, bytes) && ++count > storage::kTagsMax)
      return "ERR A key has at most 64 tags";
  }
  return {};
}

void CacheTag(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  std::string tags;
  std::string_view why = AddTags(call.args.subspan(2), tags);
  if (!why.empty()) return call.reply.Error(why);
  storage::Item* item = call.FindEvenHidden(key);
  if (item == nullptr || item->hidden()) return call.reply.Null();

  storage::Note note = item->note();
  const size_t before = note.tags.size();
  tags = note.tags.bytes();
  why = AddTags(call.args.subspan(2), tags);
  if (!why.empty()) return call.reply.Error(why);
  note.tags = storage::Tags(tags);
  const size_t added = note.tags.size() - before;
  if (added > 0) Annotate(call, item, key, note);
  call.reply.Integer(static_cast<int64_t>(added));
}

void CacheTags(Call& call) {
  call.set_reads(false);
  const storage::Item* item = call.Find(call.args[1]);
  const storage::Tags tags = item != nullptr ? item->note().tags : storage::Tags();
  call.reply.Array(tags.size());
  tags.ForEach([&call](std::string_view tag) { call.reply.Bulk(tag); });
}

}  // namespace server::commands
