"""Every suite, in the two tiers that make up `make test-all`."""

from .suite import PYTEST, Suite

ON_LOOPBACK = f"""unshare --net sh -c 'ip link set lo up && exec "$@"' sh {PYTEST}"""
EVERY_CRASH = f"env MOORINGS_EVERY_CRASH={{parts}} MOORINGS_TEST_OFFSET={{part}} {PYTEST} --timeout=3600"
WITH_LIBVIRT = f"env MOORINGS_TEST_LIBVIRT=1 {PYTEST}"
WITH_NODE_IMAGE = """sh -c '[ -e build/node-image/image.qcow2 ] || scripts/node-image.sh && exec "$@"' sh"""
WITH_CLOUD_IMAGE = """sh -c '[ build/cloud-image/image.qcow2 -nt scripts/cloud-image.sh ] || scripts/cloud-image.sh && exec "$@"' sh"""
WITH_CEPH_HOST_IMAGE = """sh -c 'scripts/ceph-host-image.sh && exec "$@"' sh"""
SPECS = "python -m tests.conformance --part {part}/{parts}"
FAULTS = "python -m tests.faults --part {part}/{parts}"
FAULT_SAMPLES = 17
HARMS = "python -m tests.harms --part {part}/{parts}"
HARM_SAMPLES = 31
REAL_SYSTEMS = "python -m tests.explore_real --part {part}/{parts}"
POLICY_SPECS = "python -m tests.conformance_policy --part {part}/{parts}"

RUNTIME_TESTS = (
    "tests/contracts/runtime tests/e2e/lab/test_node_housekeeping.py tests/e2e/lab/test_registry.py tests/e2e/egress/test_pulls.py"
)
INSTALLATION = "e2e/install"
NETWORK_MATRIX = "e2e/network_matrix"
TRANSPORTS = ("vxlan", "routed", "wireguard", "underlay")
MOVE_CRASHES = "e2e/moves/test_kills.py"
SWAP_CRASHES = "e2e/swaps/test_storage.py"
AWS_CLUSTER_CRASHES = "contracts/cloud/test_aws_provisioner_crashes.py"
GCE_CLUSTER_CRASHES = "contracts/cloud/gce/test_provisioner_crashes.py"
CLOUD_CRASHES = "contracts/cloud/test_crashes.py contracts/cloud/test_aws_crashes.py contracts/cloud/disks/test_crashes.py"
LIBVIRT_TESTS = "unit/cloud/test_libvirt_machines.py contracts/cloud/test_libvirt_machines.py contracts/cloud/disks/test_libvirt.py"
LIBVIRT_TESTS += " contracts/cloud/test_libvirt_provisioner.py contracts/cloud/disks/test_libvirt_in_server.py"
LIBVIRT_AMONG_OTHERS = "tests/unit/cloud/test_libvirt_documents.py tests/contracts/cloud/test_cloud.py"
STORAGE_IN_VM = ("lvm", "encryption", "nfs", "contract", "csi_sanity", "copier", "lab", "speed", "used_host", "scan")
DIFFERENTIAL_CASES = ("mutated", "mixed", "gangs", "mutated updates", "populated", "published", "drawn")
CLUSTER_POLICY_TESTS = "cni/test_cluster_policy_on_upstream.py cni/test_cluster_policy_in_lab.py"

CHART_AND_COMMANDS = "test_chart.py test_standalone_commands.py"

API_SERVER = "etcd kube-apiserver"
CONTROL_PLANE = f"{API_SERVER} kube-controller-manager kube-scheduler"


def _upstream(name: str, paths: str, programs: str, area: str = "upstream", command: str = PYTEST) -> Suite:
    return Suite(area, name, " ".join(f"upstream/{path}" for path in paths.split()), command, setup="go", programs=programs)


def _chart(name: str, files: str, programs: str, version: str = "") -> Suite:
    paths = " ".join(f"upstream/deploy/{file}" for file in files.split())
    command = f"{PYTEST} --lab-kubernetes={version}" if version else PYTEST
    return Suite("upstream", name, paths, command, minutes=60, programs=f"helm {programs}".strip(), covers="deploy/chart proxy/deploy")


def _moves(version: str) -> Suite:
    name, command = (f"moves-{version}", f"{PYTEST} --lab-kubernetes={version}") if version else ("moves", PYTEST)
    programs = "helm local-path-provisioner cloudnative-pg" + ("" if version else f" {CONTROL_PLANE} kubelet")
    return Suite(
        "upstream", name, "upstream/moves", command, minutes=90, setup="go ceph", programs=programs, covers="deploy/chart core/volumes"
    )


def _differential(name: str, words: str) -> Suite:
    return Suite("differential", name, command=f"python -m tests.differential {words}", setup="go", programs=API_SERVER)


def _runtime(name: str) -> Suite:
    command = f'env PATH="$PWD/build/upstream/{name}:$PATH" pytest -q {RUNTIME_TESTS}'
    return Suite("runtimes", name, command=command, setup="go", programs=name)


def _specs(area: str, flags: str, parts: int, setup: str = "go") -> Suite:
    return Suite(area, "specs", command=f"{SPECS} {flags}", parts=parts, minutes=65, setup=setup)


def _own(name: str, paths: str, covers: str, **options) -> Suite:
    area, _, name = name.partition("/")
    return Suite(area, name, paths, covers=covers, **options)


def _exploration(lab: str) -> Suite:
    options = "--for 30m --seed $((MOORINGS_TEST_OFFSET + 0)) --results build/explore"
    return Suite("explore", lab, command=f"moorings explore -f tests/e2e/explore/labs/{lab}.yaml {options}", minutes=60)


def _platform(name: str, **options) -> Suite:
    return Suite("platforms", name, f"platforms/test_{name.replace('-', '_')}.py", minutes=70, **options)


def _vm(name: str, minutes: float = 35, **options) -> Suite:
    return Suite("vm", name, command=f"python -m tests.vm {name}", minutes=minutes, **options)


API = "core/api core/apis core/cel core/client core/http core/scheme core/server core/store core/values"
NODE = "core/agent core/cri core/kernel core/kubelet core/protos"
NETWORK = "cni cni/* proxy proxy/* core/network core/kernel"
STORAGE = "csi csi/disks core/csi_sidecars core/kubelet core/kernel"
COMMANDS = "core core/cli core/config core/clusters core/ports core/terminal"
LAB = "labs labs/access labs/distribution labs/host labs/image labs/lifecycle labs/networking labs/node"
INSTRUMENTS = "labs/disks labs/faults labs/inside labs/instruments labs/links labs/picture labs/topology labs/tracing"
CLOUDS = "cloud cloud/* labs/clouds labs/like"
MOVES = "core/volumes core/controllers"

ONLY_UNIT_TESTS = "core/capacity core/component_helpers core/simulated_nodes labs/upstream"
UNIT = _own("unit/all", "unit interface", f"{ONLY_UNIT_TESTS} {API} core/controllers core/scheduler testing scripts docs docs/*")
SAMPLES = "samples"
"""The area whose suites run a part of a search, another one for each MOORINGS_TEST_OFFSET. RELEASE has the whole searches."""

OWN = (
    UNIT,
    _own("contracts/cloud", "contracts/cloud contracts/clusters contracts/disks", f"{CLOUDS} csi/disks testing/contracts"),
    _own("contracts/gateway", "contracts/gateway", "gateway gateway/* testing/contracts"),
    _own("contracts/storage", "contracts/storage contracts/storage_vm contracts/volume_copy", f"{STORAGE} {MOVES} testing/contracts"),
    _own("contracts/store", "contracts/store contracts/store/test_etcd_watch.py", "core/store testing/contracts"),
    _own("contracts/node", "contracts", f"{NETWORK} core/cri testing/contracts"),
    _own("netns/cni", "netns/cni", "cni cni/* core/kernel core/network core/standalone testing"),
    _own("netns/others", "netns", "proxy proxy/* cloud/metal core/network core/kernel labs/links testing"),
    _own("e2e/api", "e2e/api e2e/access", f"{API} core/pki core/monitoring"),
    _own("e2e/clients", "e2e/clients e2e/controllers", "core/api core/client core/controllers"),
    _own("e2e/lab", "e2e/lab", f"{NODE} {NETWORK} {LAB} core/api core/controllers core/scheduler core/swaps core/monitoring"),
    _own("e2e/storage", "e2e/storage e2e/store", f"{STORAGE} core/store"),
    _own("e2e/moves", "e2e/moves", f"{MOVES} csi"),
    _own("e2e/backups", "e2e/backups contracts/volume_backups", f"{MOVES} csi"),
    _own("e2e/swaps", "e2e/swaps", f"core/swaps core/clusters {NETWORK} gateway gateway/*"),
    _own("e2e/netlab", "e2e/netlab", f"{INSTRUMENTS} labs/bundled labs/networking labs/examples labs/topologies core/network"),
    _own("e2e/explore", "e2e/explore", "labs/explore"),
    _own("e2e/network-matrix", NETWORK_MATRIX, f"{NETWORK} gateway gateway/* labs/tracing"),
    _own("e2e/hosts", "e2e/hosts", f"{COMMANDS} core/agent core/health core/pki core/server"),
    _own("e2e/clusters", "e2e/clusters", f"{COMMANDS} labs/like"),
    _own("e2e/recovery", "e2e/recovery", f"core/clusters core/store csi csi/disks {MOVES}"),
    _own("e2e/cli", "e2e/cli e2e/cli/test_what_if.py", f"{COMMANDS} {LAB} labs/cli labs/diagnostics labs/pytest_support core/capacity"),
    _own("e2e/rootless", "e2e/rootless", f"{LAB} labs/rootless labs/egress labs/pytest_support core/kernel"),
    _own("e2e/egress", "e2e/egress", "labs/egress labs/image", uses_proxy=True),
    _own("e2e/check", "e2e/check", "core/health"),
    _own("e2e/monitoring", "e2e/monitoring", "core/health core/monitoring core/network deploy/chart"),
    _own("e2e/tutorials", "e2e/tutorials", "docs/tutorials core/cli labs/cli labs/bundled labs/examples"),
    _own("e2e/upgrades", "e2e/upgrades", "core core/clusters labs labs/lifecycle labs/node"),
    _own("e2e/others", "e2e", "proxy proxy/* gateway gateway/* core/ports core/standalone"),
    _own("install/all", INSTALLATION, "scripts labs/examples docs/tutorials", uses_proxy=True),
    _own("clouds/labs", "e2e/clouds", f"{CLOUDS} csi/disks"),
    _own("ceph/drivers", "ceph", "csi csi/ceph"),
    _own("ceph/labs", "ceph/labs", "csi/ceph labs/ceph"),
    _own("samples/move-crashes", MOVE_CRASHES, MOVES),
    _own("samples/swap-crashes", SWAP_CRASHES, f"{MOVES} core/swaps"),
    _own("samples/cloud-crashes", f"{CLOUD_CRASHES} {AWS_CLUSTER_CRASHES} {GCE_CLUSTER_CRASHES}", f"{CLOUDS} core/clusters"),
    _own("samples/faults", "", f"{NODE} core/server labs/faults", command=FAULTS, parts=FAULT_SAMPLES, is_alone=True),
    _own("samples/harms", "", "core/swaps core/clusters core/component_helpers core/config", command=HARMS, parts=HARM_SAMPLES),
    _own("samples/upgrades", "", "core core/agent core/server core/store", command="python -m tests.upgrades"),
)
"""The suites of `make test-own`: all that need neither QEMU nor a program that scripts/upstream.sh builds"""

_TURNS = (
    """e2e/netlab e2e/api e2e/clusters e2e/upgrades netns/others ceph/drivers ceph/labs install/all samples/faults samples/upgrades
    e2e/network-matrix e2e/explore""",
    """unit/all e2e/lab e2e/hosts e2e/check e2e/moves e2e/clients e2e/others e2e/tutorials contracts/store
    e2e/egress e2e/recovery samples/move-crashes samples/swap-crashes""",
    """e2e/swaps e2e/backups e2e/storage e2e/cli clouds/labs netns/cni contracts/cloud contracts/gateway contracts/storage contracts/node
    e2e/rootless e2e/monitoring samples/cloud-crashes samples/harms""",
)
TURNS = [[suite for suite in OWN if str(suite) in names.split()] for names in _TURNS]
"""CI's rotation, in thirds of about the same time. Computed thirds would change with every new test, and could skip a suite."""

PLATFORMS = (
    _platform("lab-image", uses_proxy=True),
    _platform("containerd-2", setup="go", programs="containerd-2"),
    _platform("arm64", uses_proxy=True),
    _platform("docker-firewall"),
    _platform("container-v2"),
    _platform("uutils", setup="quick", uses_proxy=True),
    _platform("raspberry-pi", setup="vm"),
    _platform("debian-13", uses_proxy=True),
    _platform("wsl", setup="vm"),
)
"""CI runs one of them for each submission."""

RELEASE = (
    *PLATFORMS,
    # CI may leave out install/all for lack of time, and a release needs the result on record.
    Suite("installation", "packages", INSTALLATION, minutes=65),
    Suite("upgrades", "lab", command="python -m tests.upgrades", minutes=45, setup="quick"),
    Suite("upgrades", "examples", "upgrades/test_released_examples.py", minutes=45, uses_proxy=True),
    Suite("ceph-on-hosts", "life", "ceph/hosts/test_life.py", minutes=45, setup="ceph"),
    Suite("ceph-on-hosts", "drill", "ceph/hosts/test_drill.py", minutes=60),
    Suite("ceph-on-hosts", "disaster", "ceph/hosts/test_disaster.py", minutes=35),
    Suite("faults", "matrix", command=FAULTS, parts=10),
    Suite("harms", "plans", command=HARMS, parts=HARM_SAMPLES),
    Suite("explore", "proof", command="python -m tests.explore_proof --jobs 2", minutes=240),
    Suite("explore", "real", command=REAL_SYSTEMS, parts=5, minutes=110),
    *map(_exploration, ("local", "fast", "servers", "ceph")),
    Suite("explore", "hosts", command="python -m tests.explore_hosts", minutes=75),
    Suite("network-matrix", "triples", NETWORK_MATRIX, f"env MOORINGS_MATRIX_STRENGTH=3 {PYTEST}", minutes=65),
    Suite("crashes", "moves", MOVE_CRASHES, EVERY_CRASH, parts=4, minutes=65, setup="quick"),
    Suite("crashes", "swaps", SWAP_CRASHES, EVERY_CRASH, parts=2, minutes=65),
    Suite("crashes", "clouds", CLOUD_CRASHES, EVERY_CRASH, parts=7, minutes=65, setup="quick"),
    Suite("crashes", "aws-cluster", AWS_CLUSTER_CRASHES, EVERY_CRASH, parts=2, minutes=65, setup="quick"),
    Suite("crashes", "gce-cluster", GCE_CLUSTER_CRASHES, EVERY_CRASH, parts=2, minutes=65, setup="quick"),
    Suite(
        "conformance-gateway",
        "specs",
        command="python -m tests.conformance_gateway",
        minutes=45,
        setup="go",
        programs="gateway-conformance.test echo-basic coredns",
    ),
    Suite("conformance-policy", "specs", command=POLICY_SPECS, parts=4, setup="go", programs="policy-conformance.test agnhost raw-sctp"),
    _upstream("aws", "clouds/test_aws.py", "aws-cloud-controller-manager aws-ebs-csi-driver", "clouds", ON_LOOPBACK),
    _upstream("gce", "clouds", "gce-controller-manager gce-pd-csi-driver", "clouds", ON_LOOPBACK),
    # Each of these limits is above the one that the suite gives its virtual machine.
    Suite("vm", "machine", "vm", setup="vm"),
    Suite("vm", "ceph", command="python -m tests.ceph.kernel_clients", minutes=35),
    Suite("vm", "ceph-host", "vm/ceph", f"{WITH_CEPH_HOST_IMAGE} {PYTEST}", minutes=65, setup="vm image", uses_proxy=True),
    _vm("ipvs", setup="vm"),
    _vm("sctp", setup="vm"),
    *map(_vm, ("node", "install", "eviction", "links", "disks", "wireguard", "rootless")),
    *(Suite("vm", f"matrix-{name}", command=f"python -m tests.vm matrix {name}", minutes=125) for name in TRANSPORTS),
    _vm("explore", minutes=125),
    _vm("cluster", minutes=65),
    _vm("selinux", minutes=65, setup="go vm", programs="helm", covers="deploy/chart"),
    _vm("policy", minutes=125, setup="go vm", programs="policy-conformance.test agnhost raw-sctp"),
    *(Suite("vm", name, command=f"python -m tests.vm storage {name}", minutes=125, covers="csi/lvm csi/nfs") for name in STORAGE_IN_VM),
    Suite("upstream", "etcd", "contracts/store/test_etcd_watch.py", setup="go", programs="etcd"),
    _specs("conformance", "", 10),
    _specs("conformance-storage", "--storage", 6),
    _specs("conformance-ceph", "--ceph", 6, "go ceph"),
    _specs("conformance-more", "--more", 42),
    _upstream("clients", "clients", "informer operator mock-csi dra-test-driver"),
    Suite("upstream", "porcupine", "upstream/porcupine", setup="go"),
    _upstream("actionlint", "clients/test_actionlint.py", "actionlint"),
    _upstream("helm", "clients/test_helm.py", "helm"),
    _upstream(
        "metrics", "clients/test_metrics_server.py clients/charts/test_metrics_server.py", "helm metrics-server metrics-server-chart"
    ),
    _upstream("charts", "clients/charts", "helm sealed-secrets kubeseal local-path-provisioner"),
    _upstream("metallb", "clients/charts/test_metallb.py", "helm metallb-controller metallb-speaker"),
    Suite("upstream", "cert-manager", "upstream/clients/charts/test_cert_manager.py", programs="helm cert-manager"),
    Suite("upstream", "postgresql", "upstream/clients/charts/test_cloudnative_pg.py", programs="cloudnative-pg"),
    _chart("sidecars", "test_csi_pools.py test_csi_disks.py", "csi-provisioner csi-attacher csi-resizer"),
    _chart("chart-templates", "test_templates.py test_distributions.py", "etcd kube-apiserver"),
    _chart("chart-flows", "test_flows.py", "etcd kube-apiserver"),
    _chart("chart", CHART_AND_COMMANDS, f"{CONTROL_PLANE} kubelet csi-provisioner"),
    *(_chart(f"chart-{version}", CHART_AND_COMMANDS, "csi-provisioner", version) for version in ("1.30", "1.34")),
    *(_moves(version) for version in ("", "1.30")),
    _upstream("labs", "labs", f"{CONTROL_PLANE} kubelet kube-proxy coredns"),
    _chart("chart-parameters", "test_parameters.py", f"{CONTROL_PLANE} kubelet kube-proxy policy-conformance.test"),
    _chart("chart-ceph", "test_ceph.py", f"{CONTROL_PLANE} kubelet csi-provisioner csi-attacher csi-resizer"),
    Suite("vm", "chart", command="python -m tests.upstream.deploy.on_debians_kernel", minutes=65, programs="helm"),
    _chart("chart-migration", "test_migration.py", f"{CONTROL_PLANE} kubelet flannel"),
    _upstream("control-plane", "control_plane clients/test_http2.py", f"{CONTROL_PLANE} kubelet"),
    _upstream("cluster-policy", CLUSTER_POLICY_TESTS, f"{API_SERVER} policy-conformance.test"),
    _upstream("backends", "cni proxy", API_SERVER),
    Suite("upstream", "scheduler", "upstream/scheduler e2e/cli/test_what_if.py", setup="go", programs=CONTROL_PLANE),
    _upstream("simulated-nodes", "simulated_nodes", f"{CONTROL_PLANE} kubelet kwok"),
    _upstream("coredns", "coredns", f"{API_SERVER} coredns"),
    _upstream("external", "external", "kube-proxy coredns"),
    _upstream("flannel", "external/test_flannel.py", "flannel"),
    _upstream("devices", "devices", "device-allocator"),
    _differential("requests", ""),
    *(_differential(cases.replace(" ", "-"), f"'{cases}:'") for cases in DIFFERENTIAL_CASES),
    _runtime("containerd-1.7"),
    _runtime("containerd-2"),
    Suite("libvirt", "contracts", LIBVIRT_TESTS, f"{WITH_LIBVIRT} {LIBVIRT_AMONG_OTHERS}", setup="quick libvirt"),
    Suite(
        "libvirt", "nodes", "e2e/hosts/test_machines_of_libvirt.py", f"{WITH_NODE_IMAGE} {WITH_LIBVIRT}", minutes=90, setup="quick libvirt"
    ),
    Suite("libvirt", "cluster", "e2e/clusters/test_libvirt.py", f"{WITH_CLOUD_IMAGE} {WITH_LIBVIRT}", minutes=90, setup="quick libvirt"),
)
"""The suites of `make test-release`"""

SUITES = (*OWN, *RELEASE)
