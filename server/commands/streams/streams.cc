#include "server/commands/streams/streams.h"

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/keys/dump.h"
#include "server/commands/streams/stream_effects.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_messages.h"
#include "server/commands/streams/stream_options.h"
#include "server/commands/streams/stream_replies.h"
#include "server/commands/undo_memory.h"
#include "storage/keyspace/note.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

bool FindKeys(std::span<const std::string_view> args, size_t from, std::vector<size_t>& indexes) {
  while (from < args.size() && !EqualsIgnoreCase(args[from], "streams")) ++from;
  if (from >= args.size()) return false;
  const size_t first = from + 1;
  const size_t count = (args.size() - first) / 2;
  for (size_t i = 0; i < count; ++i) indexes.push_back(first + i);
  return true;
}

using storage::StreamId;

constexpr size_t kEntryBytesMax = size_t{1} << 30;  // Redis, t_stream.c: STREAM_LISTPACK_MAX_SIZE.
constexpr std::string_view kEntryTooLarge = "ERR Elements are too large to be stored";

struct NextId {
  StreamId id;
  std::string_view error = {};  // Empty if `id` is valid.
};

// The new entry's id is the explicit one, or the next at the given time or the leader's current
// time.
NextId IdOfNew(const Call& call, const StreamOptions& options, StreamId last) {
  NextId next;
  if (options.id) {
    next.id = *options.id;
  } else {
    const auto now_ms = static_cast<uint64_t>(call.now_ms);
    const bool new_time = options.ms ? *options.ms != last.ms : now_ms > last.ms;
    if (options.ms && !new_time && last.seq == UINT64_MAX) {
      return {.id = {}, .error = kEntryTooLarge};  // Redis returns this unrelated error.
    }
    next.id = new_time ? StreamId{options.ms.value_or(now_ms), 0} : *last.Next();
  }
  if (next.id <= last) {
    next.error = "ERR The ID specified in XADD is equal or smaller than the target stream top item";
  }
  return next;
}

// Logs the final id and the length after trimming, so replay depends on neither clock nor block
// layout.
void LogAdded(Call& call, StreamId id, std::span<const std::string_view> pairs, bool trimmed,
              size_t length) {
  const StreamIdText id_text(id);
  const Decimal length_text(static_cast<int64_t>(length));
  std::vector<std::string_view> effect = {"xadd", call.args[1]};
  effect.reserve(pairs.size() + 6);
  if (trimmed) effect.insert(effect.end(), {"maxlen", "=", length_text.view()});
  effect.push_back(id_text.view());
  effect.insert(effect.end(), pairs.begin(), pairs.end());
  call.LogEffect(effect);
}

// Whether every replica knows the options of this XADD and gets the same result from them.
bool IsOwnEffect(const StreamOptions& options) {
  return options.id && !(options.trim && options.trim->whole_blocks) && !options.has_limit &&
         !options.references && options.producer.empty();
}

// Answers an XADD whose message has already added an entry. Returns false if it is a new one.
bool AnswerDuplicate(Call& call, storage::Item* item, const storage::HashedKey& key,
                     const StreamOptions& options, const storage::StreamMessage& message) {
  const std::optional<StreamId> known =
      item != nullptr ? FindMessage(call, item->stream(), message) : std::nullopt;
  if (known && (!options.id || options.id == known)) {
    call.KeepWatches();
    const Change change(call, item, key);
    CountDuplicate(call, item->stream(), message, *known);
    ReplyId(call, *known);
    return true;
  }
  // A master sends the id of each entry that it has added, so this was a duplicate there.
  if (!call.applying() || options.id) return false;
  call.reply.Null();
  return true;
}

// Appends the entry, trims the stream, and logs that. Returns the number of entries removed.
size_t AppendEntry(Call& call, storage::Stream& stream, StreamId id, storage::Stream::Pairs pairs,
                   const StreamOptions& options, const storage::StreamMessage& message) {
  stream.Append(id, pairs, call.thresholds().stream);
  RemoveExpiredMessages(call, stream);
  const bool trims = options.trim && !options.trim_involves_groups();
  if (message.producer.empty()) {
    const size_t trimmed = trims ? stream.TrimTo(*options.trim) : 0;
    IsOwnEffect(options) ? call.LogAsIs() : LogAdded(call, id, pairs, trimmed > 0, stream.size());
    return trimmed;
  }
  // Redis records a message only while its entry exists, so the trim comes last.
  LogAdded(call, id, pairs, /*trimmed=*/false, stream.size());
  RecordMessage(call, stream, message, id);
  const size_t trimmed = trims ? stream.TrimTo(*options.trim) : 0;
  if (trimmed > 0) LogTrimmed(call, call.args[1], stream);
  return trimmed;
}

// MayRemove for the whole blocks that a trim drops, once the stream has got `added` more entries.
bool MayDropBlocks(Call& call, const storage::Item& item, const storage::Stream::Trim& trim,
                   size_t added) {
  return MayRemove(call, item.value_address(), [&] {
    const storage::Stream& stream = item.stream();
    const size_t excess = stream.size() + added - std::min(stream.size() + added, trim.length_max);
    size_t entries = 0;
    size_t bytes = 0;
    for (const storage::StreamBlock& block : stream.blocks()) {
      entries += block.size();
      if (entries > excess && block.last_id() >= trim.first) break;
      if (trim.limit != 0 && entries > trim.limit) break;
      bytes += block.memory_bytes();
    }
    return bytes;
  });
}

// XADD cannot fail once it has appended, so it tries an exact trim with DELREF or ACKED first.
// Returns false after an error reply.
bool AdmitTrim(Call& call, storage::Item& item, const storage::HashedKey& key,
               const StreamOptions& options) {
  if (options.trim && !MayDropBlocks(call, item, *options.trim, /*added=*/1)) return false;
  if (!options.trim_involves_groups() || options.trim->whole_blocks || !call.memory().may_refuse())
    return true;
  return StreamRemoval(call, item, key, *options.references).Trim(*options.trim);
}

void ReplyRange(Call& call, bool reverse) {
  const std::optional<StreamId> first = ParseRangeStart(call, call.args[reverse ? 3 : 2]);
  if (!first) return;
  const std::optional<StreamId> last = ParseRangeEnd(call, call.args[reverse ? 2 : 3]);
  if (!last) return;
  EntryRange range{.first = *first, .last = *last, .reverse = reverse};
  for (size_t i = 4; i < call.args.size(); i += 2) {
    if (!EqualsIgnoreCase(call.args[i], "count") || i + 1 == call.args.size()) {
      return call.reply.Error(kSyntaxError);
    }
    const std::optional<int64_t> count = ParseInteger(call.args[i + 1]);
    if (!count) return call.reply.Error(kNotAnInteger);
    range.count = *count > 0 ? static_cast<size_t>(*count) : 0;
  }
  const auto found = call.FindStream(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Array(0);
  if (range.count == 0) return call.reply.NullArray();
  ReplyEntries(call, *found.value, range);
}

}  // namespace

bool XReadKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  return FindKeys(args, 1, indexes);
}

// Groups and consumers may be called "streams".
bool XReadGroupKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  return FindKeys(args, 4, indexes);
}

void XAdd(Call& call) {
  const std::optional<StreamOptions> options = ParseAddOptions(call);
  if (!options) return;
  const size_t pairs_at = std::min(options->id_at + 1, call.args.size());
  const std::span<const std::string_view> pairs = call.args.subspan(pairs_at);
  if (pairs.empty() || pairs.size() % 2 != 0) {
    return call.reply.Error("ERR wrong number of arguments for 'xadd' command");
  }
  const bool is_idempotent = !options->producer.empty();
  if (options->id == storage::kStreamIdMin) {
    return call.reply.Error("ERR The ID specified in XADD must be greater than 0-0");
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindStream(key);
  if (!found.ok) return;
  if (found.item == nullptr && options->only_if_exists) return call.reply.Null();
  const std::string contents =
      is_idempotent && options->message.empty() ? NameOfContents(pairs) : "";
  const storage::StreamMessage message{options->producer,
                                       contents.empty() ? options->message : contents};
  if (is_idempotent && AnswerDuplicate(call, found.item, key, *options, message)) return;

  const StreamId last = found.item != nullptr ? found.value->last_id() : storage::kStreamIdMin;
  if (last == storage::kStreamIdMax) {
    return call.reply.Error(
        "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  const NextId next = IdOfNew(call, *options, last);
  if (!next.error.empty()) return call.reply.Error(next.error);
  size_t text_bytes = 0;
  for (const std::string_view text : pairs) text_bytes += text.size();
  if (text_bytes > kEntryBytesMax) return call.reply.Error(kEntryTooLarge);
  if (found.item != nullptr && !AdmitTrim(call, *found.item, key, *options)) return;

  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kStream);
  size_t trimmed = 0;
  {
    const Change change(call, item, key);
    trimmed = AppendEntry(call, item->stream(), next.id, pairs, *options, message);
  }
  ReplyId(call, next.id);
  if (options->trim_involves_groups()) {
    StreamRemoval removal(call, *item, key, *options->references);
    removal.Trim(*options->trim, /*is_admitted=*/true);
    trimmed = removal.Apply();
  }
  call.Notify(KeyEvent::kStream, "xadd", key.key);
  if (trimmed > 0) call.Notify(KeyEvent::kStream, "xtrim", key.key);
}

void XTrim(Call& call) {
  const std::optional<StreamOptions> options = ParseTrimOptions(call);
  if (!options) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindStream(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);
  if (!MayDropBlocks(call, *found.item, *options->trim, /*added=*/0)) return;
  size_t trimmed = 0;
  if (options->trim_involves_groups()) {
    StreamRemoval removal(call, *found.item, key, *options->references);
    if (!removal.Trim(*options->trim)) return;
    trimmed = removal.Apply();
  } else if (found.value->WouldTake(*options->trim)) {
    const Change change(call, found.item, key);
    trimmed = found.value->TrimTo(*options->trim);
    if (trimmed > 0) LogTrimmed(call, key.key, *found.value);
  }
  if (trimmed > 0) {
    CountAs(call, trimmed);
    call.Notify(KeyEvent::kStream, "xtrim", key.key);
  }
  call.reply.Integer(static_cast<int64_t>(trimmed));
}

void XDel(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindStream(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);
  const std::optional<std::vector<StreamId>> ids = ParseStreamIds(call, call.args.subspan(2));
  if (!ids) return;
  storage::Stream& stream = *found.value;
  const auto is_there = [&stream](StreamId id) { return stream.Contains(id); };
  if (std::none_of(ids->begin(), ids->end(), is_there)) return call.reply.Integer(0);

  const Change change(call, found.item, key);
  int64_t deleted = 0;
  for (const StreamId id : *ids) {
    if (stream.Erase(id)) ++deleted;
  }
  call.LogAsIs();
  CountAs(call, static_cast<size_t>(deleted));
  call.Notify(KeyEvent::kStream, "xdel", key.key);
  call.reply.Integer(deleted);
}

void XLen(Call& call) { ReplySize(call, call.FindStream(call.Hash(call.args[1]))); }

void XRange(Call& call) { ReplyRange(call, /*reverse=*/false); }

void XRevRange(Call& call) { ReplyRange(call, /*reverse=*/true); }

void XSetId(Call& call) {
  const std::optional<StreamId> id = ParseStreamId(call.args[2]);
  if (!id) return call.reply.Error(kInvalidStreamId);
  std::optional<int64_t> added;
  StreamId max_deleted;
  for (size_t i = 3; i < call.args.size(); i += 2) {
    const bool has_value = i + 1 < call.args.size();
    if (has_value && EqualsIgnoreCase(call.args[i], "entriesadded")) {
      added = ParseInteger(call.args[i + 1]);
      if (!added) return call.reply.Error(kNotAnInteger);
      if (*added < 0) return call.reply.Error("ERR entries_added must be positive");
    } else if (has_value && EqualsIgnoreCase(call.args[i], "maxdeletedid")) {
      const std::optional<StreamId> given = ParseStreamId(call.args[i + 1]);
      if (!given) return call.reply.Error(kInvalidStreamId);
      if (*id < *given) {
        return call.reply.Error(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
      max_deleted = *given;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindStream(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNoSuchKey);
  storage::Stream& stream = *found.value;
  // Redis 7.0 and version 0.1.0 allow this, so it may come from a master or a log.
  const bool portable = *id >= stream.max_deleted_id();
  if (!portable && !call.applying()) {
    return call.reply.Error(
        "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (const std::optional<StreamId> next = id->Next();
      next && stream.Count(*next, storage::kStreamIdMax, 1) > 0) {
    return call.reply.Error(
        "ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (added && stream.size() > static_cast<uint64_t>(*added)) {
    return call.reply.Error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  const Change change(call, found.item, key);
  stream.set_last_id(*id);
  if (added) stream.set_entries_added(static_cast<uint64_t>(*added));
  if (max_deleted != storage::kStreamIdMin) stream.set_max_deleted_id(max_deleted);
  call.reply.Ok();
  if (portable || !LogAsRestore(call, key.key, *found.item)) {
    call.LogAsIs();
  } else if (found.item->has_note()) {  // RESTORE drops the tags.
    call.LogEffect({"cache.note", key.key, found.item->note().Encode()});
  }
  call.Notify(KeyEvent::kStream, "xsetid", key.key);
}

}  // namespace server::commands
