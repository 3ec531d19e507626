#include "tools/administration/frame/terminal.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "base/ascii.h"
#include "base/clock.h"
#include "base/json.h"
#include "tools/administration/frame/text.h"

namespace administration {
namespace {

constexpr uint64_t kRedrawEveryMs = 100;
constexpr size_t kBarWidth = 20;

bool UnderstandsEscapes(int descriptor) {
  const char* const kind = std::getenv("TERM");
  return isatty(descriptor) != 0 && (kind == nullptr || std::string_view(kind) != "dumb");
}

bool CanAsk() { return isatty(STDIN_FILENO) != 0 && isatty(STDERR_FILENO) != 0; }

}  // namespace

bool Terminal::IsScreen() const { return !json() && UnderstandsEscapes(fileno(results_)); }

void Terminal::Write(std::string_view text) {
  EraseBar();
  std::fwrite(text.data(), 1, text.size(), results_);
  std::fflush(results_);
}

void Terminal::EraseBar() {
  if (std::exchange(shows_bar_, false)) std::fputs("\r\033[K", stderr);
}

void Terminal::Print(std::string_view text) {
  if (!json()) Write(text);
}

void Terminal::PrintJson(const base::Json& json) {
  if (options_.json) Write(base::ToText(json) + "\n");
}

void Terminal::PrintFailure(const Failure& failure) {
  if (!json()) return Note("loomcache-admin: " + failure.message);
  constexpr std::string_view kKinds[] = {"failed", "usage", "unreachable", "timeout"};
  const std::string_view kind = kKinds[static_cast<size_t>(failure.kind) - 1];
  PrintJson({{"error", {{"kind", kind}, {"message", failure.message}}}});
}

void Terminal::Note(std::string_view line) {
  EraseBar();
  std::fprintf(stderr, "%s\n", Printable(line).c_str());
}

Status Terminal::Confirm(std::string_view question) {
  if (options_.yes) return {};
  if (!CanAsk()) return Fail(std::string(question) + " There is no terminal to ask: add --yes.");
  EraseBar();
  std::fprintf(stderr, "%s [y/N] ", Printable(question).c_str());
  char line[64];
  if (std::fgets(line, sizeof line, stdin) != nullptr) {
    const std::string answer = base::ToLower(line);
    if (answer == "y\n" || answer == "yes\n") return {};
  }
  return Fail("Not confirmed. Nothing was changed.");
}

std::optional<std::string> Terminal::AskSecret(std::string_view prompt) {
  if (!CanAsk()) return std::nullopt;
  EraseBar();
  const char* const secret = getpass(Printable(prompt).c_str());
  if (secret == nullptr) return std::nullopt;
  return secret;
}

ProgressBar::ProgressBar(Terminal& terminal)
    : terminal_(terminal), is_visible_(UnderstandsEscapes(STDERR_FILENO)) {}

void ProgressBar::Show(std::string_view what, uint64_t done, uint64_t total,
                       std::string_view detail) {
  if (!is_visible_) return;
  const uint64_t now_ms = base::ReadAwakeMs();
  if (now_ms < next_ms_) return;
  next_ms_ = now_ms + kRedrawEveryMs;
  std::string line = std::string(what) + " ";
  if (total != 0) {
    const uint64_t percent = std::min(done, total) * 100 / total;
    const size_t filled = percent * kBarWidth / 100;
    line += "[" + std::string(filled, '#') + std::string(kBarWidth - filled, '-') + "] " +
            std::to_string(percent) + "% ";
  }
  line = Printable(line + Duration(now_ms - started_ms_) + "  " + std::string(detail));
  // A line that wraps could not be redrawn.
  winsize size{};
  const bool has_size = ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col != 0;
  std::fprintf(stderr, "\r\033[K%.*s", has_size ? size.ws_col - 1 : 79, line.c_str());
  terminal_.shows_bar_ = true;
}

}  // namespace administration
