#include "server/families/search/indexes/hit_maker.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/excerpt.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/query_memory.h"

namespace server::indexes {
namespace {

constexpr size_t kGrowthMax = 16;
constexpr size_t kSpareBytes = 64 << 10;

queries::LoadedValue DistanceValue(const std::string& name, float distance) {
  char text[32];
  char* const end = std::to_chars(text, text + sizeof text, static_cast<double>(distance),
                                  std::chars_format::general, 12)
                        .ptr;
  return {.name = name, .text = {text, end}, .is_number = true};
}

// Returns the option of HIGHLIGHT or SUMMARIZE if it applies to this value.
template <typename Option>
const Option* Applying(const std::optional<Option>& option, const queries::Field& field,
                       const std::string& name) {
  if (!option || field.type != queries::FieldType::kText) return nullptr;
  const bool applies = option->fields.empty() ||
                       std::ranges::binary_search(option->fields, field.name) ||
                       std::ranges::binary_search(option->fields, name);
  return applies ? &*option : nullptr;
}

}  // namespace

HitMaker::HitMaker(const Contents& contents, const Step& step, const Matcher& matcher,
                   MayAllocate may_allocate)
    : contents_(contents),
      step_(step),
      matcher_(matcher),
      may_allocate_(may_allocate),
      distance_names_(step.query.DistanceNames()),
      sort_origin_(OriginOf(step.selection.sort_by)) {
  for (const queries::Load& load : step.selection.loads) origins_.push_back(OriginOf(load.source));
  if (sort_origin_.field == nullptr) return;
  const uint32_t index = contents.schema->IndexOf(*sort_origin_.field);
  if (contents.numbers.contains(index)) sort_column_ = &contents.numbers.at(index);
}

HitMaker::Origin HitMaker::OriginOf(const std::string& name) const {
  if (std::ranges::count(distance_names_, name) != 0) return {.is_distance = true};
  if (const queries::Field* field = contents_.schema->Find(name)) return {.field = field};
  if (step_.query.extras.highlight || step_.query.extras.summary) {
    for (const queries::Field& field : contents_.schema->fields) {
      if (field.type == queries::FieldType::kText && field.path == name) return {.field = &field};
    }
  }
  if (!contents_.schema->on_json || !name.starts_with('$')) return {};
  json::Path path = json::ParsePath(name);
  if (!path.error.empty()) return {};
  return {.path = std::move(path)};
}

uint64_t HitMaker::sort_work() const {
  return sort_origin_.is_distance || (sort_origin_.field != nullptr && sort_column_ == nullptr)
             ? 500
             : 5;
}

uint64_t HitMaker::excerpt_work(uint64_t words) const {
  constexpr uint64_t kWordWork = 150;
  if (!step_.query.extras.highlight && !step_.query.extras.summary) return 0;
  return matcher_.score_work() + kWordWork * words;
}

Source HitMaker::SourceOf(Doc doc) const {
  return {step_.find(contents_.documents.key(doc)), step_.now_ms, may_allocate_};
}

std::optional<float> HitMaker::Distance(const std::string& name, Doc doc,
                                        const queries::Hit& hit) const {
  const std::optional<queries::Nearest>& nearest = step_.query.nearest;
  return nearest && nearest->distance_name == name ? hit.distance : matcher_.Distance(name, doc);
}

void HitMaker::SetSortValue(Doc doc, queries::Hit& hit) const {
  hit.sort_text.clear();
  double number = NAN;
  if (sort_origin_.is_distance) {
    number = Distance(step_.selection.sort_by, doc, hit).value_or(NAN);
  } else if (sort_column_ != nullptr) {
    number = sort_column_->First(doc);
  }
  hit.has_sort_value = !std::isnan(number);
  hit.sort_number = hit.has_sort_value ? number : 0;
  if (sort_origin_.field == nullptr || sort_column_ != nullptr) return;

  const queries::Field& field = *sort_origin_.field;
  const queries::Result<FieldValues> values = SourceOf(doc).Read(field);
  if (!values || values->texts.empty() || !may_allocate_(values->texts[0].size())) return;
  const std::string& text = values->texts[0];
  hit.has_sort_value = true;
  hit.sort_text = field.unnormalized || field.case_sensitive ? text : queries::FoldCase(text);
}

queries::Result<void> HitMaker::Rewrite(Doc doc, const queries::Field& field,
                                        queries::LoadedValue& value) const {
  const queries::Highlight* highlight = Applying(step_.query.extras.highlight, field, value.name);
  const queries::Summary* summary = Applying(step_.query.extras.summary, field, value.name);
  if (highlight == nullptr && summary == nullptr) return {};
  if (value.text.size() > queries::kExcerptBytesMax)
    return std::unexpected(
        queries::TooMany("bytes in a field for HIGHLIGHT or SUMMARIZE", queries::kExcerptBytesMax));
  queries::Result<std::string> text =
      queries::Excerpt(value.text, matcher_.FoundWords(doc, contents_.schema->IndexOf(field)),
                       highlight, summary, may_allocate_);
  if (!text) return std::unexpected(text.error());
  value.text = std::move(*text);
  return {};
}

queries::Result<void> HitMaker::LoadAll(Doc doc, const Source& source,
                                        std::vector<queries::LoadedValue>& values) const {
  const queries::Extras& extras = step_.query.extras;
  const bool as_array = step_.selection.query.dialect >= 3;
  const ptrdiff_t first = std::ssize(values);
  if (auto loaded = source.LoadAll(as_array, values); !loaded) return loaded;
  const auto find = [&](const std::string& name) {
    return std::ranges::find(values.begin() + first, values.end(), name,
                             &queries::LoadedValue::name);
  };
  if (extras.highlight || extras.summary) {
    std::set<std::string_view> paths;  // Several fields may index the same text.
    for (const queries::Field& field : contents_.schema->fields) {
      if (Applying(extras.highlight, field, field.path) == nullptr &&
          Applying(extras.summary, field, field.path) == nullptr)
        continue;
      const auto value = find(field.path);
      if (value == values.end() || !paths.insert(field.path).second) continue;
      if (auto rewritten = Rewrite(doc, field, *value); !rewritten) return rewritten;
    }
  }

  const queries::Field* const sorted = sort_origin_.field;
  if (!extras.shows_sort_field || sorted == nullptr) return {};
  if (const auto value = find(sorted->name); value != values.end()) {
    std::rotate(values.begin() + first, value, value + 1);
    return {};
  }
  auto loaded = source.Load(sorted->path, sorted->json_path, as_array,
                            kSpareBytes + kGrowthMax * source.memory_bytes());
  if (!loaded) return std::unexpected(loaded.error());
  if (*loaded) values.insert(values.begin() + first, std::move(**loaded))->name = sorted->name;
  return {};
}

queries::Result<void> HitMaker::LoadValues(Doc doc, queries::Hit& hit) const {
  const queries::Selection& selection = step_.selection;
  if (!selection.loads_all && selection.loads.empty()) return {};
  const Source source = SourceOf(doc);
  const bool as_array = selection.query.dialect >= 3;
  const auto distance_value = [&](const std::string& name) {
    const std::optional<float> distance = Distance(name, doc, hit);
    return distance ? std::optional(DistanceValue(name, *distance)) : std::nullopt;
  };
  if (selection.loads_all) {
    for (const std::string& name : distance_names_) {
      if (auto value = distance_value(name)) hit.values.push_back(std::move(*value));
    }
    if (auto loaded = LoadAll(doc, source, hit.values); !loaded) return loaded;
  }

  // A query may name the same large value many times.
  const size_t bytes_max = kSpareBytes + kGrowthMax * source.memory_bytes();
  size_t bytes = 0;
  for (size_t i = 0; i < origins_.size(); ++i) {
    const Origin& origin = origins_[i];
    const queries::Load& load = selection.loads[i];
    queries::Result<std::optional<queries::LoadedValue>> loaded;
    if (origin.is_distance) {
      loaded = distance_value(load.source);
    } else if (origin.field != nullptr) {
      loaded = source.Load(origin.field->path, origin.field->json_path, as_array, bytes_max);
    } else if (origin.path) {
      loaded = source.Load({}, *origin.path, as_array, bytes_max);
    } else if (load.source == "__key") {
      loaded = std::optional(queries::LoadedValue{load.name, hit.key});
    } else if (!contents_.schema->on_json) {
      loaded = source.Load(load.source, {}, as_array, bytes_max);
    }
    if (!loaded) return std::unexpected(loaded.error());
    std::optional<queries::LoadedValue>& value = *loaded;
    if (!value) continue;
    value->name = load.name;
    const size_t read_bytes = value->text.size();  // A summary is short, but costs the whole text.
    if (origin.field != nullptr) {
      if (auto rewritten = Rewrite(doc, *origin.field, *value); !rewritten) return rewritten;
    }
    bytes += std::max(read_bytes, value->text.size());
    if (bytes > bytes_max)
      return std::unexpected<std::string>("ERR The values to return exceed 16 times their key");
    if (!may_allocate_(sizeof *value + load.name.size())) return queries::NoMemory();
    value->is_number |=
        origin.field != nullptr && origin.field->type == queries::FieldType::kNumeric;
    hit.values.push_back(std::move(*value));
  }
  return {};
}

}  // namespace server::indexes
