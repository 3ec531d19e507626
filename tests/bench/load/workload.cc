#include "tests/bench/load/workload.h"

#include <algorithm>
#include <cctype>
#include <sstream>

#include "discovery/partition_map.h"
#include "discovery/slots.h"

namespace load {
namespace {

std::string Bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

std::string Encode(const std::string& line) {
  std::istringstream words(line);
  std::string encoded;
  int count = 0;
  for (std::string word; words >> word; ++count) encoded += Bulk(word);
  return count == 0 ? "" : "*" + std::to_string(count) + "\r\n" + encoded;
}

std::string CommandsOf(const WorkloadOptions& options) {
  if (!options.commands.empty()) return options.commands;
  std::string name = options.operation;
  std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::toupper(c); });
  return name + (options.operation == "set" ? " __key__ __value__" : " __key__");
}

}  // namespace

Workload::Workload(const WorkloadOptions& options)
    : options_(options),
      random_(options.seed),
      key_(options.key_bytes, '0'),
      follow_up_(Encode(options.follow_up)) {
  std::istringstream lines(CommandsOf(options));
  for (std::string line; std::getline(lines, line, ';');) AddCommand(line);
  const std::string prefix = "key:";
  key_.replace(0, std::min(prefix.size(), key_.size()), prefix, 0, key_.size());
}

void Workload::AddCommand(const std::string& line) {
  constexpr std::string_view kKey = "__key__";
  std::istringstream stream(line);
  std::vector<std::string> words;
  for (std::string word; stream >> word;) words.push_back(word);
  if (words.empty()) return;
  ++command_count_;
  pieces_.back() += "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    if (word.ends_with(kKey)) {
      const std::string prefix = word.substr(0, word.size() - kKey.size());
      pieces_.back() += "$" + std::to_string(prefix.size() + key_.size()) + "\r\n" + prefix;
      pieces_.emplace_back("\r\n");
    } else {
      pieces_.back() += Bulk(word == "__value__" ? std::string(options_.value_bytes, 'x') : word);
    }
  }
}

const std::string& Workload::NextKey() {
  uint64_t number = options_.sequential ? next_++ % options_.keys : random_() % options_.keys;
  for (size_t at = key_.size(); at > 4; --at, number /= 10) {
    key_[at - 1] = static_cast<char>('0' + number % 10);
  }
  return key_;
}

void Workload::AppendCommand(const std::string& key, std::string& out) {
  if (is_transfer_) {
    AppendTransfer(std::string(key), out);
  } else {
    out.append(pieces_[0]);
    for (size_t i = 1; i < pieces_.size(); ++i) {
      out.append(i == 1 ? key : NextKey()).append(pieces_[i]);
    }
  }
  if (!options_.follow_up_apart) out.append(follow_up_);
}

void Workload::AppendTransfer(const std::string& from, std::string& out) {
  const std::string to = PayeeOf(from);
  if (is_transaction_) {
    out += "*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nDECR\r\n" + Bulk(from);
    out += "*2\r\n$4\r\nINCR\r\n" + Bulk(to) + "*1\r\n$4\r\nEXEC\r\n";
  } else {
    out += "*5\r\n" + Bulk("EVAL") +
           Bulk("redis.call('decr', KEYS[1]) return redis.call('incr', KEYS[2])");
    out += Bulk("2") + Bulk(from) + Bulk(to);
  }
}

std::string Workload::PayeeOf(const std::string& from) {
  if (options_.partitions == 1) return "{" + from + "}";
  const discovery::PartitionMap map(options_.partitions);
  const uint32_t first = map.PartitionOf(discovery::SlotOf(from));
  std::string to = NextKey();
  // The suffix ends the search even if all keys are in one partition.
  while (map.PartitionOf(discovery::SlotOf(to)) == first) to += '+';
  return to;
}

}  // namespace load
