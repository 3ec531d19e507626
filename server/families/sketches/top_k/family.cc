#include "server/families/sketches/top_k/family.h"

#include <string>

#include "server/call/command_memory.h"
#include "server/call/numbers.h"
#include "server/commands/docs/command_doc.h"
#include "server/families/family_call.h"
#include "server/families/sketches/top_k/decay.h"

namespace server::top_k {
namespace {

using commands::OneKey;

// clang-format off
constexpr commands::CommandDoc kDocs[] = {
    {.name = "topk.reserve", .complexity = "O(k + width * depth)",
     .arguments = "key topk:integer [params(width:integer depth:integer decay:double)]",
     .keys = {OneKey(1, "RW insert")}},
    {.name = "topk.add", .complexity = "O(items * (depth + k))", .arguments = "key item...",
     .keys = {OneKey(1, "RW access update")}},
    {.name = "topk.incrby", .complexity = "O(items * (depth + k))",
     .arguments = "key items(item increment:integer)...", .keys = {OneKey(1, "RW access update")}},
    {.name = "topk.query", .complexity = "O(items * k)", .arguments = "key item...",
     .keys = {OneKey(1, "RO access")}},
    {.name = "topk.count", .complexity = "O(items * depth)", .arguments = "key item...",
     .keys = {OneKey(1, "RO access")}},
    {.name = "topk.list", .complexity = "O(k * log k)", .arguments = "key [WITHCOUNT]",
     .keys = {OneKey(1, "RO access")}},
    {.name = "topk.info", .arguments = "key", .keys = {OneKey(1, "RO access")}},
};
// clang-format on

void ReplyWrongArity(Call& call, std::string_view name) {
  call.reply.Error("ERR wrong number of arguments for '" + std::string(name) + "' command");
}

// If there is no sketch, it replies with an error and `value` is null.
Call::Found<Sketch> FindSketch(Call& call, const storage::HashedKey& key) {
  const Call::Found<Sketch> found = FindValue<Sketch>(call, key);
  if (found.ok && found.value == nullptr) call.reply.Error("TopK: key does not exist");
  return found;
}

const Sketch* SketchToRead(Call& call) { return FindSketch(call, call.Hash(call.args[1])).value; }

// Returns 0 unless the text is a positive integer.
uint64_t PositiveOrZero(std::string_view text) {
  const int64_t number = commands::ParseInteger(text).value_or(0);
  return number > 0 ? static_cast<uint64_t>(number) : 0;
}

// Returns an empty text for a valid shape.
std::string ErrorOf(const Shape& shape) {
  if (shape.IsValid()) return "";
  if (shape.k == 0) return "TopK: invalid k";
  if (shape.width == 0) return "TopK: invalid width";
  if (shape.depth == 0) return "TopK: invalid depth";
  if (shape.decay <= 0 || shape.decay > 1)
    return "TopK: invalid decay value. must be '<= 1' & '> 0'";
  return "TopK: the limits are " + std::to_string(kItemsMax) + " for k, " +
         std::to_string(kDepthMax) + " for depth and " + std::to_string(kBucketsMax) +
         " for width * depth";
}

// Each of `count` additions may expel a listed item, or an earlier one of the arguments.
bool MayReplyExpelled(Call& call, const Sketch& sketch, size_t count) {
  constexpr size_t kBulkOverheadBytes = 16;
  size_t bytes = sketch.ItemBytesMax(count) + count * kBulkOverheadBytes;
  const size_t step = (call.args.size() - 2) / count;
  for (size_t i = 0; i + 1 < count; ++i) bytes += call.args[2 + i * step].size();
  return MayReply(call, bytes);
}

void AddAndReply(Call& call, Sketch& sketch, std::string_view item, uint32_t increment) {
  const std::optional<Sketch::Entry> expelled = sketch.Add(item, increment);
  if (!expelled) return call.reply.Null();
  call.reply.Bulk(expelled->item());
}

}  // namespace

std::span<const commands::CommandDoc> Docs() { return kDocs; }

void Reserve(Call& call) {
  if (call.args.size() != 3 && call.args.size() != 6) return ReplyWrongArity(call, "topk.reserve");
  const storage::HashedKey key = call.Hash(call.args[1]);
  if (call.Find(key) != nullptr) return call.reply.Error("TopK: key already exists");
  Shape shape = {.k = PositiveOrZero(call.args[2])};
  if (call.args.size() == 6) {
    shape.width = PositiveOrZero(call.args[3]);
    shape.depth = PositiveOrZero(call.args[4]);
    shape.decay = commands::ParseDouble(call.args[5]).value_or(0);
  }
  if (const std::string error = ErrorOf(shape); !error.empty()) return call.reply.Error(error);

  if (!call.MayStore(shape.memory_bytes())) return;
  if (!CreateValue(call, key, std::make_unique<Sketch>(shape)).ok) return;
  call.LogAsIs();
  call.Notify(KeyEvent::kModule, "topk.reserve", key.key);
  call.reply.Ok();
}

void Add(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::Found<Sketch> found = FindSketch(call, key);
  if (found.value == nullptr || !MayReplyExpelled(call, *found.value, call.args.size() - 2)) return;
  call.reply.Array(call.args.size() - 2);
  {
    const Change change(call, found.item, key);
    for (const std::string_view item : call.args.subspan(2))
      AddAndReply(call, *found.value, item, 1);
  }
  call.LogAsIs();
  call.Notify(KeyEvent::kModule, "topk.add", key.key);
}

void IncrBy(Call& call) {
  if (call.args.size() % 2 != 0) return ReplyWrongArity(call, "topk.incrby");
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::Found<Sketch> found = FindSketch(call, key);
  if (found.value == nullptr) return;
  std::vector<uint32_t> increments;
  for (size_t at = 3; at < call.args.size(); at += 2) {
    const int64_t increment = commands::ParseInteger(call.args[at]).value_or(-1);
    if (increment < 0 || increment > int64_t{kIncrementMax}) {
      return call.reply.Error(
          "TopK: increment must be an integer greater or equal to 0 and smaller or equal to "
          "100,000");
    }
    increments.push_back(static_cast<uint32_t>(increment));
  }

  if (!MayReplyExpelled(call, *found.value, increments.size())) return;
  call.reply.Array(increments.size());
  {
    const Change change(call, found.item, key);
    for (size_t pair = 0; pair < increments.size(); ++pair)
      AddAndReply(call, *found.value, call.args[2 + 2 * pair], increments[pair]);
  }
  call.LogAsIs();
  call.Notify(KeyEvent::kModule, "topk.incrby", key.key);
}

void Query(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view item : call.args.subspan(2)) call.reply.Bool(sketch->IsListed(item));
}

void Count(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view item : call.args.subspan(2)) call.reply.Integer(sketch->Count(item));
}

void List(Call& call) {
  if (call.args.size() > 3) return ReplyWrongArity(call, "topk.list");
  const bool with_count = call.args.size() == 3;
  if (with_count && !commands::EqualsIgnoreCase(call.args[2], "withcount"))
    return call.reply.Error("WITHCOUNT keyword expected");
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  const std::vector<const Sketch::Entry*> entries = sketch->List();
  call.reply.Array(entries.size() * (with_count ? 2 : 1));
  for (const Sketch::Entry* entry : entries) {
    call.reply.Bulk(entry->item());
    if (with_count) call.reply.Integer(entry->count);
  }
}

void Info(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  const auto field = [&call](std::string_view name, uint64_t number) {
    call.reply.Simple(name);
    call.reply.Integer(static_cast<int64_t>(number));
  };
  call.reply.Map(4);
  field("k", sketch->shape().k);
  field("width", sketch->shape().width);
  field("depth", sketch->shape().depth);
  call.reply.Simple("decay");
  call.reply.Double(sketch->shape().decay);
}

}  // namespace server::top_k
