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
#include "server/commands/streams/stream_readers.h"
#include "server/commands/streams/stream_replies.h"
#include "server/commands/streams/streams.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

using storage::PendingEntry;
using storage::Stream;
using storage::StreamEntry;
using storage::StreamGroup;
using storage::StreamId;

// XREADGROUP's ">": entries not yet delivered to any consumer of the group.
constexpr StreamId kUndelivered = storage::kStreamIdMax;

constexpr std::string_view kOnlyForGroups =
    " option is only supported by XREADGROUP. You called XREAD instead.";
constexpr std::string_view kUnbalancedRead =
    "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be "
    "specified.";
constexpr std::string_view kUnbalancedGroupRead =
    "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be "
    "specified.";

struct ReadRequest {
  size_t count = SIZE_MAX;                 // Entries per stream.
  std::optional<int64_t> timeout_ms = {};  // Empty: does not wait.
  bool acknowledged = false;               // NOACK
  GroupReader reader = {};
  std::span<const std::string_view> keys = {};
  std::vector<StreamId> after = {};  // Each key's exclusive lower bound.
};

// Serves XREADGROUP from one stream, within a Change.
class GroupRead {
 public:
  GroupRead(Call& call, const ReadRequest& request, std::string_view key, const Stream& stream,
            StreamGroup& group)
      : call_(call),
        request_(request),
        name_{key, request.reader.group},
        stream_(stream),
        group_(group),
        recipient_(call, name_, group, request.reader.consumer) {}

  void ReplyUndelivered(std::span<const PendingEntry> claimable, size_t count) {
    const std::optional<StreamId> first = group_.last_id().Next();
    const size_t fresh =
        first ? stream_.Count(*first, storage::kStreamIdMax, count - claimable.size()) : 0;
    call_.reply.Array(claimable.size() + fresh);
    for (const PendingEntry& pending : claimable) {
      stream_.ForRange(pending.id, pending.id, /*reverse=*/false, [&](const StreamEntry& entry) {
        ReplyEntry(call_, entry, IdleMsOf(call_, pending), pending.deliveries);
        return true;
      });
      Deliver(pending.id, pending.deliveries);
    }
    if (fresh > 0) ReplyFresh(*first, fresh);
    if (!recipient_.delivered().empty()) recipient_.MarkActive();
    recipient_.Log();
    if (fresh > 0) LogProgress(call_, name_, group_);
  }

  void ReplyHistory(std::span<const StreamId> ids) {
    call_.reply.Array(ids.size());
    for (const StreamId id : ids) {
      bool is_there = false;
      stream_.ForRange(id, id, /*reverse=*/false, [&](const StreamEntry& entry) {
        ReplyEntry(call_, entry);
        return is_there = true;
      });
      if (is_there) {
        Deliver(id, group_.FindPending(id)->deliveries);
      } else {  // Deleted, but never acknowledged.
        call_.reply.Array(2);
        ReplyId(call_, id);
        call_.reply.NullArray();
      }
    }
    recipient_.Log();
  }

 private:
  void ReplyFresh(StreamId first, size_t count) {
    stream_.ForRange(
        first, storage::kStreamIdMax, /*reverse=*/false, [&](const StreamEntry& entry) {
          request_.reader.claim_ms ? ReplyEntry(call_, entry, /*idle_ms=*/0, /*deliveries=*/0)
                                   : ReplyEntry(call_, entry);
          Advance(stream_, group_, entry.id);
          if (!request_.acknowledged) Deliver(entry.id, /*deliveries_before=*/0);
          return --count > 0;
        });
  }

  void Deliver(StreamId id, uint64_t deliveries_before) {
    recipient_.Deliver(
        {.id = id, .delivered_ms = call_.now_ms, .deliveries = NextDelivery(deliveries_before)});
  }

  Call& call_;
  const ReadRequest& request_;
  const GroupName name_;
  const Stream& stream_;
  StreamGroup& group_;
  Recipient recipient_;
};

// Returns up to `count` of the consumer's pending entries after an id.
std::vector<StreamId> HistoryOf(StreamGroup& group, std::string_view name, StreamId after,
                                size_t count) {
  std::vector<StreamId> ids;
  if (const storage::NamedConsumer* consumer = group.FindConsumer(name)) {
    consumer->second.pending.ForEachFrom(*after.Next(), [&](const storage::PendingId& pending) {
      ids.push_back(pending.id);
      return ids.size() < count;
    });
  }
  return ids;
}

// A blocked read starts afresh each time that one of its keys changes.
class Reader {
 public:
  Reader(Call& call, bool grouped) : call_(call), grouped_(grouped) {}

  void Run() {
    if (!ParseOptions()) return;
    if (request_.reader.claim_ms && call_.changed_key() != nullptr)
      call_.set_reads(false);  // A poll is no hit.
    if (!ParseIds() || ReplyAll()) return;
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
      } else if (more > 0 && EqualsIgnoreCase(args[at], "claim")) {
        if (!ParseIdleTime(args[++at])) return false;
      } else if (more > 0 && EqualsIgnoreCase(args[at], "count")) {
        const std::optional<size_t> count = ParseCountOrAll(call_, args[++at]);
        if (!count) return false;
        request_.count = *count;
      } else if (more > 0 && EqualsIgnoreCase(args[at], "streams")) {
        if (more % 2 != 0) return Fail(grouped_ ? kUnbalancedGroupRead : kUnbalancedRead);
        request_.keys = args.subspan(at + 1, more / 2);
      } else if (more > 1 && EqualsIgnoreCase(args[at], "group")) {
        if (!grouped_) return Fail("ERR The GROUP" + std::string(kOnlyForGroups));
        has_group = true;
        request_.reader.group = args[at + 1];
        request_.reader.consumer = args[at + 2];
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
    if (*request_.timeout_ms < 0) return Fail("ERR timeout is negative");
    return AddWithoutOverflow(*request_.timeout_ms, call_.now_ms) ||
           Fail("ERR timeout is out of range");
  }

  bool ParseIdleTime(std::string_view text) {
    if (!grouped_) return Fail("ERR The CLAIM" + std::string(kOnlyForGroups));
    request_.reader.claim_ms = ParseInteger(text);
    if (!request_.reader.claim_ms) {
      return Fail("ERR min-idle-time is not an integer or out of range");
    }
    return *request_.reader.claim_ms >= 0 || Fail("ERR min-idle-time must be a positive integer");
  }

  bool ParseIds() {
    for (const std::string_view key : request_.keys) {
      const auto found = call_.FindStream(call_.Hash(key));
      if (!found.ok) return false;
      const GroupName name{key, request_.reader.group};
      if (grouped_ && (found.item == nullptr || found.value->FindGroup(name.group) == nullptr)) {
        return Fail(NoSuchKeyOrGroup(name, " in XREADGROUP with GROUP option"));
      }
      if (!ParseId(IdTextOf(request_.after.size()), found.value)) return false;
    }
    return true;
  }

  std::string_view IdTextOf(size_t index) const {
    return (request_.keys.data() + request_.keys.size())[index];
  }

  bool ParseId(std::string_view text, const Stream* stream) {
    if (grouped_ && (text == "$" || text == "+")) {
      const std::string id = "The " + std::string(text) + " ID";
      return Fail("ERR " + id +
                  " is meaningless in the context of XREADGROUP: you want to read the history of "
                  "this consumer by specifying a proper ID, or use the > ID to get new messages. " +
                  id + " would just return an empty result set.");
    }
    if (!grouped_ && text == ">") {
      return Fail(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    }
    std::optional<StreamId> id = ParseStreamId(text);
    if (text == ">") id = kUndelivered;
    if (text == "+") id = storage::kStreamIdMin;
    if (text == "$") id = stream != nullptr ? stream->last_id() : storage::kStreamIdMin;
    if (!id) return Fail(kInvalidStreamId);
    request_.after.push_back(*id);
    return true;
  }

  // Returns false, without replying, if no stream has anything to return.
  bool ReplyAll() {
    std::string& out = call_.reply.out();
    const size_t begin = out.size();
    size_t streams = 0;
    for (size_t i = 0; i < request_.keys.size() && !call_.reply.overflowed() && !is_memory_short_;
         ++i) {
      const storage::HashedKey key = call_.Hash(request_.keys[i]);
      storage::Item* item = call_.Find(key);
      if (item == nullptr) continue;
      if (grouped_ ? ReplyFromGroup(item, key, request_.after[i], out.size() - begin)
                   : ReplyNewer(item->stream(), i)) {
        ++streams;
      }
    }
    if (streams == 0) return is_memory_short_;  // CountToDeliver has replied with an error.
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

  bool ReplyNewer(const Stream& stream, size_t index) {
    const StreamId after = request_.after[index];
    if (!HasEntriesAfter(stream, after)) return false;
    ReplyKey(request_.keys[index]);
    ReplyEntries(call_, stream,
                 IdTextOf(index) == "+"
                     ? EntryRange{.count = 1, .reverse = true}
                     : EntryRange{.first = *after.Next(), .count = request_.count});
    return true;
  }

  // Returns how many entries the log and the memory can take. The next read returns the rest.
  // If none fits and the reply is still empty, it replies with an error.
  size_t CountToDeliver(std::string_view key, const Stream& stream, StreamGroup& group,
                        StreamId after, size_t replied_bytes) {
    const GroupReader& reader = request_.reader;
    const bool alike = after == kUndelivered && !reader.claim_ms;
    const size_t fit = DeliveriesMax(call_, {key, reader.group}, reader.consumer, alike);
    const size_t wanted = std::min(request_.count, std::max<size_t>(fit, 1));
    if (!call_.memory().may_refuse()) return wanted;
    DeliveryMemory memory(call_, {key, reader.group}, reader.consumer, alike);
    memory.AddReply(replied_bytes);
    size_t count = 0;
    const auto add = [&](const auto&... entry) {
      if (count >= wanted || memory.refused() || !memory.Add(entry...)) return false;
      return ++count < wanted;
    };
    if (after == kUndelivered) {
      if (reader.claim_ms) {
        group.ForEachByDelivery([&](const PendingEntry& entry) {
          return IdleMsOf(call_, entry) >= *reader.claim_ms &&
                 (!stream.Contains(entry.id) || add(stream, entry.id));
        });
      }
      if (group.last_id() < stream.last_id())
        stream.ForRange(*group.last_id().Next(), storage::kStreamIdMax, /*reverse=*/false, add);
    } else if (const storage::NamedConsumer* consumer = group.FindConsumer(reader.consumer)) {
      consumer->second.pending.ForEachFrom(*after.Next(), [&](const storage::PendingId& pending) {
        return add(stream, pending.id);
      });
    }
    is_memory_short_ = memory.refused();
    if (!is_memory_short_) return wanted;
    if (count > 0 || replied_bytes > 0) return count;
    // A single entry needs only its own size, because the reply does not grow further.
    return MayReply(call_, key.size() + memory.reply_bytes()) ? 1 : 0;
  }

  bool ReplyFromGroup(storage::Item* item, const storage::HashedKey& key, StreamId after,
                      size_t replied_bytes) {
    const GroupReader& reader = request_.reader;
    Stream& stream = item->stream();
    StreamGroup& group = *stream.FindGroup(reader.group);
    const bool reads_history = after != kUndelivered;
    const size_t count = CountToDeliver(key.key, stream, group, after, replied_bytes);
    if (count == 0) return false;
    std::vector<StreamId> history;
    std::vector<PendingEntry> claimable;
    if (reads_history) {
      history = HistoryOf(group, reader.consumer, after, count);
    } else {
      claimable = FindClaimable(call_, stream, group, reader, count);
    }
    const bool finds = reads_history
                           ? !history.empty()
                           : !claimable.empty() || HasEntriesAfter(stream, group.last_id());
    if (finds || reads_history) ReplyKey(key.key);
    if (finds) {
      const Change change(call_, item, key);
      GroupRead read(call_, request_, key.key, stream, group);
      reads_history ? read.ReplyHistory(history) : read.ReplyUndelivered(claimable, count);
      return true;
    }
    if (!NoteEmptyRead(call_, group, reader.consumer)) {
      const Change change(call_, item, key);
      Recipient(call_, {key.key, reader.group}, group, reader.consumer).Log();
    }
    if (reads_history) call_.reply.Array(0);
    return reads_history;
  }

  // Resolve "$" now, because the last entry will have changed when the command reruns.
  void Wait() {
    std::vector<StreamIdText> ids(request_.after.begin(), request_.after.end());
    std::vector<std::string_view> args(call_.args.begin(), call_.args.end());
    const size_t ids_at = args.size() - ids.size();
    for (size_t i = 0; i < ids.size(); ++i) {
      if (args[ids_at + i] == "$") args[ids_at + i] = ids[i].view();
    }
    // Pending entries become idle as time passes.
    call_.Block(request_.keys, *request_.timeout_ms, args).polls =
        request_.reader.claim_ms.has_value();
  }

  Call& call_;
  const bool grouped_;
  ReadRequest request_;
  bool is_memory_short_ = false;  // The remaining streams are left for the next read.
};

}  // namespace

void XRead(Call& call) { Reader(call, /*grouped=*/false).Run(); }

void XReadGroup(Call& call) {
  call.set_reads(true);
  Reader(call, /*grouped=*/true).Run();
}

}  // namespace server::commands
