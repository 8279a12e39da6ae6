"""`./dev torture` sends random requests while it injects faults. See README.md."""
