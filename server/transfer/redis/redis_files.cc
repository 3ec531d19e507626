#include "server/transfer/redis/redis_files.h"

#include <cstring>
#include <filesystem>

#include "server/transfer/redis/aof_manifest.h"
#include "server/transfer/redis/load_errors.h"
#include "storage/disk/file.h"

namespace server {
namespace {

constexpr std::string_view kManifestSuffix = ".manifest";
constexpr size_t kManifestBytesMax = 1 << 20;

std::unexpected<storage::Error> BadRedisPath(const std::string& name, const std::string& what,
                                             storage::Code code = storage::Code::kInvalid) {
  return std::unexpected(storage::Error{code, name + ": " + what});
}

storage::Result<RedisFile> OpenRedisFile(const std::string& path, const std::string& name) {
  const auto facts = storage::SystemDisk().Describe(path);
  if (!facts) {
    std::string why = std::strerror(facts.error().number);
    if (facts.error().code == storage::Code::kNotFound)
      why += "; correct the name, or restore the file";
    return BadRedisPath(name, why, facts.error().code);
  }
  if (facts->kind != storage::PathFacts::Kind::kRegular)
    return BadRedisPath(name, "it is not a regular file; copy the data into one");
  auto file = storage::SystemDisk().Open(path);
  if (!file) return std::unexpected(file.error());
  return RedisFile{.name = name, .file = std::move(*file)};
}

storage::Result<std::string> ReadFileStart(const storage::File& file, size_t size) {
  std::string text(size, '\0');
  const storage::Result<size_t> read = file.ReadAt(0, text.data(), size);
  if (!read) return std::unexpected(read.error());
  text.resize(*read);
  return text;
}

storage::Result<std::string> FindManifest(const std::string& directory) {
  auto names = storage::SystemDisk().List(directory);
  if (!names) return std::unexpected(names.error());
  // Redis writes a new manifest under a temporary name, which a crash can leave behind.
  std::erase_if(*names, [](const std::string& name) {
    return !name.ends_with(kManifestSuffix) || name.starts_with("temp-") || name.starts_with('.');
  });
  if (names->size() == 1) return (std::filesystem::path(directory) / names->front()).string();
  return BadRedisPath(directory, "the directory has " + std::to_string(names->size()) +
                                     " manifests; name one manifest, append-only file or RDB file");
}

storage::Result<std::vector<RedisFile>> OpenListedFiles(const RedisFile& manifest) {
  const auto text = ReadFileStart(*manifest.file, kManifestBytesMax + 1);
  if (!text) return std::unexpected(text.error());
  if (text->size() > kManifestBytesMax)
    return BadRedisPath(manifest.name, DescribeWrongFile(*text, "a manifest"));
  const auto names = ParseAofManifest(*text);
  if (!names) return BadRedisPath(manifest.name, names.error().what, names.error().code);
  std::vector<RedisFile> files;
  for (const std::string& name : *names) {
    auto file = OpenRedisFile(std::filesystem::path(manifest.name).replace_filename(name),
                              manifest.name + ": file " + QuotedExcerpt(name));
    if (!file) return std::unexpected(file.error());
    file->is_aof = true;
    files.push_back(std::move(*file));
  }
  return files;
}

}  // namespace

storage::Result<std::vector<RedisFile>> OpenRedisFiles(const std::string& path) {
  const auto facts = storage::SystemDisk().Describe(path);  // OpenRedisFile reports an error.
  const storage::Result<std::string> found =
      facts && facts->kind == storage::PathFacts::Kind::kDirectory ? FindManifest(path) : path;
  if (!found) return std::unexpected(found.error());
  auto file = OpenRedisFile(*found, *found);
  if (!file) return std::unexpected(file.error());
  const auto head = ReadFileStart(*file->file, 5);
  if (!head) return std::unexpected(head.error());
  if (found->ends_with(kManifestSuffix) || *head == "file ") return OpenListedFiles(*file);
  // An append-only file may be empty, but an empty RDB file has lost its data.
  file->is_aof = head->empty() && found->ends_with(".aof");
  std::vector<RedisFile> files;
  files.push_back(std::move(*file));
  return files;
}

}  // namespace server
