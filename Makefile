SHELL := /bin/sh
export PATH := $(CURDIR)/build/bin:$(CURDIR)/.venv/bin:$(CURDIR)/build/go/bin:$(PATH):/usr/local/sbin:/usr/sbin:/sbin
# With it Python keeps no compiled modules: every program that a test starts would compile all of them again.
unexport PYTHONDONTWRITEBYTECODE
.DEFAULT_GOAL := help
AREAS := differential upstream runtimes clouds libvirt upgrades
SPECS := conformance conformance-more conformance-storage conformance-gateway conformance-policy
TESTS := test test-own test-release test-all test-changed coverage test-vm test-ipvs unit conformance-quick landing faults fuzz security bench bench-peers bench-growth $(AREAS) $(SPECS)
.PHONY: help setup python demo image lint conformance-programs facts docs recording test-report cli-reference clean $(TESTS)
$(TESTS): export MOORINGS_LAB_EGRESS := closed
ALL := python -m tests.gates all
export FOCUS
FOCUSED = $(if $(FOCUS),--arguments='--focus "$$FOCUS"')

help:  ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  %-21s%s\n", $$1, $$2}' $(MAKEFILE_LIST)

setup:  ## install missing Debian packages, uv, .venv from uv.lock, and kubectl
	@scripts/setup.sh

demo: setup  ## run a three-node cluster with real containers and unmodified kubectl
	@scripts/demo.sh

python:
	@scripts/setup.sh python

image:  ## build the Containerfile into build/image/moorings.tar, without a daemon or a registry; IMAGE=name
	@scripts/setup.sh image
	@scripts/image.sh

test:  ## set up, then run lint, type checks and every package's quick tests; needs neither Go nor QEMU
	@scripts/setup.sh quick
	@python -m tests.gates quick

test-own: python $(if $(AREA),,lint)  ## run every test that needs neither QEMU nor a foreign build; or only AREA=e2e/lab
	@python -m tests.gates own $(if $(RECORD),--record) $(AREA)

test-release: python  ## run all other tests, which takes most of a day; a second call resumes; or only AREA=vm
	@python -m tests.gates release $(if $(WORKERS),--workers=$(WORKERS)) $(AREA)

test-report: python  ## write the results of test-release to docs/reference/test-results.md
	@python -m tests.gates report

test-all: python $(if $(AREA),,lint)  ## run the tests of test-own and test-release; or only AREA='e2e vm/ipvs'
	@$(ALL) $(AREA)

test-changed: python  ## run CI's selection from test-own: first the suites that cover what changed, since CI_BASE=commit if given
	@python -m tests.gates ci $(if $(STARTED),--started=$(STARTED))

coverage: python  ## run test-own or its AREA, and print the line coverage of each source file; needs Python 3.12 or later
	@python -m tests.line_coverage start
	@python -m tests.gates own $(AREA); code=$$?; python -m tests.line_coverage report && exit $$code

unit: python  ## run the quick unit tests; needs only the Python environment, no root or containers
	@python -m tests.gates unit

test-vm: python  ## run the tests that need another kernel, in QEMU
	@$(ALL) vm

test-ipvs: python  ## run only the IPVS proxy's tests, in QEMU
	@$(ALL) vm/ipvs

lint:  ## run ruff, mypy --strict and import-linter
	@ruff check .
	@ruff format --check -q .
	@mypy
	@lint-imports --no-cache --no-logo

bench: setup  ## measure the published figures, and write them to the performance page and the README
	@scripts/setup.sh tests
	@scripts/upstream.sh kube-apiserver etcd kwok kube-proxy
	@python -m tests.bench --publish

bench-peers: setup  ## print additional comparisons with upstream's programs
	@scripts/setup.sh tests
	@scripts/upstream.sh kube-apiserver etcd kube-controller-manager kube-scheduler coredns kwok
	@python -m tests.bench --peers api_scale dns replicas

bench-growth: setup  ## measure the cost of one change for each component, at three cluster sizes
	@python -m tests.bench.growth

differential: python  ## send the same requests to upstream's kube-apiserver and to moorings, and compare the responses
	@$(ALL) $@

conformance: python  ## run upstream's conformance specs that are known to pass, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

conformance-more: python  ## run upstream's other specs that are known to pass in a lab, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

conformance-storage: python  ## run upstream's specs for CSI drivers against the image driver
	@$(ALL) $@ $(FOCUSED)

conformance-gateway: python  ## run the Gateway API's conformance tests for all claimed features, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

conformance-policy: python  ## run ClusterNetworkPolicy's conformance tests, or FOCUS='regular expression'
	@$(ALL) $@ $(FOCUSED)

upstream: python  ## test upstream's control plane and third-party clients on labs, and compare their logs with upstream's API server
	@$(ALL) $@

runtimes: python  ## test the runtime contract, pods and node housekeeping with containerd 1.7 and 2, built from source
	@$(ALL) $@

clouds: python  ## test labs, upstream's controllers and CSI drivers against the cloud doubles, in a loopback-only network
	@$(ALL) $@

libvirt: python  ## test libvirt machines and disks on a private daemon with emulated QEMU
	@$(ALL) $@

faults: python  ## inject every fault into a lab under load, or only CELLS='agent: freeze'
	@$(ALL) $@ --arguments='$(CELLS)'

fuzz: python  ## fuzz the parsers with atheris for ten minutes each, or FUZZ='http2 --seconds 60'
	@uv sync -q --frozen --inexact --group fuzz
	@python -m tests.fuzz $(FUZZ)

upgrades: python  ## upgrade and downgrade a lab of each release under load; needs the repository's history
	@$(ALL) $@

security: setup  ## run and list the tests for the rows of `moorings cis`
	@scripts/setup.sh tests
	@pytest -v -m security tests/unit tests/contracts/volume_copy tests/contracts/storage tests/netns tests/e2e

conformance-programs:
	@scripts/setup.sh go
	@nice -n 19 python -m tests.conformance.programs

conformance-quick: conformance-programs  ## run the conformance specs that CI runs
	@timeout --foreground --kill-after=60 1000 python -m tests.conformance --quick --minutes 10

landing: conformance-quick  ## run the quick specs, the Gateway API's, and the tests of third-party clients
	@$(ALL) conformance-gateway upstream/clients upstream/helm upstream/charts upstream/control-plane

facts:  ## regenerate the facts about Kubernetes and Gateway API kinds from upstream's Go modules
	@scripts/setup.sh tests
	@python -m moorings_core.scheme.generate
	@python -m moorings_gateway.crds.generate

docs: python  ## build the manual as a site in build/site; a broken link fails it
	@UV_PROJECT_ENVIRONMENT=build/docs-environment NO_MKDOCS_2_WARNING=1 uv run -q --frozen --only-group docs mkdocs build --strict
	@echo 'To read it: python3 -m http.server -d build/site -b 127.0.0.1'

recording: setup  ## record a swap under load in a lab, for the README
	@scripts/setup.sh quick
	@MOORINGS_LAB_EGRESS=closed python scripts/record_swap.py > build/swap.svg
	@mv build/swap.svg docs/images/

cli-reference: python  ## write the generated pages of docs/reference, and the image's packages
	@mkdir -p build
	@python scripts/cli_reference.py > build/cli.md
	@python scripts/cluster_file_reference.py > build/configuration.md
	@python -m tests.e2e.network_matrix.manual > build/network-guarantees.md
	@python scripts/metrics_reference.py > build/metrics.md
	@mv build/cli.md build/configuration.md build/metrics.md build/network-guarantees.md docs/reference/
	@python scripts/backend_needs.py

clean:  ## delete the files that setup and tests created in this folder
	@rm -rf build .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache
