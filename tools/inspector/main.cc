// loomcache-inspect: shows what a data directory holds.
#include <filesystem>
#include <iostream>
#include <optional>
#include <string>

#include "base/parse_number.h"
#include "tools/administration/frame/terminal.h"
#include "tools/command_line.h"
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

Arguments Parse(int argc, char** argv) {
  Arguments out;
  // CLI11 would read 010 as an octal number.
  const CLI::callback_t take_partition = [&](const CLI::results_t& values) {
    out.partition = base::ParseNumber<storage::PartitionId>(values.front());
    return out.partition.has_value();
  };
  CLI::App app("Shows what a data directory holds, and changes nothing.", "loomcache-inspect");
  app.add_option("DIRECTORY", out.path, "The data directory")->required();
  app.add_option("--partition", take_partition, "Only this partition")->type_name("N");
  app.add_flag("--records", out.records, "List every log record");
  app.add_flag("--verify", out.verify, "Read the checkpoints completely");
  app.add_flag("--json", out.json, "Write JSON");
  app.add_flag("--force", out.force, "Read a directory that a server is using");
  app.footer("Exits with 0 if the data is sound, 2 if it is damaged, 1 if it could not be read.");
  command_line::ParseOrExit(app, argc, argv, kCannot);
  return out;
}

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
  administration::Terminal terminal({});
  std::optional<administration::ProgressBar> bar(terminal);
  options.progress = [&](const std::string& what, uint64_t done, uint64_t total) {
    bar->Show(what, done, total);
  };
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

int main(int argc, char** argv) { return Run(Parse(argc, argv)); }
