apiVersion: v2
name: lvmd
description: Volumes on the LVM volume groups of nodes that run lvmd
type: application
version: 0.3.0
appVersion: 0.3.0
# The admission policies need the name of the node in the token of a pod.
kubeVersion: ">=1.31.0-0"
keywords: [storage, csi, lvm, topolvm]
