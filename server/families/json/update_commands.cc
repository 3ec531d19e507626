// The commands that change arrays, strings, booleans and numbers in place.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <utility>

#include "server/call/command_memory.h"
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
  if (!target.failed() && !MayReply(call, bytes.size())) return;
  if (target.Commit(update.event)) call.reply.Raw(bytes);
}

// Without an index it appends.
void InsertValues(Call& call, std::string_view event, std::optional<int64_t> index,
                  std::span<const std::string_view> texts) {
  std::string entries;
  size_t depth = 0;
  Allowance memory(call.memory());
  for (const std::string_view text : texts) {
    const std::optional<Parsed> value = ParseTextOrReply(call, text);
    if (!value) return;
    if (!memory.Covers(entries.size() + value->bytes.size()))
      return call.reply.Error(commands::kNoMemoryForCommand);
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

// Holds all integers of a document, which reach from INT64_MIN to UINT64_MAX.
__extension__ using WideInteger = __int128;

bool IsLargeInteger(Node node) { return node.kind() == Kind::kInteger && !node.integer(); }

WideInteger WideIntegerOf(Node node) {
  return node.integer() ? WideInteger{*node.integer()} : WideInteger{node.large_integer()};
}

// Returns false if the magnitude of the product exceeds 64 bits.
bool MultiplyBy(WideInteger& product, WideInteger factor) {
  const auto magnitude = [](WideInteger n) { return static_cast<uint64_t>(n < 0 ? -n : n); };
  if (factor != 0 && magnitude(product) > UINT64_MAX / magnitude(factor)) return false;
  product *= factor;
  return true;
}

std::optional<WideInteger> CalculateInteger(Operation operation, WideInteger a, WideInteger b) {
  if (operation == Operation::kAdd) return a + b;
  if (operation == Operation::kMultiply) return MultiplyBy(a, b) ? std::optional(a) : std::nullopt;
  WideInteger power = 1;
  for (; b > 0; b >>= 1) {
    if ((b & 1) != 0 && !MultiplyBy(power, a)) return std::nullopt;
    if (b > 1 && !MultiplyBy(a, a)) return std::nullopt;
  }
  return power;
}

// Appends the result, or returns an error. Two signed integers give a signed one. An integer above
// INT64_MAX is exact only with `keeps_large`, and otherwise counts as a double.
std::string_view Calculate(Operation operation, Node a, Node b, bool keeps_large,
                           std::string& out) {
  const bool are_signed = a.integer() && b.integer();
  if (are_signed || (keeps_large && a.kind() == Kind::kInteger && b.kind() == Kind::kInteger)) {
    if (operation == Operation::kPower && WideIntegerOf(b) < 0)
      return "ERR a negative exponent of an integer must be a float, such as -1.0";
    const auto result = CalculateInteger(operation, WideIntegerOf(a), WideIntegerOf(b));
    const WideInteger max = are_signed ? WideInteger{INT64_MAX} : WideInteger{UINT64_MAX};
    if (!result || *result < INT64_MIN || *result > max) return "ERR numeric overflow";
    *result > INT64_MAX ? PackUnsigned(static_cast<uint64_t>(*result), out)
                        : PackInteger(static_cast<int64_t>(*result), out);
    return {};
  }
  const double result = operation == Operation::kAdd        ? a.number() + b.number()
                        : operation == Operation::kMultiply ? a.number() * b.number()
                                                            : std::pow(a.number(), b.number());
  if (!std::isfinite(result)) return "ERR result is not a number";
  PackDouble(result, out);
  return {};
}

// `results` has a number or null for each match, or for a legacy path only the last number.
void WriteNumbers(resp::Writer& reply, bool legacy, Node results) {
  if (reply.version() == 2) return reply.Bulk(ToText(legacy ? results.At(0) : results));
  reply.Array(results.CountChildren());
  for (Cursor result(results); result.Next();) {
    const Node node = result.value();
    if (!node.is_number()) {
      reply.Null();
    } else if (IsLargeInteger(node)) {
      reply.Raw(std::string("(").append(ToText(node)).append("\r\n"));  // A big number.
    } else {
      node.integer() ? reply.Integer(*node.integer()) : reply.Double(node.number());
    }
  }
}

void UpdateNumbers(Call& call, std::string_view event, Operation operation) {
  const std::optional<Parsed> operand = ParseTextOrReply(call, call.args[3]);
  if (!operand) return;
  if (!operand->node().is_number()) return call.reply.Error("ERR bad input number");
  Target target(call, call.args[1]);
  if (!target.OpenExisting(call.args[2])) return;

  // Version 0.2.0 rounds large integers, so its log means that, and it must be told exact results.
  // Powers are logged as results too, because std::pow may round differently on another node.
  const auto is_large = [](const Match& match) { return IsLargeInteger(match.node); };
  const bool keeps_large = !call.applying() && (IsLargeInteger(operand->node()) ||
                                                std::ranges::any_of(target.matches(), is_large));
  const bool logs_results = keeps_large || operation == Operation::kPower;
  std::string results;
  const size_t begin = BeginContainer(Kind::kArray, results);
  for (const Match& match : target.matches()) {
    if (!match.node.is_number()) {
      if (!target.legacy()) PackNull(results);
      continue;
    }
    std::string result;
    target.Fail(Calculate(operation, match.node, operand->node(), keeps_large, result));
    if (target.failed()) break;
    target.Replace(target.AddressOf(match), result);
    if (logs_results) target.PlanResult(match, Node(result.data()));
    if (target.legacy()) results.resize(begin);
    results.append(result);
  }
  EndContainer(begin, results);
  if (target.legacy() && !target.has_edits()) {
    target.Fail(NoSuchPath(call.args[2], " or does not contains a number"));
  }
  std::string bytes;
  resp::Writer reply(bytes, call.reply.version());
  if (!target.failed()) WriteNumbers(reply, target.legacy(), Node(results.data()));
  if (MayReply(call, bytes.size()) && target.Commit(event)) call.reply.Raw(bytes);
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
    std::string text;
    Printer printer(text, {}, SIZE_MAX, call.memory());
    printer.Print(match.node.At(position));
    if (printer.overflowed()) return target.Fail(ErrorOfOverflow(printer));
    if (!target.budget().Use(2 * text.size())) return;
    reply.Bulk(text);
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
    if (!target.budget().MayHold(2 * (match.node.bytes().size() + suffix->bytes.size()))) return;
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
