// The view of a stream. Its blocks, groups, consumers, pending entries and producers are each
// ordered by a key. The view keeps the old state of the unread keys that change.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/types/stream.h"
#include "storage/types/value_view.h"

namespace storage {

class StreamView final : public ValueView {
 public:
  // The encoding has pending entries in the order of delivery. The digest needs them by id.
  StreamView(const Stream& stream, bool pending_by_id);

  void OnBlockAdded(const StreamBlock& block);
  void OnBlockDropped(const std::shared_ptr<const StreamBlock>& block);
  void BeforeBlockChange(const StreamBlock& block);
  // The arguments after `block` are those of StreamBlock::Reinsert.
  void BeforeErase(const StreamBlock& block, size_t offset, std::string_view bytes, size_t entries);
  // The stream calls these before it adds, changes or removes what they name.
  void BeforeGroup(std::string_view name) { KeepGroup(name); }
  void BeforeConsumer(const StreamGroup& group, std::string_view name);
  void BeforePending(const StreamGroup& group, const PendingEntry& entry, bool exists);
  void BeforeProducer(std::string_view name);

  size_t preserved_bytes() const override { return preserved_bytes_; }

 private:
  enum class Part { kBlocks, kGroups, kConsumers, kPending, kProducers };

  // Encoded records by key. An empty record means that the key did not exist.
  template <typename Key>
  struct Records {
    std::optional<Key> cursor;  // The last key that was read.
    std::map<Key, std::string, std::less<>> kept;
    size_t unread = 0;
  };
  struct Block {
    bool is_new = false;
    std::shared_ptr<const StreamBlock> copy;  // Null: the stream has it.
    std::string erasures;                     // To take back, newest first.

    size_t memory_bytes() const;
  };
  struct Group {
    Records<std::string> consumers;
    Records<StreamId> pending;  // A record ends with the name of its consumer.
    StreamId last_pending;      // Greater keys are new.
  };

  bool Step() override;
  void StepInBlocks();
  void StepInGroups();
  void StepInConsumers();
  void StepInPending();
  void StepInProducers();

  template <typename Change>
  void ChangeBlock(StreamId base, const Change& change);
  Group* KeepGroup(std::string_view name);  // Null if it is new or has been read.
  const StreamGroup* FindLiveGroup(std::string_view name) const;
  template <typename Key, typename Name, typename Encode>
  void Keep(Records<Key>& records, const Name& key, const Encode& encode);
  template <typename Key>
  std::string TakeFirst(Records<Key>& records);

  const Stream& stream_;
  const bool pending_by_id_;
  Part part_ = Part::kBlocks;
  size_t unread_blocks_;
  StreamId first_base_;  // Of the unread blocks.
  StreamId last_base_;
  std::map<StreamId, Block> blocks_;
  Records<std::string> group_heads_;
  std::map<std::string, Group, std::less<>> groups_;  // The one being read is the first.
  std::deque<std::string> consumer_names_;            // Of that group.
  std::string producers_head_;
  Records<std::string> producers_;
  size_t preserved_bytes_ = 0;
};

}  // namespace storage
