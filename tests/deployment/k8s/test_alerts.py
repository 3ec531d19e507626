"""Prometheus fires each alert for its fault, and none for a healthy node."""

import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import yaml

import image

GENERATOR = runpy.run_path(f"{image.ROOT}/tools/generate/alerts-page")
CLAIM = '{persistentvolumeclaim="data-loomcache-0"}'
# A sample a minute, in promtool's notation: "a+bxN" starts at a and adds b, N times.
HEALTHY = {
    "loomcache_ready": "1x60",
    'kube_statefulset_replicas{statefulset="loomcache"}': "3x60",
    'kube_statefulset_status_replicas_ready{statefulset="loomcache"}': "3x60",
    'loomcache_raft_has_leader{partition="0"}': "1x60",
    'loomcache_raft_lag_entries{partition="0"}': "3x60",
    'loomcache_raft_term{partition="0"}': "1x50 2x10",
    "loomcache_verify_mismatches_total": "0x60",
    "loomcache_checkpoints_failing": "0x60",
    "loomcache_partitions_lost": "0x60",
    'loomcache_task_idle_seconds{task="rebalancing"}': "5x60",
    "loomcache_cluster_nodes": "3x60",
    "loomcache_cluster_nodes_connected": "3x60",
    "loomcache_partitions_under_replicated": "0x60",
    "loomcache_partitions_at_risk": "0x60",
    "loomcache_wal_sync_seconds_sum": "0+1x60",
    "loomcache_wal_sync_seconds_count": "0+1000x60",
    "loomcache_memory_dataset_bytes": "95x60",
    "loomcache_memory_max_bytes": "0x60",
    "loomcache_evicted_keys_total": "0x60",
    "loomcache_clients_connected": "10x60",
    "loomcache_clients_max": "100x60",
    "loomcache_tls_certificate_expiry_timestamp_seconds": "9000000x60",
    "kubelet_volume_stats_available_bytes" + CLAIM: "50x60",
    "kubelet_volume_stats_capacity_bytes" + CLAIM: "100x60",
}
# The alerts that fire after an hour, and what differs from a healthy node.
CASES: list[tuple[str, dict[str, str]]] = [
    ("", {}),
    ("", {"loomcache_cluster_nodes_connected": "3x55 2x5"}),
    ("", {"loomcache_memory_max_bytes": "100x60", "loomcache_evicted_keys_total": "0+5x60"}),
    ("Unavailable", {"loomcache_ready": "1x30 stale"}),
    ("Unavailable NotReady", {"loomcache_ready": "1x30 0x30"}),
    ("NoPodReady", {'kube_statefulset_status_replicas_ready{statefulset="loomcache"}': "0x60"}),
    ("NoLeader", {'loomcache_raft_has_leader{partition="0"}': "1x55 0x5"}),
    ("ReplicasDiffer", {"loomcache_verify_mismatches_total": "0x10 1x50"}),
    ("CheckpointFailing", {"loomcache_checkpoints_failing": "1x60"}),
    ("ValueReadsFailing", {"loomcache_tiering_read_errors_total": "0x50 1x10"}),
    ("", {"loomcache_tiering_read_errors_total": "4x60"}),
    ("DataLost", {"loomcache_partitions_lost": "0x50 3x10"}),
    ("WorkStuck", {'loomcache_task_idle_seconds{task="rebalancing"}': "0+60x60"}),
    ("", {'loomcache_task_idle_seconds{task="rebalancing",pod="bystander"}': "0+60x60"}),
    ("WorkStuck", {'loomcache_task_idle_seconds{task="checkpoint"}': "0+60x60"}),
    ("NodeMissing", {"loomcache_cluster_nodes_connected": "2x60"}),
    ("", {"loomcache_partitions_at_risk": "16x60"}),
    ("", {"loomcache_partitions_under_replicated": "1x60", "loomcache_partitions_at_risk": "1x60",
          "loomcache_cluster_nodes": "1x60", "loomcache_cluster_nodes_connected": "1x60"}),
    ("UnderReplicated", {"loomcache_partitions_under_replicated": "9x60"}),
    ("PartitionsAtRisk", {"loomcache_partitions_under_replicated": "0x40 9x20",
                          "loomcache_partitions_at_risk": "0x40 9x20"}),
    ("ReplicaBehind", {'loomcache_raft_lag_entries{partition="0"}': "0+1000x60"}),
    ("FrequentElections", {'loomcache_raft_term{partition="0"}': "1+1x60"}),
    ("SlowDisk", {"loomcache_wal_sync_seconds_count": "0+10x60"}),
    ("VolumeFilling", {"kubelet_volume_stats_available_bytes" + CLAIM: "10x60"}),
    ("MemoryFull", {"loomcache_memory_max_bytes": "100x60"}),
    ("MemoryFull", {"loomcache_memory_data_max_bytes": "100x60"}),
    ("TooManyClients", {"loomcache_clients_connected": "95x60"}),
    ("MasterServiceFailing", {"loomcache_master_service_failing": "0x40 1x20"}),
    ("", {"loomcache_master_service_failing": "0x55 1x5"}),
    ("ContinuousBackupBehind", {"loomcache_continuous_backup_timestamp_seconds": "0+60x30 1800x29"}),
    ("", {"loomcache_continuous_backup_timestamp_seconds": "0+60x60"}),
    ("StandbyBehind", {"loomcache_standby_timestamp_seconds": "0+60x30 1800x29"}),
    ("", {"loomcache_standby_timestamp_seconds": "0+60x60"}),
    ("CertificateExpiring", {"loomcache_tls_certificate_expiry_timestamp_seconds": "90000x60"}),
]


# The clock of these tests starts at 0, so a backup can be too old only on the second day.
BACKUP = "loomcache_last_backup_timestamp_seconds"
BACKUP_CASES = [{"interval": "5m", "input_series": [{"series": BACKUP, "values": values}],
                 "promql_expr_test": [{"expr": 'count(ALERTS{alertname="LoomCacheBackupOld",alertstate="firing"})',
                                       "eval_time": "27h", "exp_samples": [{"labels": "{}", "value": 1}] * fires}]}
                for values, fires in (("60x330", 1), ("60x290 86400x40", 0), ("0x330", 0))]


def promtool_case(alerts: str, changes: dict[str, str]) -> dict:
    firing = [{"labels": f'{{alertname="LoomCache{name}"}}', "value": 1} for name in alerts.split()]
    return {"interval": "1m",
            "input_series": [{"series": name, "values": values} for name, values in (HEALTHY | changes).items()],
            "promql_expr_test": [{"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "60m",
                                  "exp_samples": firing}]}


class Alerts(unittest.TestCase):
    def test_the_page_is_what_its_generator_makes(self) -> None:
        self.assertEqual(GENERATOR["PAGE"].read_text(), GENERATOR["text"]())
        self.assertEqual(GENERATOR["RULE_FILE"].read_text(), GENERATOR["rule_file"]())

    def test_every_alert_has_a_case(self) -> None:
        self.assertEqual({rule["alert"] for group in GENERATOR["spec"]()["groups"] for rule in group["rules"]},
                         {f"LoomCache{name}" for alerts, _ in CASES for name in alerts.split()} |
                         {"LoomCacheBackupOld"})

    def test_exactly_the_expected_alerts_fire(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(GENERATOR["RULE_FILE"], folder / "rules.yaml")
        for interval, cases in (("1m", [promtool_case(*case) for case in CASES]), ("5m", BACKUP_CASES)):
            tests = {"rule_files": ["rules.yaml"], "evaluation_interval": interval, "tests": cases}
            (folder / "tests.yaml").write_text(yaml.safe_dump(tests))
            self.assertEqual(subprocess.call(["promtool", "test", "rules", "tests.yaml"], cwd=folder), 0)


if __name__ == "__main__":
    if shutil.which("promtool") is None:
        print("skipped: there is no promtool; tools/setup installs it")
        sys.exit(77)
    unittest.main()
