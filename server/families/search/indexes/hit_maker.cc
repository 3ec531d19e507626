#include "server/families/search/indexes/hit_maker.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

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
  const auto index = static_cast<uint32_t>(sort_origin_.field - contents.schema->fields.data());
  if (contents.numbers.contains(index)) sort_column_ = &contents.numbers.at(index);
}

HitMaker::Origin HitMaker::OriginOf(const std::string& name) const {
  if (std::ranges::count(distance_names_, name) != 0) return {.is_distance = true};
  if (const queries::Field* field = contents_.schema->Find(name)) return {.field = field};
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
    if (auto loaded = source.LoadAll(as_array, hit.values); !loaded) return loaded;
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
    } else if (!contents_.schema->on_json) {
      loaded = source.Load(load.source, {}, as_array, bytes_max);
    }
    if (!loaded) return tl::unexpected(loaded.error());
    std::optional<queries::LoadedValue>& value = *loaded;
    if (!value) continue;
    bytes += value->text.size();
    if (bytes > bytes_max)
      return tl::unexpected<std::string>("ERR The values to return exceed 16 times their key");
    if (!may_allocate_(sizeof *value + load.name.size())) return queries::NoMemory();
    value->name = load.name;
    value->is_number |=
        origin.field != nullptr && origin.field->type == queries::FieldType::kNumeric;
    hit.values.push_back(std::move(*value));
  }
  return {};
}

}  // namespace server::indexes
