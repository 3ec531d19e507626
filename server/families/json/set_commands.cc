// The commands that store and delete values of any kind.
#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "server/families/family_call.h"
#include "server/families/json/family.h"
#include "server/families/json/target.h"

namespace server::json {
namespace {

enum class Condition : uint8_t { kAlways, kIfAbsent, kIfPresent };

// Plans to add the member that a path without matches names. Its parent must exist.
void PlanNewMember(Target& target, const Path& path, Node value, size_t depth) {
  if (!path.IsStatic()) return target.Fail("ERR wrong static path");
  const Selector& last = path.segments.back().selectors[0];
  if (last.type == Selector::Type::kIndex) return target.Fail("ERR index out of bounds");
  const Selection parents = Select(std::span(path.segments).first(path.segments.size() - 1),
                                   target.document()->root(), target.budget());
  if (parents.matches.empty() || parents.matches[0].node.kind() != Kind::kObject) return;
  std::string entry;
  PackName(last.name, entry);
  entry.append(value.bytes());
  target.Splice(parents.positions, parents.matches[0].node.CountChildren(), 0, entry, depth);
}

void CheckNewDocument(Target& target, const Path& path, const Parsed& value) {
  if (!path.is_root()) target.Fail("ERR new objects must be created at the root");
  if (value.bytes.size() > kMaxDocumentBytes) target.Fail(kTooLarge);
  target.PlanToStore(value.bytes.size());
}

// If the key is absent, this only checks that it can be created.
void PlanSet(Target& target, const Path& path, const Parsed& value, Condition condition) {
  target.Evaluate(path);
  if (target.failed()) return;
  if (target.matches().empty()) {
    if (condition == Condition::kIfPresent) return;
    if (target.document() == nullptr) return CheckNewDocument(target, path, value);
    return PlanNewMember(target, path, value.node(), value.depth);
  }
  if (condition == Condition::kIfAbsent) return;
  target.selection().KeepOutermost();
  for (const Match& match : target.matches()) {
    target.Replace(target.AddressOf(match), value.bytes, value.depth);
  }
}

// Returns false after replying with an error.
bool CreateDocument(Call& call, const Target& target, const Parsed& value, std::string_view event) {
  if (!CreateValue(call, target.key(), std::make_unique<Document>(value.node())).ok) return false;
  call.Notify(KeyEvent::kModule, event, target.key().key);
  return true;
}

void CreateAndReply(Call& call, const Target& target, const Parsed& value, std::string_view event) {
  if (!CreateDocument(call, target, value, event)) return;
  call.LogAsIs();
  call.reply.Ok();
}

void PlanRemoval(Target& target, Address address, uint32_t count = 1) {
  const uint32_t position = address.back();
  address.pop_back();
  target.Splice(std::move(address), position, count);
}

// The matches are in the document's order. Neighbors leave their container in one edit.
void PlanRemovalOfMatches(Target& target) {
  const std::vector<Match>& matches = target.matches();
  for (size_t next = 0; next < matches.size();) {
    const Address first = target.AddressOf(matches[next]);
    Address end = first;
    do {
      ++end.back();
      ++next;
    } while (next < matches.size() &&
             std::ranges::equal(target.selection().AddressOf(matches[next]), end));
    PlanRemoval(target, first, end.back() - first.back());
  }
}

// Whether the matches are the root or all its children. Redis deletes the key in both cases.
bool RemovesEverything(const Target& target) {
  const std::vector<Match>& outermost = target.matches();
  if (outermost[0].depth == 0) return true;
  return outermost.size() == target.document()->root().CountChildren() &&
         std::all_of(outermost.begin(), outermost.end(),
                     [](const Match& match) { return match.depth == 1; });
}

// What a patch gives where there is no object to merge it into (RFC 7396, section 2).
void PackWithoutNulls(Node patch, std::string& out) {
  if (patch.kind() != Kind::kObject) return PackFlat(patch, out);
  const size_t begin = BeginContainer(Kind::kObject, out);
  for (Cursor member(patch); member.Next();) {
    if (member.value().kind() == Kind::kNull) continue;
    PackName(member.name(), out);
    PackWithoutNulls(member.value(), out);
  }
  EndContainer(begin, out);
}

// The caller has checked the depth of the whole patch.
void PlanMerge(Target& target, Address& address, Node node, Node patch) {
  if (patch.kind() == Kind::kNull && !address.empty()) return PlanRemoval(target, address);
  std::string bytes;
  if (patch.kind() != Kind::kObject || node.kind() != Kind::kObject) {
    target.budget().Spend(patch.bytes().size() / 8);
    PackWithoutNulls(patch, bytes);
    return target.Replace(address, bytes);
  }
  for (Cursor member(patch); !target.failed() && member.Next();) {
    target.budget().SpendOnLookup(node);
    if (const std::optional<Child> child = node.Find(member.name())) {
      address.push_back(child->position);
      PlanMerge(target, address, child->node, member.value());
      address.pop_back();
      target.budget().Spend(address.size() + member.name().size() / 8);
      continue;
    }
    target.budget().Spend(member.entry().size() / 8);
    if (member.value().kind() == Kind::kNull) continue;
    PackName(member.name(), bytes);
    PackWithoutNulls(member.value(), bytes);
  }
  if (!bytes.empty()) target.Splice(address, node.CountChildren(), 0, bytes);
}

// Returns false after replying with an error.
bool ParseSetOptions(Call& call, Condition& condition) {
  for (const std::string_view word : call.args.subspan(4)) {
    const bool nx = base::EqualsIgnoreCase(word, "nx");
    if (condition == Condition::kAlways && (nx || base::EqualsIgnoreCase(word, "xx"))) {
      condition = nx ? Condition::kIfAbsent : Condition::kIfPresent;
    } else if (base::EqualsIgnoreCase(word, "fpha") || base::EqualsIgnoreCase(word, "format")) {
      call.reply.Error("ERR the option " + base::ToUpper(word) + " of JSON.SET is not supported");
      return false;
    } else {
      call.reply.Error(commands::kSyntaxError);
      return false;
    }
  }
  return true;
}

std::array<std::string_view, 4> TripletAsSet(const Call& call, size_t first) {
  return {"json.set", call.args[first], call.args[first + 1], call.args[first + 2]};
}

struct Triplet {
  Parsed value;
  size_t granted_bytes;  // Asking for them again could fail after other triplets are stored.
};

// Checks each triplet of JSON.MSET against the present documents. Returns their values, or nothing
// after replying with an error. Compiled paths may be large, so they are not kept.
std::optional<std::vector<Triplet>> CheckTriplets(Call& call) {
  std::vector<Triplet> values;
  size_t logged_bytes = 0;
  size_t added_bytes = 0;
  size_t most_bytes = 0;  // Of one triplet.
  Allowance memory(call.memory());
  for (size_t i = 1; i < call.args.size(); i += 3) {
    const std::optional<Path> path = ParsePathOrReply(call, call.args[i + 1]);
    if (!path) return std::nullopt;
    std::optional<Parsed> value = ParseTextOrReply(call, call.args[i + 2]);
    if (!value) return std::nullopt;
    Target target(call, call.args[i], value->bytes.size());
    PlanSet(target, *path, *value, Condition::kAlways);
    logged_bytes += target.PlanLog(TripletAsSet(call, i));
    if (logged_bytes > call.LogBytesLeft()) target.Fail(commands::kTooMuchAtOnce);
    if (target.failed()) return call.reply.Fail(target.error());
    added_bytes += target.added_bytes();
    most_bytes = std::max(most_bytes, target.budget().used_bytes());
    if (!memory.Covers(added_bytes + most_bytes + values.size() * sizeof(Triplet)))
      return call.reply.Fail(commands::kNoMemoryForCommand);
    values.push_back({std::move(*value), target.budget().used_bytes()});
  }
  if (!call.MayStore(added_bytes)) return std::nullopt;
  return values;
}

}  // namespace

void Set(Call& call) {
  Condition condition = Condition::kAlways;
  if (!ParseSetOptions(call, condition)) return;
  const std::optional<Path> path = ParsePathOrReply(call, call.args[2]);
  if (!path) return;
  const std::optional<Parsed> value = ParseTextOrReply(call, call.args[3]);
  if (!value) return;
  Target target(call, call.args[1], value->bytes.size());
  PlanSet(target, *path, *value, condition);
  if (!target.Commit("json.set")) return;
  if (target.document() == nullptr && condition != Condition::kIfPresent) {
    return CreateAndReply(call, target, *value, "json.set");
  }
  target.has_edits() ? call.reply.Ok() : call.reply.Null();
}

// A triplet that passed the check is skipped if it has no parent, or if an earlier one on the same
// key is in its way. The log therefore gets each triplet that took effect as a command of its own.
void MSet(Call& call) {
  if (call.args.size() % 3 != 1) {
    return call.reply.Error("ERR wrong number of arguments for 'json.mset' command");
  }
  const std::optional<std::vector<Triplet>> values = CheckTriplets(call);
  if (!values) return;
  bool stored_all = true;
  for (size_t i = 1; i < call.args.size(); i += 3) {
    const auto& [value, granted_bytes] = (*values)[i / 3];
    Target target(call, call.args[i], value.bytes.size(), granted_bytes);
    PlanSet(target, ParsePath(call.args[i + 1]), value, Condition::kAlways);
    target.PlanLog(TripletAsSet(call, i));
    if (target.failed() || (target.document() != nullptr && !target.has_edits())) {
      stored_all = false;
      continue;
    }
    if (target.document() != nullptr) {
      target.Apply("json.mset");
    } else if (!CreateDocument(call, target, value, "json.mset")) {
      return;
    }
    target.Log(TripletAsSet(call, i));
  }
  stored_all ? call.reply.Ok() : call.reply.Null();
}

void Merge(Call& call) {
  if (call.args.size() > 4) return call.reply.Error(commands::kSyntaxError);
  const std::optional<Path> path = ParsePathOrReply(call, call.args[2]);
  if (!path) return;
  const std::optional<Parsed> patch = ParseTextOrReply(call, call.args[3]);
  if (!patch) return;
  Target target(call, call.args[1], 4 * patch->bytes.size());  // Each member needs a lookup.
  target.Evaluate(*path);
  const bool deletes = patch->node().kind() == Kind::kNull;
  if (target.document() == nullptr) {
    CheckNewDocument(target, *path, *patch);
  } else if (target.matches().empty() && !deletes) {
    std::string value;
    PackWithoutNulls(patch->node(), value);
    PlanNewMember(target, *path, Node(value.data()), patch->depth);
  }
  target.selection().KeepOutermost();
  for (const Match& match : target.matches()) {
    target.CheckDepth(match.depth, patch->depth);
    if (target.failed()) break;
    Address address = target.AddressOf(match);
    PlanMerge(target, address, match.node, patch->node());
  }
  if (!target.Commit("json.merge")) return;
  if (target.document() == nullptr) return CreateAndReply(call, target, *patch, "json.merge");
  deletes || target.has_edits() || !target.matches().empty() ? call.reply.Ok() : call.reply.Null();
}

void Del(Call& call) {
  if (call.args.size() > 3) return call.reply.Error(commands::kSyntaxError);
  Target target(call, call.args[1]);
  if (!target.Open(PathArgument(call, 2))) return;
  target.selection().KeepOutermost();
  const auto count = static_cast<int64_t>(target.matches().size());
  if (count > 0 && RemovesEverything(target)) {
    call.db().Delete(target.key());
    call.LogEffect({"json.del", call.args[1]});
    call.Notify(KeyEvent::kModule, "json.del", call.args[1]);
    return call.reply.Integer(count);
  }
  PlanRemovalOfMatches(target);
  if (target.Commit("json.del")) call.reply.Integer(count);
}

void Clear(Call& call) {
  if (call.args.size() > 3) return call.reply.Error(commands::kSyntaxError);
  Target target(call, call.args[1]);
  if (!target.OpenExisting(PathArgument(call, 2))) return;
  target.selection().KeepOutermost();
  int64_t cleared = 0;
  for (const Match& match : target.matches()) {
    std::string empty;
    if (match.node.is_container() && Cursor(match.node).Next()) {
      EndContainer(BeginContainer(match.node.kind(), empty), empty);
    } else if (match.node.is_number() && match.node.number() != 0) {
      PackInteger(0, empty);
    } else {
      continue;
    }
    target.Replace(target.AddressOf(match), empty);
    ++cleared;
  }
  if (target.Commit("json.clear")) call.reply.Integer(cleared);
}

}  // namespace server::json
