// XGROUP creates and deletes consumer groups and their consumers.

#include "server/commands/streams/stream_groups.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/own_log.h"
#include "server/commands/streams/stream_effects.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_readers.h"
#include "server/commands/streams/streams.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

using storage::StreamGroup;
using storage::StreamId;

constexpr std::string_view kNeedsStream =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
    "the MKSTREAM option to create an empty stream automatically.";

struct GroupOptions {
  bool make_stream = false;
  int64_t entries_read = StreamGroup::kUnknown;
};

void FailForm(Call& call) {
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(call.args[1]) + "'. Try XGROUP HELP.");
}

// Parses the options after the id. Returns nullopt after an error reply.
std::optional<GroupOptions> ParseOptions(Call& call, bool may_make_stream) {
  GroupOptions options;
  for (size_t i = 5; i < call.args.size(); ++i) {
    if (may_make_stream && EqualsIgnoreCase(call.args[i], "mkstream")) {
      options.make_stream = true;
    } else if (EqualsIgnoreCase(call.args[i], "entriesread") && i + 1 < call.args.size()) {
      const std::optional<int64_t> read = ParseInteger(call.args[++i]);
      if (!read) return call.reply.Fail(kNotAnInteger);
      if (*read < 0 && *read != StreamGroup::kUnknown)
        return call.reply.Fail("ERR value for ENTRIESREAD must be positive or -1");
      options.entries_read = *read;
    } else {
      FailForm(call);
      return std::nullopt;
    }
  }
  return options;
}

// `group` is null after an error reply.
FoundGroup FindExisting(Call& call) {
  FoundGroup found = FindGroup(call, 2);
  if (!found.ok || found.group != nullptr) return found;
  found.item == nullptr ? call.reply.Error(kNeedsStream)
                        : call.reply.Error(NoSuchGroup(found.name(call)));
  return found;
}

using storage::kStreamIdMin;
using storage::Stream;
using storage::StreamGroup;
using storage::StreamId;

// Whether an entry at or after `from` may have been deleted.
bool HasGapFrom(const Stream& stream, StreamId from) {
  const StreamId deleted = stream.max_deleted_id();
  return stream.size() > 0 && deleted != kStreamIdMin && deleted >= from;
}

// Clamped to the range of a group's counter.
int64_t AddedTo(const Stream& stream) {
  return static_cast<int64_t>(std::min<uint64_t>(stream.entries_added(), INT64_MAX));
}

// How many entries were ever added up to `id`, or StreamGroup::kUnknown.
int64_t CountUpTo(const Stream& stream, StreamId id) {
  const int64_t added = AddedTo(stream);
  const auto size = static_cast<int64_t>(stream.size());
  if (added == 0) return 0;
  if (size == 0 && id <= stream.last_id()) return added;
  if (id != kStreamIdMin && id < stream.max_deleted_id()) return StreamGroup::kUnknown;
  if (id == stream.last_id()) return added;
  if (id > stream.last_id()) return StreamGroup::kUnknown;
  const StreamId first = stream.first_id();
  if (stream.max_deleted_id() == kStreamIdMin || stream.max_deleted_id() < first) {
    if (id < first) return added - size;
    if (id == first) return added - size + 1;
  }
  return StreamGroup::kUnknown;
}

// Sets and logs what XGROUP CREATE or SETID asks for. A client cannot have read more entries than
// were added. A log or a master may be of a version that allows it.
void PlaceGroup(Call& call, const Stream& stream, StreamGroup& group, StreamId last,
                const GroupOptions& options) {
  const bool too_many = options.entries_read > AddedTo(stream) && !call.applying();
  group.SetProgress(last, too_many ? AddedTo(stream) : options.entries_read);
  call.LogAsIs();
  if (too_many) LogProgress(call, {call.args[2], call.args[3]}, group);
}

// An undo log and each reader keep a record of every entry. Returns false after an error reply.
bool MayDropPending(Call& call, const FoundGroup& found, size_t count) {
  constexpr size_t kEntryBytes = 256;
  const size_t keepers =
      call.keyspace().CountReaders(found.stream) + (call.keyspace().has_undo_log() ? 1 : 0);
  return call.applying() || call.MayUse(keepers * count * kEntryBytes);
}

}  // namespace

FoundGroup FindGroup(Call& call, size_t key_at) {
  FoundGroup found{.key = call.Hash(call.args[key_at]), .group_at = key_at + 1};
  const auto stream = call.FindStream(found.key);
  found.ok = stream.ok;
  found.item = stream.item;
  found.stream = stream.value;
  if (stream.item != nullptr) found.group = stream.value->FindGroup(call.args[found.group_at]);
  return found;
}

FoundGroup RequireGroup(Call& call) {
  const FoundGroup found = FindGroup(call, 1);
  if (found.ok && found.group == nullptr) call.reply.Error(NoSuchKeyOrGroup(found.name(call)));
  return found;
}

std::string NoSuchKeyOrGroup(const GroupName& name, std::string_view in) {
  return "NOGROUP No such key '" + Excerpt(name.key) + "' or consumer group '" +
         Excerpt(name.group) + "'" + std::string(in);
}

std::string NoSuchGroup(const GroupName& name) {
  return "NOGROUP No such consumer group '" + Excerpt(name.group) + "' for key name '" +
         Excerpt(name.key) + "'";
}

void XGroupCreate(Call& call) {
  const std::optional<GroupOptions> options = ParseOptions(call, /*may_make_stream=*/true);
  if (!options) return;
  const FoundGroup found = FindGroup(call, 2);
  if (!found.ok) return;
  if (found.item == nullptr && !options->make_stream) return call.reply.Error(kNeedsStream);
  if (call.args.size() > 8) return FailForm(call);

  const StreamId newest = found.item != nullptr ? found.stream->last_id() : storage::kStreamIdMin;
  const std::optional<StreamId> last = call.args[4] == "$" ? newest : ParseStreamId(call.args[4]);
  if (!last) return call.reply.Error(kInvalidStreamId);
  if (found.group != nullptr) {
    return call.reply.Error("BUSYGROUP Consumer Group name already exists");
  }

  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(found.key, storage::Type::kStream);
  const Change change(call, item, found.key);
  PlaceGroup(call, item->stream(), *item->stream().AddGroup(call.args[3]), *last, *options);
  call.reply.Ok();
  call.Notify(KeyEvent::kStream, "xgroup-create", found.key.key);
}

void XGroupSetId(Call& call) {
  const std::optional<GroupOptions> options = ParseOptions(call, /*may_make_stream=*/false);
  if (!options) return;
  const FoundGroup found = FindExisting(call);
  if (found.group == nullptr) return;
  if (call.args.size() > 7) return FailForm(call);
  std::optional<StreamId> last = ParseStreamId(call.args[4]);
  if (call.args[4] == "$") last = found.stream->last_id();
  if (call.args[4] == "-") last = storage::kStreamIdMin;
  if (call.args[4] == "+") last = storage::kStreamIdMax;
  if (!last) return call.reply.Error(kInvalidStreamId);

  const Change change(call, found.item, found.key);
  PlaceGroup(call, *found.stream, *found.group, *last, *options);
  call.reply.Ok();
  call.Notify(KeyEvent::kStream, "xgroup-setid", found.key.key);
}

void XGroupDestroy(Call& call) {
  const FoundGroup found = FindGroup(call, 2);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNeedsStream);
  if (found.group == nullptr) return call.reply.Integer(0);
  if (!MayDropPending(call, found, found.group->pending().size() + found.group->consumers().size()))
    return;
  const Change change(call, found.item, found.key);
  found.stream->DeleteGroup(call.args[3]);
  call.reply.Integer(1);
  call.LogAsIs();
  call.Notify(KeyEvent::kStream, "xgroup-destroy", found.key.key);
}

void XGroupCreateConsumer(Call& call) {
  const FoundGroup found = FindExisting(call);
  if (found.group == nullptr) return;
  if (FindVisibleConsumer(*found.group, call.args[4]) != nullptr) return call.reply.Integer(0);
  const Change change(call, found.item, found.key);
  found.group->SetTimes(found.group->FindOrAddConsumer(call.args[4]), {.seen_ms = call.now_ms});
  call.reply.Integer(1);
  call.LogAsIs();
  call.Notify(KeyEvent::kStream, "xgroup-createconsumer", found.key.key);
}

void XGroupDelConsumer(Call& call) {
  const FoundGroup found = FindExisting(call);
  if (found.group == nullptr) return;
  StreamGroup& group = *found.group;
  storage::NamedConsumer* consumer = FromOwnLog(call) ? group.FindConsumer(call.args[4])
                                                      : FindVisibleConsumer(group, call.args[4]);
  if (consumer == nullptr) return call.reply.Integer(0);
  if (!MayDropPending(call, found, consumer->second.pending.size())) return;
  // The released entries go with the consumer that has the empty name, so release them again.
  std::vector<storage::PendingEntry> released;
  if (call.args[4] == storage::kNoOwner && !call.applying()) {
    if (!call.MayUse(2 * group.pending().size() * sizeof(storage::PendingEntry))) return;
    released = group.Released();
  }
  DeliveryMemory memory(call, found.name(call), storage::kNoOwner, /*alike=*/false);
  memory.AddIds(released.size());
  if (!memory.Check()) return;
  if (released.size() > DeliveriesMax(call, found.name(call), storage::kNoOwner, /*alike=*/false)) {
    return call.reply.Error(kTooMuchAtOnce);
  }
  const Change change(call, found.item, found.key);
  call.reply.Integer(static_cast<int64_t>(consumer->second.pending.size()));
  group.DeleteConsumer(*consumer);
  call.LogAsIs();
  for (const storage::PendingEntry& entry : released) group.Release(entry.id, entry.deliveries);
  LogReleased(call, found.name(call), *found.stream, released);
  call.Notify(KeyEvent::kStream, "xgroup-delconsumer", found.key.key);
}

void Advance(const Stream& stream, StreamGroup& group, StreamId id) {
  int64_t read = group.entries_read();
  if (read != StreamGroup::kUnknown && group.last_id() >= stream.first_id() &&
      !HasGapFrom(stream, group.last_id())) {
    read += read < INT64_MAX ? 1 : 0;
  } else if (stream.entries_added() > 0) {
    read = CountUpTo(stream, id);
  }
  group.SetProgress(id, read);
}

int64_t IdleMsOf(const Call& call, const storage::PendingEntry& entry) {
  return std::max<int64_t>(call.now_ms - std::max<int64_t>(entry.delivered_ms, 0), 0);
}

bool IsIdle(const Call& call, const storage::PendingEntry& entry, int64_t idle_min_ms) {
  return entry.released() || IdleMsOf(call, entry) >= idle_min_ms;
}

std::optional<int64_t> LagOf(const Stream& stream, const StreamGroup& group) {
  const int64_t added = AddedTo(stream);
  if (added == 0 || stream.size() == 0) return 0;
  const StreamId first = stream.first_id();
  if (group.last_id() < first && stream.max_deleted_id() < first) {
    return static_cast<int64_t>(stream.size());
  }
  const bool counted =
      group.entries_read() != StreamGroup::kUnknown && !HasGapFrom(stream, group.last_id());
  const int64_t read = counted ? group.entries_read() : CountUpTo(stream, group.last_id());
  if (read == StreamGroup::kUnknown) return std::nullopt;
  return added - read;
}

}  // namespace server::commands
