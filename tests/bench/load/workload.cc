#include "tests/bench/load/workload.h"

#include <algorithm>
#include <cctype>
#include <cstring>
#include <functional>
#include <sstream>

#include "discovery/partition_map.h"
#include "discovery/slots.h"

namespace load {
namespace {

constexpr std::string_view kHttpHead =
    " HTTP/1.1\r\nHost: 127.0.0.1\r\nUser-Agent: bench_client\r\nAccept: */*\r\n";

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

// SplitMix64.
void FillWithNoise(uint64_t seed, std::string& bytes) {
  const auto next = [&seed] {
    uint64_t word = seed += 0x9e3779b97f4a7c15;
    word = (word ^ (word >> 30)) * 0xbf58476d1ce4e5b9;
    word = (word ^ (word >> 27)) * 0x94d049bb133111eb;
    return word ^ (word >> 31);
  };
  char* at = bytes.data();
  size_t left = bytes.size();
  for (; left >= sizeof(uint64_t); at += sizeof(uint64_t), left -= sizeof(uint64_t)) {
    const uint64_t word = next();
    std::memcpy(at, &word, sizeof word);
  }
  const uint64_t word = next();
  std::memcpy(at, &word, left);
}

}  // namespace

bool IsValid(const WorkloadOptions& options) {
  const bool is_set_or_get = options.commands.empty() && options.follow_up.empty() &&
                             (options.operation == "set" || options.operation == "get");
  return options.keys > 0 && options.partitions > 0 && options.hottest <= options.keys &&
         options.zipf >= 0 && options.zipf < 1 && (is_set_or_get || !options.is_varied()) &&
         (options.values != Values::kText || options.text.size() > options.value_bytes) &&
         Workload(options).replies() > 0;
}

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

uint64_t Workload::NextNumber() {
  uint64_t rank = 0;
  if (options_.sequential) {
    rank = next_++ % ranks_;
  } else if (options_.zipf > 0) {
    rank = zipf_.RankAt(static_cast<double>(random_() >> 11) * 0x1p-53);
  } else {
    rank = random_() % ranks_;
  }
  if (options_.zipf == 0 && options_.hottest == 0) return rank;
  // A prime scatters the hot keys. As neighbours they would share blocks on a disk.
  return rank * 2'654'435'761 % options_.keys;
}

const std::string& Workload::NextKey() {
  uint64_t number = NextNumber();
  for (size_t at = key_.size(); at > 4; --at, number /= 10) {
    key_[at - 1] = static_cast<char>('0' + number % 10);
  }
  return key_;
}

const std::string& Workload::ValueFor(std::string_view key) {
  if (options_.values == Values::kKeyed) FillWithNoise(std::hash<std::string_view>()(key), value_);
  if (options_.values == Values::kRandom) FillWithNoise(random_(), value_);
  if (options_.values == Values::kText)
    options_.text.copy(value_.data(), value_.size(),
                       random_() % (options_.text.size() - value_.size()));
  return value_;
}

bool Workload::IsValueOf(std::string_view key, std::string_view value) {
  return value == ValueFor(key);
}

void Workload::AppendGet(const std::string& key, std::string& out) const {
  if (options_.memcached) {
    out.append("get ").append(key).append("\r\n");
  } else if (options_.http) {
    out.append("GET /v1/keys/").append(key).append(kHttpHead).append("\r\n");
  } else {
    out.append("*2\r\n$3\r\nGET\r\n").append(Bulk(key));
  }
}

void Workload::AppendSet(const std::string& key, std::string& out) {
  const std::string size = std::to_string(options_.value_bytes);
  const std::string ttl = std::to_string(options_.ttl_s);
  if (options_.http) {
    out.append("PUT /v1/keys/").append(key).append(kHttpHead);
    if (options_.ttl_s > 0) out.append("X-TTL: ").append(ttl).append("\r\n");
    out.append("Content-Length: ").append(size).append("\r\n\r\n").append(ValueFor(key));
    return;
  }
  if (options_.memcached) {
    out.append("set ").append(key).append(" 0 ").append(ttl).append(" ");
  } else if (options_.ttl_s > 0) {
    out.append("*4\r\n$5\r\nSETEX\r\n").append(Bulk(key)).append(Bulk(ttl)).append("$");
  } else {
    out.append("*3\r\n$3\r\nSET\r\n").append(Bulk(key)).append("$");
  }
  out.append(size).append("\r\n").append(ValueFor(key)).append("\r\n");
}

bool Workload::AppendCommand(const std::string& key, std::string& out) {
  if (options_.is_varied()) {
    if (options_.operation == "set" || random_() % 100 < options_.write_percent) {
      AppendSet(key, out);
      return false;
    }
    AppendGet(key, out);
    return options_.values == Values::kKeyed;
  }
  if (is_transfer_) {
    AppendTransfer(std::string(key), out);
  } else {
    out.append(pieces_[0]);
    for (size_t i = 1; i < pieces_.size(); ++i) {
      out.append(i == 1 ? key : NextKey()).append(pieces_[i]);
    }
  }
  if (!options_.follow_up_apart) out.append(follow_up_);
  return false;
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
