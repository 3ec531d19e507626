// Runs every fuzz target on its corpus, and on each input's first half, in the ordinary build.
#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

namespace {

void ReplayCorpus(const std::string& name, int (*target)(const uint8_t* data, size_t size)) {
  size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(LOOM_CORPUS "/" + name)) {
    const std::string path = entry.path().string();
    CAPTURE(path);
    std::ifstream file(path, std::ios::binary);
    REQUIRE(file.is_open());
    const std::vector<uint8_t> bytes(std::istreambuf_iterator<char>(file), {});
    target(bytes.data(), bytes.size());  // It aborts if a check fails.
    target(bytes.data(), bytes.size() / 2);
    ++count;
  }
  CHECK(count > 0);
}

}  // namespace

// replay.cmake writes this file: each target's source, and a test case that calls ReplayCorpus.
#include <fuzz_targets.inc>
