SHELL := /bin/sh
export PATH := $(CURDIR)/build/bin:$(CURDIR)/.venv/bin:$(CURDIR)/build/go/bin:$(PATH):/usr/local/sbin:/usr/sbin:/sbin
# With it Python keeps no compiled modules: every program that a test starts would compile all of them again.
unexport PYTHONDONTWRITEBYTECODE
.DEFAULT_GOAL := help
AREAS := differential upstream runtimes clouds libvirt upgrades
SPECS := conformance conformance-more conformance-storage conformance-gateway conformance-policy
TESTS := test test-own test-release test-all test-changed coverage test-vm test-ipvs platforms platform-of-turn unit conformance-quick landing faults fuzz security bench bench-peers bench-growth $(AREAS) $(SPECS)
.PHONY: help setup python demo image lab-image lint conformance-programs facts docs recording test-report cli-reference clean $(TESTS)
$(TESTS): export MOORINGS_LAB_EGRESS := closed
ALL := python -m tests.gates all
export FOCUS
FOCUSED = $(if $(FOCUS),--arguments='--focus "$$FOCUS"')

##@ Start here

demo: setup  ## run a three-node cluster with real containers and unmodified kubectl
	@scripts/demo.sh

setup:  ## install missing Debian packages, uv, .venv from uv.lock, and kubectl
	@scripts/setup.sh

python:
	@scripts/setup.sh python

test:  ## set up, then run lint, types and the quick tests; needs neither Go nor QEMU
	@scripts/setup.sh quick
	@python -m tests.gates quick

help:  ## list the targets
	@awk -F ':.*## ' '/^##@ / {print gap substr($$0, 5) ":"; gap = "\n"} /^[a-z-]+:.*## / {printf "  %-21s%s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ While you change code

unit: python  ## run the quick unit tests; needs neither root nor containers
	@python -m tests.gates unit

lint:  ## run ruff, our own style rules, mypy --strict and import-linter
	@ruff check .
	@ruff format --check -q .
	@python -m tests.gates.style
	@mypy
	@lint-imports --no-cache --no-logo

test-changed: python  ## run CI's selection from test-own, first for changes since CI_BASE=commit
	@python -m tests.gates ci $(if $(STARTED),--started=$(STARTED))

test-own: python $(if $(AREA),,lint)  ## run every test that needs neither QEMU nor a foreign build, or AREA=e2e/lab
	@python -m tests.gates own $(if $(RECORD),--record) $(AREA)

coverage: python  ## run test-own or its AREA, and print each file's line coverage; Python 3.12+
	@python -m tests.line_coverage start
	@python -m tests.gates own $(AREA); code=$$?; python -m tests.line_coverage report && exit $$code

clean:  ## delete the files that setup and tests created in this folder
	@rm -rf build .venv .mypy_cache .ruff_cache .pytest_cache .hypothesis .import_linter_cache

##@ Build and generate

image:  ## build build/image/moorings.tar without a daemon or a registry; IMAGE=name
	@scripts/setup.sh image
	@scripts/image.sh

lab-image:  ## build build/image/moorings-labs.tar, in which labs run; IMAGE=name
	@scripts/setup.sh image
	@TARGET=labs scripts/image.sh

docs: python  ## build the manual as a site in build/site; a broken link fails it
	@UV_PROJECT_ENVIRONMENT=build/docs-environment NO_MKDOCS_2_WARNING=1 uv run -q --frozen --python .venv --only-group docs mkdocs build --strict
	@echo 'To read it: python3 -m http.server -d build/site -b 127.0.0.1'

cli-reference: python  ## write the generated pages of docs/reference, and the image's packages
	@mkdir -p build
	@python scripts/cli_reference.py > build/cli.md
	@python scripts/cluster_file_reference.py > build/configuration.md
	@python -m tests.e2e.network_matrix.manual > build/network-guarantees.md
	@python scripts/metrics_reference.py > build/metrics.md
	@mv build/cli.md build/configuration.md build/metrics.md build/network-guarantees.md docs/reference/
	@python scripts/backend_needs.py

facts:  ## regenerate the facts about API kinds from upstream's Go modules
	@scripts/setup.sh tests
	@python -m moorings_core.base.scheme.generate
	@python -m moorings_gateway.crds.generate
	@python scripts/kinds_stub.py

recording: setup  ## record a swap under load in a lab, for the README
	@scripts/setup.sh quick
	@MOORINGS_LAB_EGRESS=closed python scripts/record_swap.py > build/swap.svg
	@mv build/swap.svg docs/images/

##@ Before a release

landing: conformance-quick  ## run the quick specs, the Gateway API's, and the tests of third-party clients
	@$(ALL) conformance-gateway upstream/clients upstream/helm upstream/charts upstream/control-plane

test-release: python  ## run what test-own leaves out, or AREA=vm; takes most of a day, and resumes
	@python -m tests.gates release $(if $(WORKERS),--workers=$(WORKERS)) $(AREA)

test-report: python  ## write the results of test-release to docs/reference/test-results.md
	@python -m tests.gates report

test-all: python $(if $(AREA),,lint)  ## run the tests of test-own and test-release; or only AREA='e2e vm/ipvs'
	@$(ALL) $(AREA)

##@ Upstream's specs (all but conformance-quick take FOCUS='regular expression')

conformance-programs:
	@scripts/setup.sh go
	@nice -n 19 python -m tests.conformance.programs

conformance-quick: conformance-programs  ## run the conformance specs that CI runs
	@timeout --foreground --kill-after=60 1000 python -m tests.conformance --quick --minutes 10

conformance: python  ## run upstream's conformance specs that are known to pass
	@$(ALL) $@ $(FOCUSED)

conformance-more: python  ## run upstream's other specs that are known to pass in a lab
	@$(ALL) $@ $(FOCUSED)

conformance-storage: python  ## run upstream's specs for CSI drivers against the image driver
	@$(ALL) $@ $(FOCUSED)

conformance-gateway: python  ## run the Gateway API's conformance tests for all claimed features
	@$(ALL) $@ $(FOCUSED)

conformance-policy: python  ## run ClusterNetworkPolicy's conformance tests
	@$(ALL) $@ $(FOCUSED)

##@ Single suites

differential: python  ## compare the responses of upstream's kube-apiserver and of moorings
	@$(ALL) $@

upstream: python  ## test upstream's control plane and third-party clients on labs
	@$(ALL) $@

runtimes: python  ## test the runtime contract, pods and housekeeping with containerd 1.7 and 2
	@$(ALL) $@

clouds: python  ## test labs, upstream's controllers and CSI drivers against the cloud doubles
	@$(ALL) $@

libvirt: python  ## test libvirt machines and disks on a private daemon with emulated QEMU
	@$(ALL) $@

test-vm: python  ## run the tests that need another kernel, in QEMU
	@$(ALL) vm

test-ipvs: python  ## run only the IPVS proxy's tests, in QEMU
	@$(ALL) vm/ipvs

platforms: python  ## start labs on other systems, in containers and QEMU
	@$(ALL) $@

platform-of-turn: python  ## run the one of those that MOORINGS_TEST_OFFSET selects, as CI does
	@$(ALL) $$(python -m tests.platforms.turn)

faults: python  ## inject every fault into a lab under load, or only CELLS='agent: freeze'
	@$(ALL) $@ --arguments='$(CELLS)'

fuzz: python  ## fuzz each parser with atheris for ten minutes, or FUZZ='http2 --seconds 60'
	@uv sync -q --frozen --python .venv --inexact --group fuzz
	@python -m tests.fuzz $(FUZZ)

upgrades: python  ## upgrade a lab of the last release under load; needs the git history
	@$(ALL) $@

security: setup  ## run and list the tests for the rows of `moorings cis`
	@scripts/setup.sh tests
	@pytest -v -m security tests/unit tests/contracts/volume_copy tests/contracts/storage tests/netns tests/e2e

##@ Benchmarks

bench: setup  ## measure the figures of the performance page and the README, and update both
	@scripts/setup.sh tests
	@scripts/upstream.sh kube-apiserver etcd kwok kube-proxy
	@python -m tests.bench --publish

bench-peers: setup  ## print additional comparisons with upstream's programs
	@scripts/setup.sh tests
	@scripts/upstream.sh kube-apiserver etcd kube-controller-manager kube-scheduler coredns kwok
	@python -m tests.bench --peers api_scale dns replicas

bench-growth: setup  ## measure the cost of one change for each component, at three cluster sizes
	@python -m tests.bench.growth
