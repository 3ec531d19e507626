// crash_network: the network between the nodes of tests/run campaign.
//
//   crash_network SEED ADDRESS=NAMESPACE ...
//
// Makes a TUN device "loom0" in each namespace (a file; empty: its own) and carries IPv4 packets
// between them. The caller must configure the devices. Ports are numbered from 0, in the order of
// the arguments. Reads commands from standard input, and answers each with "ok" or "error":
//   link FROM TO [name=value ...]   the conditions of that direction from now on (link.h)
// Ends, and takes the devices with it, when its input ends.
#include <arpa/inet.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "tests/harness/crash/network/switch.h"

namespace {

bool Obey(crash::Switch& network, const std::string& line) {
  std::istringstream words(line);
  std::string action, rest;
  size_t from = 0, to = 0;
  words >> action >> from >> to;
  std::getline(words, rest);
  const auto conditions = crash::ParseConditions(rest);
  if (words.bad() || action != "link" || !conditions) return false;
  if (from >= network.size() || to >= network.size()) return false;
  network.LinkBetween(from, to).Set(*conditions);
  return true;
}

// Runs and removes every complete line of `input`.
void ObeyLines(crash::Switch& network, std::string& input) {
  for (size_t end = input.find('\n'); end != std::string::npos; end = input.find('\n')) {
    std::puts(Obey(network, input.substr(0, end)) ? "ok" : "error");
    input.erase(0, end + 1);
  }
  std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::fprintf(stderr, "usage: crash_network SEED ADDRESS=NAMESPACE ...\n");
    return 2;
  }
  std::vector<crash::Switch::Port> ports;
  for (int i = 2; i < argc; ++i) {
    const std::string argument = argv[i];
    const size_t equals = argument.find('=');
    in_addr address = {};
    if (equals == std::string::npos ||
        inet_pton(AF_INET, argument.substr(0, equals).c_str(), &address) != 1) {
      std::fprintf(stderr, "%s is not ADDRESS=NAMESPACE\n", argv[i]);
      return 2;
    }
    crash::Descriptor tun = crash::OpenTun(argument.substr(equals + 1), "loom0");
    if (tun.get() < 0) {
      std::fprintf(stderr, "no TUN device for %s: %s\n", argv[i], std::strerror(errno));
      return 1;
    }
    ports.push_back({.tun = std::move(tun), .address = ntohl(address.s_addr)});
  }
  crash::Switch network(std::move(ports), std::strtoull(argv[1], nullptr, 10));
  std::puts("ready");
  std::fflush(stdout);

  std::string input;
  char buffer[4096];
  while (true) {
    network.RunUntilReadable(STDIN_FILENO);
    const ssize_t size = read(STDIN_FILENO, buffer, sizeof(buffer));
    if (size <= 0) return 0;
    input.append(buffer, static_cast<size_t>(size));
    ObeyLines(network, input);
  }
}
