// Commands that build a large value in pieces, and then give it to a key in one step
// (docs/internals/transactions.md, "Staged values"). The effects are:
//
//   staged.add      name offset size bytes       Offset 0 begins the value; see StagedValue::Begin.
//   staged.drop     name
//   staged.publish  key name [deadline access]
//   staged.row      row value                    Puts one of its rows into the ledger, from a base.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void RestorePiece(Call& call);
void RestoreFinish(Call& call);
void ApplyStagedAdd(Call& call);
void ApplyStagedDrop(Call& call);
void ApplyStagedPublish(Call& call);
void ApplyStagedRow(Call& call);

// No undo log covers a staged value, so scripts and transactions cannot change one.
inline constexpr Flags kStagingCommand = kWrite | kDangerous | kNoScript | kNoMulti;
inline constexpr Flags kStagingEffect = kWrite | kInternal | kOwnEffect;

// clang-format off
inline constexpr Command kStagingCommands[] = {
    {"restore.piece", 6, kStagingCommand | kGrows | Verb::kRestore, {1, 1, 1}, RestorePiece, nullptr,
     "generic", "", "Stages the next piece of a large value"},
    {"restore.finish", 4, kStagingCommand, {1, 1, 1}, RestoreFinish, nullptr,
     "generic", "", "Stores a value that RESTORE.PIECE has staged"},

    {"staged.add", 5, kStagingEffect | kGrows | Verb::kStage, {}, ApplyStagedAdd, nullptr,
     "generic", "", "Internal: adds a piece to a staged value"},
    {"staged.drop", 2, kStagingEffect | Verb::kStage, {}, ApplyStagedDrop, nullptr,
     "generic", "", "Internal: deletes a staged value"},
    {"staged.publish", -3, kStagingEffect | Verb::kStoreStaged, {1, 1, 1}, ApplyStagedPublish,
     nullptr, "generic", "", "Internal: gives a staged value to its key"},
    {"staged.row", 3, kStagingEffect | kGrows | Verb::kStage, {}, ApplyStagedRow, nullptr,
     "generic", "", "Internal: restores a part of a staged value"},
};
// clang-format on

}  // namespace server::commands
