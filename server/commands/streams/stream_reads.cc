// XREAD and XREADGROUP, which return the entries added since the client or its group last read.
#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/streams/stream_effects.h"
#include "server/commands/streams/stream_groups.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/stream_replies.h"
#include "server/commands/streams/streams.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

using storage::PendingEntry;
using storage::Stream;
using storage::StreamGroup;
using storage::StreamId;

// XREADGROUP's ">": entries not yet delivered to any consumer of the group.
constexpr StreamId kUndelivered = storage::kStreamIdMax;

constexpr std::string_view kOnlyForGroups =
    " option is only supported by XREADGROUP. You called XREAD instead.";

struct ReadRequest {
  size_t count = SIZE_MAX;                 // Entries per stream.
  std::optional<int64_t> timeout_ms = {};  // Empty: does not wait.
  bool acknowledged = false;               // NOACK
  std::string_view group = {};
  std::string_view consumer = {};
  std::span<const std::string_view> keys = {};
  std::vector<StreamId> after = {};  // Each key's exclusive lower bound.
};

class Reader {
 public:
  Reader(Call& call, bool grouped) : call_(call), grouped_(grouped) {}

  void Run() {
    if (!ParseOptions() || !ParseIds() || ReplyAll()) return;
    if (!request_.timeout_ms || !call_.may_block()) return call_.reply.NullArray();
    Wait();
  }

 private:
  bool Fail(std::string_view error) {
    call_.reply.Error(error);
    return false;
  }

  bool ParseOptions() {
    const std::span<const std::string_view> args = call_.args;
    bool has_group = false;
    size_t at = 1;
    for (; at < args.size() && request_.keys.empty(); ++at) {
      const size_t more = args.size() - at - 1;
      if (more > 0 && EqualsIgnoreCase(args[at], "block")) {
        if (!ParseTimeout(args[++at])) return false;
      } else if (more > 0 && EqualsIgnoreCase(args[at], "count")) {
        const std::optional<size_t> count = ParseCountOrAll(call_, args[++at]);
        if (!count) return false;
        request_.count = *count;
      } else if (more > 0 && EqualsIgnoreCase(args[at], "streams")) {
        if (more % 2 != 0) {
          return Fail(
              "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
              "specified.");
        }
        request_.keys = args.subspan(at + 1, more / 2);
      } else if (more > 1 && EqualsIgnoreCase(args[at], "group")) {
        if (!grouped_) return Fail("ERR The GROUP" + std::string(kOnlyForGroups));
        has_group = true;
        request_.group = args[at + 1];
        request_.consumer = args[at + 2];
        at += 2;
      } else if (EqualsIgnoreCase(args[at], "noack")) {
        if (!grouped_) return Fail("ERR The NOACK" + std::string(kOnlyForGroups));
        request_.acknowledged = true;
      } else {
        return Fail(kSyntaxError);
      }
    }
    if (request_.keys.empty()) return Fail(kSyntaxError);
    if (grouped_ && !has_group) return Fail("ERR Missing GROUP option for XREADGROUP");
    return true;
  }

  bool ParseTimeout(std::string_view text) {
    request_.timeout_ms = ParseInteger(text);
    if (!request_.timeout_ms) return Fail("ERR timeout is not an integer or out of range");
    return *request_.timeout_ms >= 0 || Fail("ERR timeout is negative");
  }

  bool ParseIds() {
    for (const std::string_view key : request_.keys) {
      if (!call_.may_serve(key)) {
        request_.after.emplace_back();  // An unused placeholder.
        continue;
      }
      const std::string_view text = IdTextOf(request_.after.size());
      Stream* stream = nullptr;
      if (!FindStream(key, stream)) return false;
      if (grouped_ && (stream == nullptr || stream->FindGroup(request_.group) == nullptr)) {
        return FailWithoutGroup(key, stream);
      }
      if (!ParseId(text, stream)) return false;
    }
    return true;
  }

  std::string_view IdTextOf(size_t index) const {
    return (request_.keys.data() + request_.keys.size())[index];
  }

  // A blocked client ignores a key of another type, unless it reads for a group.
  bool FindStream(std::string_view key, Stream*& stream) {
    storage::Item* item = call_.Find(key);
    if (item == nullptr) return true;
    if (item->type() == storage::Type::kStream) {
      stream = &item->stream();
      return true;
    }
    return call_.runs_again() || Fail(kWrongType);
  }

  bool FailWithoutGroup(std::string_view key, const Stream* stream) {
    if (!call_.runs_again()) {
      return Fail(NoSuchKeyOrGroup({key, request_.group}, " in XREADGROUP with GROUP option"));
    }
    return Fail(stream == nullptr ? kBlockedStreamGone : kBlockedGroupGone);
  }

  bool ParseId(std::string_view text, const Stream* stream) {
    if (text == "$") {
      if (grouped_) {
        return Fail(
            "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the "
            "history of this consumer by specifying a proper ID, or use the > ID to get new "
            "messages. The $ ID would just return an empty result set.");
      }
      request_.after.push_back(stream != nullptr ? stream->last_id() : storage::kStreamIdMin);
      return true;
    }
    if (text == ">") {
      if (!grouped_) {
        return Fail(
            "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
            "<consumer> option.");
      }
      request_.after.push_back(kUndelivered);
      return true;
    }
    const std::optional<StreamId> id = ParseStreamId(text);
    if (!id) return Fail(kInvalidStreamId);
    request_.after.push_back(*id);
    return true;
  }

  // Returns false, without replying, if no stream has anything to return.
  bool ReplyAll() {
    std::string& out = call_.reply.out();
    const size_t begin = out.size();
    size_t streams = 0;
    for (size_t i = 0; i < request_.keys.size(); ++i) {
      if (!call_.may_serve(request_.keys[i])) continue;
      const storage::HashedKey key = call_.Hash(request_.keys[i]);
      storage::Item* item = call_.Find(key);
      if (item == nullptr || item->type() != storage::Type::kStream) continue;
      if (grouped_ ? ReplyFromGroup(item, key, request_.after[i])
                   : ReplyNewer(item->stream(), key, request_.after[i])) {
        ++streams;
      }
      if (call_.runs_again()) break;  // If a stream is named twice, its first id applies.
    }
    if (streams == 0) return false;
    // Insert the header now that the count is known.
    std::string header;
    resp::Writer writer(header, call_.reply.version());
    writer.version() >= 3 ? writer.Map(streams) : writer.Array(streams);
    out.insert(begin, header);
    return true;
  }

  void ReplyKey(std::string_view key) {
    if (call_.reply.version() < 3) call_.reply.Array(2);
    call_.reply.Bulk(key);
  }

  // A blocked client also wakes for entries that were already deleted, and gets an empty array.
  bool HasNewer(const Stream& stream, StreamId after) const {
    if (after >= stream.last_id()) return false;
    return call_.runs_again() || stream.Count(*after.Next(), storage::kStreamIdMax, 1) > 0;
  }

  bool ReplyNewer(const Stream& stream, const storage::HashedKey& key, StreamId after) {
    if (!HasNewer(stream, after)) return false;
    ReplyKey(key.key);
    ReplyEntries(call_, stream, {.first = *after.Next(), .count = request_.count});
    return true;
  }

  bool ReplyFromGroup(storage::Item* item, const storage::HashedKey& key, StreamId after) {
    Stream& stream = item->stream();
    StreamGroup& group = *stream.FindGroup(request_.group);
    const bool is_new = after == kUndelivered;
    if (is_new && !HasNewer(stream, group.last_id)) return false;

    ReplyKey(key.key);
    if (!is_new && IsHistoryEmpty(group, *after.Next())) {
      call_.reply.Array(0);
      return true;
    }
    const GroupName name{key.key, request_.group};
    const Change change(call_, item, key);
    const bool creates = group.FindConsumer(request_.consumer) == nullptr;
    storage::NamedConsumer& consumer = group.FindOrAddConsumer(request_.consumer);
    consumer.second.seen_ms = call_.now_ms;
    if (creates) call_.Notify(KeyEvent::kStream, "xgroup-createconsumer", key.key);
    // Deliver only as many entries as the log can take. The next read returns the rest.
    const size_t count = std::min(
        request_.count,
        std::max<size_t>(DeliveriesMax(call_, name, request_.consumer, /*alike=*/is_new), 1));
    const std::vector<PendingEntry> delivered =
        is_new ? ReplyUndelivered(stream, group, consumer, count)
               : ReplyHistory(stream, group, consumer, *after.Next(), count);
    if (creates && delivered.empty()) {
      call_.LogEffect({"xgroup", "createconsumer", name.key, name.group, request_.consumer});
    }
    LogDelivered(call_, name, request_.consumer, delivered);
    if (is_new) LogProgress(call_, name, group);
    return true;
  }

  // Reading an empty history does not count as a change of the key.
  bool IsHistoryEmpty(StreamGroup& group, StreamId first) {
    storage::NamedConsumer* consumer = group.FindConsumer(request_.consumer);
    if (consumer == nullptr) return false;  // The read creates the consumer.
    consumer->second.seen_ms = call_.now_ms;
    const auto& pending = consumer->second.pending;
    return pending.size() == 0 || pending.back().id < first;
  }

  std::vector<PendingEntry> ReplyUndelivered(const Stream& stream, StreamGroup& group,
                                             storage::NamedConsumer& consumer, size_t count) {
    std::vector<PendingEntry> delivered;
    const StreamId first = *group.last_id.Next();
    size_t left = stream.Count(first, storage::kStreamIdMax, count);
    call_.reply.Array(left);
    if (!request_.acknowledged) delivered.reserve(left);
    stream.ForRange(first, storage::kStreamIdMax, /*reverse=*/false,
                    [&](const storage::StreamEntry& entry) {
                      ReplyEntry(call_, entry);
                      Advance(stream, group, entry.id);
                      if (!request_.acknowledged) {
                        delivered.push_back({.id = entry.id,
                                             .delivered_ms = call_.now_ms,
                                             .deliveries = 1,
                                             .consumer = &consumer});
                        group.SetPending(delivered.back());
                      }
                      return --left > 0;
                    });
    return delivered;
  }

  std::vector<PendingEntry> ReplyHistory(const Stream& stream, StreamGroup& group,
                                         storage::NamedConsumer& consumer, StreamId first,
                                         size_t count) {
    std::vector<StreamId> ids;
    consumer.second.pending.ForEachFrom(first, [&](const storage::PendingId& pending) {
      ids.push_back(pending.id);
      return ids.size() < count;
    });
    std::vector<PendingEntry> delivered;
    call_.reply.Array(ids.size());
    for (const StreamId id : ids) {
      bool is_there = false;
      stream.ForRange(id, id, /*reverse=*/false, [&](const storage::StreamEntry& entry) {
        ReplyEntry(call_, entry);
        return is_there = true;
      });
      if (!is_there) {  // Deleted, but never acknowledged.
        call_.reply.Array(2);
        ReplyId(call_, id);
        call_.reply.NullArray();
        continue;
      }
      PendingEntry entry = *group.FindPending(id);
      entry.delivered_ms = call_.now_ms;
      entry.deliveries = NextDelivery(entry.deliveries);
      group.SetPending(entry);
      delivered.push_back(entry);
    }
    return delivered;
  }

  // Resolve "$" now, because the last entry will have changed when the command reruns.
  void Wait() {
    std::vector<StreamIdText> ids(request_.after.begin(), request_.after.end());
    std::vector<std::string_view> args(call_.args.begin(), call_.args.end());
    const size_t ids_at = args.size() - ids.size();
    for (size_t i = 0; i < ids.size(); ++i) {
      if (args[ids_at + i] == "$") args[ids_at + i] = ids[i].view();
    }
    call_.Block(request_.keys, *request_.timeout_ms, args);
  }

  Call& call_;
  const bool grouped_;
  ReadRequest request_;
};

}  // namespace

void XRead(Call& call) { Reader(call, /*grouped=*/false).Run(); }

void XReadGroup(Call& call) {
  call.set_reads(true);
  Reader(call, /*grouped=*/true).Run();
}

}  // namespace server::commands
