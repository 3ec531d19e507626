#include "tools/backup/source_file.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "storage/rdb/decode.h"
#include "tools/backup/setup.h"
#include "tools/copier/rdb_file.h"
#include "tools/inspector/read_only_disk.h"

namespace backup {
namespace {

// A restore reads its file several times, which a pipe does not allow.
Result<std::string> CopyStandardInput(PendingFile& copy) {
  if (isatty(STDIN_FILENO) != 0)
    return Fail("standard input is a terminal; redirect it, or name a file");
  Status status = copy.Create(ScratchFolder());
  std::string buffer(256 << 10, '\0');
  while (status) {
    const ssize_t size = read(STDIN_FILENO, buffer.data(), buffer.size());
    if (size == 0) return copy.path();
    if (size < 0 && errno != EINTR) return SystemFailure("read", "standard input");
    if (size > 0) status = copy.Append({buffer.data(), static_cast<size_t>(size)});
  }
  return tl::unexpected(status.error());
}

Status CheckContents(SourceFile& source, administration::Terminal& terminal) {
  constexpr size_t kKeptBytesMax = 256 << 20;
  administration::ProgressBar bar(terminal);
  const uint64_t size = source.file->Size().value_or(0);
  size_t kept_bytes = 0;
  const auto count = [&](std::string_view text) -> storage::Status {
    kept_bytes += text.size() + sizeof(Fields::value_type);
    if (kept_bytes <= kKeptBytesMax) return {};
    return tl::unexpected(storage::Error{storage::Code::kInvalid,
                                         "its functions, users and settings exceed 256 MiB"});
  };
  copier::RdbVisitor visitor;
  visitor.aux = [&](std::string_view name, std::string_view value) -> storage::Status {
    if (name != kUserField && name != kSettingField) return {};
    source.fields.emplace_back(name, value);
    return count(value);
  };
  visitor.library = [&](std::string_view code) {
    source.libraries.emplace_back(code);
    return count(code);
  };
  visitor.key = [&](const copier::RdbKey& key) -> storage::Status {
    const bool is_module =
        key.payload.starts_with(static_cast<char>(storage::rdb::ValueType::kModule));
    const std::string unknown =
        is_module ? storage::rdb::UnknownType(key.payload, storage::rdb::kVersion) : "";
    if (!unknown.empty()) {
      return tl::unexpected(storage::Error{storage::Code::kInvalid,
                                           "it holds a value of the type " + unknown +
                                               ". loomcache-copy-from-redis loads the other keys"});
    }
    source.last_database = std::max(source.last_database, key.database);
    source.largest_value_bytes = std::max(source.largest_value_bytes, key.payload.size());
    bar.Show("Checking", key.offset, size);
    return {};
  };
  const auto summary = copier::ReadRdb(*source.file, visitor);
  if (!summary) return Fail(source.title + " cannot be restored: " + summary.error().what);
  if (!summary->slots.empty()) {
    return Fail(source.title + " is not a whole backup: it holds only the slots " +
                summary->slots.substr(0, 200) +
                " of a cluster. Take backups with loomcache-admin backup.");
  }
  if (summary->size != size) {
    return Fail(source.title + " has more data after its RDB part. If it is an append-only file, " +
                "load it with loomcache-copy-from-redis.");
  }
  source.definitions = summary->definitions;
  source.keys = summary->keys;
  source.warnings = summary->warnings;
  return {};
}

}  // namespace

Result<SourceFile> OpenSourceFile(Location location, administration::Terminal& terminal) {
  if (location.name.empty()) {
    const auto names = location.archive.List(location.series);
    if (!names) return tl::unexpected(names.error());
    if (names->empty())
      return Fail("there is no backup like " + location.archive.PathOf(location.series + "-*.rdb"));
    location.name = names->back();
  }
  const bool is_piped = location.name == "-";
  PendingFile copy;  // The file stays readable after this is closed, because it is open again.
  const Result<std::string> path =
      is_piped ? CopyStandardInput(copy) : location.archive.Fetch(location.name, copy);
  if (!path) return tl::unexpected(path.error());
  auto file = inspector::MakeReadOnlyDisk()->Open(*path);
  if (!file) return Fail("cannot read " + file.error().what);
  SourceFile source;
  source.title = is_piped ? "standard input" : location.archive.PathOf(location.name);
  source.file = std::move(*file);
  if (const Status status = CheckContents(source, terminal); !status)
    return tl::unexpected(status.error());
  return source;
}

}  // namespace backup
