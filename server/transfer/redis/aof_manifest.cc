#include "server/transfer/redis/aof_manifest.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "resp/split_args.h"
#include "server/transfer/redis/load_errors.h"

namespace server {
namespace {

struct ManifestEntry {
  std::string name;
  uint64_t sequence = 0;
  std::string type;
};

// Unknown properties are ignored, because newer versions add some.
std::optional<ManifestEntry> ParseManifestLine(std::string_view line) {
  const auto words = resp::SplitArgs(line);
  if (!words || words->size() % 2 != 0) return std::nullopt;
  ManifestEntry entry;
  for (size_t i = 0; i < words->size(); i += 2) {
    const std::string property = base::ToLower((*words)[i]);
    const std::string& value = (*words)[i + 1];
    if (property == "file") entry.name = value;
    if (property == "seq") entry.sequence = base::ParseNumber<uint64_t>(value).value_or(0);
    if (property == "type") entry.type = value;
  }
  const bool has_type = entry.type == "b" || entry.type == "i" || entry.type == "h";
  if (entry.name.empty() || entry.sequence == 0 || !has_type) return std::nullopt;
  return entry;
}

class ManifestFiles {
 public:
  // Returns what is wrong with the line, or an empty string.
  std::string Add(std::string_view line) {
    const std::optional<ManifestEntry> entry = ParseManifestLine(line);
    if (!entry) return "is not of the form: file NAME seq NUMBER type b|i|h";
    if (entry->name.find_first_of(std::string_view("/\0", 2)) != std::string::npos) {
      return "has a path instead of a file name";
    }
    if (entry->type == "h") return {};
    if (!seen_.insert(entry->name).second) return "repeats a file";
    if (entry->type == "b") {
      if (has_base_) return "names a second base file";
      has_base_ = true;
      names_.insert(names_.begin(), entry->name);
    } else {
      if (entry->sequence <= sequence_) return "is out of order";
      sequence_ = entry->sequence;
      names_.push_back(entry->name);
    }
    return {};
  }

  const std::vector<std::string>& names() const { return names_; }

 private:
  std::vector<std::string> names_;
  std::set<std::string> seen_;
  bool has_base_ = false;
  uint64_t sequence_ = 0;
};

std::unexpected<storage::Error> BadManifest(const std::string& what) {
  return std::unexpected(storage::Error{
      storage::Code::kCorrupt, what + "; correct the manifest, or restore it from a backup"});
}

}  // namespace

storage::Result<std::vector<std::string>> ParseAofManifest(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  ManifestFiles files;
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const size_t start = line.find_first_not_of(" \t\r");
    if (start == std::string_view::npos || line[start] == '#') continue;
    if (const std::string fault = files.Add(line); !fault.empty()) {
      return BadManifest("line " + std::to_string(number) + ": " + QuotedExcerpt(line) + " " +
                         fault);
    }
  }
  if (files.names().empty()) return BadManifest("no file is listed");
  return files.names();
}

}  // namespace server
