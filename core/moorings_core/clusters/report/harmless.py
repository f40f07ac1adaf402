"""The allow-list of a report: the fields of objects and cluster files whose values are names, addresses, amounts, times or fixed words.

A field that is missing here costs a bug report some detail. One that is here by mistake may publish a secret.
"""

import re


def _names(text: str) -> frozenset[str]:
    return frozenset(text.split())


OF_OBJECTS = _names("""
    accessModes action address addressType addresses apiGroup apiVersion appProtocol architecture attacher backend bootID cidr claimName
    class clusterIP clusterIPs component containerID containerName containerRuntimeVersion currentRevision deletionPolicy devicePath
    dnsPolicy driver effect except externalIPs externalTrafficPolicy fieldPath finalizers from fsType generateName holderIdentity host
    hostIP hostname image imageID imagePullPolicy internalTrafficPolicy ip ipFamilies ipFamilyPolicy ipMode kernelVersion key kind
    kubeletVersion loadBalancerClass loadBalancerIP loadBalancerSourceRanges maxSurge maxUnavailable medium message mountPath
    mountPropagation name names namespace node nodeName nominatedNodeName operatingSystem operator osImage persistentVolumeName
    persistentVolumeReclaimPolicy phase podCIDR podCIDRs podIP podManagementPolicy policyTypes port priorityClassName protocol providerID
    provisioner qosClass reason reclaimPolicy reportingComponent reportingInstance resourceVersion restartPolicy runtimeClassName
    schedulerName scheme secretName serviceAccountName serviceName sessionAffinity sizeLimit state status storageClassName subdomain
    targetPort topologyKey trafficDistribution type uid updateRevision values volumeBindingMode volumeHandle volumeMode volumeName
    volumesInUse waitingFor whenUnsatisfiable zone
""")
OF_CLUSTER_FILES = _names("""
    CIDRs allowFrom allowMetricsFrom allowQueriesFrom audit bridge certificateNames containerLogMaxSize disk diskSize domain egress
    endpointDrainTimeout enforce every exemptNamespaces leaseRenew maxAge maxSize memory nodeIP nodePorts prefix profile resources roles
    routing run runtime shutdownGracePeriod subnet swapTo switches taints warn zones
""")
FIELDS = OF_OBJECTS | OF_CLUSTER_FILES
TIME_FIELD = re.compile(r"(Time|Timestamp|At)$")
MAPS = _names("""
    allocatable allocatedResources capacity egressNodeSelector evictionHard evictionSoft labels limits matchLabels nodeSelector requests
    selector
""")
"""Their keys are chosen by users, and their values are labels or amounts"""
PARAMETERS = _names("""
    address addresses allowVolumeExpansion asn attach attachLimit autoAssign avoidBuggyIPs backupBucket bfd bgp blockSize callsPerSecond
    capacity checksumOffload class communities cpus csi.storage.k8s.io/fstype device directRouting disk ebgpMultihop egressAddresses
    encrypted everyNode externalAddresses filesystem firewalls fsType hold iops ipForwarding layer2 listenPort loadBalancerClass localPref
    machines maxConnections memory metallb monitors name network networkRange noMasquerade nodeASNs nodePorts nodeTags outside overcommit
    peers podRange pool poolFsType poolSize pools port prefix project reclaimPolicy region replication-type routes secureBoot shared
    shortCut subnetRange subnets subnetwork thin thinPool throughput type vni volumeBindingMode volumeGroup vpc vpcRange
""")
"""Of moorings' backends, at any depth below `parameters`"""
ANNOTATION = re.compile(r"([a-z.]+\.)?moorings\.dev/|(pv|volumes?|csi\.volume|volume\.beta|storageclass|alpha)\.kubernetes\.io/")
OWN_DRIVER = re.compile(r"([-a-z0-9]+\.)+moorings\.dev")
