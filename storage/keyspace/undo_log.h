// Takes back changes to a keyspace, in time and memory proportional to the changes.
//
// It covers every change from its construction to its destruction, in all databases and the ledger.
// A keyspace has at most one at a time. A checkpoint or a digest walk may be in progress.
#pragma once

namespace storage {

class Keyspace;

class UndoLog {
 public:
  explicit UndoLog(Keyspace& keyspace);  // Allocates nothing.
  ~UndoLog();                            // Keeps the changes that were not undone.
  UndoLog(const UndoLog&) = delete;
  UndoLog& operator=(const UndoLog&) = delete;

  bool empty() const;  // True if there is nothing to undo.
  // Restores the state at construction, and goes on recording. It invalidates pointers to items.
  // The observer is not called: it has heard of each of these keys before its change.
  void Undo();
};

}  // namespace storage
