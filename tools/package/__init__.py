"""Makes the packages of a release; see docs/releasing.md."""
