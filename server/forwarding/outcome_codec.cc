#include "server/forwarding/outcome_codec.h"

#include <utility>

#include "base/parse_number.h"

namespace server {
namespace {

// An outcome is its reply, and an error's text implies the status. Or it begins with one of these
// bytes, as no reply does:
constexpr char kOwnErrorMark = 1;  // The command ran and returned the error that follows.
constexpr char kResolvedMark = 2;  // The encoded call follows.
constexpr char kSpansMark = 3;     // The digits of the slot follow, if there is one.

}  // namespace

std::string EncodeOutcome(Outcome outcome, bool has_origin) {
  if (outcome.status == Outcome::Status::kResolved) return kResolvedMark + outcome.reply;
  if (outcome.status == Outcome::Status::kSpans)
    return kSpansMark + (outcome.slot ? std::to_string(*outcome.slot) : "");
  // A script may return any error, even MOVED.
  if (has_origin && outcome.status == Outcome::Status::kReplied && outcome.is_error())
    return kOwnErrorMark + outcome.reply;
  return std::move(outcome.reply);
}

Outcome DecodeOutcome(std::string_view bytes) {
  if (bytes.starts_with(kOwnErrorMark)) return Outcome::Replied(std::string(bytes.substr(1)));
  if (bytes.starts_with(kResolvedMark))
    return {Outcome::Status::kResolved, std::string(bytes.substr(1))};
  if (bytes.starts_with(kSpansMark))
    return {.status = Outcome::Status::kSpans,
            .slot = base::ParseNumber<uint16_t>(bytes.substr(1))};
  return Outcome::Recognize(std::string(bytes));
}

}  // namespace server
