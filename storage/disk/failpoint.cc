#include "storage/disk/failpoint.h"

#include <optional>

#include "base/parse_number.h"
#include "base/text.h"

namespace storage {

std::string FailpointSet::Parse(std::string_view text) {
  std::string errors;
  while (!text.empty()) {
    const std::string_view one = base::TakePart(text, ',');
    if (!one.empty()) errors += ParseOne(one);
  }
  return errors;
}

std::string FailpointSet::ParseOne(std::string_view text) {
  const std::string error = "failpoint '" + std::string(text) + "' is not name=action\n";
  const size_t equals = text.find('=');
  if (equals == std::string_view::npos || equals == 0) return error;
  const std::string_view name = text.substr(0, equals);
  std::string_view action = text.substr(equals + 1);

  uint64_t only_pass = 0;
  if (const size_t at = action.find('@'); at != std::string_view::npos) {
    const std::optional<uint64_t> pass = base::ParseNumber<uint64_t>(action.substr(at + 1));
    if (!pass || *pass == 0) return error;
    only_pass = *pass;
    action = action.substr(0, at);
  }
  Decision decision;
  if (action == "crash") {
    decision.action = Action::kCrash;
  } else if (action == "fail") {
    decision.action = Action::kFail;
  } else if (action.starts_with("sleep:")) {
    const std::optional<uint64_t> ms = base::ParseNumber<uint64_t>(action.substr(6));
    if (!ms) return error;
    decision = {.action = Action::kSleep, .sleep_ms = *ms};
  } else {
    return error;
  }
  Point& point = points_.emplace_back();
  point.name = name;
  point.decision = decision;
  point.only_pass = only_pass;
  return {};
}

FailpointSet::Decision FailpointSet::Pass(std::string_view name) {
  Decision decision;
  for (Point& point : points_) {
    if (point.name != name) continue;
    const uint64_t pass = point.passes.fetch_add(1, std::memory_order_relaxed) + 1;
    if (point.only_pass == 0 || point.only_pass == pass) decision = point.decision;
  }
  return decision;
}

}  // namespace storage
