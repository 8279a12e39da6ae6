"""The cases of the Helm chart that need no VM."""
