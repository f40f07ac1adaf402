#!/bin/sh
# Builds upstream's programs from Go modules into build/upstream: scripts/upstream.sh kube-apiserver etcd e2e.test ...
# Twelve minutes when nothing is cached; a program that is there is left alone.
set -eu
cd "$(dirname "$0")/.."

KUBERNETES=v1.37.2
STAGING=v0.37.2
SAMPLE_APISERVER=v0.29.2
ETCD=v3.6.16
GINKGO=v2.32.0
COREDNS=v1.15.0
ACTIONLINT=v1.7.12
HELM=v3.22.0
METRICS_SERVER=v0.8.1
SEALED_SECRETS=v0.40.0
CLOUDNATIVE_PG=v1.30.2
LOCAL_PATH=v0.0.37
METALLB=v0.16.2
CERT_MANAGER=v1.21.3
CLOUD_PROVIDER_GCP=v0.28.2
GCE_PD_CSI_DRIVER=v1.28.1
CONTROLLER_RUNTIME=v0.25.3
CLOUD_PROVIDER_AWS=v1.37.1
EBS_CSI_DRIVER=v1.63.0
GATEWAY_API=v1.6.3
NETWORK_POLICY_API=v0.3.1
FLANNEL=v0.27.4
FLANNEL_PLUGIN=v0.9.1
KWOK=v0.8.0
CONTAINERD_1=v1.7.36
CONTAINERD_2=v2.4.3
PATH="$PWD/build/go/bin:$PATH"
export PATH GOFLAGS=-mod=mod CGO_ENABLED=0
# CI sets MOORINGS_FAST_BUILD: without inlining, Go compiles in about half the time. The programs are slower, which would distort
# benchmarks, so they are marked and built again by the next run without it.
fast=${MOORINGS_FAST_BUILD:-}
[ -z "$fast" ] || export GOFLAGS="$GOFLAGS '-gcflags=all=-l -dwarf=false'" GOGC=400 GOMEMLIMIT=3GiB

# k8s.io/kubernetes can't be installed as a module of its own: its go.mod replaces the staging modules by folders. A module that requires the same
# versions, with those folders exchanged for the published modules, can.
kubernetes_module() {
    directory=build/upstream/kubernetes
    [ -f "$directory/go.mod" ] && return 0
    (cd / && go mod download "k8s.io/kubernetes@$KUBERNETES")
    source="$(go env GOMODCACHE)/k8s.io/kubernetes@$KUBERNETES"
    mkdir -p "$directory.new"
    sed -e "s#^module .*#module moorings.dev/upstream#" \
        -e "s#=> ./staging/src/k8s.io/\(.*\)#=> k8s.io/\1 $STAGING#" "$source/go.mod" >"$directory.new/go.mod"
    printf '\nrequire k8s.io/kubernetes %s\n' "$KUBERNETES" >>"$directory.new/go.mod"
    install -m 644 "$source/go.sum" "$directory.new/go.sum"
    mv "$directory.new" "$directory"
}

# pinned_module NAME GO.MOD MODULE VERSION...: with the versions that Kubernetes has of all else, whatever these modules ask for, so that what is
# compiled for its programs serves theirs, too.
pinned_module() {
    name="$1" versions="$2"
    shift 2
    sed "s#^module .*#module moorings.dev/$name#" "$versions"
    printf '\nrequire (\n'
    printf '\t%s %s\n' "$@"
    printf ')\n\nreplace (\n'
    replaced=$(awk '/=> k8s.io/ { print $1 }' "$versions")
    awk -v replaced=" $(echo $replaced) " '/^\t[^ ]+ v/ && !index(replaced, " " $1 " ") { print "\t" $1 " => " $1 " " $2 }' "$versions"
    printf ')\n'
}

sidecars_module() {
    csi=github.com/kubernetes-csi
    pinned_module sidecars "$1" $csi/external-provisioner/v6 v6.4.0 $csi/external-resizer/v2 v2.3.0 $csi/external-snapshotter/v8 v8.7.0 \
        $csi/external-attacher/v4 v4.13.1 $csi/node-driver-registrar v1.3.1-0.20261123145223-94d9281501c9
}

# The programs of published charts in one module, so that the Kubernetes packages are compiled once for all of them.
charts_module() {
    printf 'module moorings.dev/charts\n\ngo 1.27\n\nrequire (\n'
    printf '\t%s %s\n' github.com/bitnami/sealed-secrets $SEALED_SECRETS github.com/cloudnative-pg/cloudnative-pg $CLOUDNATIVE_PG \
        github.com/rancher/local-path-provisioner $LOCAL_PATH go.universe.tf/metallb $METALLB
    for package in api apimachinery apiserver apiextensions-apiserver client-go component-base; do printf '\tk8s.io/%s %s\n' "$package" "$STAGING"; done
    printf ')\n'
}

# published PACKAGE [PATH]: a program, and beside it the chart or manifest that its project publishes in the same module
published() {
    mkdir -p build/upstream/charts-module
    charts_module >build/upstream/charts-module/go.mod
    (
        cd build/upstream/charts-module
        go build -ldflags "-s -w" -o "$target.new" "$1"
        if [ -n "${2:-}" ]; then
            rm -rf "$target-chart"
            cp -r "$(go list -f '{{.Module.Dir}}' "$1")/$2" "$target-chart"
            chmod -R u+w "$target-chart"
        fi
        mv "$target.new" "$target"
    )
}

version_flags() {
    base=k8s.io/component-base/version
    echo "-s -w -X $base.gitVersion=$KUBERNETES -X $base.gitMajor=1 -X $base.gitMinor=37 -X $base.gitTreeState=clean"
}

build() {
    target="$PWD/build/upstream/$1"
    if [ -z "$fast" ] && [ -e "$target.fast" ]; then rm -rf "$target" "$target.fast"; fi
    case "$1" in
    informer | operator | raw-sctp) ;; # ours to change, and quickly built again
    sample-apiserver) [ -x "$target" ] && [ -d "$target-module" ] && return 0 ;; # without it, it is of another version
    coredns) [ "$target" -nt tests/upstream/coredns/main.go ] && return 0 ;;
    device-allocator) [ "$target" -nt tests/upstream/devices/allocator/main.go ] && return 0 ;;
    gce-controller-manager) [ "$target" -nt tests/upstream/clouds/gce/main.go ] && return 0 ;;
    cert-manager) [ -x "$target" ] && [ -z "$(find tests/upstream/certmanager -newer "$target")" ] && return 0 ;;
    mock-csi) [ -x "$target" ] && [ -z "$(find tests/upstream/mockcsi -newer "$target")" ] && return 0 ;;
    *) [ -x "$target" ] && return 0 ;;
    esac
    echo "upstream: building $1"
    mkdir -p build/upstream
    [ -z "$fast" ] || touch "$target.fast"
    case "$1" in
    etcd)
        mkdir -p build/upstream/etcd-module
        printf 'module moorings.dev/etcd\n\ngo 1.27\n\nrequire go.etcd.io/etcd/server/v3 %s\n' "$ETCD" >build/upstream/etcd-module/go.mod
        (cd build/upstream/etcd-module && go build -ldflags "-s -w" -o "$target" go.etcd.io/etcd/server/v3)
        ;;
    e2e.test)
        kubernetes_module
        (cd build/upstream/kubernetes && go test -c -vet=off -ldflags "$(version_flags)" -o "$target" k8s.io/kubernetes/test/e2e)
        ;;
    agnhost)
        kubernetes_module
        (cd build/upstream/kubernetes && go build -ldflags "$(version_flags)" -o "$target" k8s.io/kubernetes/test/images/agnhost)
        ;;
    dra-test-driver) # the e2e suite's DRA driver, with its example manifests
        kubernetes_module
        (cd build/upstream/kubernetes && go build -ldflags "-s -w" -o "$target.new" k8s.io/kubernetes/test/e2e/dra/test-driver)
        manifests="$(go env GOMODCACHE)/k8s.io/kubernetes@$KUBERNETES/test/e2e/dra/test-driver/deploy/example"
        mkdir -p "$target-manifests" && install -m 644 "$manifests"/*.yaml "$target-manifests"
        mv "$target.new" "$target"
        ;;
    consume-cpu)
        kubernetes_module
        (cd build/upstream/kubernetes && go build -ldflags "-s -w" -o "$target" k8s.io/kubernetes/test/images/resource-consumer/consume-cpu)
        ;;
    nonewprivs | regression-issue-74839 | resource-consumer)
        kubernetes_module
        (cd build/upstream/kubernetes && go build -ldflags "-s -w" -o "$target" "k8s.io/kubernetes/test/images/$1")
        ;;
    containerd-1.7 | containerd-2) # a directory with containerd, its shim and ctr
        module=github.com/containerd/containerd version=$CONTAINERD_1
        [ "$1" = containerd-2 ] && module=$module/v2 version=$CONTAINERD_2
        mkdir -p "$target-module" "$target.new"
        printf 'module moorings.dev/containerd\n\ngo 1.27\n\nrequire %s %s\n' $module $version >"$target-module/go.mod"
        (cd "$target-module" && go build -tags no_btrfs,no_devmapper,no_zfs,no_aufs -ldflags "-s -w -X $module/version.Version=$version" \
            -o "$target.new" $module/cmd/containerd $module/cmd/containerd-shim-runc-v2 $module/cmd/ctr)
        mv "$target.new" "$target"
        ;;
    ginkgo)
        GOBIN="$PWD/build/upstream" go install "github.com/onsi/ginkgo/v2/ginkgo@$GINKGO"
        ;;
    actionlint)
        GOBIN="$PWD/build/upstream" go install -ldflags "-s -w" "github.com/rhysd/actionlint/cmd/actionlint@$ACTIONLINT"
        ;;
    helm)
        GOBIN="$PWD/build/upstream" go install -ldflags "-s -w" "helm.sh/helm/v3/cmd/helm@$HELM"
        ;;
    flannel) # a directory with the daemon, its manifest, and the last version of its plugin among the reference plugins
        GOBIN="$target.new" CGO_ENABLED=1 go install -ldflags "-s -w" "github.com/flannel-io/flannel@$FLANNEL"
        mv "$target.new/flannel" "$target.new/flanneld"
        GOBIN="$target.new" go install -ldflags "-s -w" "github.com/containernetworking/plugins/plugins/meta/flannel@$FLANNEL_PLUGIN"
        install -m 644 "$(go env GOMODCACHE)/github.com/flannel-io/flannel@$FLANNEL/Documentation/kube-flannel.yml" "$target.new"
        mv "$target.new" "$target"
        ;;
    kwok) # with the stages that it publishes
        GOBIN="$target.new" go install -ldflags "-s -w" "sigs.k8s.io/kwok/cmd/kwok@$KWOK"
        rm -rf "$target-stages" && cp -r "$(go env GOMODCACHE)/sigs.k8s.io/kwok@$KWOK/kustomize/stage" "$target-stages"
        chmod -R u+w "$target-stages" && mv "$target.new/kwok" "$target" && rmdir "$target.new"
        ;;
    metrics-server) # with its manifests
        GOBIN="$PWD/build/upstream" go install -ldflags "-s -w" "sigs.k8s.io/metrics-server/cmd/metrics-server@$METRICS_SERVER"
        manifests="$(go env GOMODCACHE)/sigs.k8s.io/metrics-server@$METRICS_SERVER/manifests/base"
        mkdir -p "$target-manifests" && install -m 644 "$manifests"/*.yaml "$target-manifests"
        ;;
    metrics-server-chart)
        (cd / && go mod download "sigs.k8s.io/metrics-server@$METRICS_SERVER")
        cp -r "$(go env GOMODCACHE)/sigs.k8s.io/metrics-server@$METRICS_SERVER/charts/metrics-server" "$target.new"
        chmod -R u+w "$target.new" && mv "$target.new" "$target"
        ;;
    sealed-secrets) published github.com/bitnami/sealed-secrets/cmd/controller helm/sealed-secrets ;;
    kubeseal) published github.com/bitnami/sealed-secrets/cmd/kubeseal ;;
    cloudnative-pg) published github.com/cloudnative-pg/cloudnative-pg/cmd/manager "releases/cnpg-${CLOUDNATIVE_PG#v}.yaml" ;;
    local-path-provisioner) published github.com/rancher/local-path-provisioner deploy/chart/local-path-provisioner ;;
    metallb-controller | metallb-speaker) published "go.universe.tf/metallb/${1#metallb-}" charts/metallb ;;
    cert-manager) # with its chart; the main functions are ours, in a module below its path, which may import its internal packages
        kubernetes_module
        module=github.com/cert-manager/cert-manager
        mkdir -p "$target-module"
        pinned_module cert-manager build/upstream/kubernetes/go.mod $module $CERT_MANAGER sigs.k8s.io/controller-runtime $CONTROLLER_RUNTIME |
            sed "s#^module .*#module $module/moorings#" >"$target-module/go.mod"
        cp build/upstream/kubernetes/go.sum tests/upstream/certmanager/*.go "$target-module"
        (cd "$target-module" && go build -ldflags "-s -w" -o "$target.new" .)
        rm -rf "$target-chart"
        cp -r "$(go env GOMODCACHE)/$module@$CERT_MANAGER/deploy/charts/cert-manager" "$target-chart"
        chmod -R u+w "$target-chart" && mv "$target.new" "$target"
        ;;
    coredns) # the plugins that a cluster's DNS needs; the main function that names them is ours
        mkdir -p build/upstream/coredns-module
        printf 'module moorings.dev/coredns\n\ngo 1.27\n\nrequire github.com/coredns/coredns %s\n' "$COREDNS" >build/upstream/coredns-module/go.mod
        cp tests/upstream/coredns/main.go build/upstream/coredns-module/
        (cd build/upstream/coredns-module && go build -ldflags "-s -w" -o "$target" .)
        ;;
    device-allocator) # the scheduler's allocator of devices; the main function is ours
        kubernetes_module
        mkdir -p "$target-module"
        cp build/upstream/kubernetes/go.mod build/upstream/kubernetes/go.sum tests/upstream/devices/allocator/main.go "$target-module/"
        (cd "$target-module" && go build -ldflags "-s -w" -o "$target" .)
        ;;
    mock-csi) # the mock driver of the e2e suite; the main function is ours, the driver is not
        kubernetes_module
        mkdir -p build/upstream/mock-csi-module
        cp build/upstream/kubernetes/go.mod build/upstream/kubernetes/go.sum tests/upstream/mockcsi/*.go build/upstream/mock-csi-module/
        (cd build/upstream/mock-csi-module && go build -ldflags "-s -w" -o "$target" .)
        ;;
    csi-* | snapshot-controller) # upstream's sidecars: those of the chart, and those that specs deploy with their mock driver
        kubernetes_module
        mkdir -p build/upstream/csi-module
        sidecars_module build/upstream/kubernetes/go.mod >build/upstream/csi-module/asked.new
        if ! cmp -s build/upstream/csi-module/asked.new build/upstream/csi-module/asked; then
            cp build/upstream/kubernetes/go.sum build/upstream/csi-module/
            cp build/upstream/csi-module/asked.new build/upstream/csi-module/go.mod
            mv build/upstream/csi-module/asked.new build/upstream/csi-module/asked
        fi
        case "$1" in
        csi-provisioner) package=external-provisioner/v6 ;;
        csi-resizer) package=external-resizer/v2 ;;
        csi-snapshotter | snapshot-controller) package=external-snapshotter/v8 ;;
        csi-attacher) package=external-attacher/v4 ;;
        csi-node-driver-registrar) package=node-driver-registrar ;;
        esac
        (cd build/upstream/csi-module && go build -ldflags "-s -w -X main.version=built-here" -o "$target" "github.com/kubernetes-csi/$package/cmd/$1")
        ;;
    gce-controller-manager | gce-pd-csi-driver) # one module, so that Google's packages are compiled once; the first one's main function is ours
        kubernetes_module
        mkdir -p build/upstream/gce-module/gce-controller-manager
        driver=sigs.k8s.io/gcp-compute-persistent-disk-csi-driver
        pinned_module gce build/upstream/kubernetes/go.mod k8s.io/cloud-provider-gcp/providers "$CLOUD_PROVIDER_GCP" $driver "$GCE_PD_CSI_DRIVER" \
            sigs.k8s.io/controller-runtime $CONTROLLER_RUNTIME >build/upstream/gce-module/go.mod
        cp build/upstream/kubernetes/go.sum build/upstream/gce-module/
        cp tests/upstream/clouds/gce/main.go build/upstream/gce-module/gce-controller-manager/
        package=./gce-controller-manager
        [ "$1" = gce-pd-csi-driver ] && package=$driver/cmd/gce-pd-csi-driver
        (cd build/upstream/gce-module && go build -ldflags "$(version_flags) -X main.version=$GCE_PD_CSI_DRIVER" -o "$target" "$package")
        ;;
    aws-cloud-controller-manager | aws-ebs-csi-driver)
        kubernetes_module
        mkdir -p build/upstream/aws-module
        provider=k8s.io/cloud-provider-aws driver=github.com/kubernetes-sigs/aws-ebs-csi-driver proxy=github.com/kubernetes-csi/csi-proxy/v2
        {
            pinned_module aws build/upstream/kubernetes/go.mod $provider "$CLOUD_PROVIDER_AWS" $driver "$EBS_CSI_DRIVER"
            printf '\nreplace %s => %s v2.0.0-alpha.1\n' $proxy $proxy # as the driver's own go.mod has it
        } >build/upstream/aws-module/go.mod
        cp build/upstream/kubernetes/go.sum build/upstream/aws-module/
        package=$provider/cmd/$1
        [ "$1" = aws-ebs-csi-driver ] && package=$driver/cmd
        (cd build/upstream/aws-module && go build -ldflags "$(version_flags)" -o "$target" "$package")
        ;;
    gateway-conformance.test | echo-basic) # the Gateway API's suite, and the server behind its routes
        kubernetes_module
        mkdir -p build/upstream/gateway-module
        api=sigs.k8s.io/gateway-api
        {
            pinned_module gateway build/upstream/kubernetes/go.mod $api/conformance $GATEWAY_API $api $GATEWAY_API \
                sigs.k8s.io/controller-runtime $CONTROLLER_RUNTIME
            printf '\nreplace %s => %s %s\n' $api $api $GATEWAY_API # the suite's go.mod names a folder, and a version that does not exist
        } >build/upstream/gateway-module/go.mod
        cp build/upstream/kubernetes/go.sum build/upstream/gateway-module/
        case "$1" in
        echo-basic) (cd build/upstream/gateway-module && go build -ldflags "-s -w" -o "$target" $api/conformance/echo-basic) ;;
        *) (cd build/upstream/gateway-module && go test -c -vet=off -ldflags "-s -w" -o "$target" $api/conformance) ;;
        esac
        ;;
    raw-sctp) go build -ldflags "-s -w" -o "$target" tests/upstream/rawsctp/main.go ;;
    policy-conformance.test) # ClusterNetworkPolicy's suite, with the CRDs that its project publishes
        kubernetes_module
        mkdir -p build/upstream/policy-module
        api=sigs.k8s.io/network-policy-api
        pinned_module policy build/upstream/kubernetes/go.mod $api $NETWORK_POLICY_API sigs.k8s.io/controller-runtime $CONTROLLER_RUNTIME \
            >build/upstream/policy-module/go.mod
        cp build/upstream/kubernetes/go.sum build/upstream/policy-module/
        (cd build/upstream/policy-module && go test -c -vet=off -ldflags "-s -w" -o "$target.new" $api/conformance)
        rm -rf "$target-crds" && cp -r "$(go env GOMODCACHE)/$api@$NETWORK_POLICY_API/config/crd" "$target-crds"
        chmod -R u+w "$target-crds" && mv "$target.new" "$target"
        ;;
    informer | operator)
        (cd tests/upstream/clients/go && go build -mod=readonly -ldflags "-s -w" -o "$target" "./$1")
        ;;
    sample-apiserver) # the version of the suite's image: one spec is about what it lacks
        mkdir -p build/upstream/sample-apiserver-module
        printf 'module moorings.dev/sample-apiserver\n\ngo 1.21\n\nrequire k8s.io/sample-apiserver %s\n' "$SAMPLE_APISERVER" \
            >build/upstream/sample-apiserver-module/go.mod
        (cd build/upstream/sample-apiserver-module && go build -ldflags "-s -w" -o "$target" k8s.io/sample-apiserver)
        ;;
    *)
        kubernetes_module
        (cd build/upstream/kubernetes && go build -ldflags "$(version_flags)" -o "$target" "k8s.io/kubernetes/cmd/$1")
        ;;
    esac
}

for program in "$@"; do build "$program"; done
