package loki

import (
	"slices"

	"dongne/full/logs/record"
)

// Loki adds these two labels when it receives a line (discover_service_name and discover_log_levels
// in its limits_config). Dashboards rely on them, so we compute them when a query names them.
const (
	serviceLabel = "service_name"
	levelLabel   = "detected_level"

	// These are the labels' values if nothing else is known.
	unknownService = "unknown_service"
	unknownLevel   = "unknown"
)

// serviceSources are the stream labels that provide service_name, in Loki's order of preference.
var serviceSources = []string{
	"service", "app", "application", "app_name", "name", "app_kubernetes_io_name", "container",
	"container_name", "k8s_container_name", "component", "workload", "job", "k8s_job_name",
}

// fieldOrDefault returns the named field of an entry. If the field is missing and the entry's
// sender declared labels, it computes service_name and detected_level as Loki would.
func fieldOrDefault(entry *record.Entry, name string) ([]byte, bool) {
	if name == textField && !entry.IsObject && len(entry.Labels) > 0 {
		// In a text line, the field "msg" only stores the text. A query must not mistake it for the
		// msg key of a logfmt line.
		return nil, false
	}
	value, found := entry.Field(name)
	if found || len(entry.Labels) == 0 {
		return value, found
	}
	switch name {
	case levelLabel:
		return []byte(unknownLevel), true
	case serviceLabel:
		return serviceName(entry.Labels), true
	}
	return nil, false
}

func serviceName(labels []record.Label) []byte {
	for _, source := range serviceSources {
		i := slices.IndexFunc(labels, func(l record.Label) bool { return string(l.Name) == source })
		if i >= 0 && len(labels[i].Value) > 0 {
			return labels[i].Value
		}
	}
	return []byte(unknownService)
}
