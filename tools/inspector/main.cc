// Shows what a data directory holds; tools/inspect describes the arguments.
#include <unistd.h>

#include <charconv>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/inspector/inspection.h"
#include "tools/inspector/print.h"
#include "tools/inspector/read_only_disk.h"

namespace {

constexpr int kSound = 0;
constexpr int kCannot = 1;
constexpr int kDamaged = 2;

struct Arguments {
  std::string path;
  bool json = false;
  bool records = false;
  bool verify = false;
  bool force = false;
  std::optional<storage::PartitionId> partition;
};

std::optional<Arguments> Parse(const std::vector<std::string_view>& words) {
  Arguments out;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (word == "--json") {
      out.json = true;
    } else if (word == "--records") {
      out.records = true;
    } else if (word == "--verify") {
      out.verify = true;
    } else if (word == "--force") {
      out.force = true;
    } else if (word == "--partition" && i + 1 < words.size()) {
      const std::string_view text = words[++i];
      storage::PartitionId id = 0;
      const auto [at, error] = std::from_chars(text.data(), text.data() + text.size(), id);
      if (error != std::errc() || at != text.data() + text.size()) return std::nullopt;
      out.partition = id;
    } else if (!word.starts_with("-") && out.path.empty()) {
      out.path = word;
    } else {
      return std::nullopt;
    }
  }
  if (out.path.empty()) return std::nullopt;
  return out;
}

// One terminal line that is redrawn in place.
class ProgressBar {
 public:
  ~ProgressBar() {
    if (!shown_.empty()) std::fprintf(stderr, "\r\033[K");
  }
  void Show(const std::string& what, uint64_t done, uint64_t total) {
    constexpr size_t kWidth = 30;
    const size_t filled = total == 0 ? kWidth : std::min<uint64_t>(done * kWidth / total, kWidth);
    const uint64_t percent = total == 0 ? 100 : std::min<uint64_t>(done * 100 / total, 100);
    std::string line = "[" + std::string(filled, '#') + std::string(kWidth - filled, ' ') + "] " +
                       std::to_string(percent) + "% " + what;
    if (line == shown_) return;
    shown_ = std::move(line);
    std::fprintf(stderr, "\r\033[K%s", shown_.c_str());
  }

 private:
  std::string shown_;
};

int Run(const Arguments& arguments) {
  std::error_code error;
  if (!std::filesystem::is_directory(arguments.path, error)) {
    std::cerr << arguments.path << " is not a directory\n";
    return kCannot;
  }
  if (!inspector::IsDataDirectory(arguments.path)) {
    std::cerr << arguments.path << " is not a data directory\n";
    return kCannot;
  }
  if (!arguments.force && inspector::IsInUse(arguments.path)) {
    std::cerr << arguments.path << " is in use by a process, and changes while it is read; "
              << "--force reads it all the same\n";
    return kCannot;
  }
  inspector::Options options;
  options.path = arguments.path;
  options.verify = arguments.verify;
  bool first = true;
  if (arguments.records) {
    options.on_record = [&](uint32_t log, uint64_t segment, uint64_t offset,
                            const storage::WriteBatchHeader& batch, const storage::Record& record) {
      if (arguments.partition && record.header.partition != *arguments.partition) return;
      if (arguments.json) {
        std::cout << (first ? "" : ",\n")
                  << inspector::RecordJson(log, segment, offset, batch, record);
      } else {
        std::cout << inspector::RecordText(log, segment, offset, batch, record) << "\n";
      }
      first = false;
    };
  }
  const auto disk = inspector::MakeReadOnlyDisk();
  if (arguments.json) std::cout << "{" << (arguments.records ? "\"records\":[" : "");
  std::optional<ProgressBar> bar;
  if (isatty(STDERR_FILENO) != 0) {
    bar.emplace();
    options.progress = [&](const std::string& what, uint64_t done, uint64_t total) {
      bar->Show(what, done, total);
    };
  }
  const inspector::Inspection inspection = inspector::Inspect(*disk, options);
  bar.reset();
  if (arguments.json) {
    if (arguments.records) std::cout << "],";
    inspector::PrintJson(std::cout, inspection, arguments.partition);
    std::cout << "}\n";
  } else {
    inspector::PrintText(std::cout, inspection, arguments.partition);
  }
  return inspection.IsSound() ? kSound : kDamaged;
}

}  // namespace

int main(int count, char** words) {
  const std::optional<Arguments> arguments =
      Parse(std::vector<std::string_view>(words + 1, words + count));
  if (!arguments) {
    const bool is_asked_for = count == 2 && std::string_view(words[1]) == "--help";
    (is_asked_for ? std::cout : std::cerr)
        << "usage: " << words[0]
        << " <dir> [--partition N] [--records] [--verify] [--json] [--force]\n";
    return is_asked_for ? 0 : kCannot;
  }
  return Run(*arguments);
}
