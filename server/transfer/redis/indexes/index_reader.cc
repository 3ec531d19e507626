#include "server/transfer/redis/indexes/index_reader.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "server/families/search/queries/schema.h"
#include "server/transfer/redis/indexes/index_format.h"
#include "storage/rdb/module_data.h"
#include "storage/rdb/module_format.h"

namespace server {
namespace index_format {
namespace {

using Strings = std::vector<std::string>;

// Unlike ModuleReader, it leaves the file readable after an unexpected item. All later reads then
// return empty or 0.
class Items {
 public:
  explicit Items(storage::rdb::Reader& in) : in_(in), tag_(in.TakeLength()) {}

  bool ok() const { return ok_ && in_.ok(); }
  void Fail() { ok_ = false; }

  uint64_t Unsigned() {
    if (tag_ == storage::rdb::kSignedTag) tag_ = storage::rdb::kUnsignedTag;
    return Expect(storage::rdb::kUnsignedTag) ? Advance(in_.TakeLength()) : 0;
  }
  double Double() { return Expect(storage::rdb::kDoubleTag) ? Advance(in_.Take<double>()) : 0; }

  std::string Bytes() {
    if (!Expect(storage::rdb::kStringTag)) return {};
    std::string bytes;
    for (uint64_t left = in_.BeginString(); left > 0 && in_.ok();) {
      const std::string_view piece = in_.StringBytes();
      left -= piece.size();
      if (Spend(piece.size())) bytes += piece;
    }
    return Advance(std::move(bytes));
  }

  std::string Text() {
    std::string text = Bytes();
    text.ends_with('\0') ? text.pop_back() : Fail();
    return text;
  }
  std::optional<std::string> OptionalText() {
    return Unsigned() != 0 ? std::optional(Text()) : std::nullopt;
  }

  void ForEach(const auto& read) {
    for (uint64_t left = Unsigned(); left > 0 && ok(); --left) read();
  }

  // Call it for bytes that are kept. Returns ok().
  bool Spend(size_t bytes) {
    constexpr size_t kBytesMax = 64 << 20;
    constexpr size_t kCopies = 3;
    spent_bytes_ += bytes;
    if (spent_bytes_ > kBytesMax) Fail();
    return ok() && in_.Reserve(kCopies * bytes);
  }

  // Skips the rest. Returns true if all items were as expected, and none was left.
  bool Finish() {
    if (tag_ == storage::rdb::kEndTag) return ok();
    storage::rdb::SkipModuleItem(tag_, in_);
    storage::rdb::SkipModuleData(in_);
    return false;
  }

 private:
  bool Expect(uint64_t tag) {
    if (tag_ != tag) Fail();
    return Spend(sizeof(std::string));
  }

  template <typename T>
  T Advance(T value) {
    tag_ = in_.TakeLength();
    return value;
  }

  storage::rdb::Reader& in_;
  uint64_t tag_;  // Of the next item.
  bool ok_ = true;
  size_t spent_bytes_ = 0;
};

void Add(Strings& words, std::initializer_list<std::string_view> more) {
  for (const std::string_view word : more) words.emplace_back(word);
}

void AddCounted(Strings& words, std::string_view option, const Strings& list) {
  Add(words, {option, std::to_string(list.size())});
  words.insert(words.end(), list.begin(), list.end());
}

void AddUnlessOne(Strings& words, std::string_view option, double value) {
  char digits[32];
  const std::string_view text(digits, std::to_chars(digits, std::end(digits), value).ptr);
  if (value != 1) Add(words, {option, text});
}

// FT.CREATE refuses the name of an unknown number.
std::string NameAt(std::span<const std::string_view> names, uint64_t position) {
  return position < names.size() ? std::string(names[position])
                                 : "number " + std::to_string(position);
}

// Reads one index. The commands name only what differs from the defaults.
class IndexReader {
 public:
  IndexReader(Items& in, uint16_t version, DefiningCommands& out)
      : in_(in), version_(version), out_(out) {}

  void Read() {
    const std::string name = in_.Text();
    const uint64_t flags = in_.Unsigned();
    in_.ForEach([&] { ReadField(); });
    const std::string key_type = in_.Text();
    create_ = {"FT.CREATE", name, "ON", key_type};
    ReadRule();
    if ((flags & kHasStopWords) != 0) ReadStopWords();
    if ((flags & kHasSynonyms) != 0) in_.ForEach([&] { ReadSynonym(); });
    AddFlags(flags, in_.Unsigned());
    AddFields(key_type == "JSON" ? '\0' : ',');
    out_.push_back(std::move(create_));
    for (const auto& [group, words] : synonyms_) {
      if (!in_.Spend(name.size())) return;
      out_.push_back({"FT.SYNUPDATE", name, group});
      out_.back().insert(out_.back().end(), words.begin(), words.end());
    }
    in_.ForEach([&] {
      if (in_.Spend(name.size())) out_.push_back({"FT.ALIASADD", in_.Text(), name});
    });
  }

 private:
  struct Field {
    Strings words;
    uint64_t options = 0;
    std::string separator;  // Its default depends on the type of the keys, which comes later.
  };

  void ReadField() {
    Field& field = fields_.emplace_back();
    const std::string name = in_.Text();
    const std::string source = version_ >= 18 ? in_.OptionalText().value_or(name) : name;
    field.words = source == name ? Strings{name} : Strings{source, "AS", name};
    const Type type{in_.Unsigned()};
    field.options = in_.Unsigned();
    if ((field.options & kOtherLayout) != 0) in_.Fail();
    in_.Unsigned();
    ReadType(type, field);
  }

  void ReadType(Type type, Field& field) {
    switch (type) {
      case Type::kNumeric:
        return Add(field.words, {"NUMERIC"});
      case Type::kGeo:
        return Add(field.words, {"GEO"});
      case Type::kText:
        in_.Unsigned();
        Add(field.words, {"TEXT"});
        return AddUnlessOne(field.words, "WEIGHT", in_.Double());
      case Type::kTag:
        Add(field.words, {"TAG"});
        if ((in_.Unsigned() & kCaseSensitive) != 0) Add(field.words, {"CASESENSITIVE"});
        field.separator = in_.Bytes();
        return;
      case Type::kVector:
        return ReadVector(field.words);
      case Type::kShape:
        if (version_ >= 23) in_.Unsigned();
        return Add(field.words, {"GEOSHAPE"});
    }
    in_.Fail();
  }

  void ReadVector(Strings& words) {
    in_.Unsigned();
    uint64_t algorithm = in_.Unsigned();
    if (algorithm == kTiered) {
      algorithm = in_.Unsigned();
      in_.Unsigned();
    }
    Strings options = {"TYPE", NameAt(kComponents, in_.Unsigned())};
    Add(options, {"DIM", std::to_string(in_.Unsigned())});
    Add(options, {"DISTANCE_METRIC", NameAt(kMetrics, in_.Unsigned())});
    if (version_ >= 21) in_.Unsigned();
    if (version_ <= 24) in_.Unsigned();
    Add(words, {"VECTOR"});
    if (algorithm == kFlat) {
      if (version_ <= 24) in_.Unsigned();
      AddCounted(words, "FLAT", options);
    } else if (algorithm == kHnsw) {
      ReadGraph(options);
      AddCounted(words, "HNSW", options);
    } else if (algorithm == kVamana) {
      ReadVamana(options);
      AddCounted(words, "SVS-VAMANA", options);
    } else {
      in_.Fail();
    }
  }

  void ReadGraph(Strings& options) {
    const auto read = [&](std::string_view option, uint64_t usual) {
      const uint64_t value = in_.Unsigned();
      if (value != usual) Add(options, {option, std::to_string(value)});
    };
    const queries::VectorOptions defaults;
    read("M", defaults.degree);
    read("EF_CONSTRUCTION", defaults.build_breadth);
    read("EF_RUNTIME", defaults.query_breadth);
    if (version_ >= 25) in_.Double();
    if (version_ >= 27) in_.Unsigned();
    for (int i = 0; i < 2 && version_ >= 28; ++i) in_.Unsigned();
  }

  void ReadVamana(Strings& options) {
    for (const std::string_view option :
         {"", "GRAPH_MAX_DEGREE", "CONSTRUCTION_WINDOW_SIZE", "", "SEARCH_WINDOW_SIZE"}) {
      const uint64_t value = in_.Unsigned();
      if (!option.empty() && value != 0) Add(options, {option, std::to_string(value)});
    }
    in_.Double();
  }

  void ReadRule() {
    Strings prefixes;
    in_.ForEach([&] { prefixes.push_back(in_.Text()); });
    if (prefixes != Strings{""}) AddCounted(create_, "PREFIX", prefixes);
    std::array<std::optional<std::string>, std::size(kRuleOptions)> values;
    for (std::optional<std::string>& value : values) value = in_.OptionalText();
    // Old versions gave these three names to every index.
    if (values[1] == "__language" && values[2] == "__score" && values[3] == "__payload")
      std::fill(values.begin() + 1, values.end(), std::nullopt);
    for (size_t i = 0; i < values.size(); ++i) {
      if (values[i]) Add(create_, {kRuleOptions[i], *values[i]});
    }
    AddUnlessOne(create_, "SCORE", in_.Double());
    if (const uint64_t language = in_.Unsigned(); language != 0)
      Add(create_, {"LANGUAGE", NameAt(kLanguages, language)});
    if (version_ >= 24 && in_.Unsigned() != 0) Add(create_, {"INDEXALL", "ENABLE"});
  }

  void ReadStopWords() {
    Strings words;
    in_.ForEach([&] { words.push_back(in_.Bytes()); });
    AddCounted(create_, "STOPWORDS", words);
  }

  void ReadSynonym() {
    const std::string word = in_.Text();
    in_.ForEach([&] {
      if (in_.Spend(word.size())) synonyms_[in_.Text()].push_back(word);
    });
  }

  // SKIPINITIALSCAN is left out: the index precedes all keys of the file.
  void AddFlags(uint64_t flags, uint64_t timeout) {
    constexpr std::pair<IndexFlag, std::string_view> kCleared[] = {{kStoresOffsets, "NOOFFSETS"},
                                                                   {kStoresHighlights, "NOHL"},
                                                                   {kStoresFields, "NOFIELDS"},
                                                                   {kStoresFrequencies, "NOFREQS"}};
    for (const auto& [flag, option] : kCleared) {
      if ((flags & flag) == 0) Add(create_, {option});
    }
    if ((flags & kManyTextFields) != 0) Add(create_, {"MAXTEXTFIELDS"});
    // The oldest files may count seconds. Too short a time would delete keys early.
    if ((flags & kTemporary) != 0)
      Add(create_, {"TEMPORARY", std::to_string(version_ == 17 ? timeout : timeout / 1000)});
  }

  void AddFields(char usual_separator) {
    // In an order that Redis accepts too.
    constexpr std::pair<FieldOption, std::string_view> kOptions[] = {
        {kNoStem, "NOSTEM"},         {kSuffixTrie, "WITHSUFFIXTRIE"},
        {kIndexEmpty, "INDEXEMPTY"}, {kIndexMissing, "INDEXMISSING"},
        {kSortable, "SORTABLE"},     {kUnnormalized, "UNF"},
        {kNoIndex, "NOINDEX"}};
    Add(create_, {"SCHEMA"});
    for (Field& field : fields_) {
      std::ranges::move(field.words, std::back_inserter(create_));
      if (!field.separator.empty() && field.separator[0] != usual_separator)
        Add(create_, {"SEPARATOR", field.separator});
      if ((field.options & kPhonetic) != 0) Add(create_, {"PHONETIC", "dm:en"});
      for (const auto& [bit, option] : kOptions) {
        if ((field.options & bit) != 0) Add(create_, {option});
      }
    }
  }

  Items& in_;
  const uint16_t version_;
  DefiningCommands& out_;
  Strings create_;
  std::vector<Field> fields_;
  std::map<std::string, Strings> synonyms_;  // By group.
};

void ReadIndexes(Items in, uint16_t version, SourceIndexes& indexes) {
  DefiningCommands commands;
  in.Unsigned();
  in.ForEach([&] {
    if (version < kOldestVersion || version > kNewestVersion) return in.Fail();
    IndexReader(in, version, commands).Read();
  });
  // A misread layout may show only at the end, so no index counts before that.
  if (!in.Finish()) {
    return indexes.Refuse(std::string(kModuleType),
                          "Redis's search indexes (ft_index0, version " + std::to_string(version) +
                              ") are too large or have an unknown layout. Run FT.CREATE again for "
                              "each index that you had");
  }
  for (const Strings& command : commands) indexes.Define(command);
}

void ReadDictionaries(Items in, SourceIndexes& indexes) {
  if (in.Unsigned() != kBeforeKeys) in.Unsigned();
  if (in.Finish()) return;
  indexes.Refuse(std::string(kDictionariesType),
                 "the dictionaries of the spell checker (scdtype00) are not supported");
}

}  // namespace
}  // namespace index_format

bool ReadSearchData(uint64_t module_id, storage::rdb::Reader& in, SourceIndexes& indexes) {
  const std::string type = storage::rdb::ModuleName(module_id);
  if (type == index_format::kModuleType) {
    ReadIndexes(index_format::Items(in), storage::rdb::ModuleVersion(module_id), indexes);
  } else if (type == index_format::kDictionariesType) {
    ReadDictionaries(index_format::Items(in), indexes);
  } else if (type == "Vk-Search") {
    storage::rdb::SkipModuleData(in);
    indexes.Refuse(type,
                   "the indexes of valkey-search (Vk-Search) cannot be read. Run FT.CREATE again "
                   "for each index that you had");
  } else {
    return false;
  }
  return true;
}

}  // namespace server
