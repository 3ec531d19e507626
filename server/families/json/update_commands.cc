// The commands that change arrays, strings, booleans and numbers in place.
#include <algorithm>
#include <cmath>
#include <utility>

#include "server/call/errors.h"
#include "server/families/json/family.h"
#include "server/families/json/target.h"

namespace server::json {
namespace {

struct Update {
  std::string_view event;
  std::string_view path;
  Kind kind = Kind::kArray;
  std::string_view or_else = " or not an array";  // Ends the error of a legacy path.
};

// Plans the change of each match of the right kind. A legacy path replies for the last of them.
void UpdateEach(Call& call, Target& target, const Update& update,
                base::FunctionRef<void(const Match& match, resp::Writer& reply)> plan) {
  if (!target.OpenExisting(update.path)) return;
  const size_t max_bytes =
      call.applying() ? SIZE_MAX : MaxReplyBytes(target.document()->memory_bytes());
  size_t written_bytes = 0;
  std::string bytes;
  resp::Writer reply(bytes, call.reply.version());
  if (!target.legacy()) reply.Array(target.matches().size());
  for (const Match& match : target.matches()) {
    if (match.node.kind() != update.kind) {
      if (!target.legacy()) reply.Null();
      continue;
    }
    if (target.legacy()) written_bytes += std::exchange(bytes, {}).size();
    if (match.node.is_container()) target.budget().SpendOnLookup(match.node);
    plan(match, reply);
    if (written_bytes + bytes.size() > max_bytes) target.Fail(kReplyTooLarge);
    if (target.failed()) break;
  }
  if (bytes.empty()) target.Fail(NoSuchPath(update.path, update.or_else));
  if (target.Commit(update.event)) call.reply.Raw(bytes);
}

// Without an index it appends.
void InsertValues(Call& call, std::string_view event, std::optional<int64_t> index,
                  std::span<const std::string_view> texts) {
  std::string entries;
  size_t depth = 0;
  for (const std::string_view text : texts) {
    const std::optional<Parsed> value = ParseTextOrReply(call, text);
    if (!value) return;
    entries.append(value->bytes);
    depth = std::max(depth, value->depth);
  }
  Target target(call, call.args[1], entries.size());
  UpdateEach(call, target, {event, call.args[2]}, [&](const Match& match, resp::Writer& reply) {
    const int64_t count = match.node.CountChildren();
    const int64_t position = !index ? count : *index < 0 ? *index + count : *index;
    if (position < 0 || position > count) return target.Fail("ERR index out of bounds");
    target.Splice(target.AddressOf(match), static_cast<uint32_t>(position), 0, entries, depth);
    reply.Integer(count + static_cast<int64_t>(texts.size()));
  });
}

// A negative index counts from the end. The array is not empty.
uint32_t ClampedPosition(int64_t index, int64_t count) {
  return static_cast<uint32_t>(
      std::clamp<int64_t>(index < 0 ? index + count : index, 0, count - 1));
}

enum class Operation : uint8_t { kAdd, kMultiply, kPower };

std::optional<int64_t> CalculateInteger(Operation operation, int64_t a, int64_t b) {
  int64_t result = 1;
  if (operation == Operation::kAdd) {
    if (__builtin_add_overflow(a, b, &result)) return std::nullopt;
  } else if (operation == Operation::kMultiply) {
    if (__builtin_mul_overflow(a, b, &result)) return std::nullopt;
  } else {
    for (; b > 0; b >>= 1) {
      if ((b & 1) != 0 && __builtin_mul_overflow(result, a, &result)) return std::nullopt;
      if (b > 1 && __builtin_mul_overflow(a, a, &a)) return std::nullopt;
    }
  }
  return result;
}

// Appends the result, or returns an error. Two integers give an integer.
std::string_view Calculate(Operation operation, Node a, Node b, std::string& out) {
  if (a.integer() && b.integer()) {
    if (operation == Operation::kPower && *b.integer() < 0)
      return "ERR a negative exponent of an integer must be a float, such as -1.0";
    const std::optional<int64_t> result = CalculateInteger(operation, *a.integer(), *b.integer());
    if (!result) return "ERR numeric overflow";
    PackInteger(*result, out);
    return {};
  }
  const double result = operation == Operation::kAdd        ? a.number() + b.number()
                        : operation == Operation::kMultiply ? a.number() * b.number()
                                                            : std::pow(a.number(), b.number());
  if (!std::isfinite(result)) return "ERR result is not a number";
  PackDouble(result, out);
  return {};
}

// Returns a path that selects exactly the node at the address.
std::string PathTo(Node node, std::span<const uint32_t> address) {
  std::string path = "$";
  for (const uint32_t position : address) {
    Cursor child(node, position);
    child.Next();
    if (node.kind() == Kind::kArray) {
      path.append("[").append(std::to_string(position)).append("]");
    } else {
      path.append("[\"");
      for (const char c : child.name()) path.append(c == '"' || c == '\\' ? "\\" : "").push_back(c);
      path.append("\"]");
    }
    node = child.value();
  }
  return path;
}

// std::pow may round differently on another node, so its results are logged, not the command.
class PowerEffects {
 public:
  void Add(Call& call, Target& target, const Match& match, Node result) {
    std::string path = PathTo(target.document()->root(), target.selection().AddressOf(match));
    target.budget().Spend(path.size() + 32 * size_t{match.depth});
    bytes_ +=
        LoggedBytes("json.set") + LoggedBytes(call.args[1]) + LoggedBytes(path) + kNumberBytes;
    if (bytes_ > call.LogBytesLeft() || path.size() > kMaxPathBytes) {
      target.Fail(commands::kTooMuchAtOnce);
    }
    effects_.emplace_back(std::move(path), ToText(result));
  }

  void Log(Call& call) const {
    for (const auto& [path, value] : effects_)
      call.LogEffect({"json.set", call.args[1], path, value});
  }

 private:
  static constexpr size_t kNumberBytes = 64;

  std::vector<std::pair<std::string, std::string>> effects_;
  size_t bytes_ = 0;
};

// `results` has a number or null for each match, or for a legacy path only the last number.
void ReplyWithNumbers(Call& call, bool legacy, Node results) {
  if (call.reply.version() == 2) return call.reply.Bulk(ToText(legacy ? results.At(0) : results));
  call.reply.Array(results.CountChildren());
  for (Cursor result(results); result.Next();) {
    const Node node = result.value();
    if (!node.is_number()) {
      call.reply.Null();
    } else {
      node.integer() ? call.reply.Integer(*node.integer()) : call.reply.Double(node.number());
    }
  }
}

void UpdateNumbers(Call& call, std::string_view event, Operation operation) {
  const std::optional<Parsed> operand = ParseTextOrReply(call, call.args[3]);
  if (!operand) return;
  if (!operand->node().is_number()) return call.reply.Error("ERR bad input number");
  Target target(call, call.args[1]);
  if (!target.OpenExisting(call.args[2])) return;

  PowerEffects effects;
  std::string results;
  const size_t begin = BeginContainer(Kind::kArray, results);
  for (const Match& match : target.matches()) {
    if (!match.node.is_number()) {
      if (!target.legacy()) PackNull(results);
      continue;
    }
    std::string result;
    target.Fail(Calculate(operation, match.node, operand->node(), result));
    if (target.failed()) break;
    target.Replace(target.AddressOf(match), result);
    if (operation == Operation::kPower) effects.Add(call, target, match, Node(result.data()));
    if (target.legacy()) results.resize(begin);
    results.append(result);
  }
  EndContainer(begin, results);
  if (target.legacy() && !target.has_edits()) {
    target.Fail(NoSuchPath(call.args[2], " or does not contains a number"));
  }
  if (operation == Operation::kPower && target.has_edits() && !target.failed()) {
    target.Apply(event);
    effects.Log(call);
  } else if (!target.Commit(event)) {
    return;
  }
  ReplyWithNumbers(call, target.legacy(), Node(results.data()));
}

}  // namespace

void ArrAppend(Call& call) {
  InsertValues(call, "json.arrappend", std::nullopt, call.args.subspan(3));
}

void ArrInsert(Call& call) {
  const std::optional<int64_t> index = ParseIntegerOrReply(call, call.args[3]);
  if (index) InsertValues(call, "json.arrinsert", index, call.args.subspan(4));
}

void ArrPop(Call& call) {
  if (call.args.size() > 4) return call.reply.Error(commands::kSyntaxError);
  const std::optional<int64_t> index =
      call.args.size() == 4 ? ParseIntegerOrReply(call, call.args[3]) : -1;
  if (!index) return;
  Target target(call, call.args[1]);
  const Update update = {"json.arrpop", PathArgument(call, 2)};
  UpdateEach(call, target, update, [&](const Match& match, resp::Writer& reply) {
    const uint32_t count = match.node.CountChildren();
    if (count == 0) return reply.Null();
    const uint32_t position = ClampedPosition(*index, count);
    reply.Bulk(ToText(match.node.At(position)));
    target.Splice(target.AddressOf(match), position, 1);
  });
}

void ArrTrim(Call& call) {
  const std::optional<int64_t> start = ParseIntegerOrReply(call, call.args[3]);
  if (!start) return;
  const std::optional<int64_t> stop = ParseIntegerOrReply(call, call.args[4]);
  if (!stop) return;
  Target target(call, call.args[1]);
  const Update update = {"json.arrtrim", call.args[2]};
  UpdateEach(call, target, update, [&](const Match& match, resp::Writer& reply) {
    const uint32_t count = match.node.CountChildren();
    if (count == 0) return reply.Integer(0);
    const uint32_t first = ClampedPosition(*start, count);
    const uint32_t end = ClampedPosition(*stop, count) + 1;
    if (*start >= count || first >= end) {
      target.Splice(target.AddressOf(match), 0, count);
      return reply.Integer(0);
    }
    if (end < count) target.Splice(target.AddressOf(match), end, count - end);
    if (first > 0) target.Splice(target.AddressOf(match), 0, first);
    reply.Integer(end - first);
  });
}

void StrAppend(Call& call) {
  if (call.args.size() > 4) return call.reply.Error(commands::kSyntaxError);
  const std::optional<Parsed> suffix = ParseTextOrReply(call, call.args.back());
  if (!suffix) return;
  if (suffix->node().kind() != Kind::kString) {
    return call.reply.Error(WrongKind(Kind::kString, suffix->node()));
  }
  Target target(call, call.args[1], suffix->bytes.size());
  const Update update = {"json.strappend", call.args.size() == 4 ? call.args[2] : ".",
                         Kind::kString, " or not a string"};
  UpdateEach(call, target, update, [&](const Match& match, resp::Writer& reply) {
    const std::string joined = std::string(match.node.string()).append(suffix->node().string());
    std::string node;
    PackString(joined, node);
    target.Replace(target.AddressOf(match), node);
    reply.Integer(static_cast<int64_t>(joined.size()));
  });
}

void Toggle(Call& call) {
  if (call.args.size() > 3) return call.reply.Error(commands::kSyntaxError);
  Target target(call, call.args[1]);
  const Update update = {"json.toggle", PathArgument(call, 2), Kind::kBoolean, " or not a bool"};
  UpdateEach(call, target, update, [&](const Match& match, resp::Writer& reply) {
    const bool value = !match.node.boolean();
    std::string node;
    PackBoolean(value, node);
    target.Replace(target.AddressOf(match), node);
    target.legacy() ? reply.Bulk(value ? "true" : "false") : reply.Integer(value ? 1 : 0);
  });
}

void NumIncrBy(Call& call) { UpdateNumbers(call, "json.numincrby", Operation::kAdd); }
void NumMultBy(Call& call) { UpdateNumbers(call, "json.nummultby", Operation::kMultiply); }
void NumPowBy(Call& call) { UpdateNumbers(call, "json.numpowby", Operation::kPower); }

}  // namespace server::json
