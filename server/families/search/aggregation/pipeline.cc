#include "server/families/search/aggregation/pipeline.h"

#include <utility>

#include "server/families/search/queries/words.h"

namespace server::aggregation {
namespace {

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
  if (!program) return tl::unexpected(program.error());
  program_ = std::move(*program);
  return {};
}

Result<void> Pipeline::Push(queries::Hit hit) {
  budget_.AllowSteps(kMaxStepsPerHit);
  Record record = RecordOf(std::move(hit));
  return Feed(0, record);
}

Result<Rows> Pipeline::Finish(uint64_t total) {
  budget_.AllowSteps(kMaxStepsToFinish);
  for (size_t stage = 0; stage < program_.stages.size(); ++stage) {
    const auto sink = [&](Record& record) {
      budget_.Spend(1 + record.values.size() + record.others.size(), 0);
      if (stage == program_.counted_stage) ++rows_.total;
      return Feed(stage + 1, record);
    };
    const Result<void> flushed = program_.stages[stage]->Flush(budget_, sink);
    if (!flushed) return tl::unexpected(flushed.error());
  }
  if (!program_.counted_stage) rows_.total = total;
  budget_.Clear();
  return std::exchange(rows_, {});
}

void Pipeline::Restart() {
  for (const std::unique_ptr<Stage>& stage : program_.stages) stage->Clear();
  budget_.Clear();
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
    if (!goes_on) return tl::unexpected(goes_on.error());
    if (!*goes_on) return budget_.Check();
    if (stage == program_.counted_stage) ++rows_.total;
  }
  Output(record);
  return budget_.Check();
}

void Pipeline::Output(Record& record) {
  Row& row = rows_.rows.emplace_back();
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

  size_t bytes = sizeof(Row) + row.capacity() * sizeof(Cell);
  for (const Cell& cell : row) {
    bytes += cell.name.size() + cell.text.size();
    for (const std::string& element : cell.list) bytes += sizeof(std::string) + element.size();
  }
  rows_.bytes += bytes;
  budget_.Hold(1, bytes);
  budget_.Spend(2 * row.size(), 0);
}

}  // namespace server::aggregation
