"""The tenants of the torture run. This package runs in the VM, and imports only the standard
library."""
