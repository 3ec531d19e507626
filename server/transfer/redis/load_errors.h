// Parts of the messages about files that cannot be loaded.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "storage/result.h"

namespace server {

// Quotes, escapes and shortens untrusted bytes, so that they stay one part of one log line.
std::string QuotedExcerpt(std::string_view bytes, size_t bytes_max = 80);

std::unexpected<storage::Error> LoadErrorAt(storage::Code code, uint64_t offset,
                                            const std::string& what);
// These add the way out.
std::unexpected<storage::Error> NoMemoryToLoad(uint64_t offset, const std::string& part);
std::unexpected<storage::Error> DamagedRdb(uint64_t offset, const std::string& what);
std::unexpected<storage::Error> DamagedValue(uint64_t offset, const std::string& what);

std::string DescribeKey(std::string_view key, int database);

// Both include the way out. `head` is the start of a file that is not of the `expected` kind.
std::string DescribeWrongFile(std::string_view head, const std::string& expected);
std::string DescribeMissingDatabase(uint64_t index, int databases);

}  // namespace server
