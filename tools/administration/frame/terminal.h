// The program's dialogue with its user. Results go to standard output, all else to standard error.
#pragma once

#include <cstdint>
#include <cstdio>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "tools/administration/frame/failure.h"

namespace administration {

class Terminal {
 public:
  struct Options {
    bool json = false;
    bool yes = false;
  };

  explicit Terminal(Options options) : options_(options) {}

  bool json() const { return options_.json; }
  // Whether results go to a terminal that understands escape sequences.
  bool IsScreen() const;
  // Sends results to standard error from now on, because standard output carries data.
  void ReserveStdout() { results_ = stderr; }

  // Writes `text` as it is, unless --json is given. Pass text from a server through Printable.
  void Print(std::string_view text);
  void PrintJson(const nlohmann::ordered_json& json);  // Does nothing without --json.
  void PrintFailure(const Failure& failure);
  void Note(std::string_view line);

  // Fails if the user declines, or if there is neither a terminal nor --yes.
  Status Confirm(std::string_view question);
  // Reads a line without echo. Returns nullopt without a terminal.
  std::optional<std::string> AskSecret(std::string_view prompt);

 private:
  friend class ProgressBar;

  void Write(std::string_view text);
  void EraseBar();

  Options options_;
  std::FILE* results_ = stdout;
  bool shows_bar_ = false;
};

// One line that is redrawn in place, and erased at the end. It appears only on a terminal.
class ProgressBar {
 public:
  explicit ProgressBar(Terminal& terminal);
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;
  ~ProgressBar() { terminal_.EraseBar(); }

  // `total` is 0 if it is not known.
  void Show(std::string_view what, uint64_t done, uint64_t total, std::string_view detail = {});

 private:
  Terminal& terminal_;
  const bool is_visible_;
  const uint64_t started_ms_ = base::ReadAwakeMs();
  uint64_t next_ms_ = 0;
};

}  // namespace administration
