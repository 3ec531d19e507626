// The commands backup and restore of loomcache-admin (docs/operate/backups.md).
#pragma once

#include <span>
#include <string>

#include "tools/administration/frame/context.h"
#include "tools/backup/archive.h"

namespace backup {

std::span<const administration::Subcommand> Subcommands();

Status Backup(administration::Context& context);
Status Restore(administration::Context& context);

// The file that a command line names: by its operand, or by a folder of dated files.
struct Location {
  Archive archive;
  std::string name;    // Empty if it is to be a dated name. "-" is standard input or output.
  std::string series;  // The first part of dated names.
};
Result<Location> LocationOf(const administration::Arguments& arguments,
                            const std::string& folder_option);

}  // namespace backup
