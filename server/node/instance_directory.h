// Several servers may share one `dir`, each with a `dbfilename` of its own, as Debian's
// redis-server@ units do. Data with the default names is in `dir` itself:
//
//   <dir>/...                  the instance that <dir>/instance names
//   <dir>/<dbfilename>.d/...   any other instance
//
// Earlier versions kept all data in `dir`, whatever `dbfilename` was, and did not write that file.
// Such data belongs to the first instance that opens it.
#pragma once

#include <string>
#include <vector>

#include "server/platform/config/settings.h"
#include "storage/disk/file.h"

namespace server {

// Returns the data directory of this instance. Changes nothing on disk.
std::string InstanceDirectory(const Settings& settings);

// Writes <dir>/instance, if it is missing and `directory` is `dir`. The caller must hold the
// directory's lock.
storage::Status ClaimDirectory(const Settings& settings, const std::string& directory,
                               storage::Disk& disk);

// Returns the data files of Redis in `dir`.
std::vector<std::string> FilesOfRedis(const Settings& settings);

}  // namespace server
