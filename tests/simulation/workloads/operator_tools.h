// What operators use beside ordinary commands: HTTP, the transfer of a backup, and the overview.
#pragma once

#include "tests/simulation/workloads/client.h"

namespace sim {

// Waits for an answer from the node. Returns false if its process ends first. Faults may delay the
// answer, and afterwards `limit` applies.
bool AwaitAnswer(Stage& stage, Seat seat, const std::string& question,
                 const std::function<bool()>& answered, Time limit = Stage::kServesWithin);

// Returns the response with its head, or as much as came before the connection broke.
std::string FetchPage(Stage& stage, Seat seat, const std::string& path);
// Asks for an RDB file as `loomcache-admin backup` does. The reply is the file or an error.
Reply FetchBackup(Stage& stage, Seat seat, bool is_base = false);

// Whether the node answers, and says that it has not been removed.
bool AnswersAsMember(Stage& stage, Seat seat);

}  // namespace sim
