#include "server/transfer/redis/load_errors.h"

#include <utility>

#include "resp/split_args.h"
#include "storage/keyspace/keyspace_state.h"

namespace server {

std::string QuotedExcerpt(std::string_view bytes, size_t bytes_max) {
  std::string quoted;
  resp::AppendQuoted(bytes.substr(0, bytes_max), quoted);
  if (bytes.size() > bytes_max) quoted += "... (" + std::to_string(bytes.size()) + " bytes)";
  return quoted;
}

std::unexpected<storage::Error> LoadErrorAt(storage::Code code, uint64_t offset,
                                            const std::string& what) {
  return std::unexpected(storage::Error{code, "offset " + std::to_string(offset) + ": " + what});
}

std::unexpected<storage::Error> NoMemoryToLoad(uint64_t offset, const std::string& part) {
  return LoadErrorAt(storage::Code::kNoMemory, offset,
                     "the data does not fit into memory, which ran out at " + part +
                         "; give the server more memory, or raise maxmemory-process");
}

std::unexpected<storage::Error> DamagedRdb(uint64_t offset, const std::string& what) {
  return LoadErrorAt(storage::Code::kCorrupt, offset,
                     what + "; restore the file from a backup, or save it again");
}

std::unexpected<storage::Error> DamagedValue(uint64_t offset, const std::string& what) {
  return LoadErrorAt(storage::Code::kCorrupt, offset,
                     what +
                         "; restore the file from a backup. If Redis loads it, delete or rebuild "
                         "that key there before saving, because Redis copies such faults");
}

std::string DescribeKey(std::string_view key, int database) {
  return "key " + QuotedExcerpt(key) + " in database " + std::to_string(database);
}

std::string DescribeWrongFile(std::string_view head, const std::string& expected) {
  constexpr std::pair<std::string_view, const char*> kCompressors[] = {
      {"\x1f\x8b", "gzip"}, {"\x28\xb5\x2f\xfd", "zstd"}, {"\xfd\x37zXZ", "xz"},
      {"BZh", "bzip2"},     {"\x04\x22\x4d\x18", "lz4"},  {"PK\x03\x04", "zip"}};
  if (head.empty()) return "the file is empty; restore it from a backup, or remove it";
  if (head.starts_with("VCS"))
    return "Valkey has compressed this file as a whole; save it again with 'rdbcompression no'";
  for (const auto& [magic, name] : kCompressors) {
    if (!head.starts_with(magic)) continue;
    return std::string("the file is compressed with ") + name + "; decompress it first";
  }
  if (head.starts_with("\xef\xbb\xbf") || head.starts_with("\xff\xfe")) {
    return "the file begins with a byte order mark, so it was converted as text; copy the original "
           "in binary mode";
  }
  return "the file is not " + expected + ": it begins with " + QuotedExcerpt(head.substr(0, 16)) +
         "; use a file that Redis or Valkey has written";
}

std::string DescribeMissingDatabase(uint64_t index, int databases) {
  const std::string what = "the file uses database " + std::to_string(index) + ", but ";
  if (index >= storage::kDatabases) {
    return what + "there can be at most " + std::to_string(storage::kDatabases) +
           " databases; move its keys to a lower one in Redis (SWAPDB) and write the file again";
  }
  return what + "the setting databases is " + std::to_string(databases) +
         "; raise it to at least " + std::to_string(index + 1);
}

}  // namespace server
