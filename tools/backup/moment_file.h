// Turns a continuous backup into the RDB file of one moment, which restore then treats like any
// other. It needs no server.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/administration/frame/terminal.h"
#include "tools/backup/archive.h"
#include "tools/backup/catalogue.h"

namespace backup {

struct MomentFile {
  base::Stamp moment = 0;
  std::vector<std::string> warnings;
};

// Without `until`, it takes the newest moment. A failure names the newest one that is possible.
// `file` must be empty.
Result<MomentFile> WriteMomentFile(const Archive& archive, const Catalogue& catalogue,
                                   std::optional<base::Stamp> until, PendingFile& file);

// Reads every file. Returns the periods that can be restored; a failure names them too.
Result<std::vector<Period>> VerifyPieces(const Archive& archive, Catalogue catalogue,
                                         administration::Terminal& terminal);

std::string PeriodsText(std::span<const Period> periods);  // One sentence.

}  // namespace backup
