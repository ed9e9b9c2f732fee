package store

import (
	"path"
	"slices"
	"strings"
)

// Versions without markers did not record which service wrote a log, so this file infers the owner
// from the log's name.

const (
	journalName = "journal"
	// ShardsLog holds the setting that both chat and pay write before anything else.
	ShardsLog = settingsName + "/shards"
)

// builtIn lists the log directories of the built-in services, as patterns for path.Match. A service
// writes to its firstLog during its first start, so that log exists wherever the service has data.
var builtIn = map[string]struct {
	firstLog    string
	directories []string
}{
	"auth": {"realm", []string{"realm"}},
	"chat": {ShardsLog, []string{
		"shard-*", "imported", "notify", "notify-webhooks", "log", "log.new", "log.old",
	}},
	"pay":    {ShardsLog, []string{"shard-*", "webhooks"}},
	"search": {"log", []string{"log"}},
}

// IsBuiltIn reports whether a service is auth, chat, pay or search. With a shared store, the data
// directory of these services holds nothing that they cannot rebuild from their logs.
func IsBuiltIn(service string) bool {
	_, ok := builtIn[service]
	return ok
}

// usesDirectory reports whether a service is known to have a log directory with this name.
func usesDirectory(service, name string) bool {
	if !IsBuiltIn(service) {
		return name == journalName || name == journalName+"-"+service
	}
	return slices.ContainsFunc(builtIn[service].directories, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the patterns are valid
		return matches
	})
}

// indicatesService reports whether a subdirectory with this name shows that the service uses the
// data directory.
func indicatesService(service, name string) bool {
	if service == "geo" { // it has no log
		return name == "versions"
	}
	return usesDirectory(service, name)
}

// builtInOwner returns the built-in service that the subdirectories of a data directory belong to,
// or "" if there is none. If they belong to several services, it returns the preferred service if
// that is among them.
func builtInOwner(names []string, preferred string) string {
	var owners []string
	for _, name := range names {
		owner := LegacyOwner(name, "")
		if name == "log" && preferred == "chat" {
			owner = "chat" // with a file store, both chat and search have a directory "log"
		}
		if IsBuiltIn(owner) {
			owners = append(owners, owner)
		}
	}
	if len(owners) == 0 {
		return ""
	}
	if slices.Contains(owners, preferred) {
		return preferred
	}
	return owners[len(owners)-1]
}

// LegacyOwner returns the service that wrote a log in a shared store before owners were recorded,
// or "" if the name does not show it. shards is the value in ShardsLog under the same prefix. Chat
// stores two numbers there and pay stores one. Each of them fails to start on the other's value, so
// the value identifies the owner.
func LegacyOwner(log, shards string) string {
	if log == ShardsLog || strings.HasPrefix(log, "shard-") {
		switch len(strings.Fields(shards)) {
		case 1:
			return "pay"
		case 2:
			return "chat"
		}
		return ""
	}
	for _, service := range []string{"auth", "pay", "search", "chat"} {
		if usesDirectory(service, log) {
			return service
		}
	}
	if service, ok := strings.CutPrefix(log, journalName+"-"); ok {
		return service
	}
	return ""
}
