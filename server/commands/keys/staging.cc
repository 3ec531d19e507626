#include "server/commands/keys/staging.h"

#include <optional>
#include <string>
#include <utility>

#include "base/function_ref.h"
#include "base/parse_number.h"
#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/peer_commands.h"
#include "server/call/staged_names.h"
#include "server/partition/execution/errors.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/staged_value.h"

namespace server::commands {
namespace {

constexpr std::string_view kBadStagedValue = "ERR Bad data format";

// The name contains the key, so a user reaches only the staged values of permitted keys.
std::string StagedNameOf(const Call& call, uint64_t id) {
  return std::string(kStagedByClient) + std::to_string(id) + ":" + std::string(call.args[1]);
}

uint64_t StagedBytesOf(const storage::StagedValue& value) {
  return value.exists() ? value.added_bytes() : 0;
}

storage::Item* StoreStaged(Call& call, const storage::HashedKey& key, storage::ItemPtr item) {
  call.db().Delete(key);
  return call.db().Insert(key, item.release());
}

void DropStaged(Call& call, const std::string& name) {
  storage::StagedValue value(call.keyspace(), name);
  if (!value.exists()) return;
  value.Drop();
  call.LogEffect({"staged.drop", name});
}

// The item gets this deadline and access clock, and no note.
storage::Item* PublishAs(Call& call, const storage::HashedKey& key, storage::ItemPtr staged,
                         int64_t at_ms, uint32_t access) {
  storage::Item* item = StoreStaged(call, key, std::move(staged));
  if (item->has_note()) item = call.db().Annotate(item, key, {});
  if (item->expire_at_ms() != at_ms) item = call.db().SetExpiry(item, key, at_ms);
  item->set_access(access);
  return item;
}

// `may_begin` gets the size of the whole value, and replies if it returns false.
void StagePiece(Call& call, base::FunctionRef<bool(size_t)> may_begin) {
  constexpr size_t kPieceBytesMax = 1 << 20;
  constexpr size_t kStagedValuesMax = 64;
  const auto id = base::ParseNumber<uint64_t>(call.args[2]);
  const auto offset = base::ParseNumber<uint64_t>(call.args[3]);
  const auto size = base::ParseNumber<uint32_t>(call.args[4]);
  const std::string_view bytes = call.args[5];
  if (!id || !offset || !size) return call.reply.Error(kNotAnInteger);
  if (bytes.empty() || bytes.size() > kPieceBytesMax)
    return call.reply.Error("ERR A piece must have between 1 byte and 1 MiB");
  call.Find(call.args[1]);  // An expired value gives up its memory first.
  const std::string name = StagedNameOf(call, *id);
  storage::StagedValue value(call.keyspace(), name);
  if (*offset != StagedBytesOf(value))
    return call.reply.Integer(static_cast<int64_t>(StagedBytesOf(value)));
  if (*offset == 0) {
    if (storage::StagedValue::Names(call.keyspace()).size() >= kStagedValuesMax)
      return call.reply.Error("TRYAGAIN Too many large values are arriving at once");
    if (!may_begin(*size)) return;
    value.Begin(*size);
  } else if (!call.MayUse(value.BytesToEndRecord())) {
    return;
  }
  if (!value.Add(bytes)) {
    call.LogEffect({"staged.drop", name});
    return call.reply.Error(kBadStagedValue);
  }
  call.LogEffect({"staged.add", name, call.args[3], call.args[4], bytes});
  call.reply.Integer(static_cast<int64_t>(value.added_bytes()));
}

}  // namespace

void RestorePiece(Call& call) {
  StagePiece(call, [&call](size_t size) { return call.MayStore(size); });
}

// A string grows with its pieces, so a cache does not evict for all that a client announces.
void UploadPiece(Call& call) {
  if (!call.MayStore(call.args[5].size())) return;
  StagePiece(call, [&call](size_t size) {
    if (CommandMemory(call).Allows({.built = size})) return true;
    call.reply.Error(kOutOfMemoryError);
    return false;
  });
}

// If the command has stored its placeholder, the staged string replaces that in the same log entry.
void UploadFinish(Call& call) {
  const auto id = base::ParseNumber<uint64_t>(call.args[2]);
  const auto size = base::ParseNumber<uint64_t>(call.args[3]);
  const auto args = call.args.subspan(4);
  const Command* command = FindCommand(args[0]);
  if (!id || !size || command == nullptr || command->string_at == 0 ||
      !ArityFits(*command, args.size()) || args[1] != call.args[1])
    return call.reply.Error(kSyntaxError);
  const std::string name = StagedNameOf(call, *id);
  storage::StagedValue value(call.keyspace(), name);
  if (!value.exists() || value.added_bytes() != *size) return call.reply.Error(kUploadLostError);

  call.runner()->RunNested(*command, args, call.database(), call.reply);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const storage::ItemHead* stored = call.db().Find(key);
  if (stored == nullptr || stored->type() != storage::Type::kString || stored->needs_load() ||
      stored->loaded().string() != args[command->string_at])
    return DropStaged(call, name);

  auto staged = value.Take(key.key);
  if (!staged) {  // Only a faulty peer sends pieces that do not add up.
    call.LogEffect({"staged.drop", name});
    return DeleteKey(call, key);
  }
  const int64_t at_ms = stored->expire_at_ms();
  const uint32_t access = stored->access();
  const std::string note = stored->note().Encode();
  storage::Item* item = PublishAs(call, key, std::move(*staged), at_ms, access);
  call.LogEffect({"staged.publish", key.key, name, std::to_string(at_ms), std::to_string(access)});
  if (note.empty()) return;
  call.db().Annotate(item, key, *storage::Note::Decode(note));
  call.LogEffect({"cache.note", key.key, note});
}

void UploadDrop(Call& call) {
  const auto id = base::ParseNumber<uint64_t>(call.args[2]);
  if (!id) return call.reply.Error(kNotAnInteger);
  DropStaged(call, StagedNameOf(call, *id));
  call.reply.Ok();
}

void RestoreFinish(Call& call) {
  const auto id = base::ParseNumber<uint64_t>(call.args[2]);
  const auto bytes = base::ParseNumber<uint64_t>(call.args[3]);
  if (!id || !bytes) return call.reply.Error(kNotAnInteger);
  const std::string name = StagedNameOf(call, *id);
  storage::StagedValue value(call.keyspace(), name);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const bool exists = call.Find(key) != nullptr;
  if (!value.exists() || value.added_bytes() != *bytes) return call.reply.Integer(0);
  auto item = value.Take(key.key);
  const bool is_valid = item && !(*item)->has_note();  // A client must not invent a lease.
  if (is_valid && !call.IsExpired(**item)) {
    StoreStaged(call, key, std::move(*item));
    call.LogEffect({"staged.publish", key.key, name});
    call.Notify(KeyEvent::kGeneric, "restore", key.key);
    return call.reply.Integer(1);
  }
  if (item) value.Discard(std::move(*item));
  call.LogEffect({"staged.drop", name});
  if (!is_valid) return call.reply.Error(kBadStagedValue);
  if (exists) DeleteKey(call, key);
  call.reply.Integer(1);
}

void ApplyStagedAdd(Call& call) {
  const auto offset = base::ParseNumber<uint64_t>(call.args[2]);
  const auto size = base::ParseNumber<uint32_t>(call.args[3]);
  if (!offset || !size) return call.reply.Error(kNotAnInteger);
  storage::StagedValue value(call.keyspace(), call.args[1]);
  if (*offset == 0) value.Begin(*size);
  if (*offset != StagedBytesOf(value) || !value.Add(call.args[4]))
    call.reply.Error(kBadStagedValue);
}

void ApplyStagedDrop(Call& call) { storage::StagedValue(call.keyspace(), call.args[1]).Drop(); }

void ApplyStagedRow(Call& call) {
  auto item = storage::DecodeValue(call.args[1], call.args[2], call.keyspace().hash_seed());
  if (!item || !storage::StagedValue::MayBeRow(**item)) return call.reply.Error(kBadStagedValue);
  storage::Database& ledger = call.keyspace().database(storage::kLedgerDatabase);
  const storage::HashedKey key = call.Hash(call.args[1]);
  ledger.Delete(key);
  ledger.Insert(key, item->release());
}

// A transaction may have changed the deadline. It logs the note separately.
void ApplyStagedPublish(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  auto taken = storage::StagedValue(call.keyspace(), call.args[2]).Take(key.key);
  if (!taken) return call.reply.Error(kBadStagedValue);
  if (call.args.size() != 5) {
    StoreStaged(call, key, std::move(*taken));
    return;
  }
  PublishAs(call, key, std::move(*taken),
            base::ParseNumber<int64_t>(call.args[3]).value_or(storage::kNoExpiry),
            base::ParseNumber<uint32_t>(call.args[4]).value_or(0));
}

}  // namespace server::commands
