// The operator runs staged releases of dongne's services on Kubernetes. docs/operate-releases.md
// explains how to use it. To learn how it works, read api/v1alpha1 and then internal/controller.
// After you change a type or a marker, run "go generate ./..." in this module.
package main

//go:generate go run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0 object crd rbac:roleName=operator paths=../... output:crd:dir=../config/crd output:rbac:dir=../config/rbac

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"dongne/full/deploy/operator/api/v1alpha1"
	"dongne/full/deploy/operator/internal/controller"
	"dongne/full/deploy/operator/internal/gateway"
)

const requestTimeout = 10 * time.Second

// Leader election needs these permissions.
// +kubebuilder:rbac:namespace=dongne,groups=coordination.k8s.io,resources=leases,verbs=get;create;update
// +kubebuilder:rbac:namespace=dongne,groups="",resources=events,verbs=create

func main() {
	if err := run(ctrl.SetupSignalHandler()); err != nil {
		fmt.Fprintln(os.Stderr, "operator:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	leaderElect := flag.Bool("leader-elect", false, "let only one process work at a time")
	flag.Parse()
	for _, name := range []string{"NAMESPACE", "ADMIN_URL", "AUTH_URL", "CLIENT_ID", "CLIENT_SECRET"} {
		if os.Getenv(name) == "" {
			return fmt.Errorf("%s is not set; see config/manager/manager.yaml", name)
		}
	}
	if strings.Contains(os.Getenv("ADMIN_URL")+os.Getenv("AUTH_URL"), "@") {
		return errors.New("ADMIN_URL and AUTH_URL must not contain credentials; use CLIENT_SECRET")
	}
	ctrl.SetLogger(logr.FromSlogHandler(slog.NewJSONHandler(os.Stdout, nil)))

	if err := v1alpha1.AddToScheme(scheme.Scheme); err != nil { // the default scheme of all clients
		return err
	}
	config, err := ctrl.GetConfig()
	if err != nil {
		return err
	}
	namespaces := map[string]cache.Config{os.Getenv("NAMESPACE"): {}}
	manager, err := ctrl.NewManager(config, ctrl.Options{
		Cache:                         cache.Options{DefaultNamespaces: namespaces},
		Metrics:                       metricsserver.Options{BindAddress: "0"},
		HealthProbeBindAddress:        ":8081",
		LeaderElection:                *leaderElect,
		LeaderElectionID:              "operator",
		LeaderElectionReleaseOnCancel: true,
	})
	if err != nil {
		return err
	}
	if err := manager.AddHealthzCheck("ping", healthz.Ping); err != nil {
		return err
	}
	uncached, err := client.New(config, client.Options{})
	if err != nil {
		return err
	}
	reconciler := &controller.ReleaseReconciler{Client: uncached, Gateway: newGatewayClient(ctx)}
	if err := reconciler.SetupWithManager(manager); err != nil {
		return err
	}
	return manager.Start(ctx)
}

// newGatewayClient returns a client for the gateway's admin API. The client gets its access tokens
// from the auth service, and renews them when they expire.
func newGatewayClient(ctx context.Context) *gateway.Client {
	credentials := clientcredentials.Config{
		ClientID:     os.Getenv("CLIENT_ID"),
		ClientSecret: os.Getenv("CLIENT_SECRET"),
		TokenURL:     os.Getenv("AUTH_URL") + "/oauth2/token",
		Scopes:       []string{"admin"},
		AuthStyle:    oauth2.AuthStyleInHeader,
	}
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Timeout: requestTimeout})
	return &gateway.Client{
		URL:  os.Getenv("ADMIN_URL"),
		HTTP: credentials.Client(ctx),
		User: credentials.ClientID,
	}
}
