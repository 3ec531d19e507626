#include "server/commands/strings/string_conditions.h"

#include <cstdio>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "storage/keyspace/key_hash.h"

namespace server::commands {
namespace {

constexpr size_t kDigestDigits = 16;

void DeleteAndReply(Call& call, const storage::HashedKey& key) {
  DeleteKey(call, key);
  call.reply.Integer(1);
}

}  // namespace

bool ValueCondition::Take(std::string_view name, std::string_view argument) {
  Kind kind = Kind::kNone;
  if (EqualsIgnoreCase(name, "ifeq")) kind = Kind::kEqual;
  if (EqualsIgnoreCase(name, "ifne")) kind = Kind::kOther;
  if (EqualsIgnoreCase(name, "ifdeq")) kind = Kind::kDigestEqual;
  if (EqualsIgnoreCase(name, "ifdne")) kind = Kind::kDigestOther;
  if (kind == Kind::kNone || (given() && kind != kind_)) return false;
  kind_ = kind;
  argument_ = argument;
  return true;
}

std::string_view ValueCondition::WhyInvalid() const {
  const bool is_digest = kind_ == Kind::kDigestEqual || kind_ == Kind::kDigestOther;
  if (!is_digest || argument_.size() == kDigestDigits) return {};
  return "ERR must be exactly 16 hexadecimal characters";
}

bool ValueCondition::Holds(std::optional<std::string_view> value) const {
  switch (kind_) {
    case Kind::kNone:
      return true;
    case Kind::kEqual:
      return value == argument_;
    case Kind::kOther:
      return value != argument_;
    case Kind::kDigestEqual:
      return value && EqualsIgnoreCase(argument_, ValueDigest(*value));
    case Kind::kDigestOther:
      return !value || !EqualsIgnoreCase(argument_, ValueDigest(*value));
  }
  return false;
}

std::string ValueDigest(std::string_view value) {
  char digits[kDigestDigits + 1];
  std::snprintf(digits, sizeof digits, "%016llx",
                static_cast<unsigned long long>(storage::KeyHash(value, /*seed=*/0)));
  return digits;
}

void DelEx(Call& call) {
  if (call.args.size() != 2 && call.args.size() != 4) {
    return call.reply.Error("ERR wrong number of arguments for 'delex' command");
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  call.set_reads(call.args.size() == 4);
  const storage::Item* item = call.Find(key);
  call.set_reads(false);
  if (item == nullptr) return call.reply.Integer(0);
  if (call.args.size() == 4) {
    if (item->type() != storage::Type::kString) {
      return call.reply.Error("ERR Key should be of string type if conditions are specified");
    }
    ValueCondition condition;
    if (!condition.Take(call.args[2], call.args[3])) {
      return call.reply.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    }
    if (!condition.WhyInvalid().empty()) return call.reply.Error(condition.WhyInvalid());
    if (!condition.Holds(item->string())) return call.reply.Integer(0);
  }
  DeleteAndReply(call, key);
}

void DelIfEq(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::FoundString found = call.FindString(key);
  if (!found.ok) return;
  if (found.item == nullptr || found.value != call.args[2]) return call.reply.Integer(0);
  DeleteAndReply(call, key);
}

void Digest(Call& call) {
  const Call::FoundString found = call.FindString(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Null();
  call.reply.Bulk(ValueDigest(found.value));
}

}  // namespace server::commands
