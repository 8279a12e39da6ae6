# The user of the VM adds `port`, and /etc/kubernetes/kubelet.conf. The API server has no certificate
# for kubelet, which only this host reaches.
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous: {enabled: true}
  webhook: {enabled: false}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
enforceNodeAllocatable: []
failSwapOn: false
makeIPTablesUtilChains: false
# Nothing imports an image again after its removal.
imageGCHighThresholdPercent: 100
evictionHard: {memory.available: 10Mi, nodefs.available: 0%, imagefs.available: 0%}
logging: {verbosity: 2}
