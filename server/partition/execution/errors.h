// Errors that redirect a command or report its outcome. The texts match Redis 7.0 (cluster.c) where
// it has an equivalent. Clients act on the first word.
#pragma once

#include <string_view>

namespace server {

// The command was not executed.
inline constexpr std::string_view kLoadingError = "LOADING Redis is loading the dataset in memory";
inline constexpr std::string_view kClusterDownError = "CLUSTERDOWN The cluster is down";
inline constexpr std::string_view kNoLeaderError =
    "LOADING This node has no leader yet: a majority of the nodes must be up and connected";
inline constexpr std::string_view kCrossSlotError =
    "CROSSSLOT Keys in request don't hash to the same slot";
inline constexpr std::string_view kOutOfMemoryError =
    "OOM command not allowed when used memory > 'maxmemory'.";
inline constexpr std::string_view kDiskFullError =
    "MISCONF Errors writing to the AOF file: No space left on device";
inline constexpr std::string_view kCheckpointFailedError =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to "
    "disk. Commands that may modify the data set are disabled, because this instance is configured "
    "to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error "
    "option). Please check the Redis logs for details about the RDB error.";
inline constexpr std::string_view kFewReplicasError =
    "NOREPLICAS Not enough good replicas to write.";
inline constexpr std::string_view kClusterDownReadsOnlyError =
    "CLUSTERDOWN The cluster is down and only accepts read commands";
inline constexpr std::string_view kReadOnlyReplicaError =
    "READONLY You can't write against a read only replica.";
inline constexpr std::string_view kMasterDownError =
    "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
inline constexpr std::string_view kNotExecutedError =
    "TRYAGAIN The command was not executed: leadership moved before it was committed";
inline constexpr std::string_view kSlotsMovedError =
    "TRYAGAIN The command was not executed: slots have moved, and this node does not know where";
inline constexpr std::string_view kLockedError =
    "TRYAGAIN The command was not executed: another transaction holds its keys";
inline constexpr std::string_view kSlowDiskError =
    "TRYAGAIN The command was not executed: its values have not come from the disk in time";
inline constexpr std::string_view kAttemptsFailedError =
    "TRYAGAIN The command was not executed: its locks were lost again and again";
inline constexpr std::string_view kNoMemoryForTransactionError =
    "OOM the server lacks the memory for so large a transaction: split it, or raise maxmemory-work";
inline constexpr std::string_view kTooLargeToSpanError =
    "ERR The command would move more than 60 MiB from or to one partition: give its keys one hash "
    "tag";
inline constexpr std::string_view kTooManyKeysError =
    "ERR A partition has too many keys to list them in a script or transaction";
inline constexpr std::string_view kUnblockedError =
    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";
inline constexpr std::string_view kClientUnblockedError =
    "UNBLOCKED client unblocked via CLIENT UNBLOCK";
inline constexpr std::string_view kUnknownCallError =
    "ERR The node that leads this key runs another version, and does not know this command";
inline constexpr std::string_view kUnknownUserError =
    "NOPERM The node that leads this key does not know the user";
inline constexpr std::string_view kTooLargeToForwardError =
    "ERR The command is too large to forward: send it to the node that leads the key";
inline constexpr std::string_view kTooLargeToReturnError =
    "ERR The reply would be too large to forward: send the command to the node that leads the key";
// The session adds EXECABORT.
inline constexpr std::string_view kTransactionTooLargeError = "ERR it cannot write so much at once";
// Between nodes only: the sender must look for the leader again.
inline constexpr std::string_view kCallRefusedError = "MOVED 0 :0";
// The same, but the sender must first read its queued replies.
inline constexpr std::string_view kCallThrottledError = "MOVED 0 :0 throttled";
// The outcome is unknown.
inline constexpr std::string_view kUncertainError =
    "UNCERTAIN The command may or may not have been executed: leadership was lost before it was "
    "committed";
inline constexpr std::string_view kUnloggedError =
    "UNCERTAIN The command may or may not take effect: there is no space to log what was written";
inline constexpr std::string_view kReplyLostError =
    "UNCERTAIN The transaction was committed, but a part of its reply is lost";
inline constexpr std::string_view kPartlyExecutedError =
    "UNCERTAIN The command was executed for a part of the keys only";

}  // namespace server
