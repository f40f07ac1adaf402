// cert-manager's four programs in one, chosen by the name that it is started with. Its own main functions are in modules that can't be required
// by others; these take the flags that its chart gives, and start its unchanged controllers and servers.
package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cert-manager/cert-manager/internal/webhook"
	"github.com/cert-manager/cert-manager/pkg/issuer/acme/http/solver"
	"github.com/cert-manager/cert-manager/pkg/logs"
	"github.com/cert-manager/cert-manager/pkg/webhook/options"
	"github.com/spf13/pflag"
	ctrl "sigs.k8s.io/controller-runtime"
)

var programs = map[string]func(context.Context) error{
	"controller": runController,
	"cainjector": runInjector,
	"webhook":    runWebhook,
	"acmesolver": runSolver,
}

func main() {
	run, known := programs[filepath.Base(os.Args[0])]
	if !known {
		fmt.Fprintln(os.Stderr, "start this program as controller, cainjector, webhook or acmesolver")
		os.Exit(2)
	}
	logs.InitLogs()
	ctrl.SetLogger(logs.Log)
	ctx := logs.NewContext(ctrl.SetupSignalHandler(), logs.Log)
	if err := run(ctx); err != nil && ctx.Err() == nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runWebhook(ctx context.Context) error {
	config, err := options.NewWebhookConfiguration()
	if err != nil {
		return err
	}
	options.AddConfigFlags(pflag.CommandLine, config)
	pflag.Parse()
	server, err := webhook.NewCertManagerWebhookServer(logs.Log, *config)
	if err != nil {
		return err
	}
	return server.Run(ctx)
}

func runSolver(ctx context.Context) error {
	server := &solver.HTTP01Solver{}
	pflag.IntVar(&server.ListenPort, "listen-port", 8089, "")
	pflag.StringVar(&server.Domain, "domain", "", "")
	pflag.StringVar(&server.Token, "token", "", "")
	pflag.StringVar(&server.Key, "key", "", "")
	pflag.Parse()
	context.AfterFunc(ctx, func() { server.Close() })
	return server.Listen(logs.Log)
}
