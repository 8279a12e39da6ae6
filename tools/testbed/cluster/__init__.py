"""A Kubernetes cluster with lvmd's CSI driver or TopoLVM's. Its nodes are test VMs."""
