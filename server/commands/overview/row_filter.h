// The options COUNT and MATCH of the lists of OVERVIEW.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/commands/overview/overview_api.h"
#include "server/commands/session/session_call.h"

namespace server::overview {

// Puts the options into `question`, whose number is the default count. Returns nullopt after an
// error reply.
inline std::optional<Question> WithRowFilter(SessionCall& call, Question question,
                                             uint64_t count_max) {
  constexpr size_t kMatchBytesMax = 256;
  for (size_t i = 2; i < call.args.size(); i += 2) {
    const bool is_count = base::EqualsIgnoreCase(call.args[i], "count");
    if (i + 1 == call.args.size() || !(is_count || base::EqualsIgnoreCase(call.args[i], "match"))) {
      ReplySubcommandSyntaxError(call);
      return std::nullopt;
    }
    const std::string_view value = call.args[i + 1];
    if (is_count) {
      question.number = base::ParseNumber<uint64_t>(value).value_or(UINT64_MAX);
      if (question.number > count_max)
        return call.reply.Fail("ERR COUNT must be an integer from 0 to " +
                               std::to_string(count_max));
    } else {
      if (value.size() > kMatchBytesMax) return call.reply.Fail("ERR MATCH takes up to 256 bytes");
      question.texts = {std::string(value)};
    }
  }
  return question;
}

// Whether one of a row's fields contains the text of MATCH, in any case.
inline bool Matches(const Question& question, std::initializer_list<std::string_view> fields) {
  if (question.texts.empty()) return true;
  const auto lower = [](char c) { return base::ToLower(c); };
  return std::ranges::any_of(fields, [&](std::string_view field) {
    return std::ranges::contains_subrange(field, question.texts.front(), {}, lower, lower);
  });
}

}  // namespace server::overview
