package main

import (
	"context"
	"net"
	"os"
	"slices"

	config "github.com/cert-manager/cert-manager/internal/apis/config/controller"
	defaults "github.com/cert-manager/cert-manager/internal/apis/config/controller/v1alpha1"
	"github.com/cert-manager/cert-manager/pkg/controller"
	gateways "github.com/cert-manager/cert-manager/pkg/controller/certificate-shim/gateways"
	"github.com/cert-manager/cert-manager/pkg/controller/configfile"
	"github.com/cert-manager/cert-manager/pkg/healthz"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/acme"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/ca"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/selfsigned"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/resource"
)

// runController runs the default controllers as the only replica: without leader election, and without a port for metrics.
func runController(ctx context.Context) error {
	settings, err := readSettings()
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", settings.HealthzListenAddress)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		return healthz.NewServer(settings.LeaderElectionConfig.HealthzTimeout).Start(ctx, listener)
	})
	factory, err := controller.NewContextFactory(ctx, contextOptions(settings))
	if err != nil {
		return err
	}
	for _, name := range enabledControllers(settings) {
		made, err := controller.Known()[name](factory)
		if err != nil {
			return err
		}
		group.Go(func() error { return made.Run(settings.NumberOfConcurrentWorkers, ctx) })
	}
	if err := startInformers(ctx, factory); err != nil {
		return err
	}
	return group.Wait()
}

// readSettings returns the file that the chart makes of its value `config`, with cert-manager's defaults and the chart's flags.
func readSettings() (*config.ControllerConfiguration, error) {
	pflag.Int("v", 0, "")
	pflag.String("leader-election-namespace", "", "")
	path := pflag.String("config", "", "")
	namespace := pflag.String("cluster-resource-namespace", "", "")
	image := pflag.String("acme-http01-solver-image", "", "")
	challenges := pflag.Int("max-concurrent-challenges", 60, "")
	pflag.Parse()
	text, err := os.ReadFile(*path)
	if err != nil {
		return nil, err
	}
	file := configfile.New()
	if err := file.DecodeAndConfigure(text); err != nil {
		return nil, err
	}
	file.Config.ClusterResourceNamespace = *namespace
	file.Config.ACMEHTTP01Config.SolverImage = *image
	file.Config.MaxConcurrentChallenges = *challenges
	return file.Config, nil
}

func enabledControllers(settings *config.ControllerConfiguration) []string {
	if settings.GatewayAPIConfig.Enabled {
		return append(slices.Clone(defaults.DefaultEnabledControllers), gateways.ControllerName)
	}
	return defaults.DefaultEnabledControllers
}

func startInformers(ctx context.Context, factory *controller.ContextFactory) error {
	shared, err := factory.Build()
	if err != nil {
		return err
	}
	shared.SharedInformerFactory.Start(ctx.Done())
	shared.KubeSharedInformerFactory.Start(ctx.Done())
	shared.HTTP01ResourceMetadataInformersFactory.Start(ctx.Done())
	if shared.EnableGatewayAPI {
		shared.GWShared.Start(ctx.Done())
	}
	return nil
}

func contextOptions(settings *config.ControllerConfiguration) controller.ContextOptions {
	var options controller.ContextOptions
	options.KubernetesAPIQPS = settings.KubernetesAPIQPS
	options.KubernetesAPIBurst = settings.KubernetesAPIBurst
	options.ClusterResourceNamespace = settings.ClusterResourceNamespace
	options.MaxConcurrentChallenges = settings.MaxConcurrentChallenges
	options.EnableGatewayAPI = settings.GatewayAPIConfig.Enabled
	options.DefaultIssuerKind = settings.IngressShimConfig.DefaultIssuerKind
	options.DefaultIssuerGroup = settings.IngressShimConfig.DefaultIssuerGroup
	options.CopiedAnnotationPrefixes = settings.CopiedAnnotationPrefixes
	options.CertificateRequestMinimumBackoffDuration = settings.CertificateRequestMinimumBackoffDuration
	options.CertificateRequestMaximumBackoffDuration = settings.CertificateRequestMaximumBackoffDuration
	options.ACMEOptions = acmeOptions(settings)
	return options
}

func acmeOptions(settings *config.ControllerConfiguration) controller.ACMEOptions {
	solver := settings.ACMEHTTP01Config
	return controller.ACMEOptions{
		HTTP01SolverImage:                 solver.SolverImage,
		HTTP01SolverResourceRequestCPU:    resource.MustParse(solver.SolverResourceRequestCPU),
		HTTP01SolverResourceRequestMemory: resource.MustParse(solver.SolverResourceRequestMemory),
		HTTP01SolverResourceLimitsCPU:     resource.MustParse(solver.SolverResourceLimitsCPU),
		HTTP01SolverResourceLimitsMemory:  resource.MustParse(solver.SolverResourceLimitsMemory),
		ACMEHTTP01SolverRunAsNonRoot:      solver.SolverRunAsNonRoot,
		HTTP01SolverNameservers:           solver.SolverNameservers,
		DNS01CheckRetryPeriod:             settings.ACMEDNS01Config.CheckRetryPeriod,
	}
}
