#include "server/commands/hashes/hashes.h"

#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/hashes/field_removal.h"
#include "server/commands/hashes/hash_fields.h"
#include "server/commands/random_sample.h"
#include "server/commands/scan_options.h"

namespace server::commands {
namespace {

void SetFields(Call& call, std::string_view command) {
  if (call.args.size() % 2 != 0) {
    return call.reply.Error("ERR wrong number of arguments for '" + std::string(command) +
                            "' command");
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  Call::Found<storage::Hash> found = call.FindHash(key);
  if (!found.ok || !MayRemoveFields(call, found.item, call.args.subspan(2), /*words_per_field=*/2))
    return;
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kHash);

  int64_t added = 0;
  {
    const Change change(call, item, key);
    storage::Hash& hash = item->hash();
    for (size_t i = 2; i < call.args.size(); i += 2) {
      if (hash.Set(call.args[i], call.args[i + 1], call.thresholds())) ++added;
    }
  }
  call.LogAsIs();
  CountAs(call, call.args.size() / 2 - 1);
  call.Notify(KeyEvent::kHash, "hset", key.key);
  command == "hset" ? call.reply.Integer(added) : call.reply.Ok();
}

void SetField(Call& call, const storage::HashedKey& key, storage::Item* item,
              std::string_view value) {
  if (item == nullptr) item = call.db().Create(key, storage::Type::kHash);
  const Change change(call, item, key);
  item->hash().SetKeepingDeadline(call.args[2], value, call.thresholds());
}

std::optional<std::string_view> ReadField(const Call& call, const storage::Hash* hash,
                                          std::string_view field, storage::IntegerBuffer& digits) {
  if (hash == nullptr || IsHiddenField(call, *hash, field)) return std::nullopt;
  return hash->Get(field, digits);
}

void ForEachShownField(const Call& call, const storage::Hash& hash,
                       base::FunctionRef<void(std::string_view, std::string_view)> visit) {
  if (!HasHiddenFields(call, hash)) return hash.ForEach(visit);
  hash.ForEach([&](std::string_view field, std::string_view value) {
    if (!IsHiddenField(call, hash, field)) visit(field, value);
  });
}

size_t CountShownFields(const Call& call, const storage::Hash& hash) {
  return hash.size() - (HasHiddenFields(call, hash) ? hash.deadlines()->CountDue(call.now_ms) : 0);
}

// Draws fields that have not expired.
class ShownFields {
 public:
  using Take = base::FunctionRef<void(std::string_view, std::string_view)>;

  ShownFields(Call& call, const storage::Hash& hash) : call_(call), hash_(hash), memory_(call) {}

  size_t size() const { return size_; }
  // Lists the fields if drawing would rarely hit one. Returns false after an error reply.
  bool Prepare() {
    if (size_ >= hash_.size() / 64) return true;
    ForEachShownField(call_, hash_, [this](std::string_view field, std::string_view) {
      if (memory_.AddTo(listed_, field)) listed_.emplace_back(field);
    });
    return memory_.Check();
  }
  void Draw(uint64_t random, Take take) const {
    storage::IntegerBuffer digits;
    if (!listed_.empty()) {
      const std::string& field = listed_[random % listed_.size()];
      return take(field, *hash_.Get(field, digits));
    }
    for (bool is_hidden = true; is_hidden; random = call_.Random()) {
      hash_.Random(random, [&](std::string_view field, std::string_view value) {
        is_hidden = IsHiddenField(call_, hash_, field);
        if (!is_hidden) take(field, value);
      });
    }
  }

 private:
  Call& call_;
  const storage::Hash& hash_;
  const size_t size_ = CountShownFields(call_, hash_);
  CommandMemory memory_;
  std::vector<std::string> listed_;
};

}  // namespace

void HSet(Call& call) { SetFields(call, "hset"); }

void HMSet(Call& call) { SetFields(call, "hmset"); }

void HSetNx(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  Call::Found<storage::Hash> found = call.FindHash(key);
  if (!found.ok) return;
  if (found.value != nullptr && found.value->Contains(call.args[2])) return call.reply.Integer(0);
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kHash);
  {
    const Change change(call, item, key);
    item->hash().Set(call.args[2], call.args[3], call.thresholds());
  }
  call.LogAsIs();
  call.Notify(KeyEvent::kHash, "hset", key.key);
  call.reply.Integer(1);
}

void HGet(Call& call) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  storage::IntegerBuffer digits;
  const auto value = ReadField(call, found.value, call.args[2], digits);
  value ? call.reply.Bulk(*value) : call.reply.Null();
}

void HMGet(Call& call) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Array(call.args.size() - 2);
  storage::IntegerBuffer digits;
  for (const std::string_view field : call.args.subspan(2)) {
    const auto value = ReadField(call, found.value, field, digits);
    value ? call.reply.Bulk(*value) : call.reply.Null();
  }
}

void HGetAll(Call& call) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Map(0);
  call.reply.Map(CountShownFields(call, *found.value));
  if (found.value->memory_bytes() > base::kUnreservedBytes && found.value->deadlines() == nullptr &&
      found.item == call.db().Find(call.Hash(call.args[1])) &&
      call.reply.LeavesElements(found.value->size(), found.value->memory_bytes()))
    return;
  ForEachShownField(call, *found.value, [&call](std::string_view field, std::string_view value) {
    call.reply.Bulk(field);
    call.reply.Bulk(value);
  });
}

void HKeys(Call& call) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Array(0);
  call.reply.Array(CountShownFields(call, *found.value));
  ForEachShownField(call, *found.value,
                    [&call](std::string_view field, std::string_view) { call.reply.Bulk(field); });
}

void HVals(Call& call) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Array(0);
  call.reply.Array(CountShownFields(call, *found.value));
  ForEachShownField(call, *found.value,
                    [&call](std::string_view, std::string_view value) { call.reply.Bulk(value); });
}

void HLen(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const storage::ItemHead* item = call.keyspace().has_cold_values() ? call.db().Find(key) : nullptr;
  if (item != nullptr && item->is_cold()) return ReplyLength(call, storage::Type::kHash);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  const size_t count = found.value != nullptr ? CountShownFields(call, *found.value) : 0;
  call.reply.Integer(static_cast<int64_t>(count));
}

void HDel(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto contains = [](const storage::Hash& hash, std::string_view field) {
    return hash.Contains(field);
  };
  const auto remove = [](storage::Hash& hash, std::string_view field) { hash.Delete(field); };
  const auto found = call.FindHash(key);
  if (!found.ok || !MayRemoveFields(call, found.item, call.args.subspan(2))) return;
  RemoveMembers(call, key, found, KeyEvent::kHash, "hdel", contains, remove);
}

void HExists(Call& call) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  storage::IntegerBuffer digits;
  call.reply.Integer(ReadField(call, found.value, call.args[2], digits) ? 1 : 0);
}

void HStrLen(Call& call) {
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  storage::IntegerBuffer digits;
  const auto value = ReadField(call, found.value, call.args[2], digits);
  call.reply.Integer(value ? static_cast<int64_t>(value->size()) : 0);
}

void HIncrBy(Call& call) {
  const std::optional<int64_t> delta = ParseInteger(call.args[3]);
  if (!delta) return call.reply.Error(kNotAnInteger);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  storage::IntegerBuffer digits;
  const auto stored =
      found.value != nullptr ? found.value->Get(call.args[2], digits) : std::nullopt;
  const std::optional<int64_t> value = stored ? ParseInteger(*stored) : std::optional<int64_t>(0);
  if (!value) return call.reply.Error(kHashValueNotAnInteger);
  const std::optional<int64_t> sum = AddWithoutOverflow(*value, *delta);
  if (!sum) return call.reply.Error(kOverflow);

  SetField(call, key, found.item, Decimal(*sum).view());
  call.LogAsIs();
  call.Notify(KeyEvent::kHash, "hincrby", key.key);
  call.reply.Integer(*sum);
}

// Logs the sum, as INCRBYFLOAT does and for the same reason.
void HIncrByFloat(Call& call) {
  const std::optional<long double> delta = ParseLongDouble(call.args[3]);
  if (!delta) return call.reply.Error(kNotAFloat);
  if (std::isinf(*delta)) return call.reply.Error("ERR value is NaN or Infinity");
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindHash(key);
  if (!found.ok) return;
  storage::IntegerBuffer digits;
  const auto stored =
      found.value != nullptr ? found.value->Get(call.args[2], digits) : std::nullopt;
  const std::optional<long double> value =
      stored ? ParseLongDouble(*stored) : std::optional<long double>(0);
  if (!value) return call.reply.Error(kHashValueNotAFloat);
  const long double sum = *value + *delta;
  if (std::isnan(sum) || std::isinf(sum)) return call.reply.Error(kNanOrInfinity);

  const std::string text = FormatLongDouble(sum);
  const std::string_view pair[] = {call.args[2], text};
  if (!FieldValuesFitLog(call, key.key, pair)) return call.reply.Error(kTooMuchAtOnce);
  SetField(call, key, found.item, text);
  LogFieldValues(call, key.key, call.db().FindLoaded(key)->hash(), pair);
  call.Notify(KeyEvent::kHash, "hincrbyfloat", key.key);
  call.reply.Bulk(text);
}

void HScan(Call& call) {
  ScanCollection(
      call, Scanned::kHash, &Call::FindHash,
      [](CountedBulks& out, const auto&, std::string_view value) { out.Add(value); },
      IsHiddenField);
}

void HRandField(Call& call) {
  const std::optional<SampleRequest> request = ParseSampleRequest(call, "withvalues");
  if (!request) return;
  const auto found = call.FindHash(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr || CountShownFields(call, *found.value) == 0) {
    return request->has_count ? call.reply.Array(0) : call.reply.Null();
  }

  const storage::Hash& hash = *found.value;
  ShownFields fields(call, hash);
  if (!fields.Prepare()) return;
  const std::optional<size_t> size = SampleSize(call, *request, fields.size());
  if (!size) return;
  const bool pairs = request->with_values && call.reply.version() >= 3;
  const bool flat = request->with_values && !pairs;
  if (request->has_count) call.reply.Array(flat ? *size * 2 : *size);
  TakeSample(
      call, *request, fields.size(),
      [&](uint64_t random, const auto& take) { fields.Draw(random, take); },
      [&](const auto& take) { ForEachShownField(call, hash, take); },
      [&](std::string_view field, std::string_view value) {
        if (pairs) call.reply.Array(2);
        call.reply.Bulk(field);
        if (request->with_values) call.reply.Bulk(value);
      });
}

}  // namespace server::commands
