#include <algorithm>
#include <set>

#include "base/ascii.h"
#include "server/call/errors.h"
#include "server/families/json/family.h"
#include "server/families/json/target.h"

namespace server::json {
namespace {

using MatchReply = base::FunctionRef<void(Node node, resp::Writer& reply)>;

// For a reply that is collected before it is sent. A refusal makes the target fail.
bool MayCollect(Budget& budget, resp::Writer& reply, size_t more_bytes) {
  return budget.MayHold(reply.out().size() + more_bytes);
}

// Answers for the first match of a legacy path, which must have one, or else for all matches.
void ReplyForMatches(Call& call, Target& target, MatchReply answer) {
  const size_t max_bytes = MaxReplyBytes(target.document()->memory_bytes());
  std::string bytes;
  resp::Writer reply(bytes, call.reply.version());
  if (!target.legacy()) reply.Array(target.matches().size());
  for (const Match& match : target.matches()) {
    answer(match.node, reply);
    if (bytes.size() > max_bytes) target.Fail(kReplyTooLarge);
    if (target.failed()) return call.reply.Error(target.error());
    if (target.legacy()) break;
  }
  call.reply.Raw(bytes);
}

// For a command that applies to one kind of value.
void ReplyForKind(Call& call, Target& target, Kind kind, MatchReply answer) {
  if (target.legacy() && target.matches().empty()) {
    return kind == Kind::kObject ? call.reply.Null()
                                 : call.reply.Error(NoSuchPath(PathArgument(call, 2)));
  }
  ReplyForMatches(call, target, [&](Node node, resp::Writer& reply) {
    if (node.kind() == kind) return answer(node, reply);
    if (target.legacy()) target.Fail(WrongKind(kind, node));
    reply.Null();
  });
}

// For the commands with the arguments `key [path]`.
void Inspect(Call& call, Kind kind,
             base::FunctionRef<void(Node node, Budget& budget, resp::Writer& reply)> answer) {
  if (call.args.size() > 3) return call.reply.Error(commands::kSyntaxError);
  Target target(call, call.args[1]);
  if (!target.Open(PathArgument(call, 2))) return;
  if (target.document() != nullptr) {
    return ReplyForKind(call, target, kind, [&](Node node, resp::Writer& reply) {
      if (node.is_container()) target.budget().SpendOnLookup(node);
      answer(node, target.budget(), reply);
    });
  }
  target.legacy() ? call.reply.Null() : call.reply.Error(kNoDocument);
}

constexpr auto kReplyChildCount = [](Node node, Budget&, resp::Writer& reply) {
  reply.Integer(node.CountChildren());
};

void PrintMatches(const Target& target, bool only_first, Printer& printer) {
  if (only_first) return printer.Print(target.matches()[0].node);
  printer.Open('[');
  for (const Match& match : target.matches()) {
    printer.Element();
    printer.Print(match.node);
  }
  printer.Close(']');
}

struct GetRequest {
  Format format;
  std::vector<std::string_view> paths;  // Distinct.
  bool has_several_paths = false;
};

std::optional<GetRequest> ParseGet(Call& call) {
  GetRequest request;
  std::set<std::string_view> seen;
  for (size_t i = 2; i < call.args.size(); ++i) {
    const std::string_view word = call.args[i];
    std::string_view* option = nullptr;
    if (base::EqualsIgnoreCase(word, "indent")) option = &request.format.indent;
    if (base::EqualsIgnoreCase(word, "newline")) option = &request.format.newline;
    if (base::EqualsIgnoreCase(word, "space")) option = &request.format.space;
    const bool is_last = i + 1 == call.args.size();
    if (option != nullptr && is_last) return call.reply.Fail(commands::kSyntaxError);
    if (base::EqualsIgnoreCase(word, "format") && !is_last)
      return call.reply.Fail("ERR the option FORMAT of JSON.GET is not supported");
    if (option != nullptr) {
      *option = call.args[++i];
    } else if (!base::EqualsIgnoreCase(word, "noescape")) {  // Old clients send it.
      request.has_several_paths = !request.paths.empty();
      if (seen.insert(word).second) request.paths.push_back(word);
    }
  }
  if (request.paths.empty()) request.paths.emplace_back(".");
  return request;
}

void ReplyAsResp(Node node, Budget& budget, resp::Writer& reply) {
  if (!MayCollect(budget, reply, node.bytes().size())) return;
  switch (node.kind()) {
    case Kind::kNull:
      return reply.Null();
    case Kind::kBoolean:
      return reply.Simple(node.boolean() ? "true" : "false");
    case Kind::kInteger:
    case Kind::kDouble:
      return node.integer() ? reply.Integer(*node.integer()) : reply.Double(node.number());
    case Kind::kString:
      return reply.Bulk(node.string());
    case Kind::kArray:
    case Kind::kObject:
      break;
  }
  const bool named = node.kind() == Kind::kObject;
  reply.Array(1 + size_t{node.CountChildren()} * (named ? 2 : 1));
  reply.Simple(named ? "{" : "[");
  for (Cursor child(node); child.Next() && MayCollect(budget, reply, child.name().size());) {
    if (named) reply.Bulk(child.name());
    ReplyAsResp(child.value(), budget, reply);
  }
}

// The bytes that the node's large containers hold outside of it.
size_t BytesInBlocks(Node node, Budget& budget) {
  if (!node.is_container()) return 0;
  size_t bytes = 0;
  for (Cursor child(node); budget.Spend(1) && child.Next();) {
    bytes += (node.large_id() ? child.entry().size() : 0) + BytesInBlocks(child.value(), budget);
  }
  return bytes;
}

// `stop` is exclusive, and 0 means the end. Returns -1 if the value is not there.
int64_t PositionOf(Node value, Node array, int64_t start, int64_t stop, Budget& budget) {
  budget.SpendOnLookup(array);
  const int64_t count = array.CountChildren();
  if (count == 0) return -1;
  start = std::clamp<int64_t>(start < 0 ? start + count : start, 0, count - 1);
  if (stop <= 0) stop += count;
  for (Cursor child(array, static_cast<uint32_t>(start));
       !budget.exhausted() && child.Next() && child.position() < stop;) {
    if (Equal(value, child.value(), Numbers::kByKindAndValue, budget)) return child.position();
  }
  return -1;
}

}  // namespace

// Several paths give an object with a member for each. One `$` path makes all of them give arrays.
void Get(Call& call) {
  const std::optional<GetRequest> request = ParseGet(call);
  if (!request) return;
  Target target(call, call.args[1]);
  if (target.failed()) return call.reply.Error(target.error());
  if (target.document() == nullptr) return call.reply.Null();

  const bool legacy = std::all_of(request->paths.begin(), request->paths.end(), IsLegacy);
  std::string text;
  Printer printer(text, request->format, MaxReplyBytes(target.document()->memory_bytes()),
                  call.memory());
  if (request->has_several_paths) printer.Open('{');
  for (const std::string_view path : request->paths) {
    if (!target.Open(path)) return;
    if (legacy && target.matches().empty()) return call.reply.Error(NoSuchPath(path));
    if (request->has_several_paths) printer.Member(path);
    PrintMatches(target, legacy, printer);
    if (printer.overflowed()) return call.reply.Error(ErrorOfOverflow(printer));
  }
  if (request->has_several_paths) printer.Close('}');
  if (printer.overflowed()) return call.reply.Error(ErrorOfOverflow(printer));
  call.reply.Bulk(text);
}

void MGet(Call& call) {
  const std::optional<Path> path = ParsePathOrReply(call, call.args.back());
  if (!path) return;
  const std::span<const std::string_view> keys = call.args.subspan(1, call.args.size() - 2);
  std::string bytes;
  resp::Writer reply(bytes, call.reply.version());
  reply.Array(keys.size());
  size_t document_bytes = 0;  // The keys share their limits, so that many keys do not raise them.
  Budget budget(Budget::StepsFor(0), Allowance(call.memory()));
  for (const std::string_view key : keys) {
    Target target(call, key);
    if (target.document() == nullptr) {
      reply.Null();
      continue;
    }
    document_bytes += target.document()->memory_bytes();
    budget.Grant(target.document()->memory_bytes());
    target.budget() = budget;
    target.Evaluate(*path);
    budget = target.budget();
    if (target.failed()) return call.reply.Error(target.error());
    if (path->legacy && target.matches().empty()) {
      reply.Null();
      continue;
    }
    std::string text;
    Printer printer(text, {}, MaxReplyBytes(target.document()->memory_bytes()), call.memory());
    PrintMatches(target, path->legacy, printer);
    if (printer.overflowed()) return call.reply.Error(ErrorOfOverflow(printer));
    if (!MayCollect(budget, reply, text.size()))
      return call.reply.Error(commands::kNoMemoryForCommand);
    if (bytes.size() + text.size() > MaxReplyBytes(document_bytes)) {
      return call.reply.Error(kReplyTooLarge);
    }
    reply.Bulk(text);
  }
  call.reply.Raw(bytes);
}

void TypeOf(Call& call) {
  if (call.args.size() > 3) return call.reply.Error(commands::kSyntaxError);
  Target target(call, call.args[1]);
  if (!target.Open(PathArgument(call, 2))) return;
  if (call.reply.version() == 3) call.reply.Array(1);
  if (target.document() == nullptr || (target.legacy() && target.matches().empty())) {
    return call.reply.Null();
  }
  if (target.legacy()) return call.reply.Bulk(KindName(target.matches()[0].node.kind()));
  call.reply.Array(target.matches().size());
  for (const Match& match : target.matches()) call.reply.Bulk(KindName(match.node.kind()));
}

void StrLen(Call& call) {
  Inspect(call, Kind::kString, [](Node node, Budget&, resp::Writer& reply) {
    reply.Integer(static_cast<int64_t>(node.string().size()));
  });
}

void ArrLen(Call& call) { Inspect(call, Kind::kArray, kReplyChildCount); }

void ObjLen(Call& call) { Inspect(call, Kind::kObject, kReplyChildCount); }

void ObjKeys(Call& call) {
  Inspect(call, Kind::kObject, [](Node node, Budget& budget, resp::Writer& reply) {
    reply.Array(node.CountChildren());
    for (Cursor child(node); child.Next() && MayCollect(budget, reply, child.name().size());)
      reply.Bulk(child.name());
  });
}

void ArrIndex(Call& call) {
  if (call.args.size() > 6) return call.reply.Error(commands::kSyntaxError);
  const std::optional<Parsed> value = ParseTextOrReply(call, call.args[3]);
  if (!value) return;
  int64_t range[2] = {0, 0};
  for (size_t i = 4; i < call.args.size(); ++i) {
    const std::optional<int64_t> bound = ParseIntegerOrReply(call, call.args[i]);
    if (!bound) return;
    range[i - 4] = *bound;
  }
  Target target(call, call.args[1], value->bytes.size());
  if (!target.OpenExisting(call.args[2])) return;
  ReplyForKind(call, target, Kind::kArray, [&](Node array, resp::Writer& reply) {
    reply.Integer(PositionOf(value->node(), array, range[0], range[1], target.budget()));
  });
}

void Resp(Call& call) {
  if (call.args.size() > 3) return call.reply.Error(commands::kSyntaxError);
  Target target(call, call.args[1]);
  if (!target.Open(PathArgument(call, 2))) return;
  if (target.document() == nullptr) return call.reply.Null();
  if (target.legacy() && target.matches().empty()) {
    return call.reply.Error(NoSuchPath(PathArgument(call, 2)));
  }
  ReplyForMatches(call, target, [&](Node node, resp::Writer& reply) {
    ReplyAsResp(node, target.budget(), reply);
  });
}

void DebugMemory(Call& call) {
  if (call.args.size() > 4) return call.reply.Error(commands::kSyntaxError);
  Target target(call, call.args[2]);
  if (!target.Open(PathArgument(call, 3))) return;
  const Document* document = target.document();
  if (document == nullptr) return target.legacy() ? call.reply.Integer(0) : call.reply.Array(0);
  if (target.legacy() && target.matches().empty()) {
    return call.reply.Error(NoSuchPath(PathArgument(call, 3)));
  }
  ReplyForMatches(call, target, [&](Node node, resp::Writer& reply) {
    const bool is_root = node.bytes().data() == document->root().bytes().data();
    const size_t bytes = is_root ? document->memory_bytes()
                                 : node.bytes().size() + BytesInBlocks(node, target.budget());
    reply.Integer(static_cast<int64_t>(bytes));
  });
}

}  // namespace server::json
