// The settings of storage, memory and encodings.
#include "server/platform/config/process_values.h"
#include "server/platform/config/setting_rows.h"
#include "server/platform/config/special_values.h"

namespace server::setting_rows {
namespace {

// In the order of the enumerators in settings.h.
constexpr std::string_view kAppendFsyncs[] = {"everysec", "always", "no"};
constexpr std::string_view kRdbSaves[] = {"yes", "on-command", "no"};
constexpr std::string_view kCompressionModes[] = {"no", "auto", "yes"};
constexpr std::string_view kTieringModes[] = {"no", "followers", "yes"};
constexpr std::string_view kMaxmemoryPolicies[] = {
    "volatile-lru",   "volatile-lfu", "volatile-random", "volatile-ttl",
    "volatile-lrm",   "volatile-lhd", "allkeys-lru",     "allkeys-lfu",
    "allkeys-random", "allkeys-lrm",  "allkeys-lhd",     "noeviction"};

}  // namespace

std::vector<Setting> StorageRows() {
  return {
      {"dir", When::kAtStart, ".", TextKind{&Settings::dir},
       "Data directory, created if missing. Relative paths in other settings start there. With "
       "`appendonly no` and no save points it may be read-only."},
      {"appendonly", When::kAnyTime, "yes", BoolKind{&Settings::appendonly},
       "Keep a write-ahead log. Without it only checkpoints survive a restart. `CONFIG SET` can "
       "only turn it on, and only on a single server."},
      {"appendfsync", When::kShared, "everysec", Enum<&Settings::appendfsync>(kAppendFsyncs),
       "When the log is synced: before each reply, once a second, or when the kernel decides. In a "
       "cluster the default is `always`."},
      {"save", When::kShared, "3600 1 300 100 60 10000", SaveValue(),
       "`seconds changes`, repeated: save when both have accumulated. An empty value "
       "leaves only `checkpoint-wal-size`."},
      {"rdb-save", When::kShared, "yes", Enum<&Settings::rdb_save>(kRdbSaves),
       "Whether a save writes `dbfilename` besides the checkpoint. `on-command` leaves out the "
       "save points. Only backups need that file."},
      {"rdbcompression", When::kShared, "yes", BoolKind{&Settings::rdbcompression},
       "Compress long strings in RDB files."},
      {"import", When::kAtStart, "", TextKind{&Settings::import_file},
       "RDB file, append-only file or manifest that an empty single server loads at its start, "
       "once. A relative path starts in the current directory."},
      {"stop-writes-on-bgsave-error", When::kShared, "yes",
       BoolKind{&Settings::stop_writes_on_bgsave_error},
       "If there are save points, refuse a partition's writes with `MISCONF` while its checkpoint "
       "fails, unless it lacks memory. It is retried every 5 seconds."},
      {"wal-segment-size", When::kAtStart, "64mb",
       MemoryKind{&Settings::wal_segment_size, kMegabyte, kGigabyte},
       "Size of one file of the write-ahead log. Unless it is set, it is smaller on a small disk."},
      {"checkpoint-wal-size", When::kAnyTime, "256mb",
       MemoryKind{&Settings::checkpoint_wal_size, kMegabyte, INT64_MAX},
       "Log written since the last checkpoint, over all partitions, that triggers the next. Unless "
       "it is set, it grows to twice the data, up to fourfold. A log that is larger than the free "
       "disk triggers one too."},
      {"wal-memory-size", When::kAnyTime, "0", MemoryKind{&Settings::wal_memory_size, 0, INT64_MAX},
       "Memory for log entries, over all partitions and besides `maxmemory`. 0 means an eighth of "
       "`maxmemory`, from 32mb to 1gb, or 256mb without `maxmemory`, but at most half of "
       "`maxmemory-work`."},
      {"dbfilename", When::kAtStartHere, "dump.rdb", TextKind{&Settings::dbfilename},
       "The RDB file. Its name also separates servers that share a `dir`: with another than "
       "the default, data is in `<dir>/<name>.d`. With a new name, the server starts from that "
       "file, or empty."},
      {"aof-load-truncated", When::kAnyTime, "yes", BoolKind{&Settings::aof_load_truncated},
       "Load Redis's append-only file even if its last command is incomplete. The torn end of "
       "LoomCache's own log is always cut."},
      {"aof-load-corrupt-tail-max-size", When::kAnyTime, "0",
       MemoryKind{&Settings::aof_load_corrupt_tail_max_size, 0, INT64_MAX},
       "Load Redis's append-only file even if up to this much at its end is damaged. That part is "
       "left out, and the file is not changed."},
      {"rdbchecksum", When::kAtStart, "yes", BoolKind{&Settings::rdbchecksum},
       "Refuse an RDB file whose checksum is wrong. Saved files always have a checksum."},
      {"appenddirname", When::kAtStart, "appendonlydir", TextKind{&Settings::appenddirname},
       "Where the first start looks for Redis's append-only files. It separates servers like "
       "`dbfilename`."},
      {"appendfilename", When::kAtStart, "appendonly.aof", TextKind{&Settings::appendfilename},
       "The base name of Redis's append-only files. It separates servers like `dbfilename`."},
      {"cluster-config-file", When::kAtStart, "nodes.conf",
       TextKind{&Settings::cluster_config_file},
       "Only separates nodes that share a `dir`, like `dbfilename`."},
  };
}

std::vector<Setting> MemoryRows() {
  return {
      {"maxmemory", When::kShared, "0", MemoryKind{&Settings::maxmemory, 0, INT64_MAX},
       "Memory for this node's keys and values. 0 means no limit. A partition must fit on every "
       "node that has a replica of it."},
      {"maxmemory-policy", When::kShared, "noeviction",
       Enum<&Settings::maxmemory_policy>(kMaxmemoryPolicies),
       "Which keys are evicted at `maxmemory`. The volatile policies take only keys that expire. "
       "`noeviction` refuses growing writes with `OOM`."},
      {"maxmemory-samples", When::kShared, "5",
       IntegerKind{&Settings::maxmemory_samples, 1, kIntMax},
       "Keys sampled for each eviction. More is more exact, and slower."},
      {"maxmemory-eviction-tenacity", When::kShared, "10",
       IntegerKind{&Settings::maxmemory_eviction_tenacity, 0, 100},
       "How much eviction one command waits for. 100 means all that is needed."},
      {"lfu-log-factor", When::kShared, "10", IntegerKind{&Settings::lfu_log_factor, 0, kIntMax},
       "The higher it is, the more uses it takes to raise a key's LFU counter."},
      {"lfu-decay-time", When::kShared, "1", IntegerKind{&Settings::lfu_decay_time, 0, kIntMax},
       "Idle minutes that lower a key's LFU counter by one."},
      {"hz", When::kShared, "10", IntegerKind{&Settings::hz, 0, kIntMax},
       "Searches for expired keys per second, clamped to between 1 and 500."},
      {"maxmemory-process", When::kShared, "0", MaxmemoryProcessValue(),
       "Resident memory of the whole process, as a size or a percentage of the container's or "
       "machine's memory. Keys get what the program and `maxmemory-work` leave. 0 means 90 to 95 % "
       "of a container, and no limit outside one."},
      {"maxmemory-work", When::kShared, "0", MaxmemoryWorkValue(),
       "The part of `maxmemory-process` that keys leave to requests, replies and scripts, as a "
       "size or a percentage, and at most half. 0 means a sixth up to 80 MiB, or a sixteenth if "
       "that is more."},
      {"compression", When::kShared, "auto", Enum<&Settings::compression>(kCompressionModes),
       "Compress values in memory while they are not in use, so that text takes about a third. "
       "`auto` does so only on a server that would otherwise evict, and only with spare CPU."},
      {"tiering", When::kShared, "no", Enum<&Settings::tiering>(kTieringModes),
       "Which values stay in memory: all, those of leaders, or the hottest that fit. The others "
       "are on disk."},
      {"tiering-max-disk", When::kShared, "0",
       MemoryKind{&Settings::tiering_max_disk, 0, INT64_MAX},
       "Disk space for a node's values. They may fill two thirds of it, and then "
       "`maxmemory-policy` applies. 0 means three quarters of the space that is free or holds "
       "values."},
      {"tiering-max-write-rate", When::kShared, "0",
       MemoryKind{&Settings::tiering_max_write_rate, 0, INT64_MAX},
       "Bytes per second that a cache without a log writes to its value files, on average over a "
       "minute. Further values stay in memory, as without tiering. 0 means no limit."},
      {"activedefrag", When::kShared, "no", BoolKind{&Settings::activedefrag},
       "Move keys and values out of half-empty pages in the background. A process at "
       "`maxmemory-process` does so in any case."},
      {"active-defrag-ignore-bytes", When::kShared, "100mb",
       MemoryKind{&Settings::active_defrag_ignore_bytes, 0, INT64_MAX},
       "Fragmentation in bytes below which `activedefrag` does not start."},
      {"active-defrag-threshold-lower", When::kShared, "10",
       IntegerKind{&Settings::active_defrag_threshold_lower, 0, 1000},
       "Fragmentation in percent at which `activedefrag` starts."},
      {"active-defrag-threshold-upper", When::kShared, "100",
       IntegerKind{&Settings::active_defrag_threshold_upper, 0, 1000},
       "Fragmentation in percent at which `activedefrag` works hardest."},
      {"active-defrag-cycle-min", When::kShared, "1",
       IntegerKind{&Settings::active_defrag_cycle_min, 1, 99},
       "Percent of each thread's time for defragmentation at the lower threshold."},
      {"active-defrag-cycle-max", When::kShared, "25",
       IntegerKind{&Settings::active_defrag_cycle_max, 1, 99},
       "The same at the upper threshold. A process that is about to exceed `maxmemory-process` "
       "takes more."},
  };
}

std::vector<Setting> EncodingRows() {
  return {
      {"hash-max-listpack-entries", When::kShared, "512",
       IntegerKind{&Settings::hash_max_listpack_entries, 0, INT64_MAX},
       "Most fields of a compact hash.", "hash-max-ziplist-entries"},
      {"hash-max-listpack-value", When::kShared, "64",
       MemoryKind{&Settings::hash_max_listpack_value, 0, INT64_MAX},
       "Longest field or value of a compact hash.", "hash-max-ziplist-value"},
      {"list-max-listpack-size", When::kShared, "-2",
       IntegerKind{&Settings::list_max_listpack_size, INT32_MIN, kIntMax},
       "Size of a list's blocks: a number of elements, or -1 to -5 for 4 to 64 kB.",
       "list-max-ziplist-size"},
      {"set-max-intset-entries", When::kShared, "512",
       IntegerKind{&Settings::set_max_intset_entries, 0, INT64_MAX},
       "Most members of a compact set of integers."},
      {"set-max-listpack-entries", When::kShared, "128",
       IntegerKind{&Settings::set_max_listpack_entries, 0, INT64_MAX},
       "Most members of a compact set of strings."},
      {"set-max-listpack-value", When::kShared, "64",
       IntegerKind{&Settings::set_max_listpack_value, 0, INT64_MAX},
       "Longest member of a compact set of strings."},
      {"zset-max-listpack-entries", When::kShared, "128",
       IntegerKind{&Settings::zset_max_listpack_entries, 0, INT64_MAX},
       "Most members of a compact sorted set.", "zset-max-ziplist-entries"},
      {"zset-max-listpack-value", When::kShared, "64",
       MemoryKind{&Settings::zset_max_listpack_value, 0, INT64_MAX},
       "Longest member of a compact sorted set.", "zset-max-ziplist-value"},
      {"hll-sparse-max-bytes", When::kShared, "3000",
       MemoryKind{&Settings::hll_sparse_max_bytes, 0, INT64_MAX},
       "Size up to which a HyperLogLog stays sparse."},
      {"stream-node-max-bytes", When::kShared, "4096",
       MemoryKind{&Settings::stream_node_max_bytes, 0, INT64_MAX},
       "Size of a stream's blocks. Trimming with `~` removes whole blocks."},
      {"stream-node-max-entries", When::kShared, "100",
       IntegerKind{&Settings::stream_node_max_entries, 0, INT64_MAX},
       "Most entries in a block of a stream."},
      {"stream-idmp-duration", When::kShared, "100",
       IntegerKind{&Settings::stream_idmp_duration, 1, 86400},
       "Seconds for which a new stream remembers an id of `XADD IDMP`."},
      {"stream-idmp-maxsize", When::kShared, "100",
       IntegerKind{&Settings::stream_idmp_maxsize, 1, 10000},
       "Ids of `XADD IDMP` that a new stream remembers for each producer."},
  };
}

}  // namespace server::setting_rows
