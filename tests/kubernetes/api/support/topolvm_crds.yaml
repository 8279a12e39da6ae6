# What a cluster has that ran TopoLVM before lvmd: LogicalVolume with the fields and checks of its
# release 0.41, in both groups.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: logicalvolumes.topolvm.io
spec:
  group: topolvm.io
  scope: Cluster
  names: {kind: LogicalVolume, listKind: LogicalVolumeList, plural: logicalvolumes, singular: logicalvolume}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [name, nodeName, size]
              properties:
                accessType: {type: string}
                deviceClass: {type: string}
                lvcreateOptionClass: {type: string}
                name: {type: string}
                nodeName: {type: string}
                size: &quantity
                  anyOf: [{type: integer}, {type: string}]
                  pattern: '^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$'
                  x-kubernetes-int-or-string: true
                source: {type: string}
            status:
              type: object
              properties:
                code: {type: integer, format: int32}
                currentSize: *quantity
                message: {type: string}
                volumeID: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: logicalvolumes.topolvm.cybozu.com
spec:
  group: topolvm.cybozu.com
  scope: Cluster
  names: {kind: LogicalVolume, listKind: LogicalVolumeList, plural: logicalvolumes, singular: logicalvolume}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [name, nodeName, size]
              properties:
                accessType: {type: string}
                deviceClass: {type: string}
                lvcreateOptionClass: {type: string}
                name: {type: string}
                nodeName: {type: string}
                size: &quantity
                  anyOf: [{type: integer}, {type: string}]
                  pattern: '^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$'
                  x-kubernetes-int-or-string: true
                source: {type: string}
            status:
              type: object
              properties:
                code: {type: integer, format: int32}
                currentSize: *quantity
                message: {type: string}
                volumeID: {type: string}
