#include "server/families/search/aggregation/program.h"

#include "base/system_random.h"

namespace server::aggregation {
namespace {

constexpr std::string_view kKeyProperty = "__key";
constexpr std::string_view kScoreProperty = "__score";

// After an error its functions carry on with the first property, and Run returns the first error.
class Planner {
 public:
  Planner(const queries::Schema& schema, const queries::Query& query, const Clauses& clauses,
          queries::Selection& selection)
      : schema_(schema),
        clauses_(clauses),
        selection_(selection),
        distances_(clauses.fused_scores.value_or(query.DistanceNames())) {
    program_.ranks_by_distance = query.nearest.has_value();
  }

  Result<Program> Run() {
    selection_.count = queries::kAllHits;
    selection_.sort_by.clear();
    selection_.descending = false;
    selection_.loads.clear();
    for (const std::string& distance : distances_) Load(distance, distance);
    if (clauses_.adds_scores) Load(kScoreProperty, kScoreProperty);
    for (const queries::Load& load : clauses_.loads) Load(load.source, load.name);
    for (const Clause& clause : clauses_.steps) {
      if (error_.empty()) AddStage(clause);
    }
    if (!error_.empty()) return std::unexpected(error_);
    if (!is_ordered_) program_.stages.push_back(NewSort({}, {}));
    selection_.scores = clauses_.adds_scores;
    selection_.loads_all = program_.loads_all = clauses_.loads_all && !program_.is_grouped;
    program_.outputs = std::move(properties_);
    return std::move(program_);
  }

 private:
  using Origin = Property::Origin;
  using Form = Property::Form;

  bool has_scores() const { return clauses_.adds_scores || clauses_.fused_scores; }

  size_t Fail(std::unexpected<std::string> failure) {
    if (error_.empty()) error_ = std::move(failure.error());
    return 0;
  }

  std::optional<size_t> Find(std::string_view name) const {
    for (size_t i = 0; i < properties_.size(); ++i) {
      if (properties_[i].name == name) return i;
    }
    return std::nullopt;
  }

  size_t Add(Property property) {
    if (Find(property.name))
      return Fail(Failure("Property " + Quoted(property.name) + " specified more than once"));
    if (properties_.size() == kMaxProperties) return Fail(Beyond(kMaxProperties, "properties"));
    if (!program_.is_grouped) program_.inputs.push_back(property);
    properties_.push_back(std::move(property));
    return properties_.size() - 1;
  }

  size_t Load(std::string_view source, std::string_view name, Form form = Form::kAsStored) {
    const std::optional<size_t> known = Find(name);
    if (known && properties_[*known].source == source) return *known;
    Property property{std::string(name), Origin::kLoaded, std::string(source)};
    if (source == kKeyProperty) {
      property.origin = Origin::kKey;
    } else if (source == kScoreProperty && has_scores()) {
      property.origin = Origin::kScore;
    } else {
      if (schema_.on_json && source.starts_with('$') && error_.empty()) CheckPath(source);
      const bool has_matches =
          schema_.on_json && selection_.query.dialect >= 3 && !IsDistance(property);
      property.form = has_matches ? Form::kMatches : form;
      selection_.loads.push_back({property.source, property.name});
    }
    return Add(std::move(property));
  }

  void CheckPath(std::string_view text) {
    const json::Path path = json::ParsePath(text);
    if (!path.error.empty()) Fail(std::unexpected(path.error));
    path_steps_ += path.compile_steps;
    if (path_steps_ > kMaxStepsToFinish) Fail(Beyond(kMaxStepsToFinish, "steps of work"));
  }

  // Without LOAD, Redis takes a SORTABLE field from the copy by which it sorts.
  Form FormWithoutLoad(std::string_view name) const {
    const queries::Field* field = schema_.Find(name);
    if (field == nullptr || schema_.on_json || clauses_.loads_all) return Form::kAsStored;
    const bool folds = field->sortable && !field->unnormalized && !field->case_sensitive;
    return folds ? Form::kLowerCase : Form::kAsStored;
  }

  size_t Resolve(std::string_view name) {
    program_.used_names.emplace(name);
    if (const std::optional<size_t> known = Find(name)) return *known;
    const bool can_load = name == kKeyProperty || (name == kScoreProperty && has_scores()) ||
                          schema_.Find(name) != nullptr || (clauses_.loads_all && !schema_.on_json);
    if (can_load && !program_.is_grouped) return Load(name, name, FormWithoutLoad(name));
    return Fail(Failure("Property " + Quoted(name) + " not loaded nor in " +
                        (program_.is_grouped ? "pipeline" : "schema")));
  }

  bool IsDistance(const Property& property) const {
    for (const std::string& distance : distances_) {
      if (property.origin == Origin::kLoaded && property.source == distance) return true;
    }
    return false;
  }

  const queries::Field* FieldOf(const Property& property) const {
    if (property.origin != Origin::kLoaded || IsDistance(property)) return nullptr;
    return schema_.Find(property.source);
  }

  void AddStage(const Clause& clause) {
    if (clause.type == Clause::Type::kGroup || clause.type == Clause::Type::kFilter)
      program_.counted_stage = program_.stages.size();
    if (clause.type == Clause::Type::kGroup) {
      AddGroupStage(clause);
    } else if (clause.type == Clause::Type::kSort) {
      AddSortStage(clause);
    } else {
      AddExpressionStage(clause);
    }
  }

  void AddExpressionStage(const Clause& clause) {
    const auto resolve = [this](std::string_view name) -> Result<size_t> {
      const size_t index = Resolve(name);
      if (!error_.empty()) return std::unexpected(error_);
      return index;
    };
    Result<Expression> expression = Expression::Compile(clause.expression, resolve);
    if (!expression) {
      Fail(std::unexpected(expression.error()));
    } else if (clause.type == Clause::Type::kFilter) {
      program_.stages.push_back(NewFilter(std::move(*expression)));
    } else {
      const std::optional<size_t> known = Find(clause.name);
      if (known) properties_[*known] = {clause.name};
      const size_t index = known ? *known : Add({clause.name});
      program_.stages.push_back(NewApply(std::move(*expression), index));
    }
  }

  void AddGroupStage(const Clause& clause) {
    std::vector<size_t> keys;
    for (const SortKey& key : clause.keys) keys.push_back(Resolve(key.property));
    std::vector<Reducer> reducers;
    for (const Reduction& reduction : clause.reductions) {
      Reducer& reducer =
          reducers.emplace_back(Reducer{.type = reduction.type, .argument = reduction.argument});
      if (reducer.type == Reducer::Type::kRandomSample) reducer.random = base::RandomBits();
      if (!reduction.property.empty()) reducer.property = Resolve(reduction.property);
      if (!reduction.by) continue;
      reducer.by = Resolve(reduction.by->property);
      reducer.descending = reduction.by->descending;
    }
    program_.stages.push_back(NewGroup(std::move(keys), std::move(reducers)));
    program_.is_grouped = is_ordered_ = true;
    properties_.clear();
    for (const SortKey& key : clause.keys) Add({key.property});
    for (const Reduction& reduction : clause.reductions) Add({reduction.name});
  }

  void AddSortStage(const Clause& clause) {
    std::vector<SortColumn> columns;
    for (const SortKey& key : clause.keys) {
      const size_t index = Resolve(key.property);
      if (!error_.empty()) return;
      const queries::Field* field = FieldOf(properties_[index]);
      const bool folds = field != nullptr && !field->unnormalized && !field->case_sensitive;
      columns.push_back({index, key.descending, folds});
    }
    const bool sees_all_hits = !is_ordered_ && !program_.counted_stage && !clauses_.fused_scores;
    if (sees_all_hits && !program_.ranks_by_distance && clause.window.end != queries::kAllHits)
      Delegate(columns, clause.window);
    program_.stages.push_back(NewSort(std::move(columns), clause.window));
    is_ordered_ = true;
  }

  // Asks the partitions for only their best hits, if they can sort by these columns.
  void Delegate(const std::vector<SortColumn>& columns, Window window) {
    if (columns.size() > 1) return;
    if (!columns.empty()) {
      const Property& property = properties_[columns[0].property];
      const queries::Field* field = FieldOf(property);
      const bool has_order = field != nullptr && field->type != queries::FieldType::kGeo &&
                             field->type != queries::FieldType::kVector;
      if (!has_order && !IsDistance(property)) return;
      selection_.sort_by = property.source;
      selection_.descending = columns[0].descending;
      program_.sorts_as_hits = true;
    }
    if (window.end <= kMaxHeldRows) selection_.count = window.end;
    if (window.begin == window.end) selection_.count = 0;
  }

  const queries::Schema& schema_;
  const Clauses& clauses_;
  queries::Selection& selection_;
  const std::vector<std::string> distances_;
  Program program_;
  std::vector<Property> properties_;  // Of the rows that leave the last stage so far.
  bool is_ordered_ = false;
  size_t path_steps_ = 0;
  std::string error_;
};

}  // namespace

Result<Program> MakeProgram(const queries::Schema& schema, const queries::Query& query,
                            const Clauses& clauses, queries::Selection& selection) {
  return Planner(schema, query, clauses, selection).Run();
}

}  // namespace server::aggregation
