"""cluster_client.mjs for redis-py."""

import json
import sys

import redis

client = redis.RedisCluster(host="127.0.0.1", port=int(sys.argv[2]))
for line in sys.stdin:
    step, *words = json.loads(line)
    if step == "broadcast":
        client.execute_command(*words, target_nodes=client.PRIMARIES)
    found = map(client.get, words) if step == "read" else client.scan_iter() if step == "scan" else ()
    print(len(set(filter(None, found))), flush=True)
