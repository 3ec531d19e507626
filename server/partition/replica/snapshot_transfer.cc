#include "server/partition/replica/snapshot_transfer.h"

#include <optional>
#include <string_view>
#include <utility>

#include "server/partition/execution/partition_state.h"
#include "server/partition/replica/own_copies.h"
#include "storage/checkpoint/compressed_rows.h"
#include "storage/checkpoint/counted_reader.h"
#include "storage/checkpoint/tiering/tiered_store.h"

namespace server {
namespace {

constexpr uint64_t kChunksInFlight = 8;
// A follower that may not store a value in chunks writes it in one step, and is silent meanwhile.
constexpr uint64_t kValueBytesPerMs = 8 << 10;

}  // namespace

struct SnapshotSender::Reading {
  // The owner's thread only.
  SnapshotSender* sender = nullptr;  // Null once it has ended or is gone.
  uint64_t value_ms = 0;             // The follower's time to write the largest value so far.
  // The executor owns these during a read.
  std::unique_ptr<storage::CheckpointReader> reader;
  std::optional<SnapshotRowCutter> rows;
  std::string bytes;
  storage::Status status;
};

SnapshotSender::SnapshotSender(const Options& options, storage::CheckpointStore& store,
                               Executor& executor, Send send, Pace pace, Ended ended)
    : options_(options),
      store_(store),
      executor_(executor),
      send_(std::move(send)),
      pace_(std::move(pace)),
      ended_(std::move(ended)),
      reading_(std::make_shared<Reading>()) {
  reading_->sender = this;
  ReadOn();
}

SnapshotSender::~SnapshotSender() { reading_->sender = nullptr; }

void SnapshotSender::ReadOn() {
  if (read_under_way_ || all_sent_ || next_sequence_ >= acknowledged_ + kChunksInFlight) return;
  read_under_way_ = true;
  executor_.Run(
      [reading = reading_, &store = store_, options = options_] {
        if (!reading->reader) {
          auto reader = store.tiered() != nullptr && !options.expands
                            ? store.tiered()->NewSnapshotReader(options.partition)
                            : store.NewReader(options.partition);
          if (!reader) {
            reading->status = std::unexpected(reader.error());
            return;
          }
          reading->reader = storage::CountRows(std::move(*reader), options.partition);
          reading->rows.emplace(*reading->reader);
        }
        reading->status = reading->rows->Fill(reading->bytes, options.chunk_bytes);
      },
      [reading = reading_] {
        if (reading->sender != nullptr) reading->sender->OnRead();
      });
}

void SnapshotSender::OnRead() {
  if (reading_->status) return SendRead();
  read_error_ = reading_->status.error();
  End(false);
}

// Reading pauses until this chunk is sent.
void SnapshotSender::SendRead() {
  paced_ = pace_ && !pace_(reading_->bytes.size());
  if (paced_) return;
  read_under_way_ = false;
  raft::SnapshotChunk chunk;
  chunk.term = options_.term;
  chunk.transfer = options_.transfer;
  chunk.info = reading_->reader->info().snapshot;
  chunk.hash_seed = reading_->reader->info().hash_seed;
  chunk.sequence = next_sequence_++;
  chunk.bytes = std::make_shared<const std::string>(std::exchange(reading_->bytes, {}));
  chunk.done = all_sent_ = reading_->rows->done();
  reading_->value_ms = reading_->rows->largest_value() / kValueBytesPerMs;
  send_(options_.follower, std::move(chunk));
  ReadOn();
}

void SnapshotSender::OnReply(const raft::SnapshotReply& reply) {
  if (reply.term != options_.term || reply.transfer != options_.transfer) return;
  if (!reply.accepted) return End(false);
  if (reply.sequence < acknowledged_) return;
  acknowledged_ = reply.sequence;
  last_progress_ms_ = now_ms_;
  if (all_sent_ && acknowledged_ >= next_sequence_) return End(true);
  ReadOn();
}

void SnapshotSender::OnLinkBroken() { End(false); }

void SnapshotSender::Tick(uint64_t monotonic_ms) {
  now_ms_ = monotonic_ms;
  const bool follower_is_asked = acknowledged_ < next_sequence_;
  if (paced_ || !follower_is_asked) last_progress_ms_ = monotonic_ms;
  if (paced_) SendRead();
  if (last_progress_ms_ == 0) last_progress_ms_ = monotonic_ms;
  if (monotonic_ms - last_progress_ms_ > options_.idle_timeout_ms + reading_->value_ms) End(false);
}

void SnapshotSender::End(bool ok) {
  if (std::exchange(ended_called_, true)) return;
  reading_->sender = nullptr;
  paced_ = false;
  ended_(ok);
}

struct SnapshotReceiver::Writing {
  SnapshotReceiver* receiver = nullptr;  // Null once it is gone. The owner's thread only.
  bool failed = false;                   // The owner's thread only.
  storage::TieredStore* tier = nullptr;  // Null: OwnCopies is skipped. The owner's thread only.
  // The executor owns these.
  std::unique_ptr<storage::CheckpointWriter> writer;
  SnapshotRowJoiner rows;
  storage::Status status;
  uint64_t keys = 0;
  bool places = false;  // Value files take only plain values.
  storage::StoredDictionaries dictionaries;
  std::optional<storage::RowExpander> expander;

  void Open(storage::CheckpointStore& store, storage::PartitionId partition) {
    auto opened = places && store.tiered() != nullptr
                      ? store.tiered()->NewSnapshotWriter(partition)
                      : store.NewWriter(partition, storage::CheckpointStore::Kind::kFull);
    if (opened) {
      writer = std::move(*opened);
    } else {
      status = std::unexpected(opened.error());
    }
  }

  void Write(std::string_view bytes, const OwnCopies& copies) {
    if (!status) return;
    status = rows.Add(bytes, [&](const storage::CheckpointRow& row) {
      return row.database == kDictionaryDatabase ? AddDictionary(row) : Put(row, copies);
    });
  }

  storage::Status AddDictionary(const storage::CheckpointRow& row) {
    auto dictionary = storage::StoredDictionary::Decode(row.key, row.value);
    if (!dictionary || !row.is_whole()) return std::unexpected(storage::MalformedValue());
    dictionaries.push_back(std::move(*dictionary));
    return {};
  }

  storage::Status Put(storage::CheckpointRow row, const OwnCopies& copies) {
    if (row.database != storage::kLedgerDatabase && !row.continues) ++keys;
    if (places) {
      if (!expander) expander.emplace(std::exchange(dictionaries, {}));
      if (storage::Status plain = expander->MakePlain(row); !plain) return plain;
    }
    return copies.Put(row, *writer);
  }

  void Finish(const raft::SnapshotInfo& snapshot, uint64_t hash_seed) {
    if (status && !rows.whole()) {
      status = std::unexpected(
          storage::Error{storage::Code::kCorrupt, "a snapshot ends in the middle of a row"});
    }
    if (status) {
      status = writer->Finish({.snapshot = snapshot,
                               .hash_seed = hash_seed,
                               .keys = keys,
                               .dictionaries = std::move(dictionaries)});
    }
    if (status) status = writer->Ingest();
  }
};

SnapshotReceiver::SnapshotReceiver(PartitionState& state, storage::CheckpointStore& store,
                                   Executor& executor, const raft::SnapshotChunk& first,
                                   Reply reply, Ingested ingested, bool places_values)
    : state_(state),
      executor_(executor),
      term_(first.term),
      transfer_(first.transfer),
      info_(first.info),
      reply_(std::move(reply)),
      ingested_(std::move(ingested)),
      writing_(std::make_shared<Writing>()) {
  writing_->receiver = this;
  if (places_values || state.keyspace().tally().record_bytes != 0) writing_->tier = store.tiered();
  writing_->places = places_values;
  executor_.Run(
      [writing = writing_, &store, partition = state.id()] { writing->Open(store, partition); },
      [] {});
}

SnapshotReceiver::~SnapshotReceiver() {
  writing_->receiver = nullptr;
  // Delete an unfinished transfer's files on the executor, after the steps that may still use them.
  executor_.Run([writing = writing_] { writing->writer.reset(); }, [] {});
}

bool SnapshotReceiver::Continues(const raft::SnapshotChunk& chunk) const {
  return chunk.term == term_ && chunk.transfer == transfer_;
}

// Chunks from a broken link may be read after chunks from its successor.
bool SnapshotReceiver::Replaces(const raft::SnapshotChunk& chunk) const {
  return chunk.term == term_ && chunk.transfer < transfer_;
}

// The disk may be slow, or busy with other partitions. A new transfer would only add to its work.
void SnapshotReceiver::Tick(uint64_t monotonic_ms) {
  constexpr uint64_t kRemindEveryMs = 2000;
  constexpr int kRemindersMax = 150;
  if (awaits_chunk() || failed() || reminded_ms_ == 0) reminded_ms_ = monotonic_ms;
  if (monotonic_ms < reminded_ms_ + kRemindEveryMs || reminders_ == kRemindersMax) return;
  reminded_ms_ = monotonic_ms;
  ++reminders_;
  reply_(written_, true);
}

bool SnapshotReceiver::failed() const { return writing_->failed; }

void SnapshotReceiver::OnChunk(const raft::SnapshotChunk& chunk) {
  // Answer a duplicate again, since the reply may have been lost.
  if (!writing_->failed && chunk.sequence < next_sequence_) return reply_(written_, true);
  if (chunk.sequence > next_sequence_) writing_->failed = true;  // One was lost: start over.
  if (writing_->failed) return reply_(written_, false);
  ++next_sequence_;
  const auto copies = std::make_shared<OwnCopies>();
  if (chunk.bytes && writing_->tier != nullptr)
    copies->Find(*chunk.bytes, seen_rows_, state_.keyspace(), *writing_->tier, state_.id());
  executor_.Run(
      [writing = writing_, chunk, copies, info = info_] {
        if (chunk.bytes) writing->Write(*chunk.bytes, *copies);
        if (chunk.done) writing->Finish(info, chunk.hash_seed);
      },
      [writing = writing_, sequence = chunk.sequence, done = chunk.done] {
        SnapshotReceiver* receiver = writing->receiver;
        if (receiver == nullptr || writing->failed) return;
        writing->failed = !writing->status;
        if (!writing->failed) receiver->written_ = sequence + 1;
        receiver->reminders_ = 0;
        receiver->reply_(receiver->written_, !writing->failed);
        if (done && !writing->failed) receiver->ingested_(receiver->info_);
      });
}

}  // namespace server
