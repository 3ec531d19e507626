// Small named documents that every node of the cluster has: ACL users, function libraries. They are
// kept by the control group (a server on its own has one of a single member), so a change counts
// once it is committed there, and every node hears of it.
//
// How to use it. Your documents are those whose names begin with a word of yours and a slash.
//
// Reading: each shard has them all, as they were last heard, in `NodeApi::documents()`: an
// immutable set, shared by pointer. Who wants to make something of them (compile a library) listens
// to the changes, on the home shard's thread; see node_documents.cc, which is the place to add it:
//
//   documents_->Listen("function/", [this](const DocumentsPtr& all) { ... });
//
// Changing, from a session command on any shard of any node:
//
//   call.node.ChangeDocuments(
//       [code, replace](const DocumentSet& present) -> DocumentChanges {
//         if (present.Find("function/mylib") && !replace) {
//           return tl::unexpected("ERR Library 'mylib' already exists");
//         }
//         return std::vector<DocumentChange>{{"function/mylib", code}};  // nullopt: deleted.
//       },
//       [answer = call.session.Defer()](const std::string& error) { ... });
//
// `error` is empty once the change is committed and this node has it: the next command here sees
// it, the other nodes follow within milliseconds. The first function sees all there is, and runs
// again when another node was faster, so two nodes never overwrite each other's changes. An error,
// or that there is nothing to change, counts only of what is newest: it is asked for before.
//
// Before a node serves clients its listeners have been told what there is.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/types.h"
#include "server/commands/document_set.h"
#include "server/partition/partition_call.h"

namespace server {

class Documents {
 public:
  using Done = std::function<void(std::string error)>;
  using Hear = std::function<void(const DocumentsPtr& all)>;

  struct Events {
    // Runs it on the control group's leader, wherever that is.
    std::function<void(PartitionCall call, std::function<void(std::string reply)> answer)> run;
    // From now on `all` can be relied on; the listeners have heard. May be empty.
    std::function<void()> known;
    // Keeps a copy for a start at which that group has no leader. May be empty.
    std::function<void(const std::string& copy)> save;
  };

  // `copy`: what was saved last, or empty.
  Documents(Events events, std::string_view copy);
  ~Documents();

  void Listen(std::string prefix, Hear hear);
  void Change(DocumentEdit edit, Done done);

  // The control group was asked since this node started, or is not to be had and there is a copy.
  bool known() const { return known_; }
  const DocumentsPtr& all() const { return all_; }
  uint64_t revision() const { return all_->revision; }
  // Answers each change that takes too long with an error: an answer of the control group may be
  // lost. To be called again and again, also while there is no cluster yet.
  void EndLateChanges(uint64_t monotonic_ms);
  // Another node has seen this revision.
  void OnAnnounced(uint64_t revision);
  // `leads` means that this node leads the control group and polls it for changes by other nodes.
  // Polling pauses while `control_index` (see ClusterEvents) is nonzero and stays the same.
  void Tick(uint64_t monotonic_ms, bool leads, raft::Index control_index = 0);

 private:
  struct Listener {
    std::string prefix;
    Hear hear;
  };
  struct Waiting {
    DocumentEdit edit;
    Done done;
    uint64_t since_ms = 0;
    int tries = 0;
  };
  // What the first change waits for.
  enum class Awaits : uint8_t { kNothing, kRead, kChange };

  void Read();
  void OnRead(const std::string& reply);
  void RunFirst(bool is_newest);
  void ReadAndRunFirst();
  void ReadForFirst();
  void OnChanged(const std::vector<DocumentChange>& changes, uint64_t expected,
                 const std::string& reply);
  void RunNext();
  void Finish(const std::string& error);
  void Take(DocumentSet next);
  void Know();

  const Events events_;
  std::shared_ptr<bool> alive_;  // False once this is gone: late answers ask it.
  DocumentsPtr all_;
  bool has_copy_ = false;
  bool known_ = false;
  std::vector<Listener> listeners_;
  std::deque<Waiting> waiting_;
  bool changing_ = false;  // The first of them is under way.
  Awaits awaits_ = Awaits::kNothing;
  uint64_t question_ = 0;         // Counts what was asked for changes: late answers are ignored.
  uint64_t first_asked_ms_ = 0;   // When the read for the first change was sent,
  uint64_t first_answer_ms_ = 0;  // and how long its answer is waited for.
  bool reading_ = false;
  uint64_t announced_ = 0;
  raft::Index control_index_ = 0;
  raft::Index current_at_index_ = 0;  // A read at this index found nothing new.
  uint64_t now_ms_ = 0;
  uint64_t began_ms_ = 0;
  uint64_t next_read_ms_ = 0;
  uint64_t asked_ms_ = 0;
  uint64_t answer_ms_;  // So long an answer is waited for.
};

}  // namespace server
