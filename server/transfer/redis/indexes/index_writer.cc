#include "server/transfer/redis/indexes/index_writer.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/families/search/queries/schema.h"
#include "server/transfer/redis/indexes/index_format.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/rdb_format.h"
#include "storage/rdb/module_data.h"
#include "storage/rdb/module_format.h"

namespace server {
namespace index_format {
namespace {

using queries::FieldType;

struct WrittenIndex {
  std::vector<std::string_view> words;  // Of FT.CREATE, after the name.
  std::vector<std::string> aliases;
  std::map<std::string, std::vector<std::string>> groups;  // Of synonyms, by word.
};

uint64_t BitIf(bool condition, uint64_t bit) { return condition ? bit : 0; }

// Writes one index.
class IndexWriter {
 public:
  explicit IndexWriter(storage::rdb::ModuleWriter& out) : out_(out) {}

  // Returns what the format cannot hold, or an empty string.
  std::string Write(const std::string& name, const WrittenIndex& index) {
    const queries::Result<queries::Schema> schema = queries::ParseSchema(index.words);
    if (!schema) return schema.error();
    ScanOptions(index.words);
    Text(name);
    out_.Unsigned(FlagsOf(*schema) | BitIf(!index.groups.empty(), kHasSynonyms));
    out_.Unsigned(schema->fields.size());
    for (const queries::Field& field : schema->fields) WriteField(field, schema->on_json);
    WriteRule(*schema);
    if (schema->has_own_stop_words) {
      out_.Unsigned(schema->stop_words.size());
      for (const std::string& word : schema->stop_words) out_.String(word);
    }
    if (!index.groups.empty()) out_.Unsigned(index.groups.size());
    for (const auto& [word, groups] : index.groups) {
      Text(word);
      Texts(groups);
    }
    out_.Signed(1000 * (schema->temporary_s != 0 ? schema->temporary_s : -1));
    Texts(index.aliases);
    return error_;
  }

 private:
  // Finds what a Schema does not keep as it was given. The words have passed the parser.
  void ScanOptions(queries::Words words) {
    for (size_t at = 0; error_.empty() && !base::EqualsIgnoreCase(words[at], "schema"); ++at) {
      const std::string option = base::ToUpper(words[at]);
      if (option == "PREFIX" || option == "STOPWORDS") {
        const std::optional<size_t> count = base::ParseNumber<size_t>(words[++at]);
        if (!count) error_ = "the count of " + option;
        at += count.value_or(0);
      } else if (option == "NOHL") {
        flags_ &= ~kStoresHighlights;
      } else if (option == "NOOFFSETS") {
        flags_ &= ~(kStoresOffsets | kStoresHighlights);
      } else if (option == "NOFIELDS") {
        flags_ &= ~kStoresFields;
      } else if (option == "MAXTEXTFIELDS") {
        flags_ |= kManyTextFields;
      } else if (option == "ON" || option == "SCORE" || option == "LANGUAGE" ||
                 option == "TEMPORARY" || option == "INDEXALL" ||
                 std::ranges::count(kRuleOptions, option) > 0) {
        values_[option] = words[++at];
      } else if (option != "SKIPINITIALSCAN") {
        error_ = "the option " + option;
      }
    }
  }

  uint64_t FlagsOf(const queries::Schema& schema) {
    const auto texts = std::ranges::count(schema.fields, FieldType::kText, &queries::Field::type);
    if (texts > 128) error_ = "more than 128 text fields";
    uint64_t flags = flags_ | BitIf(texts > 32, kManyTextFields) |
                     BitIf(schema.has_own_stop_words, kHasStopWords) |
                     BitIf(schema.temporary_s != 0, kTemporary);
    for (const queries::Field& field : schema.fields) {
      const bool has_terms = field.type == FieldType::kText || field.type == FieldType::kTag;
      flags |= BitIf(field.name != field.path, kHasRenamedField) |
               BitIf(field.type == FieldType::kVector, kHasVector) |
               BitIf(field.type == FieldType::kText && field.suffix_trie, kHasSuffixTrie) |
               BitIf(has_terms && !field.index_empty, kSkipsEmptyValues);
    }
    return flags;
  }

  void WriteRule(const queries::Schema& schema) {
    Text(schema.on_json ? "JSON" : "HASH");
    Texts(schema.prefixes);
    for (const std::string_view option : kRuleOptions) {
      const auto value = values_.find(std::string(option));
      out_.Unsigned(value != values_.end() ? 1 : 0);
      if (value != values_.end()) Text(value->second);
    }
    out_.Double(schema.score);
    out_.Unsigned(PositionIn(kLanguages, schema.language));
  }

  void WriteField(const queries::Field& field, bool on_json) {
    switch (field.type) {
      case FieldType::kNumeric:
        return BeginField(field, Type::kNumeric);
      case FieldType::kGeo:
        return BeginField(field, Type::kGeo);
      case FieldType::kText:
        BeginField(field, Type::kText);
        out_.Unsigned(text_fields_++);
        return out_.Double(field.weight);
      case FieldType::kTag:
        BeginField(field, Type::kTag);
        out_.Unsigned(BitIf(field.case_sensitive, kCaseSensitive));
        return out_.String({&field.separator, 1});
      case FieldType::kVector:
        BeginField(field, Type::kVector);
        return WriteVector(field.vector, on_json && !field.json_path.IsStatic());
    }
  }

  void BeginField(const queries::Field& field, Type type) {
    Text(field.name);
    out_.Unsigned(field.path != field.name ? 1 : 0);
    if (field.path != field.name) Text(field.path);
    out_.Unsigned(static_cast<uint64_t>(type));
    out_.Unsigned(BitIf(field.sortable, kSortable) | BitIf(field.no_stem, kNoStem) |
                  BitIf(field.no_index, kNoIndex) | BitIf(field.unnormalized, kUnnormalized) |
                  BitIf(field.suffix_trie, kSuffixTrie) | BitIf(field.index_empty, kIndexEmpty) |
                  BitIf(field.index_missing, kIndexMissing));
    out_.Signed(field.sortable ? sortable_fields_++ : -1);
  }

  void WriteVector(const queries::VectorOptions& vector, bool has_several) {
    constexpr uint64_t kBlockVectors = 1024;
    const uint64_t component = PositionIn(kComponents, queries::NameOf(vector.component));
    out_.Unsigned(kComponentBytes[component] * vector.dimensions);
    vector.has_graph ? Numbers({kTiered, kHnsw, 0}) : Numbers({kFlat});
    Numbers({component, vector.dimensions, PositionIn(kMetrics, queries::NameOf(vector.metric)),
             BitIf(has_several, 1), kBlockVectors});
    vector.has_graph ? Numbers({vector.degree, vector.build_breadth, vector.query_breadth})
                     : Numbers({kBlockVectors});
  }

  uint64_t PositionIn(queries::Words names, std::string_view name) {
    const auto found = std::ranges::find(names, name);
    if (found != names.end()) return static_cast<uint64_t>(found - names.begin());
    error_ = "the value " + QuotedExcerpt(name);
    return 0;
  }

  void Numbers(std::initializer_list<uint64_t> numbers) {
    for (const uint64_t number : numbers) out_.Unsigned(number);
  }
  void Text(const std::string& text) {
    if (text.find('\0') != std::string::npos) error_ = "the zero byte in " + QuotedExcerpt(text);
    out_.String({text.c_str(), text.size() + 1});
  }
  void Texts(const std::vector<std::string>& texts) {
    out_.Unsigned(texts.size());
    for (const std::string& text : texts) Text(text);
  }

  storage::rdb::ModuleWriter& out_;
  uint64_t flags_ = kStoresOffsets | kStoresFields | kStoresFrequencies | kStoresHighlights;
  std::map<std::string, std::string> values_;  // By option.
  uint64_t text_fields_ = 0;
  int64_t sortable_fields_ = 0;
  std::string error_;
};

// Returns false if the command is of an unknown kind.
bool Collect(std::span<const std::string> command, std::map<std::string, WrittenIndex>& indexes) {
  if (command.size() < 3) return false;
  if (command[0] == "FT.CREATE") {
    indexes[command[1]].words.assign(command.begin() + 2, command.end());
  } else if (command[0] == "FT.ALIASADD") {
    indexes[command[2]].aliases.push_back(command[1]);
  } else if (command[0] == "FT.SYNUPDATE") {
    for (const std::string& word : command.subspan(3))
      indexes[command[1]].groups[word].push_back(command[2]);
  } else {
    return false;
  }
  return true;
}

}  // namespace
}  // namespace index_format

std::expected<std::string, std::string> EncodeRedisIndexes(const DefiningCommands& commands) {
  namespace rdb = storage::rdb;
  std::map<std::string, index_format::WrittenIndex> indexes;
  for (const std::vector<std::string>& command : commands) {
    if (!Collect(command, indexes))
      return std::unexpected<std::string>("a definition is of an unknown kind");
  }
  std::string record;
  if (indexes.empty()) return record;
  rdb::AppendFixed(record, RdbOpcode::kModuleAux);
  rdb::AppendLength(record,
                    rdb::ModuleId(index_format::kModuleType, index_format::kWrittenVersion));
  rdb::ModuleWriter out(record, rdb::Compression::kNone);
  out.Unsigned(index_format::kBeforeKeys);
  out.Unsigned(indexes.size());
  std::string errors;
  for (const auto& [name, index] : indexes) {
    const std::string error = index_format::IndexWriter(out).Write(name, index);
    if (!error.empty())
      errors += (errors.empty() ? "" : ", ") + error + " of the index " + QuotedExcerpt(name);
  }
  if (!errors.empty()) return std::unexpected("Redis's format cannot hold " + errors);
  rdb::AppendLength(record, rdb::kEndTag);
  return record;
}

}  // namespace server
