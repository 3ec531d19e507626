#include "server/platform/config/notify_events.h"

#include <array>

namespace server {
namespace {

struct Letter {
  char letter;
  int64_t bit;
};

// In the order in which Redis prints them. 'A' means all of kAll.
constexpr std::array kAll = {Letter{'g', 1 << 0},        Letter{'$', 1 << 1}, Letter{'l', 1 << 2},
                             Letter{'s', 1 << 3},        Letter{'h', 1 << 4}, Letter{'z', 1 << 5},
                             Letter{'x', 1 << 6},        Letter{'e', 1 << 7}, Letter{'t', 1 << 8},
                             Letter{'d', kNotifyModules}};
constexpr Letter kNewKeys{'n', 1 << 10};
constexpr std::array kOthers = {Letter{'K', kNotifyKeyspace}, Letter{'E', kNotifyKeyevent},
                                Letter{'m', 1 << 9}};

constexpr int64_t kAllBits = [] {
  int64_t bits = 0;
  for (const Letter& letter : kAll) bits |= letter.bit;
  return bits;
}();

int64_t BitsOf(char letter) {
  if (letter == 'A') return kAllBits;
  if (letter == kNewKeys.letter) return kNewKeys.bit;
  for (const Letter& known : kAll) {
    if (known.letter == letter) return known.bit;
  }
  for (const Letter& known : kOthers) {
    if (known.letter == letter) return known.bit;
  }
  return 0;
}

std::string Parse(Settings& settings, Arguments arguments) {
  int64_t bits = 0;
  for (const std::string& argument : arguments) {
    for (const char letter : argument) {
      if (BitsOf(letter) == 0) return "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
      bits |= BitsOf(letter);
    }
  }
  settings.notify_keyspace_events = bits;
  return {};
}

std::string Format(const Settings& settings) {
  const int64_t bits = settings.notify_keyspace_events;
  std::string text;
  const auto add = [&](const Letter& letter) {
    if ((bits & letter.bit) != 0) text += letter.letter;
  };
  if ((bits & kAllBits) == kAllBits) {
    text += 'A';
  } else {
    for (const Letter& letter : kAll) add(letter);
    add(kNewKeys);
  }
  for (const Letter& letter : kOthers) add(letter);
  return text;
}

}  // namespace

SpecialKind NotifyEventsValue() { return {Parse, Format, nullptr}; }

std::string FormatAllEvents(const Settings& settings) {
  std::string text = Format(settings);
  const bool has_new_keys = (settings.notify_keyspace_events & kNewKeys.bit) != 0;
  if (has_new_keys && text.starts_with('A')) text += kNewKeys.letter;
  return text;
}

}  // namespace server
