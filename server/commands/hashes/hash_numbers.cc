// Hash fields that hold numbers.
#include <cmath>
#include <string>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/hashes/hash_fields.h"
#include "server/commands/hashes/hashes.h"

namespace server::commands {
namespace {

void SetField(Call& call, const storage::HashedKey& key, storage::Item* item,
              std::string_view value) {
  if (item == nullptr) item = call.db().Create(key, storage::Type::kHash);
  const Change change(call, item, key);
  item->hash().SetKeepingDeadline(call.args[2], value, call.thresholds());
}

}  // namespace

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
  LogFieldValues(call, key.key, call.db().Find(key)->hash(), pair);
  call.Notify(KeyEvent::kHash, "hincrbyfloat", key.key);
  call.reply.Bulk(text);
}

}  // namespace server::commands
