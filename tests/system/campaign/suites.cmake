# The campaign: see docs/development/campaign.md.
set(campaign tests/run campaign --preset ${preset} --binary ${server})

# A fixed amount of work with a fixed seed. The switches that a line does not name are off.
function(loom_campaign name seed rounds)
  loom_test(campaign.${name} 900 ${campaign} --plain --seed ${seed} --rounds ${rounds} ${ARGN})
endfunction()

loom_test(unit.campaign 300 tests/run tests/system/campaign/test_campaign.py)

loom_campaign(replies 2 127 check=replies)
loom_campaign(replies_one_leader 2 57 check=replies view=one-redis)
loom_campaign(replies_one_redis 2 19 check=replies view=one-redis partitions=16 threads=2)
loom_campaign(replies_forwarding 2 19 check=replies view=forwarding partitions=16 threads=2)
loom_campaign(replies_compression 3 22 check=replies compression=yes)
loom_campaign(replies_tiering 2 6 check=replies tiering=yes)
loom_campaign(replicas 1 12 check=replicas)
foreach(role master replica)
  loom_campaign(replication_${role} 2 12 check=replication role=${role})
endforeach()

# Unlike the others, this one needs no namespaces.
loom_campaign(faults_kill 1 2 check=faults view=one-redis --faults kill-leader,kill-all)
loom_campaign(faults 1 7 check=faults partitions=16
              --faults kill-majority,halves,pause-leader,deaf-leader,shuffling-links,kill-all,rolling-restart)
loom_campaign(faults_one_leader 1 4 check=faults view=one-redis --faults kill-leader,deaf-leader,shuffling-links,kill-all)
loom_campaign(faults_transactions 1 2 check=faults view=forwarding transactions=yes --faults crash-at-step,halves)
loom_campaign(upgrade 1 5 check=faults upgrade=yes partitions=16)
loom_campaign(upgrade_one_leader 1 5 check=faults upgrade=yes view=one-redis)
loom_campaign(upgrade_transactions 1 5 check=faults upgrade=yes view=forwarding transactions=yes)

loom_campaign(clients 1 400 check=clients)
loom_campaign(clients_threads 1 400 check=clients threads=4)
loom_campaign(clients_cluster 1 400 check=clients view=redis-cluster partitions=6)
loom_campaign(clients_one_leader 1 400 check=clients view=one-redis)
loom_campaign(clients_forwarding 1 200 check=clients view=forwarding partitions=6)

if(LOOM_SANITIZE)  # A sanitizer's own memory would count in the containers of aged servers.
  return()
endif()
loom_campaign(replies_aged 2 19 check=replies aged=cache --limit-mb 128)
loom_campaign(work 1 9 check=work aged=cache --limit-mb 128)

# Rounds that have found bugs. Their sizes depend on that of the container.
set(work ${campaign} --plain check=work --limit-mb 128)
# An orderly stop while writes wait for cold values.
loom_test(campaign.work_tiered_cache 900 ${work} aged=cache tiering=yes --seed 1 --round 133 213 273)
# A large MULTI, scripts and an MGET over cold values, and lists that are read and deleted.
loom_test(campaign.work_tiered_store 900 ${work} aged=store tiering=yes --seed 1 --round 1 8 20 88 608)
# Transactions that write 9 to 13 MB, the later ones after many cold values were read.
loom_test(campaign.work_transactions 900 ${work} aged=store tiering=yes --seed 800322029 --round 45 61 85)
# Transactions of over 130,000 commands.
loom_test(campaign.work_long_transactions 900 ${work} aged=cache --seed 244650630 --round 18 191)
# Over four hundred long pipelines.
loom_test(release.work_crowd 900 ${work} aged=store follower=yes --seed 382935156 --round 76 76 76)
# Over nine hundred short pipelines of reads, whose clients read late.
loom_test(release.work_readers 900 ${work} aged=store follower=yes --seed 255543720 --round 6 6 6)
# Two hundred long pipelines.
loom_test(release.work_pipelines 900 ${work} aged=store tiering=yes follower=yes --seed 569668394 --round 56 56 56)

loom_test(nightly.campaign 10800 ${campaign})
# Some faults need a long life of the servers.
loom_test(release.campaign 28800 ${campaign} --seconds 300)
loom_test(release.cgroup_v2 14400 tests/run cgroup-v2 --cpus 2 sh -c
          "$* aged=cache && $* aged=store tiering=yes" sh ${work} --rounds 20 --timeout 600)
