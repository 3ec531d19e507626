#include "server/commands/random_sample.h"

#include <algorithm>
#include <limits>

#include "server/call/errors.h"
#include "server/call/numbers.h"

namespace server::commands {
namespace {

// Limits samples with repetition. Redis has no limit and runs out of memory (CVE-2023-22458 was an
// overflow of this count).
constexpr size_t kRepeatedMax = 1 << 24;

}  // namespace

std::optional<SampleRequest> ParseSampleRequest(Call& call, std::string_view with_values_word) {
  SampleRequest request;
  if (call.args.size() < 3) return request;
  const std::optional<int64_t> count = ParseInteger(call.args[2]);
  if (!count) return call.reply.Fail(kNotAnInteger);
  constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
  if (*count < -kMax) {
    return call.reply.Fail(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
  }
  if (call.args.size() > 3) {
    const bool valid = call.args.size() == 4 && !with_values_word.empty() &&
                       EqualsIgnoreCase(call.args[3], with_values_word);
    if (!valid) return call.reply.Fail(kSyntaxError);
    request.with_values = true;
    // The reply has two items per element, and their number must not overflow.
    if (*count < -kMax / 2 || *count > kMax / 2) return call.reply.Fail(kOutOfRange);
  }
  request.has_count = true;
  request.distinct = *count >= 0;
  request.count = static_cast<size_t>(*count < 0 ? -*count : *count);
  return request;
}

std::optional<size_t> SampleSize(Call& call, const SampleRequest& request, size_t size) {
  if (request.distinct) return std::min(request.count, size);
  if (request.count <= kRepeatedMax) return request.count;
  return call.reply.Fail(kOutOfRange);
}

}  // namespace server::commands
