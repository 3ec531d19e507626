// The definitions of search indexes in Redis's RDB files. They are global module data before the
// keys, and hold no postings or graphs.
//
// U is an unsigned or signed item, D a double, S a string, and Z a string with a zero byte after
// it. [X] is a count and that many X. X? is 0, or 1 and an X.
//
//   block   U kBeforeKeys | [index]
//   index   Z name | U flags | [field] | Z "HASH" or "JSON" | [Z prefix] | Z? each of kRuleOptions
//           | D score | U language | from 24: U INDEXALL | with kHasStopWords: [S]
//           | with kHasSynonyms: [Z word, [Z group]] | U ms of TEMPORARY | [Z alias]
//   field   Z name | from 18: Z? source | U type | U options | U position among the sortable, or -1
//           | one of the next four, by its type
//   text    U position among the text fields | D weight
//   tag     U kCaseSensitive or 0 | S separator, or a zero byte
//   shape   from 23: U coordinate system
//   vector  U bytes of one | U algorithm | after kTiered: U algorithm, U threshold | U component
//           | U dimensions | U metric | from 21: U the path can give several
//           | to 24: U initial capacity | one of the next three
//   flat    to 24: U block size
//   hnsw    U M | U EF_CONSTRUCTION | U EF_RUNTIME | from 25: D epsilon | from 27: U
//           | from 28: two U for the compression
//   vamana  U compression | U degree | U construction window | U REDUCE | U search window or 0
//           | D epsilon
//
// Version 17 is from the search module 2.0, 18 from 2.2, 20 from 2.4, 21 from 2.6, and 23 from 2.8
// and 2.10. Redis 8.0 writes 24, 8.2 writes 25, 8.6 writes 26, and 8.10 writes 27.
#pragma once

#include <cstdint>
#include <string_view>

namespace server::index_format {

inline constexpr std::string_view kModuleType = "ft_index0";
// The spell checker's: U when | after the keys: [dictionary]
inline constexpr std::string_view kDictionariesType = "scdtype00";
inline constexpr uint64_t kBeforeKeys = 1;

inline constexpr uint16_t kOldestVersion = 17;
inline constexpr uint16_t kWrittenVersion = 23;
inline constexpr uint16_t kNewestVersion = 29;

enum IndexFlag : uint64_t {
  kStoresOffsets = 0x1,
  kStoresFields = 0x2,
  kHasStopWords = 0x8,
  kStoresFrequencies = 0x10,
  kStoresHighlights = 0x40,
  kManyTextFields = 0x80,
  kHasSynonyms = 0x100,
  kTemporary = 0x200,
  // These repeat what some field says.
  kHasRenamedField = 0x4000,
  kHasVector = 0x8000,
  kHasSuffixTrie = 0x10000,
  kSkipsEmptyValues = 0x80000,
};

enum class Type : uint64_t {
  kText = 1,
  kNumeric = 2,
  kGeo = 4,
  kTag = 8,
  kVector = 16,
  kShape = 32
};

enum FieldOption : uint64_t {
  kSortable = 0x1,
  kNoStem = 0x2,
  kNoIndex = 0x4,
  kPhonetic = 0x8,
  kOtherLayout = 0x10,
  kUnnormalized = 0x20,
  kSuffixTrie = 0x40,
  kIndexEmpty = 0x100,
  kIndexMissing = 0x200,
};
inline constexpr uint64_t kCaseSensitive = 0x1;

enum Algorithm : uint64_t { kFlat, kHnsw, kTiered, kVamana };

inline constexpr std::string_view kRuleOptions[] = {"FILTER", "LANGUAGE_FIELD", "SCORE_FIELD",
                                                    "PAYLOAD_FIELD"};

// A file has positions in these lists.
inline constexpr std::string_view kComponents[] = {"FLOAT32", "FLOAT64", "BFLOAT16",
                                                   "FLOAT16", "INT8",    "UINT8"};
inline constexpr uint64_t kComponentBytes[] = {4, 8, 2, 2, 1, 1};
inline constexpr std::string_view kMetrics[] = {"L2", "IP", "COSINE"};
inline constexpr std::string_view kLanguages[] = {
    "english",    "arabic",  "basque",     "catalan", "chinese",   "danish",     "dutch",
    "finnish",    "french",  "german",     "greek",   "hindi",     "hungarian",  "italian",
    "indonesian", "irish",   "lithuanian", "nepali",  "norwegian", "portuguese", "romanian",
    "russian",    "spanish", "swedish",    "tamil",   "turkish",   "armenian",   "serbian",
    "yiddish",    "tagalog", "malay"};

}  // namespace server::index_format
