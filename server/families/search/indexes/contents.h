// All that one table knows of its documents.
#pragma once

#include <map>
#include <memory>
#include <utility>

#include "server/families/search/indexes/documents.h"
#include "server/families/search/indexes/key_filter.h"
#include "server/families/search/indexes/number_column.h"
#include "server/families/search/indexes/terms.h"
#include "server/families/search/indexes/vector_column.h"
#include "storage/types/counted_memory.h"

namespace server::indexes {

struct Contents {
  Contents(std::shared_ptr<const queries::Schema> shared_schema, uint64_t seed)
      : schema(std::move(shared_schema)),
        filter(KeyFilter::Compile(*schema).value()),
        documents(memory, seed),
        unfit(memory, seed),
        terms(*schema, memory, seed),
        scores(memory, 1) {}

  const std::shared_ptr<const queries::Schema> schema;
  KeyFilter filter;
  storage::CountedMemory memory;
  Documents documents;
  Documents unfit;  // Keys that are left out, but may fit once a field has expired.
  Terms terms;
  NumberColumn scores;                       // From SCORE_FIELD.
  std::map<uint32_t, NumberColumn> numbers;  // By the index of the field, like `vectors`.
  std::map<uint32_t, VectorColumn> vectors;
};

}  // namespace server::indexes
