# The tests that "make test-all" runs, and "make gate" does not. CONTRIBUTING.md says which changes need them.
# LEFT_OUT_TESTS has patterns for "go test -skip", and LEFT_OUT_MODULES has directories.
# "make test-all" also has the step portable-all: more tests with the guard of macOS.

# Builds for other platforms.
LEFT_OUT_TESTS += ^TestNoRaceCommandAndSDKCompile ^TestTarballForMacOS$$

# Kafka, and go-zookeeper's own suite.
LEFT_OUT_TESTS += ^TestKafka ^TestGoZooKeeperItself

# The imports from real ZooKeeper servers, except one ensemble of 3.9 that has each kind of compression.
LEFT_OUT_TESTS += ^TestImportOfRandomHistories$$/^3.8 ^TestImportOfRandomHistories$$/^3.9_(plain|gz|snappy)$$
LEFT_OUT_TESTS += ^TestImportAfterRestartsUnderLoad$$

# The restarts of Spring Boot 3. The gate has those of Spring Boot 4.
LEFT_OUT_TESTS += ^TestSpring$$/^Spring_Boot_3$$

# The examples that need Redis, RabbitMQ, PostgreSQL or MinIO.
LEFT_OUT_TESTS += ^TestCache ^TestConsumer$$ ^TestForcedReleaseKeepsTheOrder$$ ^TestMigration$$
LEFT_OUT_TESTS += ^TestObjectStore$$ ^TestLargeObject$$ ^TestDeniedReadNamesThePermissions$$

# The clients that generators make from the OpenAPI description. The gate checks the description for known causes of faults.
LEFT_OUT_TESTS += ^TestClientsFromOpenAPI$$

# gunicorn and PHP-FPM behind a sidecar.
LEFT_OUT_TESTS += ^TestTimedApplicationServers$$

# The tests of the benchmarks.
LEFT_OUT_MODULES += test/bench

# The mutants of the conformance suite.
LEFT_OUT_TESTS += ^TestMutantsAreFound$$

# The rows of "make failover", except vanished/leader and frozen/follower.
LEFT_OUT_TESTS += ^TestTimedFailover$$/^(cut-off|slow-disk|large-entries|restart|killed-silent-dns)$$

# The commands of the manual's pages on Kubernetes.
LEFT_OUT_TESTS += ^TestImage$$/^kubernetes$$

# Two tests that each compile the product once more.
LEFT_OUT_TESTS += ^TestGoInstallFromAGitURL$$ ^TestMemberExitsAtALaterFormat$$

# The recovery from an outage of 30 s.
LEFT_OUT_TESTS += ^TestTimedWritesResumeAfterALongOutage$$
