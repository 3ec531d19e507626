# Upgrades from earlier releases.

loom_test(upgrade.fixtures 600 tests/run tests/compatibility/upgrades/fixture.py check ${server})
loom_test(release.arm64_data 7200 tests/run arm64 data --binary ${server})
loom_test(release.arm64_units 14400 tests/run arm64 units)

# More data that releases wrote, and the names that they offered, are kept beside the repository.
foreach(check IN ITEMS check surface)
  loom_test(upgrade.released_${check} 600 tests/compatibility/upgrades/released ${check}.py ${server})
endforeach()

# These are skipped without RELEASED_SERVER: see tests/run install released.
loom_test(upgrade.views 600 tests/run tests/system/replicated/test_upgrade_views.py ${server})
loom_test(upgrade.messages 600 tests/run tests/system/replicated/test_upgrade_messages.py ${server})
loom_test(upgrade.mixed 600 tests/run tests/system/replicated/test_upgrade.py ${server})
loom_test(upgrade.chain 600 tests/run tests/system/replicated/test_upgrade_chain.py ${server})

loom_test(release.log_of_0_2_0 7200 sh -c "old=$(tests/run install released 85347d2) && \
          OLDEST_SERVER=$old tests/run tests/system/replicated/test_answers.py ${server} \
          BesideReleases.test_the_log_and_checkpoint_keep_their_meaning")
