#include "tests/simulation/linearizability/exchange.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/parse_number.h"

namespace linearizability {
namespace {

// Each command in ARGV follows the number of its words.
constexpr std::string_view kRunCommandsScript =
    "local replies, i = {}, 1 while i <= #ARGV do local last = i + ARGV[i] "
    "replies[#replies + 1] = redis.call(unpack(ARGV, i + 1, last)) i = last + 1 end return replies";

std::string CommandsText(const Commands& commands) {
  std::string text;
  for (const auto& words : commands) {
    for (const std::string& word : words) text += (word == kRunCommandsScript ? "..." : word) + " ";
    text.back() = ';';
    text += ' ';
  }
  return text;
}

std::string ReplyText(const RespValue& reply) {
  if (reply.kind != RespValue::Kind::kArray)
    return reply.kind == RespValue::Kind::kNil ? "nil" : reply.text;
  std::string text;
  for (const RespValue& element : reply.elements)
    text += (text.empty() ? "" : " ") + ReplyText(element);
  return "[" + text + "]";
}

bool HasError(const RespValue& reply) {
  return reply.kind == RespValue::Kind::kError || std::ranges::any_of(reply.elements, HasError);
}

// An absent account counts as 0.
std::optional<int64_t> SumOf(const RespValue& reply) {
  if (reply.kind == RespValue::Kind::kText) return base::ParseNumber<int64_t>(reply.text);
  int64_t sum = 0;
  for (const RespValue& element : reply.elements) {
    const std::optional<int64_t> part = SumOf(element);
    if (!part) return std::nullopt;
    sum += *part;
  }
  return sum;
}

bool TakeResult(const RespValue& result, ListAccess& access) {
  const auto number = [](const RespValue& reply) {
    return base::ParseNumber<uint64_t>(reply.text).value_or(0);
  };
  if (access.appended != 0) return (access.length = number(result)) != 0;
  for (const RespValue& element : result.elements) access.read.push_back(number(element));
  return result.kind == RespValue::Kind::kArray;
}

}  // namespace

Exchange::Exchange(Options options)
    : options_(std::move(options)), watching_(options_.form == Form::kWatch) {
  transaction_.accesses = options_.accesses;
  if (!watching_) {
    StartBody();
    return;
  }
  commands_ = {{"WATCH"}};
  for (size_t i = 0; i < options_.named_keys; ++i) commands_[0].push_back(options_.keys[i]);
  commands_.insert(commands_.end(), options_.reads.begin(), options_.reads.end());
  transaction_.outcome = Outcome::kNotExecuted;
  transaction_.text = CommandsText(commands_);
}

void Exchange::StartBody() {
  commands_ = options_.body;
  if (options_.form == Form::kScript) {
    std::vector<std::string> eval = {"EVAL", std::string(kRunCommandsScript),
                                     std::to_string(options_.named_keys)};
    for (size_t i = 0; i < options_.named_keys; ++i) eval.push_back(options_.keys[i]);
    for (const auto& words : options_.body) {
      eval.push_back(std::to_string(words.size()));
      eval.insert(eval.end(), words.begin(), words.end());
    }
    commands_ = {eval};
  } else if (options_.form != Form::kCommand) {
    commands_.insert(commands_.begin(), {"MULTI"});
    commands_.push_back({"EXEC"});
  }
  transaction_.outcome = Outcome::kUnknown;
  transaction_.text += CommandsText(commands_);
}

bool Exchange::OnReplies(const RespValues& replies) {
  if (std::exchange(watching_, false)) {
    if (std::ranges::any_of(replies, HasError)) return false;
    results_.assign(replies.begin() + 1, replies.end());
    if (options_.make_body) options_.body = options_.make_body(results_);
    StartBody();
    return true;
  }
  const RespValue& last = replies.back();
  if (last.kind == RespValue::Kind::kError) {
    OnError(last.text);
  } else if (last.kind == RespValue::Kind::kNil && options_.form == Form::kWatch) {
    transaction_.outcome = Outcome::kNotExecuted;
  } else {
    const RespValues& body = options_.form == Form::kCommand ? replies : last.elements;
    results_.insert(results_.end(), body.begin(), body.end());
    if (Interpret()) {
      transaction_.outcome = Outcome::kDone;
    } else {
      transaction_.unexpected = ReplyText(last);
    }
  }
  return false;
}

void Exchange::OnError(const std::string& error) {
  constexpr std::string_view kRefusals[] = {"TRYAGAIN ", "CLUSTERDOWN ", "LOADING ",
                                            "MISCONF ",  "OOM ",         "EXECABORT "};
  if (std::ranges::any_of(kRefusals, [&](auto refusal) { return error.starts_with(refusal); })) {
    transaction_.outcome = Outcome::kNotExecuted;
  } else if (!error.starts_with("UNCERTAIN ")) {
    transaction_.unexpected = error;
  }
}

// Returns false if the results do not fit the commands.
bool Exchange::Interpret() {
  if (results_.size() != options_.reads.size() + options_.body.size()) return false;
  if (std::ranges::any_of(results_, HasError)) return false;
  for (size_t i = 0; i < transaction_.accesses.size(); ++i) {
    if (!TakeResult(results_[i], transaction_.accesses[i])) return false;
  }
  if (options_.summed == 0) return true;
  results_.resize(options_.summed);
  transaction_.total = SumOf({.kind = RespValue::Kind::kArray, .elements = results_});
  return transaction_.total.has_value();
}

}  // namespace linearizability
