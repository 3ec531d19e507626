// What the commands that run a query share.
#pragma once

#include <optional>

#include "resp/writer.h"
#include "server/families/search/options.h"

namespace server::search {

inline constexpr size_t kFrameBytes = 256;  // Of a reply without results.

// Reserves for the parsed schema and the copies of `args`, which begin with the query.
queries::Result<base::Reservation> ReserveToParse(base::BudgetRef budget, queries::Words args,
                                                  const IndexDefinition& index);
Gathering GatheringOf(IndexDefinition index, const QueryOptions& options, base::Reservation parsed);

// Writes what surrounds the results. `write_all` writes `count` of them.
void WriteAroundResults(resp::Writer& reply, uint64_t total, size_t count, size_t items_per_result,
                        base::FunctionRef<void()> write_all);
void WriteCells(const aggregation::Row& row, resp::Writer& reply);
void WriteRow(const aggregation::Row& row, resp::Writer& reply);  // A result with one item.
size_t ReplyBytesOf(const aggregation::Row& row);                 // An upper bound.

}  // namespace server::search
