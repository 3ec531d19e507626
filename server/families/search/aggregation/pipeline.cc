#include "server/families/search/aggregation/pipeline.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"
#include "server/families/search/queries/words.h"

namespace server::aggregation {
namespace {

constexpr size_t kSliceRows = 500;
constexpr size_t kSliceSteps = 10'000;

std::optional<size_t> IndexOf(const std::vector<Property>& properties, std::string_view name) {
  for (size_t i = 0; i < properties.size(); ++i) {
    if (properties[i].name == name) return i;
  }
  return std::nullopt;
}

Value ValueOf(queries::LoadedValue& loaded, Property::Form form) {
  if (form == Property::Form::kMatches) return Value::FirstOf(std::move(loaded.text));
  if (form == Property::Form::kLowerCase) loaded.text = queries::FoldCase(loaded.text);
  Value value = Value::Text(std::move(loaded.text));
  if (const std::optional<double> number = loaded.is_number ? value.ToNumber() : std::nullopt) {
    value.kind = Value::Kind::kNumber;
    value.number = *number;
  }
  return value;
}

Value SortValueOf(queries::Hit& hit) {
  if (!hit.has_sort_value) return {};
  // The empty text becomes the number 0, which also precedes all other texts.
  return hit.sort_text.empty() ? Value::Number(hit.sort_number)
                               : Value::Text(std::move(hit.sort_text));
}

Cell CellOf(const std::string& name, Value& value) {
  if (value.is_null() && value.matches.empty()) return {.name = name};
  if (value.is_list())
    return {.name = name, .kind = Cell::Kind::kList, .list = std::move(value.list)};
  return {.name = name, .kind = Cell::Kind::kText, .text = value.TakeShown()};
}

}  // namespace

Pipeline::Pipeline(const queries::Schema& schema) : schema_(&schema) {}

Result<size_t> Pipeline::TakeClause(queries::Words args) { return clauses_.Take(args); }

Result<void> Pipeline::Plan(const queries::Query& query, queries::Selection& selection) {
  Result<Program> program = MakeProgram(*schema_, query, clauses_, selection);
  if (!program) return std::unexpected(program.error());
  program_ = std::move(*program);
  return {};
}

Result<queries::Selection> Pipeline::PlanFused(std::vector<std::string> score_names) {
  for (const queries::Load& load : clauses_.loads) {
    if (load.name != load.source && std::ranges::count(score_names, load.source) != 0)
      return Failure("LOAD cannot rename the score " + Quoted(load.source) + "; use APPLY");
  }
  clauses_.fused_scores = std::move(score_names);
  if (!clauses_.loads_all && clauses_.loads.empty())
    clauses_.loads = {{"__key", "__key"}, {"__score", "__score"}};
  queries::Selection selection;
  if (const auto planned = Plan({}, selection); !planned) return std::unexpected(planned.error());
  std::erase_if(selection.loads, [this](const queries::Load& load) {
    return std::ranges::count(*clauses_.fused_scores, load.name) != 0;
  });
  return selection;
}

Pipeline::Output Pipeline::PlanCursor(queries::Selection& selection) {
  budget_.LiftByteLimit();
  if (program_.is_grouped || program_.ranks_by_distance) return output_ = Output::kEncodedRows;
  selection.loads_all = false;
  std::erase_if(selection.loads, [this](const queries::Load& load) {
    return !program_.used_names.contains(load.name);
  });
  // Rows need no room for the properties after the last one that is read.
  while (!program_.inputs.empty() && !program_.used_names.contains(program_.inputs.back().name))
    program_.inputs.pop_back();
  return output_ = Output::kKeys;
}

Result<void> Pipeline::Push(queries::Hit hit) {
  budget_.AllowSteps(kMaxStepsPerHit);
  if (output_ != Output::kRows) budget_.AllowMoreRows(kCursorRowsPerHit);
  Record record = RecordOf(std::move(hit));
  return Feed(0, record);
}

Result<bool> Pipeline::PushSome(base::FunctionRef<std::optional<queries::Hit>()> next) {
  for (size_t row = 0, steps = 0; row < kSliceRows && steps < kSliceSteps; ++row) {
    std::optional<queries::Hit> hit = next();
    if (!hit) return false;
    if (Result<void> pushed = Push(std::move(*hit)); !pushed)
      return std::unexpected(pushed.error());
    steps += budget_.steps();
  }
  return true;
}

Result<std::optional<Row>> Pipeline::RowOf(queries::Hit hit) {
  budget_.AllowSteps(kMaxStepsToFinish);
  Record record = RecordOf(std::move(hit));
  for (const std::unique_ptr<Stage>& stage : program_.stages) {
    if (stage->holds_rows()) continue;
    const Result<bool> goes_on = stage->Push(record, budget_);
    if (!goes_on) return std::unexpected(goes_on.error());
    if (!*goes_on) return std::nullopt;
  }
  Row row = Show(record);
  Hold(row);
  if (budget_.exceeded()) return std::unexpected(budget_.Check().error());
  return row;
}

// Returns false once no stage holds a row.
Result<bool> Pipeline::FlushOne() {
  const auto sink = [this](Record& record) {
    budget_.Spend(1 + record.values.size() + record.others.size(), 0);
    if (flushed_stages_ == program_.counted_stage) ++rows_.total;
    return Feed(flushed_stages_ + 1, record);
  };
  for (; flushed_stages_ < program_.stages.size(); ++flushed_stages_) {
    Result<bool> flushed = program_.stages[flushed_stages_]->FlushOne(budget_, sink);
    if (!flushed || *flushed) return flushed;
  }
  return false;
}

Result<bool> Pipeline::FinishSome() {
  budget_.AllowSteps(kMaxStepsToFinish);
  for (size_t row = 0; row < kSliceRows && budget_.steps() < kSliceSteps; ++row) {
    if (Result<bool> flushed = FlushOne(); !flushed || !*flushed) return flushed;
  }
  return true;
}

Result<Rows> Pipeline::Finish(uint64_t total) {
  budget_.AllowSteps(kMaxStepsToFinish);
  Result<bool> flushed = true;
  while (flushed.value_or(false)) flushed = FlushOne();
  if (!flushed) return std::unexpected(flushed.error());
  if (!program_.counted_stage) rows_.total = total;
  Rows rows = std::move(rows_);
  Restart();
  return rows;
}

void Pipeline::Restart() {
  for (const std::unique_ptr<Stage>& stage : program_.stages) stage->Clear();
  budget_.Clear();
  flushed_stages_ = 0;
  rows_ = {};
}

Record Pipeline::RecordOf(queries::Hit hit) const {
  const std::vector<Property>& inputs = program_.inputs;
  Record record{.rank = program_.ranks_by_distance ? hit.distance : -hit.score};
  record.values.resize(inputs.size());
  for (size_t i = 0; i < inputs.size(); ++i) {
    if (inputs[i].origin == Property::Origin::kKey) record.values[i] = Value::Text(hit.key);
    if (inputs[i].origin == Property::Origin::kScore) record.values[i] = Value::Number(hit.score);
  }
  for (queries::LoadedValue& loaded : hit.values) {
    const std::optional<size_t> index = IndexOf(inputs, loaded.name);
    if (index && inputs[*index].origin == Property::Origin::kLoaded) {
      record.values[*index] = ValueOf(loaded, inputs[*index].form);
    } else if (!index && program_.loads_all) {
      record.others.push_back(std::move(loaded));
    }
  }
  if (program_.sorts_as_hits) record.sort_values.push_back(SortValueOf(hit));
  record.key = std::move(hit.key);
  return record;
}

Result<void> Pipeline::Feed(size_t first_stage, Record& record) {
  for (size_t stage = first_stage; stage < program_.stages.size(); ++stage) {
    const Result<bool> goes_on = program_.stages[stage]->Push(record, budget_);
    if (!goes_on) return std::unexpected(goes_on.error());
    if (!*goes_on) return budget_.Check();
    if (stage == program_.counted_stage) ++rows_.total;
  }
  return Emit(record);
}

Result<void> Pipeline::Emit(Record& record) {
  if (output_ == Output::kRows) {
    Hold(rows_.rows.emplace_back(Show(record)));
    return budget_.Check();
  }
  const size_t bytes = record.Bytes();
  if (bytes > kMaxHeldBytes) return Beyond(kMaxHeldBytes, "bytes in a row");
  budget_.Spend(0, bytes);
  budget_.Hold(0, 3 * bytes);  // With its copies.
  if (budget_.exceeded()) return budget_.Check();
  budget_.Release(0, 3 * bytes + rows_.entries.bytes());
  rows_.entries.Append(output_ == Output::kKeys ? std::move(record.key)
                                                : base::EncodeFields(Show(record)));
  budget_.Hold(0, rows_.entries.bytes());
  return budget_.Check();
}

Row Pipeline::Show(Record& record) {
  Row row;
  row.reserve(record.values.size() + record.others.size());
  for (size_t i = 0; i < record.values.size(); ++i) {
    const Property& property = program_.outputs[i];
    // A field that the document lacks is left out, but a computed null is shown.
    Cell cell = CellOf(property.name, record.values[i]);
    if (cell.kind != Cell::Kind::kNull || property.origin != Property::Origin::kLoaded)
      row.push_back(std::move(cell));
  }
  for (queries::LoadedValue& other : record.others)
    row.push_back({std::move(other.name), Cell::Kind::kText, std::move(other.text)});
  budget_.Spend(2 * row.size(), 0);
  return row;
}

void Pipeline::Hold(const Row& row) {
  size_t bytes = sizeof(Row) + row.capacity() * sizeof(Cell);
  for (const Cell& cell : row) {
    bytes += cell.name.size() + cell.text.size();
    for (const std::string& element : cell.list) bytes += sizeof(std::string) + element.size();
  }
  budget_.Hold(1, bytes);
}

}  // namespace server::aggregation
