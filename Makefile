SHELL := /bin/sh
export PATH := $(CURDIR)/build/bin:$(CURDIR)/.venv/bin:$(CURDIR)/build/go/bin:$(PATH):/usr/local/sbin:/usr/sbin:/sbin
# With it Python keeps no compiled modules: every program that a test starts would compile all of them again.
unexport PYTHONDONTWRITEBYTECODE
.DEFAULT_GOAL := help
AREAS := differential upstream runtimes clouds libvirt upgrades
SPECS := conformance conformance-more conformance-storage conformance-gateway conformance-policy
TESTS := test test-all test-share test-vm test-ipvs unit conformance-quick landing faults fuzz security bench bench-peers bench-growth $(AREAS) $(SPECS)
.PHONY: help setup python demo image lint conformance-programs facts cli-reference clean $(TESTS)
$(TESTS): export MOORINGS_LAB_EGRESS := closed
SHARE = $(shell cat .ci/share)
ALL := python -m tests.gates all
export FOCUS
FOCUSED = $(if $(FOCUS),--arguments='--focus "$$FOCUS"')

help:  ## show these lines
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-21s%s\n", $$1, $$2}' $(MAKEFILE_LIST)

setup:  ## Debian packages that are missing, uv, .venv from uv.lock, kubectl
	@scripts/setup.sh

demo: setup  ## the main job: a three-node cluster, real containers, unmodified kubectl
	@scripts/demo.sh

python:
	@scripts/setup.sh python

image:  ## build the Containerfile into build/image/moorings.tar, without a daemon or a registry; IMAGE=name
	@scripts/setup.sh image
	@scripts/image.sh

test:  ## set-up, lint, types, and the quick tests of every package; needs neither Go nor QEMU
	@scripts/setup.sh quick
	@python -m tests.gates quick

test-all: python $(if $(AREA),,lint)  ## every test, which takes hours; or AREA='e2e vm/ipvs'
	@$(ALL) $(AREA)

test-share: python  ## the share of test-all that .ci/share names, or SHARE=number
	@python -m tests.gates share $(SHARE)

unit: python  ## the quick unit tests: no root, no containers, no set-up but the Python environment
	@python -m tests.gates unit

test-vm: python  ## the tests that need another kernel, in QEMU
	@$(ALL) vm

test-ipvs: python  ## of these, the tests of the IPVS proxy
	@$(ALL) vm/ipvs

lint:  ## ruff, mypy --strict, import-linter
	@ruff check .
	@ruff format --check -q .
	@mypy
	@lint-imports --no-cache --no-logo

bench: setup  ## measure the published figures, and write them to the performance page and the README
	@scripts/setup.sh tests
	@scripts/upstream.sh kube-apiserver etcd kwok kube-proxy
	@python -m tests.bench --publish

bench-peers: setup  ## print further comparisons with upstream's programs
	@scripts/setup.sh tests
	@scripts/upstream.sh kube-apiserver etcd kube-controller-manager kube-scheduler coredns kwok
	@python -m tests.bench --peers api_scale dns replicas

bench-growth: setup  ## what one change costs each component, at three sizes of a cluster
	@python -m tests.bench.growth

differential: python  ## the same requests to upstream's kube-apiserver and to ours, compared
	@$(ALL) $@

conformance: python  ## upstream's conformance specs: all that are known to pass, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

conformance-more: python  ## upstream's other specs that a lab can run: those known to pass, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

conformance-storage: python  ## upstream's specs for CSI drivers, with the image driver
	@$(ALL) $@ $(FOCUSED)

conformance-gateway: python  ## the Gateway API's conformance tests of all claimed features, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

conformance-policy: python  ## ClusterNetworkPolicy's conformance tests, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

upstream: python  ## upstream's control plane, and third-party clients, on labs; what they log beside upstream's own API server
	@$(ALL) $@

runtimes: python  ## the runtime's contract, pods and the nodes' housekeeping with containerd 1.7 and 2, built from their modules
	@$(ALL) $@

clouds: python  ## labs on the doubles of clouds; upstream's controllers and CSI drivers against them, in a network with nothing but loopback
	@$(ALL) $@

libvirt: python  ## machines and disks of libvirt, on an own daemon with qemu in software
	@$(ALL) $@

faults: python  ## the fault matrix: every fault in a lab at work, or CELLS='agent: freeze'
	@$(ALL) $@ --arguments='$(CELLS)'

fuzz: python  ## our own parsers under atheris, ten minutes each; or FUZZ='http2 --seconds 60'
	@uv sync -q --frozen --inexact --group fuzz
	@python -m tests.fuzz $(FUZZ)

upgrades: python  ## a lab of the first release is upgraded at work, and downgraded; needs the repository's history
	@$(ALL) $@

security: setup  ## the tests of the rows of `moorings cis`, by name
	@scripts/setup.sh tests
	@pytest -v -m security tests/unit tests/contracts/volume_copy tests/contracts/storage tests/netns tests/e2e

conformance-programs:
	@scripts/setup.sh go
	@nice -n 19 python -m tests.conformance.programs

conformance-quick: conformance-programs  ## the conformance specs that CI runs
	@timeout --foreground --kill-after=60 1000 python -m tests.conformance --quick --minutes 10

landing: conformance-quick
	@$(ALL) conformance-gateway upstream/clients upstream/helm upstream/charts upstream/control-plane

facts:  ## make the facts about the kinds of Kubernetes and the Gateway API again from upstream's Go modules
	@scripts/setup.sh tests
	@python -m moorings_core.scheme.generate
	@python -m moorings_gateway.crds.generate

cli-reference: python  ## generate cli.md and configuration.md in docs/reference from the code
	@mkdir -p build
	@python scripts/cli_reference.py > build/cli.md
	@python scripts/cluster_file_reference.py > build/configuration.md
	@mv build/cli.md build/configuration.md docs/reference/

clean:  ## remove what set-up and tests made in this folder
	@rm -rf build .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache
