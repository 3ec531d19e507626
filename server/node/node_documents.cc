// The documents that all nodes have: who hears of them here. What needs to make something of them
// listens in StartDocuments.
#include "raft/frame.h"
#include "server/commands/functions.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/node/node_users.h"
#include "server/node/shared_passwords.h"

namespace server {
namespace {

constexpr size_t kCopyBytesMax = 1 << 30;

}  // namespace

bool Node::StartUsers() {
  NodeUsers::Events events;
  events.publish = [this](const acl::UsersPtr& users, bool anew) {
    OnAllShards([users, anew](Shard& shard) { shard.clients().SetUsers(users, anew); });
  };
  if (cluster_enabled_) {
    events.change_documents = [this](DocumentEdit edit, Documents::Done done) {
      ChangeForAll(std::move(edit), std::move(done));
    };
  }
  users_ = std::make_unique<NodeUsers>(std::move(events));
  const std::string error = users_->Start(*settings_);
  if (!error.empty()) logging::Error("access control lists: {}", error);
  return error.empty();
}

void Node::StartDocuments() {
  Shard& home = shards_[0];
  Documents::Events events;
  events.run = [&home](PartitionCall call, std::function<void(std::string reply)> answer) {
    Deferred deferred = DeferredOf(std::move(call), /*slot=*/0);
    deferred.forwards = true;
    deferred.answer = std::move(answer);
    home.services().partitions.Submit(kControlGroup, std::move(deferred));
  };
  events.known = [this] { OnDocumentsKnown(); };
  if (cluster_enabled_) events.save = [this](const std::string& copy) { SaveDocuments(copy); };
  documents_ = std::make_unique<Documents>(std::move(events), SavedDocuments());
  documents_->Listen("", [this](const DocumentsPtr&) {
    if (cluster_) cluster_->AnnounceSoon();
  });
  documents_->Listen(std::string(commands::kFunctionDocuments),
                     [this](const DocumentsPtr& all) { OnFunctions(all); });
  if (cluster_enabled_) {
    for (const std::string_view prefix : {std::string_view("acl/"), kPasswordDocuments}) {
      documents_->Listen(std::string(prefix),
                         [this](const DocumentsPtr& all) { users_->OnDocuments(all); });
    }
  }
  documents_load_ = !cluster_enabled_ || !data_directory_->meta().cluster.empty();
  if (documents_load_) PartitionLoads();
}

void Node::OnDocumentsKnown() {
  if (documents_load_) PartitionReady();
  if (topology_) PublishTopology(topology_);
}

void Node::WatchDocuments() {
  documents_->EndLateChanges(now_ms_);
  if (cluster_enabled_ && !formed_) return;
  const PartitionHost* control = shards_[0].hosts().Find(kControlGroup);
  const bool leads = cluster_enabled_ && control != nullptr && control->partition().serving();
  documents_->Tick(now_ms_, leads);
  documents_heard_.Tick(now_ms_);
  if (!cluster_enabled_ || !documents_->known()) return;
  const auto is_member = [this](std::string_view node) {
    return cluster_ && cluster_->registry() && cluster_->registry()->IsMember(node);
  };
  if (is_member(node_id_)) users_->SharePassword(node_id_, is_member);
}

void Node::ChangeForAll(DocumentEdit edit, Documents::Done done) {
  documents_->Change(std::move(edit), [this, done = std::move(done)](const std::string& error) {
    constexpr uint64_t kWaitMs = 1000;
    if (!error.empty() || !topology_) return done(error);
    std::vector<raft::NodeId> others;
    for (const ClusterNode& node : topology_->nodes) {
      const bool hears = node.connected && !node.suspected;
      if (node.id != topology_->self && hears) others.push_back(node.id);
    }
    documents_heard_.Await(documents_->revision(), std::move(others), now_ms_ + kWaitMs,
                           [done] { done(""); });
  });
}

void Node::ChangeDocuments(Shard& asker, DocumentEdit edit,
                           std::function<void(std::string error)> answer) {
  OnShard(shards_[0], [this, &asker, edit = std::move(edit), answer = std::move(answer)](Shard&) {
    // By letter, behind what has changed.
    ChangeForAll(edit, [this, &asker, answer](const std::string& error) {
      OnShard(asker, [answer, error](Shard&) { answer(error); });
    });
  });
}

// A copy for a start at which the control group has lost its majority: what it has committed can
// be read nowhere then, and clients are to be served all the same, with the users that there were.
std::string Node::SavedDocuments() const {
  const auto file = disk_->Open(data_directory_->path() + "/documents");
  const auto size = file ? (*file)->Size() : storage::Result<uint64_t>(0);
  if (!size || *size == 0 || *size > kCopyBytesMax) return {};
  std::string bytes(*size, '\0');
  if (!(*file)->ReadAt(0, bytes.data(), bytes.size())) return {};
  raft::FrameReader reader(kCopyBytesMax);
  reader.Feed(bytes);
  raft::FrameReader::Frame frame;
  if (reader.Next(frame) != raft::FrameReader::Outcome::kFrame) return {};
  return std::string(frame.payload);
}

void Node::SaveDocuments(const std::string& copy) {
  std::string bytes;
  raft::AppendFrame({}, copy, bytes);  // For its checksum.
  const std::string path = data_directory_->path() + "/documents";
  const auto save = [&]() -> storage::Status {
    auto file = disk_->CreatePreallocated(path + ".tmp", bytes.size());
    if (!file) return tl::unexpected(file.error());
    if (storage::Status status = (*file)->WriteAt(0, bytes); !status) return status;
    if (storage::Status status = (*file)->SyncData(); !status) return status;
    return disk_->Rename(path + ".tmp", path);
  };
  if (const storage::Status status = save(); !status) {
    logging::Warn("no copy of the documents is kept here: {}", status.error().what);
  }
}

}  // namespace server
