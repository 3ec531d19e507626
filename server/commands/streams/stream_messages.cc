#include "server/commands/streams/stream_messages.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/own_log.h"
#include "server/commands/streams/stream_ids.h"
#include "server/commands/streams/streams.h"

namespace server::commands {
namespace {

using ProducerLimits = storage::StreamProducers::Limits;

void SetProducerLimits(Call& call, storage::Stream& stream, const ProducerLimits& limits) {
  stream.TrackProducers().SetLimits(limits);
  const Decimal duration(static_cast<int64_t>(limits.duration_s));
  const Decimal messages(static_cast<int64_t>(limits.messages));
  call.LogEffect(
      {"xcfgset", call.args[1], "idmp-duration", duration.view(), "idmp-maxsize", messages.view()});
}

void LogMessage(Call& call, const storage::StreamMessage& message, storage::StreamId id) {
  call.LogEffect(
      {"xidmprecord", call.args[1], message.producer, message.name, StreamIdText(id).view()});
}

struct LimitOption {
  std::string_view name;
  uint64_t max;
  std::string_view unit;
  std::optional<uint64_t> value = {};
};

// Returns an error, or an empty string.
std::string ParseLimit(std::string_view text, LimitOption& option) {
  const std::string about = "ERR " + std::string(option.name);
  if (option.value) return about + " specified multiple times";
  const std::optional<int64_t> value = ParseInteger(text);
  if (!value) return std::string(kNotAnInteger);
  if (*value < 1 || static_cast<uint64_t>(*value) > option.max) {
    return about + " must be between 1 and " + std::to_string(option.max) + " " +
           std::string(option.unit);
  }
  option.value = static_cast<uint64_t>(*value);
  return "";
}

}  // namespace

std::string NameOfContents(storage::Stream::Pairs pairs) {
  XXH128_hash_t sum{};
  XXH128_hash_t parity{};
  std::string text;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const uint64_t size = pairs[i].size();
    text.assign(pairs[i]).append(reinterpret_cast<const char*>(&size), sizeof size) += pairs[i + 1];
    const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
    sum = {sum.low64 + hash.low64, sum.high64 + hash.high64};
    parity = {parity.low64 ^ hash.low64, parity.high64 ^ hash.high64};
  }
  const uint64_t name[] = {sum.low64 ^ std::rotl(parity.high64, 1),
                           sum.high64 ^ std::rotl(parity.low64, 1)};
  return {reinterpret_cast<const char*>(name), sizeof name};
}

ProducerLimits ProducerLimitsOf(const Call& call, const storage::Stream& stream) {
  if (stream.producers() != nullptr) return stream.producers()->limits();
  if (FromOwnLog(call)) return {};  // The leader has logged any other limits.
  const storage::StreamLimits& settings = call.thresholds().stream;
  return {.duration_s = settings.idmp_duration_s, .messages = settings.idmp_entries};
}

std::optional<storage::StreamId> FindMessage(const Call& call, const storage::Stream& stream,
                                             const storage::StreamMessage& message) {
  if (stream.producers() == nullptr) return std::nullopt;
  return stream.producers()->Find(message, call.applying() ? 0 : call.now_ms);
}

void RecordMessage(Call& call, storage::Stream& stream, const storage::StreamMessage& message,
                   storage::StreamId id) {
  if (stream.producers() == nullptr) {
    const ProducerLimits limits = ProducerLimitsOf(call, stream);
    if (limits != ProducerLimits()) SetProducerLimits(call, stream, limits);
  }
  storage::StreamProducers& producers = stream.TrackProducers();
  producers.Add(message, id);
  producers.SetTotals({producers.totals().added + 1, producers.totals().duplicates});
  LogMessage(call, message, id);
}

void CountDuplicate(Call& call, storage::Stream& stream, const storage::StreamMessage& message,
                    storage::StreamId id) {
  storage::StreamProducers& producers = stream.TrackProducers();
  producers.SetTotals({producers.totals().added, producers.totals().duplicates + 1});
  LogMessage(call, message, id);
}

// The new entry's time is the leader's. A replay of the log must not go by the later clock, or it
// would take a logged duplicate for a new message. An explicit id may lie in the future, though.
void RemoveExpiredMessages(const Call& call, storage::Stream& stream) {
  if (stream.producers() == nullptr) return;
  const uint64_t now_ms = std::min(stream.last_id().ms, static_cast<uint64_t>(call.now_ms));
  stream.TrackProducers().RemoveExpired(static_cast<int64_t>(now_ms));
}

void XCfgSet(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindStream(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNoSuchKey);
  if (call.args.size() == 2)
    return call.reply.Error("ERR At least one parameter must be specified");
  LimitOption duration{"IDMP-DURATION", ProducerLimits::kDurationMax, "seconds"};
  LimitOption messages{"IDMP-MAXSIZE", ProducerLimits::kMessagesMax, "entries"};
  for (size_t i = 2; i < call.args.size(); i += 2) {
    LimitOption& option = EqualsIgnoreCase(call.args[i], "idmp-duration") ? duration : messages;
    const bool is_known = &option == &duration || EqualsIgnoreCase(call.args[i], "idmp-maxsize");
    if (!is_known || i + 1 == call.args.size()) return call.reply.Error(kSyntaxError);
    const std::string error = ParseLimit(call.args[i + 1], option);
    if (!error.empty()) return call.reply.Error(error);
  }
  const ProducerLimits before = ProducerLimitsOf(call, *found.value);
  const ProducerLimits limits{.duration_s = duration.value.value_or(before.duration_s),
                              .messages = messages.value.value_or(before.messages)};
  call.reply.Ok();
  if (limits == before && found.value->producers() != nullptr) return;
  const Change change(call, found.item, key);
  SetProducerLimits(call, *found.value, limits);
}

void XIdmpRecord(Call& call) {
  const std::optional<storage::StreamId> id = ParseStreamId(call.args[4]);
  if (!id) return call.reply.Error(kInvalidStreamId);
  const storage::StreamMessage message{.producer = call.args[2], .name = call.args[3]};
  if (message.producer.empty()) return call.reply.Error("ERR producer ID must be non-empty");
  if (message.name.empty()) return call.reply.Error("ERR idempotent ID must be non-empty");
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindStream(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Error(kNoSuchKey);
  storage::Stream& stream = *found.value;
  const std::optional<storage::StreamId> known = FindMessage(call, stream, message);
  if (!call.applying()) {
    if (!stream.Contains(*id)) return call.reply.Error("ERR No such message in stream");
    if (known && known != id) {
      return call.reply.Error(
          "ERR IID already exists for this producer with a different stream ID");
    }
  }
  call.reply.Ok();
  // An expired message may still be stored. Logging it again would count as a duplicate.
  const bool is_stored =
      stream.producers() != nullptr && stream.producers()->Find(message, 0) == id;
  if (is_stored && !call.applying()) return;
  const Change change(call, found.item, key);
  is_stored ? CountDuplicate(call, stream, message, *id)
            : RecordMessage(call, stream, message, *id);
}

}  // namespace server::commands
