// Command otelcol is the OpenTelemetry Collector with only the components that the docs use. The
// tests build and run it. To ship logs, use the Collector's contrib distribution instead.
package main

import (
	"context"
	"errors"
	"os"

	"github.com/open-telemetry/opentelemetry-collector-contrib/exporter/kafkaexporter"
	"github.com/open-telemetry/opentelemetry-collector-contrib/extension/storage/filestorage"
	"github.com/open-telemetry/opentelemetry-collector-contrib/receiver/filelogreceiver"
	"github.com/open-telemetry/opentelemetry-collector-contrib/receiver/kafkareceiver"
	"go.opentelemetry.io/collector/component"
	"go.opentelemetry.io/collector/confmap"
	"go.opentelemetry.io/collector/confmap/provider/envprovider"
	"go.opentelemetry.io/collector/confmap/provider/fileprovider"
	"go.opentelemetry.io/collector/exporter/otlphttpexporter"
	"go.opentelemetry.io/collector/otelcol"
	"go.opentelemetry.io/collector/service/telemetry"
	"go.uber.org/zap"
)

func main() {
	command := otelcol.NewCommand(otelcol.CollectorSettings{
		BuildInfo: component.NewDefaultBuildInfo(),
		Factories: newFactories,
		ConfigProviderSettings: otelcol.ConfigProviderSettings{
			ResolverSettings: confmap.ResolverSettings{
				ProviderFactories: []confmap.ProviderFactory{
					fileprovider.NewFactory(), envprovider.NewFactory(),
				},
			},
		},
	})
	if err := command.Execute(); err != nil {
		os.Exit(1) // Execute has printed the error
	}
}

func newFactories() (otelcol.Factories, error) {
	receivers, receiversErr := otelcol.MakeFactoryMap(
		filelogreceiver.NewFactory(), kafkareceiver.NewFactory())
	exporters, exportersErr := otelcol.MakeFactoryMap(
		kafkaexporter.NewFactory(), otlphttpexporter.NewFactory())
	extensions, extensionsErr := otelcol.MakeFactoryMap(filestorage.NewFactory())
	// This telemetry only logs, so the Collector neither serves nor sends metrics and traces.
	noSettings := func() component.Config { return &struct{}{} }
	return otelcol.Factories{
		Receivers:  receivers,
		Exporters:  exporters,
		Extensions: extensions,
		Telemetry:  telemetry.NewFactory(noSettings, telemetry.WithCreateLogger(newLogger)),
	}, errors.Join(receiversErr, exportersErr, extensionsErr)
}

// newLogger returns a logger that writes JSON lines to standard error.
func newLogger(context.Context, telemetry.LoggerSettings, component.Config) (
	*zap.Logger, component.ShutdownFunc, error,
) {
	logger, err := zap.NewProduction()
	return logger, nil, err
}
