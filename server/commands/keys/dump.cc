#include "server/commands/keys/dump.h"

#include <algorithm>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/family.h"
#include "server/call/numbers.h"
#include "server/commands/hashes/hash_fields.h"
#include "server/commands/own_log.h"
#include "storage/keyspace/digest.h"
#include "storage/rdb/decode.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/payload.h"
#include "storage/types/family_value.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/stream.h"

namespace server::commands {
namespace {

constexpr size_t kOtherWordsBytes = 200;
constexpr size_t kLoggedCopies = 4;  // An effect, its entry, the log and a frame for the followers.

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;           // ABSTTL: the time to live is a Unix time.
  std::optional<int64_t> idle_s;   // IDLETIME
  std::optional<int64_t> counter;  // FREQ
};

std::optional<RestoreOptions> ParseRestoreOptions(Call& call) {
  RestoreOptions options;
  for (size_t i = 4; i < call.args.size(); ++i) {
    const std::string_view word = call.args[i];
    const bool has_next = i + 1 < call.args.size();
    if (EqualsIgnoreCase(word, "replace")) {
      options.replace = true;
    } else if (EqualsIgnoreCase(word, "absttl")) {
      options.absolute = true;
    } else if (has_next && !options.counter && EqualsIgnoreCase(word, "idletime")) {
      options.idle_s = ParseInteger(call.args[++i]);
      if (!options.idle_s) return call.reply.Fail(kNotAnInteger);
      if (*options.idle_s < 0) return call.reply.Fail("ERR Invalid IDLETIME value, must be >= 0");
    } else if (has_next && !options.idle_s && EqualsIgnoreCase(word, "freq")) {
      options.counter = ParseInteger(call.args[++i]);
      if (!options.counter) return call.reply.Fail(kNotAnInteger);
      if (*options.counter < 0 || *options.counter > 255)
        return call.reply.Fail("ERR Invalid FREQ value, must be >= 0 and <= 255");
    } else {
      return call.reply.Fail(kSyntaxError);
    }
  }
  return options;
}

// Restores the key's idle time or frequency. It is not part of the data, so it is not logged.
void SetAccess(Call& call, storage::Item& item, const RestoreOptions& options) {
  const storage::AccessClock* clock = call.keyspace().access_clock();
  if (clock == nullptr) return;
  if (clock->counts() && options.counter) {
    item.set_access(clock->WithFrequency(static_cast<uint32_t>(*options.counter)));
  } else if (!clock->counts() && options.idle_s) {
    item.set_access((clock->OfNew() - static_cast<uint32_t>(*options.idle_s)) & 0xffffff);
  }
}

// Decodes the value. Returns null after an error reply.
storage::ItemPtr TakePayload(Call& call, const storage::rdb::Payload& payload, std::string_view key,
                             int64_t expire_at_ms) {
  storage::rdb::Reader in(payload.value);
  storage::ItemPtr item = storage::rdb::DecodeItem(key, in,
                                                   {.hash_seed = call.keyspace().hash_seed(),
                                                    .thresholds = call.thresholds(),
                                                    .expire_at_ms = expire_at_ms,
                                                    .version = payload.version,
                                                    .memory = call.memory(),
                                                    .memory_use = base::MemoryUse::kData});
  constexpr uint64_t kArgumentBytesMax = 512 << 20;
  if (item != nullptr && (in.longest_string() <= kArgumentBytesMax || call.applying())) return item;
  // A client may exceed that only with a string that holds many elements.
  if (item != nullptr &&
      (item->type() == storage::Type::kFamily || item->type() == storage::Type::kStream))
    return item;
  if (in.lacks_memory()) {
    call.reply.Error(kNoMemoryForCommand);
    return nullptr;
  }
  const std::string type = storage::rdb::UnknownType(payload.value, payload.version);
  call.reply.Error(type.empty()
                       ? "ERR Bad data format"
                       : "ERR Bad data format: values of RDB type " + type + " are not known here");
  return nullptr;
}

// Returns the capacity for a value's payload, or nullopt after an error reply.
std::optional<size_t> ReservePayload(Call& call, const storage::Item& item) {
  if (item.memory_bytes() <= base::kUnreservedBytes) return 0;
  // Measuring a family's value takes long, so a hopeless one is refused before that.
  if (item.type() == storage::Type::kFamily && !call.MayUse(item.memory_bytes()))
    return std::nullopt;
  const size_t capacity = storage::rdb::EncodedBytesMax(item);
  // A stream's node is built beside the payload, and one entry may be most of the stream.
  const size_t node_bytes = item.type() == storage::Type::kStream ? item.memory_bytes() : 0;
  return call.MayUse(capacity + node_bytes) ? std::optional(capacity) : std::nullopt;
}

// Each deadline is copied, and logged as a command with the key.
bool MayDetachDeadlines(Call& call, const storage::Item& item) {
  if (FromOwnLog(call) || item.type() != storage::Type::kHash || item.hash().deadlines() == nullptr)
    return true;
  constexpr size_t kCommandBytes = 80;
  size_t bytes = 0;
  item.hash().deadlines()->ForEach([&](std::string_view field, int64_t) {
    bytes += kCommandBytes + item.key().size() + field.size();
  });
  return call.MayUse(kLoggedCopies * bytes);
}

struct FieldDeadline {
  std::string field;
  int64_t at_ms;
};

// Removes and returns the deadlines of a hash. Redis and Valkey cannot read each other's payloads
// with deadlines, but both know HPEXPIREAT.
std::vector<FieldDeadline> DetachDeadlines(Call& call, storage::Item& item) {
  std::vector<FieldDeadline> deadlines;
  if (item.type() != storage::Type::kHash || item.hash().deadlines() == nullptr) return deadlines;
  item.hash().deadlines()->ForEach([&](std::string_view field, int64_t at_ms) {
    deadlines.push_back({std::string(field), CapFieldDeadline(call, at_ms)});
  });
  for (const FieldDeadline& deadline : deadlines) {
    item.hash().ClearDeadline(deadline.field);
  }
  return deadlines;
}

void AttachDeadlines(Call& call, storage::Item* item, const storage::HashedKey& key,
                     std::span<const FieldDeadline> deadlines) {
  if (deadlines.empty()) return;
  const Change change(call, item, key);
  for (const auto& [field, at_ms] : deadlines) {
    item->hash().SetDeadline(field, at_ms);
    call.LogEffect({"hpexpireat", key.key, Decimal(at_ms).view(), "fields", "1", field});
  }
}

// Returns an empty string unless the value is a stream with producers.
std::string PayloadWithoutProducers(const storage::Item& item) {
  std::string payload;
  if (!storage::rdb::HasProducers(item)) return payload;
  storage::rdb::EncodeStreamWithoutProducers(item.stream(), payload);
  storage::rdb::SealPayload(payload);
  return payload;
}

// A stream with producers is restored twice, because Redis before 8.6 refuses the whole value.
struct LoggedPayloads {
  std::string_view without_producers;  // Empty for other values.
  std::string_view whole;
};

bool RestoreFitsLog(const Call& call, std::string_view key, const LoggedPayloads& payloads,
                    std::span<const FieldDeadline> deadlines = {}) {
  const size_t each_bytes = LoggedBytes(key) + kOtherWordsBytes;
  size_t bytes = each_bytes + LoggedBytes(payloads.whole);
  if (!payloads.without_producers.empty())
    bytes += each_bytes + LoggedBytes(payloads.without_producers);
  for (const FieldDeadline& deadline : deadlines) bytes += each_bytes + deadline.field.size();
  return bytes <= call.LogBytesLeft();
}

void LogRestore(Call& call, std::string_view key, int64_t expire_at_ms,
                const LoggedPayloads& payloads) {
  const Decimal ttl(expire_at_ms == storage::kNoExpiry ? 0 : expire_at_ms);
  for (const std::string_view payload : {payloads.without_producers, payloads.whole}) {
    if (!payload.empty())
      call.LogEffect({"restore", key, ttl.view(), payload, "replace", "absttl"});
  }
}

}  // namespace

std::string PayloadOf(const storage::Item& item, size_t capacity) {
  std::string payload;
  payload.reserve(capacity);
  storage::rdb::EncodeItem(item, payload);
  storage::rdb::SealPayload(payload);
  return payload;
}

bool LogAsRestore(Call& call, std::string_view key, const storage::Item& item) {
  const std::string plain = PayloadWithoutProducers(item);
  const std::string payload = PayloadOf(item);
  if (!RestoreFitsLog(call, key, {plain, payload})) return false;
  LogRestore(call, key, item.expire_at_ms(), {plain, payload});
  return true;
}

void Dump(Call& call) {
  const storage::Item* item = call.Find(call.args[1]);
  if (item == nullptr) return call.reply.Null();
  if (const std::optional<size_t> capacity = ReservePayload(call, *item))
    call.reply.Bulk(PayloadOf(*item, *capacity));
}

void DumpDigest(Call& call) {
  const storage::Item* item = call.Find(call.args[1]);
  if (item == nullptr) return call.reply.Null();
  // Streams and families copy parts of their value, which take no more than its payload would.
  const bool copies =
      item->type() == storage::Type::kStream || item->type() == storage::Type::kFamily;
  if (copies && !ReservePayload(call, *item)) return;
  call.reply.Integer(storage::ShortDigest(*item));
}

void Restore(Call& call) {
  const std::optional<RestoreOptions> options = ParseRestoreOptions(call);
  if (!options) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const bool exists = call.Find(key) != nullptr;
  if (exists && !options->replace) {
    return call.reply.Error("BUSYKEY Target key name already exists.");
  }
  const std::optional<int64_t> ttl = ParseInteger(call.args[2]);
  if (!ttl) return call.reply.Error(kNotAnInteger);
  if (*ttl < 0) return call.reply.Error("ERR Invalid TTL value, must be >= 0");
  int64_t expire_at_ms = *ttl == 0 ? storage::kNoExpiry : *ttl;
  if (*ttl > 0 && !options->absolute) {
    // Saturate, because an overflow would give a time in the past.
    if (__builtin_add_overflow(*ttl, call.now_ms, &expire_at_ms)) expire_at_ms = INT64_MAX;
  }

  const auto payload = storage::rdb::OpenPayload(call.args[3]);
  if (!payload) return call.reply.Error("ERR DUMP payload version or checksum are wrong");
  storage::ItemPtr item = TakePayload(call, *payload, key.key, expire_at_ms);
  if (item == nullptr) return;
  // Followers must hold the value too, and its request has shown only the payload's size.
  const size_t expansion =
      item->memory_bytes() - std::min(item->memory_bytes(), call.args[3].size());
  if (!CommandMemory(call).Check({.built = expansion})) return;
  if (!MayDetachDeadlines(call, *item)) return;
  const std::vector<FieldDeadline> deadlines = DetachDeadlines(call, *item);
  // Re-encode payloads that Redis 7.0 cannot read, because a replica may be such a Redis. A
  // stream may have had wrong counters.
  const bool is_portable = payload->version <= storage::rdb::kVersion && deadlines.empty() &&
                           item->type() != storage::Type::kStream;
  std::string own;
  std::string plain;
  if (!is_portable && !FromOwnLog(call)) {
    const std::optional<size_t> capacity = ReservePayload(call, *item);
    if (!capacity) return;
    own = PayloadOf(*item, *capacity);
    // The request has reserved the log's copies for a payload of its own size.
    const size_t logged_bytes = own.size() * (storage::rdb::HasProducers(*item) ? 2 : 1);
    if (!call.MayUse(kLoggedCopies * (logged_bytes - std::min(logged_bytes, call.args[3].size()))))
      return;
    plain = PayloadWithoutProducers(*item);
  }
  if (!RestoreFitsLog(call, key.key, {plain, own}, deadlines))
    return call.reply.Error(kTooMuchAtOnce);
  if (exists) call.db().Delete(key);
  if (call.IsExpired(*item)) {
    if (exists) {
      call.LogEffect({"del", key.key});
      call.Notify(KeyEvent::kGeneric, "del", key.key);
    }
    return call.reply.Ok();
  }
  storage::Item* restored = call.db().Insert(key, item.release());
  SetAccess(call, *restored, *options);
  LogRestore(call, key.key, expire_at_ms, {plain, own.empty() ? call.args[3] : own});
  AttachDeadlines(call, restored, key, deadlines);
  call.Notify(KeyEvent::kGeneric, "restore", key.key);
  call.reply.Ok();
}

}  // namespace server::commands
