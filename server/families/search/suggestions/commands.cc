#include "server/families/search/suggestions/commands.h"

#include <algorithm>

#include "server/call/numbers.h"
#include "server/families/family_call.h"
#include "server/families/search/queries/words.h"
#include "server/families/search/suggestions/completion.h"

namespace server::suggestions {
namespace {

using base::EqualsIgnoreCase;

// Folds the argument after the key. Returns nothing after replying with an error.
std::optional<std::string> FoldText(Call& call) {
  if (call.args[2].size() <= kTextBytesMax) return queries::FoldCase(call.args[2]);
  call.reply.Error("ERR A suggestion has at most 1024 bytes");
  return std::nullopt;
}

}  // namespace

void Add(Call& call) {
  bool increments = false;
  std::string_view payload;
  for (size_t i = 4; i < call.args.size(); ++i) {
    if (EqualsIgnoreCase(call.args[i], "incr")) {
      increments = true;
    } else if (EqualsIgnoreCase(call.args[i], "payload") && i + 1 < call.args.size()) {
      payload = call.args[++i];
    } else {
      return call.reply.Error(commands::kSyntaxError);
    }
  }
  if (payload.size() > kPayloadBytesMax) return call.reply.Error("ERR A payload has at most 1 MiB");
  const std::optional<double> score = commands::ParseDouble(call.args[3]);
  if (!score) return call.reply.Error("ERR invalid score");
  const std::optional<std::string> folded = FoldText(call);
  if (!folded) return;
  if (folded->empty()) return Length(call);  // As in Redis, it is not stored.

  const storage::HashedKey key = call.Hash(call.args[1]);
  auto found = FindValue<Dictionary>(call, key);
  if (found.ok && found.value == nullptr)
    found = CreateValue(call, key, std::make_unique<Dictionary>());
  if (!found.ok) return;
  Entry entry{*folded, call.args[2], ClampScore(*score), payload};
  if (const std::optional<Entry> old = found.value->Find(entry)) {
    if (increments) entry.score = ClampScore(entry.score + old->score);
    if (payload.empty()) entry.payload = old->payload;
  }
  {
    const Change change(call, found.item, key);
    found.value->Put(entry);
  }
  call.LogAsIs();
  call.reply.Integer(static_cast<int64_t>(found.value->size()));
}

void Get(Call& call) {
  const std::optional<std::string> folded = FoldText(call);
  if (!folded) return;
  Request request{.prefix = *folded};
  bool with_scores = false;
  bool with_payloads = false;
  for (size_t i = 3; i < call.args.size(); ++i) {
    if (EqualsIgnoreCase(call.args[i], "fuzzy")) {
      request.is_fuzzy = true;
    } else if (EqualsIgnoreCase(call.args[i], "withscores")) {
      with_scores = true;
    } else if (EqualsIgnoreCase(call.args[i], "withpayloads")) {
      with_payloads = true;
    } else if (EqualsIgnoreCase(call.args[i], "max") && i + 1 < call.args.size()) {
      const int64_t count = commands::ParseInteger(call.args[++i]).value_or(0);
      if (count < 1) return call.reply.Error("ERR MAX must be a positive integer");
      request.count = static_cast<size_t>(count);
    } else {
      return call.reply.Error(commands::kSyntaxError);
    }
  }
  const auto found = FindValue<Dictionary>(call, call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Array(0);
  // A vector that grows holds three times its size for a moment.
  if (!call.MayUse(3 * sizeof(Entry) * std::min(request.count, found.value->size()))) return;
  const std::vector<Entry> best = Complete(*found.value, request);
  call.reply.Array(best.size() * (1 + (with_scores ? 1 : 0) + (with_payloads ? 1 : 0)));
  for (const Entry& entry : best) {
    call.reply.Bulk(entry.text);
    if (with_scores) call.reply.Double(entry.score);
    if (with_payloads) entry.payload.empty() ? call.reply.Null() : call.reply.Bulk(entry.payload);
  }
}

void Delete(Call& call) {
  const std::optional<std::string> folded = FoldText(call);
  if (!folded) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = FindValue<Dictionary>(call, key);
  if (!found.ok) return;
  const Entry entry{*folded, call.args[2]};
  if (found.value == nullptr || !found.value->Find(entry)) return call.reply.Integer(0);
  if (found.value->size() == 1) {
    DeleteKey(call, key);
  } else {
    const Change change(call, found.item, key);
    found.value->Erase(entry);
    call.LogAsIs();
  }
  call.reply.Integer(1);
}

void Length(Call& call) {
  const auto found = FindValue<Dictionary>(call, call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Integer(found.value == nullptr ? 0 : static_cast<int64_t>(found.value->size()));
}

}  // namespace server::suggestions
