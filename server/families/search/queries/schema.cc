#include "server/families/search/queries/schema.h"

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstring>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/words.h"
#include "server/families/vectors/graph/index.h"

namespace server::queries {
namespace {

// In the order of their enumerations.
constexpr std::string_view kFieldTypeNames[] = {"TAG", "NUMERIC", "TEXT", "GEO", "VECTOR"};
constexpr std::string_view kComponentNames[] = {"FLOAT32",  "FLOAT64", "FLOAT16",
                                                "BFLOAT16", "INT8",    "UINT8"};
constexpr size_t kComponentBytes[] = {4, 8, 2, 2, 1, 1};
constexpr std::string_view kMetricNames[] = {"COSINE", "L2", "IP"};

constexpr std::string_view kDefaultStopWords[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with"};

constexpr std::string_view kRefusedIndexOptions[] = {"PAYLOAD_FIELD", "NOFREQS"};

std::optional<size_t> PositionOf(std::string_view name, Words names) {
  const auto found = std::find(names.begin(), names.end(), name);
  if (found == names.end()) return std::nullopt;
  return static_cast<size_t>(found - names.begin());
}

// After the first error there are no more arguments, so every loop ends.
class SchemaParser {
 public:
  explicit SchemaParser(Words args) : args_(args) {}

  Result<Schema> Parse() {
    schema_.stop_words.assign(std::begin(kDefaultStopWords), std::end(kDefaultStopWords));
    while (!args_.empty() && !Take("schema")) ReadIndexOption();
    for (std::optional<Field>* field : {&schema_.score_field, &schema_.language_field}) {
      if (*field && schema_.on_json) CompilePath(**field);
    }
    while (!args_.empty()) ReadField();
    if (schema_.fields.empty()) Fail("ERR Fields arguments are missing");
    if (!error_.empty()) return std::unexpected(error_);
    if (schema_.prefixes.empty()) schema_.prefixes.emplace_back();
    return std::move(schema_);
  }

 private:
  void Fail(std::string error) {
    if (error_.empty()) error_ = std::move(error);
    args_ = {};
  }

  template <typename T>
  T Check(Result<T> result) {
    if (!result) Fail(result.error());
    return result.value_or(T{});
  }

  bool Take(std::string_view lower) {
    if (args_.empty() || !base::EqualsIgnoreCase(args_[0], lower)) return false;
    args_ = args_.subspan(1);
    return true;
  }

  std::string_view Next(std::string_view option) {
    if (args_.empty()) {
      Fail("ERR Bad arguments for " + std::string(option) + ": an argument is missing");
      return {};
    }
    const std::string_view next = args_[0];
    args_ = args_.subspan(1);
    return next;
  }

  uint32_t Count(std::string_view option, uint64_t min, uint64_t max) {
    return static_cast<uint32_t>(Check(ParseCount(option, Next(option), min, max)));
  }

  double Amount(std::string_view option, double max) {
    return Check(ParseAmount(option, Next(option), 0, max));
  }

  template <typename Enum>
  Enum Choice(std::string_view option, Words names) {
    const std::string_view name = Next(option);
    const std::optional<size_t> position = PositionOf(base::ToUpper(name), names);
    if (!position) Fail(NotSupported(std::string(option) + " " + Quoted(name)));
    return static_cast<Enum>(position.value_or(0));
  }

  std::vector<std::string> List(std::string_view option, size_t max) {
    std::vector<std::string> list(Count(option, 0, max));
    for (std::string& item : list) item = Next(option);
    return list;
  }

  void ReadIndexOption() {
    constexpr std::string_view kKeyTypes[] = {"HASH", "JSON"};
    const std::string_view word = Next("FT.CREATE");
    const std::string option = base::ToUpper(word);
    if (option == "ON") {
      schema_.on_json = Choice<size_t>(option, kKeyTypes) == 1;
    } else if (option == "PREFIX") {
      schema_.prefixes = List(option, kPrefixesMax);
    } else if (option == "SCORE") {
      schema_.score = Amount(option, 1);
    } else if (option == "LANGUAGE") {
      schema_.language = base::ToLower(Next(option));
      if (!Stemmer::Knows(schema_.language)) {
        Fail(NotSupported("LANGUAGE " + Quoted(schema_.language)));
      }
    } else if (option == "STOPWORDS") {
      ReadStopWords();
    } else if (option == "TEMPORARY") {
      schema_.temporary_s = Count(option, 1, kTemporarySecondsMax);
    } else if (option == "SKIPINITIALSCAN") {
      schema_.initial_scan_skips.push_back(word_count_ - args_.size() - 1);
    } else if (option == "FILTER") {
      schema_.filter = Next(option);
    } else if (option == "SYNONYMS") {
      ReadSynonyms();
    } else if (option == "NOHL") {
      schema_.no_highlights = true;
    } else if (option == "NOOFFSETS") {
      schema_.no_offsets = schema_.no_highlights = true;
    } else if (option == "NOFIELDS") {
      schema_.no_fields = true;
    } else if (option == "INDEXALL") {
      constexpr std::string_view kSwitches[] = {"DISABLE", "ENABLE"};
      schema_.indexes_all = Choice<size_t>(option, kSwitches) == 1;
    } else if (option == "SCORE_FIELD") {
      schema_.score_field =
          Field{.path = std::string(Next(option)), .name = option, .type = FieldType::kNumeric};
    } else if (option == "LANGUAGE_FIELD") {
      schema_.language_field =
          Field{.path = std::string(Next(option)), .name = option, .type = FieldType::kText};
    } else if (option == "MAXTEXTFIELDS") {
      schema_.max_text_fields = true;
    } else if (PositionOf(option, kRefusedIndexOptions)) {
      Fail(NotSupported(option));
    } else {
      Fail("ERR Unknown argument " + Quoted(word));
    }
  }

  // See search/synonyms.h.
  void ReadSynonyms() {
    const std::string group(Next("SYNONYMS"));
    const std::vector<std::string> words = List("SYNONYMS", kSynonymsMax);
    if (words.empty()) Fail(std::string(kBadSynonym));
    for (const std::string& word : words) {
      if (word.empty() || std::max(word.size(), group.size()) > kSynonymBytesMax)
        return Fail(std::string(kBadSynonym));
      schema_.synonyms[group].insert(word);
      schema_.synonym_groups[word].insert(group);
    }
  }

  void ReadStopWords() {
    std::vector<std::string> words = List("STOPWORDS", kStopWordsMax);
    for (std::string& word : words) word = FoldCase(word);
    std::sort(words.begin(), words.end());
    words.erase(std::unique(words.begin(), words.end()), words.end());
    schema_.stop_words = std::move(words);
    schema_.has_own_stop_words = true;
  }

  void ReadField() {
    if (schema_.fields.size() == kFieldsMax) return Fail(TooMany("fields", kFieldsMax));
    Field field;
    field.path = Next("SCHEMA");
    field.name = Take("as") ? Next("AS") : field.path;
    if (field.name.empty()) return Fail("ERR The name of a field is empty");
    if (schema_.Find(field.name) != nullptr) {
      return Fail("ERR Duplicate field in schema - " + Quoted(field.name));
    }
    if (args_.empty()) return Fail("ERR Field " + Quoted(field.name) + " does not have a type");
    field.type = Choice<FieldType>("The field type", kFieldTypeNames);
    if (schema_.on_json) CompilePath(field);
    if (field.type == FieldType::kVector) field.vector = ReadVectorOptions();
    while (TakeFieldOption(field)) continue;
    schema_.fields.push_back(std::move(field));
  }

  void CompilePath(Field& field) {
    field.separator = 0;
    field.json_path = json::ParsePath(field.path);
    if (!field.json_path.error.empty()) {
      return Fail(field.json_path.error + " (in the field " + Quoted(field.name) + ")");
    }
    compile_steps_ += field.json_path.compile_steps;
    if (compile_steps_ > kPathPatternsMax * json::kStepsPerCompilation) {
      Fail(TooMany("regular expressions in paths", kPathPatternsMax));
    }
  }

  // A word that is no option of this type of field begins the next field.
  bool TakeFieldOption(Field& field) {
    const auto flag = [&](std::string_view name, bool& value) {
      const bool taken = Take(name);
      value |= taken;
      return taken;
    };
    const bool is_tag = field.type == FieldType::kTag;
    const bool is_text = field.type == FieldType::kText;
    if (is_text && Take("weight")) {
      field.weight = Amount("WEIGHT", kWeightMax);
      return true;
    }
    if (is_tag && Take("separator")) {
      const std::string_view separator = Next("SEPARATOR");
      field.separator = separator.size() == 1 ? separator[0] : '\0';
      if (field.separator == 0) Fail("ERR Tag separator must be a single character");
      return true;
    }
    if (is_text && Take("phonetic")) Fail(NotSupported("PHONETIC"));
    if (is_text && flag("nostem", field.no_stem)) return true;
    if (is_tag && flag("casesensitive", field.case_sensitive)) return true;
    if ((is_tag || is_text) &&
        (flag("indexempty", field.index_empty) || flag("withsuffixtrie", field.suffix_trie))) {
      return true;
    }
    if (field.type != FieldType::kVector &&
        (flag("sortable", field.sortable) || flag("unf", field.unnormalized))) {
      return true;
    }
    return flag("noindex", field.no_index) || flag("indexmissing", field.index_missing);
  }

  VectorOptions ReadVectorOptions() {
    constexpr std::string_view kAlgorithms[] = {"FLAT", "HNSW", "SVS-VAMANA"};
    constexpr std::string_view kMandatory[] = {"TYPE", "DIM", "DISTANCE_METRIC"};
    constexpr size_t kWordsMax = 64;
    VectorOptions options;
    const std::string_view algorithm =
        kAlgorithms[Choice<size_t>("The vector algorithm", kAlgorithms)];
    options.has_graph = algorithm != "FLAT";
    options.is_vamana = algorithm == "SVS-VAMANA";
    const uint32_t count = Count("VECTOR", 0, kWordsMax);
    if (count % 2 != 0) Fail("ERR Bad number of arguments for a vector field: it must be even");
    std::vector<std::string> given;
    for (uint32_t i = 0; i < count; i += 2) {
      given.push_back(base::ToUpper(Next("VECTOR")));
      ReadVectorOption(given.back(), options);
    }
    for (const std::string_view name : kMandatory) {
      if (std::find(given.begin(), given.end(), name) != given.end()) continue;
      Fail("ERR Missing mandatory parameter: a vector field needs " + std::string(name));
    }
    return options;
  }

  void ReadVectorOption(const std::string& option, VectorOptions& options) {
    if (option == "TYPE") {
      options.component = Choice<Component>(option, kComponentNames);
    } else if (option == "DIM") {
      options.dimensions = Count(option, 1, kFieldDimensionsMax);
    } else if (option == "DISTANCE_METRIC") {
      options.metric = Choice<vectors::Metric>(option, kMetricNames);
    } else if (option == "INITIAL_CAP" || option == "BLOCK_SIZE") {
      Count(option, 0, UINT32_MAX);
    } else if (options.is_vamana) {
      ReadVamanaOption(option, options);
    } else if (options.has_graph && option == "M") {
      options.degree = std::max(Count(option, 1, vectors::kDegreeMax), vectors::kDegreeMin);
    } else if (options.has_graph && option == "EF_CONSTRUCTION") {
      options.build_breadth = Count(option, 1, kBuildBreadthMax);
    } else if (options.has_graph && option == "EF_RUNTIME") {
      options.query_breadth = Count(option, 1, kQueryBreadthMax);
    } else if (options.has_graph && option == "EPSILON") {
      Amount(option, HUGE_VAL);
    } else {
      Fail(NotSupported((options.has_graph ? "The HNSW option " : "The FLAT option ") +
                        Quoted(option)));
    }
  }

  // The options of the compression are checked, but the graph holds whole vectors.
  void ReadVamanaOption(const std::string& option, VectorOptions& options) {
    constexpr std::string_view kCompressions[] = {"LVQ4",   "LVQ8",       "LVQ4X4",
                                                  "LVQ4X8", "LEANVEC4X8", "LEANVEC8X8"};
    if (option == "GRAPH_MAX_DEGREE") {  // The lowest layer has twice the degree.
      options.degree = std::max((Count(option, 1, uint64_t{2} * vectors::kDegreeMax) + 1) / 2,
                                vectors::kDegreeMin);
    } else if (option == "CONSTRUCTION_WINDOW_SIZE") {
      options.build_breadth = Count(option, 1, kBuildBreadthMax);
    } else if (option == "SEARCH_WINDOW_SIZE") {
      options.query_breadth = Count(option, 1, kQueryBreadthMax);
    } else if (option == "EPSILON") {
      Amount(option, HUGE_VAL);
    } else if (option == "COMPRESSION") {
      Choice<size_t>(option, kCompressions);
    } else if (option == "TRAINING_THRESHOLD" || option == "REDUCE") {
      Count(option, 1, UINT32_MAX);
    } else {
      Fail(NotSupported("The SVS-VAMANA option " + Quoted(option)));
    }
  }

  Words args_;
  const size_t word_count_ = args_.size();
  Schema schema_;
  size_t compile_steps_ = 0;
  std::string error_;
};

template <typename T>
T ComponentAt(const char* bytes) {
  static_assert(std::endian::native == std::endian::little);
  T value;
  std::memcpy(&value, bytes, sizeof(value));
  return value;
}

// IEEE 754 binary16: sign 1 | exponent 5 | fraction 10
float FromFloat16(uint16_t bits) {
  const int exponent = (bits >> 10) & 31;
  const int fraction = bits & 1023;
  if (exponent == 31) return HUGE_VALF;
  const float magnitude = exponent == 0
                              ? std::ldexp(static_cast<float>(fraction), -24)
                              : std::ldexp(static_cast<float>(fraction + 1024), exponent - 25);
  return bits >> 15 != 0 ? -magnitude : magnitude;
}

// A value that is no finite float becomes one that is not finite.
float DecodeComponent(Component component, const char* bytes) {
  if (component == Component::kFloat32) return ComponentAt<float>(bytes);
  if (component == Component::kInt8) return ComponentAt<int8_t>(bytes);
  if (component == Component::kUint8) return ComponentAt<uint8_t>(bytes);
  if (component == Component::kFloat16) return FromFloat16(ComponentAt<uint16_t>(bytes));
  if (component == Component::kBFloat16) {
    return std::bit_cast<float>(uint32_t{ComponentAt<uint16_t>(bytes)} << 16);
  }
  const double value = ComponentAt<double>(bytes);
  return std::abs(value) <= FLT_MAX ? static_cast<float>(value) : HUGE_VALF;
}

}  // namespace

bool Schema::Covers(std::string_view key) const {
  return std::any_of(prefixes.begin(), prefixes.end(),
                     [&](const std::string& prefix) { return key.starts_with(prefix); });
}

bool Schema::IsStopWord(std::string_view word) const {
  return std::binary_search(stop_words.begin(), stop_words.end(), word);
}

const Field* Schema::Find(std::string_view name) const {
  for (const Field& field : fields) {
    if (field.name == name) return &field;
  }
  return nullptr;
}

std::string_view NameOf(FieldType type) { return kFieldTypeNames[static_cast<size_t>(type)]; }

std::string_view NameOf(Component component) {
  return kComponentNames[static_cast<size_t>(component)];
}

std::string_view NameOf(vectors::Metric metric) {
  return kMetricNames[static_cast<size_t>(metric)];
}

Result<Schema> ParseSchema(Words args) {
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size() + 1;
  if (bytes > kSchemaBytesMax) {
    return std::unexpected(TooMany("bytes in the definition", kSchemaBytesMax));
  }
  return SchemaParser(args).Parse();
}

Result<std::vector<float>> DecodeVector(const VectorOptions& options, std::string_view bytes) {
  const size_t width = kComponentBytes[static_cast<size_t>(options.component)];
  if (bytes.size() != width * options.dimensions) {
    return std::unexpected("ERR The vector blob size (" + std::to_string(bytes.size()) +
                           ") does not match index's expected size (" +
                           std::to_string(width * options.dimensions) + ")");
  }
  std::vector<float> vector(options.dimensions);
  bool finite = true;
  for (size_t i = 0; i < vector.size(); ++i) {
    vector[i] = DecodeComponent(options.component, bytes.data() + i * width);
    finite &= std::isfinite(vector[i]);
  }
  if (!finite) return std::unexpected(std::string("ERR A vector component is not a finite float"));
  return vector;
}

}  // namespace server::queries
