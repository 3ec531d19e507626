// Runs one step of a query in one table: it filters windows of documents until its work is used up,
// and keeps the best hits. A search in a graph needs only one step.
#pragma once

#include "server/families/search/indexes/key_table.h"

namespace server::indexes {

queries::Result<Found> FindIn(Contents& contents, const Step& step);

}  // namespace server::indexes
