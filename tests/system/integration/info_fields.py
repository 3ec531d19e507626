"""The INFO fields of Redis 7.0 that monitoring tools read, according to their sources.

redis_exporter: exporter/exporter.go and info.go; Datadog: redisdb/constants.py; Telegraf:
plugins/inputs/redis/redis.go; Zabbix: templates/db/redis; collectd: src/redis.c.
"""

READ_BY = {
    "redis_exporter": """
        redis_version redis_build_id redis_mode os tcp_port run_id process_id master_replid role maxmemory_policy
        uptime_in_seconds io_threads_active hz configured_hz connected_clients blocked_clients maxclients
        tracking_clients clients_in_timeout_table client_recent_max_output_buffer client_recent_max_input_buffer
        allocator_active allocator_allocated allocator_resident allocator_frag_ratio allocator_frag_bytes
        allocator_rss_ratio allocator_rss_bytes used_memory used_memory_rss used_memory_peak used_memory_lua
        used_memory_vm_eval used_memory_scripts_eval used_memory_overhead used_memory_startup used_memory_dataset
        number_of_cached_scripts number_of_functions number_of_libraries used_memory_vm_functions
        used_memory_scripts used_memory_functions used_memory_vm_total maxmemory mem_fragmentation_ratio
        mem_fragmentation_bytes mem_clients_slaves mem_clients_normal mem_cluster_links mem_aof_buffer
        mem_replication_backlog expired_stale_perc mem_not_counted_for_evict mem_total_replication_buffers
        lazyfree_pending_objects lazyfreed_objects active_defrag_running migrate_cached_sockets active_defrag_hits
        active_defrag_misses active_defrag_key_hits active_defrag_key_misses loading async_loading
        rdb_changes_since_last_save rdb_bgsave_in_progress rdb_last_save_time rdb_last_bgsave_status
        rdb_last_bgsave_time_sec rdb_current_bgsave_time_sec rdb_saves rdb_last_cow_size rdb_last_load_keys_expired
        rdb_last_load_keys_loaded aof_enabled aof_rewrite_in_progress aof_rewrite_scheduled
        aof_last_rewrite_time_sec aof_current_rewrite_time_sec aof_last_cow_size aof_current_size aof_base_size
        aof_pending_rewrite aof_buffer_length aof_pending_bio_fsync aof_delayed_fsync aof_last_bgrewrite_status
        aof_last_write_status module_fork_in_progress module_fork_last_cow_size current_eviction_exceeded_time
        pubsub_channels pubsub_patterns pubsubshard_channels latest_fork_usec tracking_total_keys
        tracking_total_items tracking_total_prefixes connected_slaves repl_backlog_size repl_backlog_active
        repl_backlog_first_byte_offset repl_backlog_histlen master_repl_offset second_repl_offset
        slave_expires_tracked_keys sync_full sync_partial_ok sync_partial_err total_connections_received
        total_commands_processed rejected_connections total_net_input_bytes total_net_output_bytes
        total_net_repl_input_bytes total_net_repl_output_bytes expired_keys expired_time_cap_reached_count
        expire_cycle_cpu_milliseconds evicted_keys evicted_clients total_eviction_exceeded_time keyspace_hits
        keyspace_misses used_cpu_sys used_cpu_user used_cpu_sys_children used_cpu_user_children
        used_cpu_sys_main_thread used_cpu_user_main_thread unexpected_error_replies total_error_replies
        dump_payload_sanitizations total_reads_processed total_writes_processed io_threaded_reads_processed
        io_threaded_writes_processed reply_buffer_shrinks reply_buffer_expands""",
    "Datadog": """
        role io_threads_active active_defrag_running active_defrag_hits aof_last_rewrite_time_sec
        aof_rewrite_in_progress aof_current_size aof_buffer_length aof_base_size aof_delayed_fsync
        aof_pending_rewrite aof_rewrites connected_clients connected_slaves rejected_connections blocked_clients
        client_recent_max_input_buffer client_recent_max_output_buffer evicted_keys expired_keys latest_fork_usec
        instantaneous_input_kbps instantaneous_output_kbps instantaneous_ops_per_sec total_connections_received
        pubsub_channels rdb_last_bgsave_time_sec rdb_changes_since_last_save mem_total_replication_buffers
        used_memory_lua used_memory_vm_eval used_memory_vm_total used_memory_scripts maxmemory
        total_net_repl_input_bytes total_net_repl_output_bytes clients_in_timeout_table cluster_connections
        cluster_enabled unexpected_error_replies current_active_defrag_time total_active_defrag_time
        current_eviction_exceeded_time current_cow_peak current_cow_size current_cow_size_age total_forks
        instantaneous_input_repl_kbps instantaneous_output_repl_kbps rss_overhead_bytes rss_overhead_ratio
        mem_cluster_links used_cpu_sys""",
    "Telegraf": """
        lru_clock redis_version uptime_in_seconds aof_last_bgrewrite_status cluster_enabled expired_stale_perc
        expire_cycle_cpu_milliseconds io_threaded_reads_processed lazyfree_pending_objects maxmemory_policy
        module_fork_last_cow_size rdb_current_bgsave_time_sec rdb_last_save_time slave_expires_tracked_keys
        total_reads_processed total_system_memory total_writes_processed tracking_total_prefixes
        unexpected_error_replies used_memory_dataset_perc used_memory_lua used_memory_peak_perc used_memory_scripts""",
    "Zabbix": """
        used_cpu_sys used_cpu_user_children blocked_clients client_recent_max_input_buffer
        client_recent_max_output_buffer connected_clients cluster_enabled used_memory used_memory_lua
        used_memory_peak used_memory_rss mem_fragmentation_ratio aof_current_rewrite_time_sec aof_enabled
        aof_last_bgrewrite_status aof_last_rewrite_time_sec aof_last_write_status aof_rewrite_in_progress
        aof_rewrite_scheduled loading rdb_bgsave_in_progress rdb_changes_since_last_save rdb_current_bgsave_time_sec
        rdb_last_bgsave_status rdb_last_bgsave_time_sec rdb_last_save_time repl_backlog_active repl_backlog_size
        process_id executable instantaneous_input_kbps migrate_cached_sockets sync_full aof_current_size
        aof_base_size aof_pending_rewrite aof_buffer_length aof_pending_bio_fsync aof_delayed_fsync
        used_memory_peak_perc used_memory_dataset_perc rdb_last_cow_size aof_last_cow_size expired_stale_perc
        expired_time_cap_reached_count second_repl_offset used_memory_scripts number_of_cached_scripts
        rss_overhead_bytes mem_replication_backlog mem_aof_buffer""",
    "collectd": """
        uptime_in_seconds connected_clients blocked_clients used_memory used_memory_lua rdb_changes_since_last_save
        total_connections_received total_commands_processed instantaneous_ops_per_sec expired_keys evicted_keys
        pubsub_channels pubsub_patterns connected_slaves keyspace_hits keyspace_misses total_net_input_bytes
        total_net_output_bytes""",
}
