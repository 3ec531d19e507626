// Prints an inspection as text or JSON.
#pragma once

#include <optional>
#include <ostream>
#include <string>
#include <string_view>

#include "tools/inspector/inspection.h"

namespace inspector {

// `only` hides the other partitions. Information about whole files is always printed.
void PrintText(std::ostream& out, const Inspection& inspection,
               std::optional<storage::PartitionId> only);
// The members of one JSON object, without its braces: records may have been streamed before them.
void PrintJson(std::ostream& out, const Inspection& inspection,
               std::optional<storage::PartitionId> only);

// One record, as a line or as a JSON object.
std::string RecordText(uint32_t log, uint64_t segment, uint64_t offset,
                       const storage::WriteBatchHeader& batch, const storage::Record& record);
std::string RecordJson(uint32_t log, uint64_t segment, uint64_t offset,
                       const storage::WriteBatchHeader& batch, const storage::Record& record);

// Uses the format of the server's log messages.
std::string ReplicaText(raft::NodeId id);
std::string_view KindText(storage::RecordKind kind);

}  // namespace inspector
