SHELL := /bin/sh
export PATH := $(CURDIR)/build/bin:$(CURDIR)/.venv/bin:$(CURDIR)/build/go/bin:$(PATH)
# With it Python keeps no compiled modules: every program that a test starts would compile all of them again.
unexport PYTHONDONTWRITEBYTECODE
.DEFAULT_GOAL := help
.PHONY: help setup demo unit test test-vm lint landing bench bench-peers bench-growth differential conformance conformance-more conformance-storage conformance-gateway upstream runtimes clouds libvirt faults upgrades security facts clean
CONFORMANCE := e2e.test agnhost nonewprivs ginkgo etcd sample-apiserver coredns regression-issue-74839
GATEWAY := gateway-conformance.test echo-basic coredns
CLIENTS := helm informer operator mock-csi metrics-server dra-test-driver
CHARTS := sealed-secrets kubeseal local-path-provisioner
MORE_CHARTS := metrics-server-chart metallb-controller metallb-speaker cloudnative-pg cert-manager
SIDECARS := csi-provisioner csi-resizer csi-snapshotter
MOCK_DRIVER := mock-csi csi-provisioner csi-attacher csi-resizer csi-snapshotter csi-node-driver-registrar
AUTOSCALING := resource-consumer consume-cpu metrics-server
CLOUDS := aws-cloud-controller-manager aws-ebs-csi-driver gce-controller-manager gce-pd-csi-driver
CONTROL_PLANE := kube-controller-manager kube-scheduler kwok

help:  ## show these lines
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-14s%s\n", $$1, $$2}' $(MAKEFILE_LIST)

setup:  ## Debian packages that are missing, uv, .venv from uv.lock, kubectl
	@scripts/setup.sh

demo: setup  ## the main job: a three-node cluster, real containers, unmodified kubectl
	@scripts/demo.sh

test:  ## set-up, then lint, types, architecture and all tests
	@scripts/setup.sh tests
	@$(MAKE) --no-print-directory lint
	@scripts/test.sh

unit:  ## the quick unit tests: no root, no containers, no set-up but the Python environment
	@scripts/setup.sh python
	@pytest -q -n 2 --dist loadfile --hypothesis-profile quick -m "not slow" tests/unit

test-vm:  ## the tests that need another kernel, in a machine in software
	@scripts/setup.sh tests
	@python -m tests.vm
	@python -m tests.vm install
	@python -m tests.vm eviction

lint:  ## ruff, mypy --strict, import-linter
	@ruff check .
	@ruff format --check -q .
	@mypy
	@lint-imports --no-cache | sed -n "/Broken/,\$$p;/kept/p"

bench: setup  ## print the figures of README's table, measured here
	@scripts/setup.sh tests
	@python -m tests.bench

bench-peers: setup  ## the same beside upstream's own programs, in one run
	@scripts/setup.sh tests
	@scripts/upstream.sh kube-apiserver etcd kube-controller-manager kube-scheduler coredns kwok
	@python -m tests.bench --peers

bench-growth: setup  ## what one change costs each component, at three sizes of a cluster
	@python -m tests.bench.growth

differential: setup  ## the same requests to upstream's kube-apiserver and to ours, compared
	@scripts/setup.sh tests
	@scripts/upstream.sh etcd kube-apiserver
	@python -m tests.differential
	@python -m tests.differential mutated:
	@python -m tests.differential mixed:
	@python -m tests.differential gangs:
	@python -m tests.differential 'mutated updates:'
	@python -m tests.differential populated:
	@python -m tests.differential published:
	@python -m tests.differential drawn:

conformance: setup  ## upstream's conformance specs: all that are known to pass, or FOCUS='regular expression'
	@scripts/setup.sh tests
	@scripts/upstream.sh $(CONFORMANCE)
	@python -m tests.conformance $(if $(FOCUS),--focus '$(FOCUS)')

conformance-more: setup  ## upstream's other specs that a lab can run: those known to pass, or FOCUS='regular expression'
	@scripts/setup.sh tests
	@scripts/upstream.sh $(CONFORMANCE) $(MOCK_DRIVER) snapshot-controller $(AUTOSCALING)
	@python -m tests.conformance --more --minutes 240 $(if $(FOCUS),--focus '$(FOCUS)')

conformance-storage: setup  ## upstream's specs for CSI drivers, with the image driver
	@scripts/setup.sh tests
	@scripts/upstream.sh $(CONFORMANCE)
	@python -m tests.conformance --storage $(if $(FOCUS),--focus '$(FOCUS)')

conformance-gateway: setup  ## the Gateway API's conformance tests of all claimed features, or FOCUS='regular expression'
	@scripts/setup.sh tests
	@scripts/upstream.sh $(GATEWAY)
	@python -m tests.conformance_gateway $(if $(FOCUS),--focus '$(FOCUS)')

upstream: setup  ## upstream's control plane, and clients nobody here wrote, on labs; what they log beside upstream's own API server
	@scripts/setup.sh tests
	@scripts/upstream.sh $(CLIENTS) $(CHARTS) $(MORE_CHARTS) $(SIDECARS) $(CONTROL_PLANE) kube-apiserver etcd coredns
	@timeout --foreground --kill-after=60 1200 pytest -q -rs -m "not clouds" tests/upstream

runtimes: setup  ## the runtime's contract, pods and the nodes' housekeeping with containerd 1.7 and 2, built from their modules
	@scripts/setup.sh tests
	@scripts/upstream.sh containerd-1.7 containerd-2
	@for each in 1.7 2; do PATH=$(CURDIR)/build/upstream/containerd-$$each:$$PATH timeout --foreground --kill-after=60 900 \
		pytest -q -rs tests/contracts/runtime tests/e2e/lab/test_node_housekeeping.py tests/e2e/lab/test_registry.py || exit; done

clouds: setup  ## labs on the doubles of clouds; upstream's controllers and CSI drivers against them, in a network with nothing but loopback
	@scripts/setup.sh tests
	@scripts/upstream.sh $(CLOUDS)
	@unshare --net sh -c 'ip link set lo up && exec timeout --foreground --kill-after=60 900 pytest -q -rs -m clouds tests/upstream/clouds'
	@timeout --foreground --kill-after=60 900 pytest -q -rs tests/e2e/clouds

libvirt:  ## machines and disks of libvirt, on an own daemon with qemu in software
	@scripts/setup.sh libvirt
	@[ -e build/node-image/image.qcow2 ] || scripts/node-image.sh
	@timeout --foreground --kill-after=60 1800 pytest -q -rs -m libvirt tests/contracts/cloud tests/e2e/hosts

faults: setup  ## the fault matrix: every fault in a lab at work, or CELLS='agent: freeze'
	@scripts/setup.sh tests
	@python -m tests.faults $(CELLS)

upgrades: setup  ## a lab of the first release is upgraded at work, and downgraded; needs the repository's history
	@scripts/setup.sh tests
	@python -m tests.upgrades

security: setup  ## the tests of the rows of `moorings cis`, by name; `make test` runs all but the long ones
	@scripts/setup.sh tests
	@pytest -v -m security tests/unit tests/contracts/volume_copy tests/contracts/storage tests/netns tests/e2e

landing: setup  ## what a landing runs beside `make test`: quick conformance specs, the Gateway API's, clients, upstream's control plane
	@scripts/setup.sh tests
	@timeout --foreground 2700 scripts/upstream.sh $(CONFORMANCE) $(CLIENTS) $(CHARTS) $(CONTROL_PLANE) $(GATEWAY)
	@timeout --foreground --kill-after=60 900 python -m tests.conformance --landing --minutes 8
	@timeout --foreground --kill-after=60 600 python -m tests.conformance_gateway --minutes 8
	@timeout --foreground --kill-after=60 660 pytest -q -rs -m "not oracle and not sidecars and not charts and not clouds" tests/upstream tests/contracts/store/test_etcd_watch.py

facts:  ## make the facts about the kinds of Kubernetes and the Gateway API again from upstream's Go modules
	@scripts/setup.sh tests
	@python -m moorings_core.scheme.generate
	@python -m moorings_gateway.crds.generate

clean:  ## remove what set-up and tests made in this folder
	@rm -rf build .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache
