"""Cases for the alerts and the dashboard in packaging/monitoring."""
