// How far the words of one document are from each other. Its text fields follow each other in the
// order of the schema, and stop words take no position.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "server/families/search/indexes/contents.h"

namespace server::indexes {

// A bit for each term in the document's record. It ends with its last set bit.
using Marks = std::vector<bool>;

void AddMarks(const Marks& marks, Marks& sum);

// Whether one mark can be chosen of each operand, so that they are as near as required.
bool AreNear(const Contents& contents, Doc doc, std::span<const Marks> operands,
             const queries::Proximity& proximity);

// Neighbours have the distance 1. Neither operand may be empty.
uint64_t LeastDistance(const Contents& contents, Doc doc, const Marks& a, const Marks& b);

}  // namespace server::indexes
