"""The test bed that the tests, the benchmarks and the demos share. See README.md."""
