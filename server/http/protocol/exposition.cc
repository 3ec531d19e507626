#include "server/http/protocol/exposition.h"

#include <array>
#include <cassert>
#include <charconv>

namespace server::http {
namespace {

std::string Number(double value) {
  std::array<char, 32> text{};
  const auto [end, error] = std::to_chars(text.data(), text.data() + text.size(), value);
  assert(error == std::errc());
  return {text.data(), end};
}

std::string Escaped(std::string_view text, bool quotes) {
  std::string out;
  for (const char c : text) {
    if (c == '\\') {
      out += "\\\\";
    } else if (c == '\n') {
      out += "\\n";
    } else if (c == '"' && quotes) {
      out += "\\\"";
    } else if (static_cast<unsigned char>(c) >= 0x80) {
      out += '?';  // Invalid UTF-8 would invalidate the whole output.
    } else {
      out += c;
    }
  }
  return out;
}

std::string_view NameOf(Exposition::Type type) {
  switch (type) {
    case Exposition::Type::kCounter:
      return "counter";
    case Exposition::Type::kGauge:
      return "gauge";
    case Exposition::Type::kHistogram:
      break;
  }
  return "histogram";
}

}  // namespace

void Exposition::Begin(Type type, std::string_view name, std::string_view help) {
  assert((type == Type::kCounter) == name.ends_with("_total"));
  name_ = name.starts_with("process_") ? std::string(name) : "loomcache_" + std::string(name);
  text_ += "# HELP " + name_ + " " + Escaped(help, /*quotes=*/false) + "\n";
  text_ += "# TYPE " + name_ + " ";
  text_ += NameOf(type);
  text_ += "\n";
}

void Exposition::Line(std::string_view suffix, Labels labels, std::string_view le,
                      std::string_view value) {
  text_ += name_;
  text_ += suffix;
  char separator = '{';
  const auto add = [&](std::string_view name, std::string_view label) {
    text_ += separator;
    text_ += name;
    text_ += "=\"" + Escaped(label, /*quotes=*/true) + "\"";
    separator = ',';
  };
  for (const Label& label : labels) add(label.name, label.value);
  if (!le.empty()) add("le", le);
  if (separator == ',') text_ += '}';
  text_ += ' ';
  text_ += value;
  text_ += '\n';
}

void Exposition::Sample(double value, std::initializer_list<Label> labels) {
  Line("", labels, "", Number(value));
}

void Exposition::Sample(uint64_t value, std::initializer_list<Label> labels) {
  Line("", labels, "", std::to_string(value));
}

void Exposition::Buckets(std::span<const uint64_t> counts, std::span<const double> bounds,
                         double sum, std::initializer_list<Label> labels) {
  assert(counts.size() == bounds.size() + 1);
  uint64_t seen = 0;
  for (size_t i = 0; i < counts.size(); ++i) {
    seen += counts[i];
    Line("_bucket", labels, i < bounds.size() ? Number(bounds[i]) : "+Inf", std::to_string(seen));
  }
  Line("_sum", labels, "", Number(sum));
  Line("_count", labels, "", std::to_string(seen));
}

void Exposition::Counter(std::string_view name, std::string_view help, uint64_t value) {
  Begin(Type::kCounter, name, help);
  Sample(value);
}

void Exposition::Gauge(std::string_view name, std::string_view help, double value) {
  Begin(Type::kGauge, name, help);
  Sample(value);
}

}  // namespace server::http
