# Upgrades from earlier releases.

loom_test(upgrade.fixtures 600 tests/run tests/compatibility/upgrades/fixture.py check ${server})
loom_test(nightly.arm64_data 7200 tests/run arm64 data --binary ${server})
loom_test(nightly.arm64_units 14400 tests/run arm64 units)

# More data that releases wrote, and the names that they offered, are kept beside the repository.
foreach(check IN ITEMS check surface)
  loom_test(upgrade.released_${check} 600 tests/compatibility/upgrades/released ${check}.py ${server})
endforeach()

# These are skipped without RELEASED_SERVER: see tests/run build-released.
loom_test(upgrade.views 600 tests/run tests/system/replicated/test_upgrade_views.py ${server})
loom_test(upgrade.mixed 600 tests/run tests/system/replicated/test_upgrade.py ${server})
loom_test(upgrade.chain 600 tests/run tests/system/replicated/test_upgrade_chain.py ${server})

# The leader dies while each version has the majority.
set(upgrade tests/run crash-test --preset ${preset} --built --upgrade --rounds 5 --in-order --faults upgrade-node,kill-leader)
loom_test(upgrade.cluster 300 ${upgrade})
loom_test(upgrade.standalone 300 ${upgrade} --standalone)
loom_test(upgrade.transactions 300 ${upgrade} --transactions)

loom_test(nightly.log_of_0_2_0 7200 sh -c "old=$(tests/run build-released 85347d2) && \
          OLDEST_SERVER=$old tests/run tests/system/replicated/test_answers.py ${server} \
          BesideReleases.test_the_log_and_checkpoint_keep_their_meaning")
