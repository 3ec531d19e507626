// What a definition or a query may hold. Beyond these limits it is refused.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace server::queries {

inline constexpr size_t kSchemaBytesMax = 256 << 10;
inline constexpr size_t kFieldsMax = 1024;
inline constexpr size_t kPrefixesMax = 1024;
inline constexpr size_t kStopWordsMax = 4096;
inline constexpr size_t kSynonymBytesMax = 128;
inline constexpr std::string_view kBadSynonym =
    "ERR A synonym needs 1 to 128 bytes, and the name of its group at most 128";
inline constexpr size_t kSynonymsMax = 4096;    // Of all groups together.
inline constexpr size_t kPathPatternsMax = 16;  // Regular expressions in the paths of one schema.
inline constexpr uint64_t kTemporarySecondsMax = UINT32_MAX;
inline constexpr uint32_t kFieldDimensionsMax = 32768;
inline constexpr uint32_t kBuildBreadthMax = 4096;   // EF_CONSTRUCTION
inline constexpr uint32_t kQueryBreadthMax = 65536;  // EF_RUNTIME
inline constexpr double kWeightMax = 1e6;

inline constexpr size_t kQueryBytesMax = 1 << 20;
inline constexpr size_t kNestingMax = 128;
inline constexpr size_t kClausesMax = 4096;      // Words, phrases, operators and names of fields.
inline constexpr size_t kTermsMax = 65536;       // Tags, and words in phrases.
inline constexpr size_t kPhraseWordsMax = 128;   // Also of an intersection with a slop or an order.
inline constexpr size_t kPatternBytesMax = 128;  // Of a fuzzy word or a wildcard.
inline constexpr uint8_t kEditsMax = 3;
inline constexpr size_t kParametersMax = 65536;
inline constexpr size_t kSubstitutedBytesMax = 4 << 20;  // Each use of a parameter counts.
inline constexpr uint64_t kNearestMax = 1'000'000;       // The k of KNN.

// Of a step that cannot get shorter, such as that for one document. In the unit of Step::work.
inline constexpr uint64_t kUninterruptedWorkMax = 100'000'000;
inline constexpr std::string_view kTooMuchWork =
    "ERR The query needs too much work for a large document: use fewer words or patterns";

inline constexpr size_t kHitsBytesMax = 512 << 20;
inline constexpr size_t kListedTagsMax = 1'000'000;
inline constexpr size_t kExcerptBytesMax = 1 << 20;  // Of a text, and of what is added to it.

}  // namespace server::queries
