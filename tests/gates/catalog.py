"""Every suite of `make test-all`."""

from .suite import PYTEST, Suite

PARALLEL = f"{PYTEST} -n 2 --dist loadfile"
ON_LOOPBACK = f"""unshare --net sh -c 'ip link set lo up && exec "$@"' sh {PYTEST}"""
EVERY_CRASH = f"env MOORINGS_EVERY_CRASH={{parts}} MOORINGS_TEST_OFFSET={{part}} {PYTEST} --timeout=3600"
WITH_LIBVIRT = f"env MOORINGS_TEST_LIBVIRT=1 {PYTEST}"
WITH_NODE_IMAGE = """sh -c '[ -e build/node-image/image.qcow2 ] || scripts/node-image.sh && exec "$@"' sh"""
WITH_CLOUD_IMAGE = """sh -c '[ -e build/cloud-image/image.qcow2 ] || scripts/cloud-image.sh && exec "$@"' sh"""
SPECS = "python -m tests.conformance --part {part}/{parts}"
POLICY_SPECS = "python -m tests.conformance_policy --part {part}/{parts}"

RUNTIME_TESTS = (
    "tests/contracts/runtime tests/e2e/lab/test_node_housekeeping.py tests/e2e/lab/test_registry.py tests/e2e/egress/test_pulls.py"
)
CLOUD_CRASHES = "contracts/cloud/test_crashes.py contracts/cloud/test_aws_crashes.py contracts/cloud/disks/test_crashes.py"
LIBVIRT_TESTS = "unit/cloud/test_libvirt_machines.py contracts/cloud/test_libvirt_machines.py contracts/cloud/disks/test_libvirt.py"
LIBVIRT_TESTS += " contracts/cloud/test_libvirt_provisioner.py contracts/cloud/disks/test_libvirt_in_server.py"
LIBVIRT_AMONG_OTHERS = "tests/unit/cloud/test_libvirt_documents.py tests/contracts/cloud/test_cloud.py"
STORAGE_IN_VM = ("lvm", "encryption", "nfs", "contract", "csi_sanity", "copier", "lab", "speed", "used_host")
DIFFERENTIAL_CASES = ("mutated", "mixed", "gangs", "mutated updates", "populated", "published", "drawn")
CLUSTER_POLICY_TESTS = "cni/test_cluster_policy_on_upstream.py cni/test_cluster_policy_in_lab.py"

API_SERVER = "etcd kube-apiserver"
CONTROL_PLANE = f"{API_SERVER} kube-controller-manager kube-scheduler"


def _upstream(name: str, paths: str, programs: str, area: str = "upstream", command: str = PYTEST) -> Suite:
    return Suite(area, name, " ".join(f"upstream/{path}" for path in paths.split()), command, setup="go", programs=programs)


def _chart(name: str, files: str, programs: str) -> Suite:
    paths = " ".join(f"upstream/deploy/{file}" for file in files.split())
    return Suite("upstream", name, paths, setup="tests", programs=f"helm {programs}".strip())


def _differential(name: str, words: str) -> Suite:
    return Suite("differential", name, command=f"python -m tests.differential {words}", setup="go", programs=API_SERVER)


def _runtime(name: str) -> Suite:
    command = f'env PATH="$PWD/build/upstream/{name}:$PATH" pytest -q {RUNTIME_TESTS}'
    return Suite("runtimes", name, command=command, setup="go", programs=name)


def _specs(area: str, flags: str, parts: int, setup: str = "go") -> Suite:
    return Suite(area, "specs", command=f"{SPECS} {flags}", parts=parts, setup=setup)


UNIT = Suite("unit", "all", "unit interface", PARALLEL, parts=3)
SUITES = (
    Suite("e2e", "clients", "e2e/clients e2e/controllers", PARALLEL, setup="quick"),
    UNIT,
    Suite("e2e", "lab", "e2e/lab", parts=8),
    Suite("contracts", "all", "contracts", PARALLEL, parts=2, programs="etcd"),
    Suite("netns", "all", "netns", PARALLEL, parts=2),
    Suite(
        "conformance-gateway",
        "specs",
        command="python -m tests.conformance_gateway",
        setup="go",
        programs="gateway-conformance.test echo-basic coredns",
    ),
    Suite("conformance-policy", "specs", command=POLICY_SPECS, parts=4, setup="go", programs="policy-conformance.test agnhost raw-sctp"),
    Suite("e2e", "api", "e2e/api e2e/access", parts=3),
    Suite("e2e", "storage", "e2e/storage e2e/store", parts=3),
    Suite("e2e", "moves", "e2e/moves", setup="quick"),
    Suite("e2e", "backups", "e2e/backups contracts/volume_backups", parts=2, setup="quick backups"),
    Suite("e2e", "swaps", "e2e/swaps", parts=3),
    Suite("e2e", "netlab", "e2e/netlab", parts=4),
    Suite("e2e", "hosts", "e2e/hosts", parts=3),
    Suite("e2e", "clusters", "e2e/clusters", parts=3),
    Suite("e2e", "egress", "e2e/egress"),
    Suite("e2e", "check", "e2e/check"),
    Suite("e2e", "tutorials", "e2e/tutorials"),
    Suite("install", "all", "e2e/install", parts=2),
    Suite("e2e", "others", "e2e", parts=3),
    Suite("upgrades", "lab", command="python -m tests.upgrades", setup="quick"),
    Suite("faults", "matrix", command="python -m tests.faults --part {part}/{parts}", parts=10),
    Suite("clouds", "labs", "e2e/clouds", parts=5, setup="quick"),
    _upstream("aws", "clouds/test_aws.py", "aws-cloud-controller-manager aws-ebs-csi-driver", "clouds", ON_LOOPBACK),
    _upstream("gce", "clouds", "gce-controller-manager gce-pd-csi-driver", "clouds", ON_LOOPBACK),
    Suite("crashes", "moves", "e2e/moves/test_kills.py", EVERY_CRASH, parts=4, setup="quick"),
    Suite("crashes", "clouds", CLOUD_CRASHES, EVERY_CRASH, parts=7, setup="quick"),
    Suite("crashes", "aws-cluster", "contracts/cloud/test_aws_provisioner_crashes.py", EVERY_CRASH, parts=2, setup="quick"),
    Suite("crashes", "gce-cluster", "contracts/cloud/gce/test_provisioner_crashes.py", EVERY_CRASH, parts=2, setup="quick"),
    Suite("ceph", "drivers", "ceph", parts=2),
    Suite("ceph", "labs", "ceph/labs", parts=2),
    Suite("vm", "ceph", command="python -m tests.ceph.kernel_clients"),
    Suite("vm", "ipvs", command="python -m tests.vm ipvs", setup="vm"),
    *(Suite("vm", name, command=f"python -m tests.vm {name}") for name in ("node", "install", "eviction", "links", "disks", "cluster")),
    Suite("vm", "sctp", command="python -m tests.vm sctp", setup="vm"),
    Suite("vm", "policy", command="python -m tests.vm policy", setup="go vm", programs="policy-conformance.test agnhost raw-sctp"),
    Suite("vm", "wireguard", command="python -m tests.vm wireguard"),
    *(Suite("vm", name, command=f"python -m tests.vm storage {name}") for name in STORAGE_IN_VM),
    _specs("conformance", "", 10),
    _specs("conformance-storage", "--storage", 6),
    _specs("conformance-ceph", "--ceph", 6, "go ceph"),
    _specs("conformance-more", "--more --minutes 240", 48),
    _upstream("clients", "clients", "informer operator mock-csi dra-test-driver"),
    _upstream("helm", "clients/test_helm.py", "helm"),
    _upstream(
        "metrics", "clients/test_metrics_server.py clients/charts/test_metrics_server.py", "helm metrics-server metrics-server-chart"
    ),
    _upstream("charts", "clients/charts", "helm sealed-secrets kubeseal local-path-provisioner"),
    _upstream("metallb", "clients/charts/test_metallb.py", "helm metallb-controller metallb-speaker"),
    Suite("upstream", "cert-manager", "upstream/clients/charts/test_cert_manager.py", programs="helm cert-manager"),
    Suite("upstream", "postgresql", "upstream/clients/charts/test_cloudnative_pg.py", programs="cloudnative-pg"),
    _chart("sidecars", "test_csi_pools.py test_csi_disks.py", "csi-provisioner csi-attacher csi-resizer"),
    _chart("chart-templates", "test_templates.py", "etcd kube-apiserver"),
    _chart("chart-flows", "test_flows.py", "etcd kube-apiserver"),
    _chart("chart", "test_chart.py", f"{CONTROL_PLANE} kubelet csi-provisioner"),
    _chart("chart-parameters", "test_parameters.py", f"{CONTROL_PLANE} kubelet kube-proxy policy-conformance.test"),
    _chart("chart-ceph", "test_ceph.py", f"{CONTROL_PLANE} kubelet csi-provisioner csi-attacher csi-resizer"),
    Suite("vm", "chart", command="python -m tests.upstream.deploy.on_debians_kernel", programs="helm"),
    _chart("chart-migration", "test_migration.py", f"{CONTROL_PLANE} kubelet flannel"),
    _upstream("control-plane", "control_plane clients/test_http2.py", CONTROL_PLANE),
    _upstream("cluster-policy", CLUSTER_POLICY_TESTS, f"{API_SERVER} policy-conformance.test"),
    _upstream("backends", "cni proxy", CONTROL_PLANE),
    Suite("upstream", "scheduler", "upstream/scheduler e2e/cli/test_what_if.py", setup="go", programs=CONTROL_PLANE),
    _upstream("simulated-nodes", "simulated_nodes", f"{CONTROL_PLANE} kwok"),
    _upstream("coredns", "coredns", f"{API_SERVER} coredns"),
    _upstream("external", "external", "kube-proxy coredns"),
    _upstream("flannel", "external/test_flannel.py", "flannel"),
    _upstream("devices", "devices", "device-allocator"),
    _differential("requests", ""),
    *(_differential(cases.replace(" ", "-"), f"'{cases}:'") for cases in DIFFERENTIAL_CASES),
    _runtime("containerd-1.7"),
    _runtime("containerd-2"),
    Suite("libvirt", "contracts", LIBVIRT_TESTS, f"{WITH_LIBVIRT} {LIBVIRT_AMONG_OTHERS}", setup="quick libvirt"),
    Suite("libvirt", "nodes", "e2e/hosts/test_machines_of_libvirt.py", f"{WITH_NODE_IMAGE} {WITH_LIBVIRT}", setup="quick libvirt"),
    Suite("libvirt", "cluster", "e2e/clusters/test_libvirt.py", f"{WITH_CLOUD_IMAGE} {WITH_LIBVIRT}", setup="quick libvirt"),
)
