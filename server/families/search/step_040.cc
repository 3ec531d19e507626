#include "server/families/search/step_040.h"

#include <tuple>
#include <utility>
#include <vector>

#include "base/field_codec.h"

namespace server::search {
namespace {

auto RequestFieldsOf040(StepRequest& request) {
  queries::Selection& selection = request.selection;
  queries::QueryText& query = selection.query;
  return std::tie(request.task, request.index, request.alias, request.command, query.text,
                  query.parameters, query.dialect, query.verbatim, query.in_fields,
                  selection.in_keys, selection.scores, selection.sort_by, selection.descending,
                  selection.count, selection.loads_all, selection.loads, request.counts,
                  request.bound, request.work, request.cursor);
}

auto ExtrasFieldsOf040(queries::Extras& extras) {
  return std::tie(extras.ranges, extras.proximity, extras.scoring, extras.tanh_factor,
                  extras.highlight, extras.summary, extras.shows_sort_field, extras.lists_tags,
                  base::kMayEnd, extras.language, extras.scores_tags);
}

}  // namespace

std::string EncodeStepFor040(StepRequest request) {
  queries::QueryText& query = request.selection.query;
  query.parameters.push_back({"", base::EncodeFields(ExtrasFieldsOf040(query.extras))});
  return base::EncodeFields(RequestFieldsOf040(request));
}

std::optional<StepRequest> DecodeStepOf040(std::string_view bytes) {
  StepRequest request;
  base::Reader in(bytes);
  base::TakeFields(in, RequestFieldsOf040(request));
  if (!in.AtEnd() || request.task > Task::kDelete) return std::nullopt;
  std::vector<queries::Parameter>& parameters = request.selection.query.parameters;
  if (!parameters.empty() && parameters.back().name.empty()) {
    base::Reader extras(parameters.back().value);
    base::TakeFields(extras, ExtrasFieldsOf040(request.selection.query.extras));
    if (!extras.AtEnd()) return std::nullopt;
    parameters.pop_back();
  }
  for (queries::TextCounts& counts : request.counts) {
    if (!counts.matches.empty()) counts.matches.pop_back();
  }
  return request;
}

void ConvertCountsFor040(queries::TextCounts& counts) {
  counts.matches.push_back(counts.documents);
}

}  // namespace server::search
