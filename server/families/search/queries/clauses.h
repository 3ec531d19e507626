// The clauses of a query that contain no other clauses. A result means nothing if the scanner has
// failed.
#pragma once

#include <string>

#include "server/families/search/queries/query.h"
#include "server/families/search/queries/scanner.h"

namespace server::queries {

Condition ReadTags(Scanner& in, const Field& field);        // {a | b*}
Condition ReadRange(Scanner& in, const Field& field);       // [1 2], a circle or a VECTOR_RANGE
Condition ReadComparison(Scanner& in, const Field& field);  // >= 5
Condition ReadMissing(Scanner& in);                         // (@field), after `ismissing`
void ReadAttributes(Scanner& in, Condition& condition);     // =>{$weight: 2}
Nearest ReadNearest(Scanner& in);                           // =>[KNN 10 @field $vector]
Term ReadWildcard(Scanner& in, bool folds_case);            // w'a?c*'
Term ReadFuzzy(Scanner& in);                                // %%word%%
Condition ReadRangeOption(Scanner& in, const Schema& schema, const RangeOption& option);

Term::Match MatchOf(bool leading_star, bool trailing_star);
Condition Enclose(Condition::Type type, Condition child);
std::string NeedsIndexEmpty();

}  // namespace server::queries
