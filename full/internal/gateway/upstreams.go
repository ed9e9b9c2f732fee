package gateway

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"dongne/full/internal/serve"
)

// maxUpstreams is the number of servers that may share the requests of a route.
const maxUpstreams = 16

// supportsReplicas reports whether several processes may share a service's requests. The services
// auth and logs keep their state in one process.
func supportsReplicas(service string) bool { return service != authName && service != logsName }

// parseURLs parses the comma-separated URLs in a service's variable, such as CHAT_URL. It returns
// nil if the list is empty, and fails if a URL is invalid or there are too many.
func parseURLs(service, list string) ([]*url.URL, error) {
	if strings.TrimSpace(list) == "" {
		return nil, nil
	}
	items := strings.Split(list, ",")
	if len(items) > 1 && !supportsReplicas(service) {
		return nil, fmt.Errorf("want one URL, because %s runs as a single process", service)
	}
	var urls []*url.URL
	for _, item := range items {
		item = strings.TrimSpace(item)
		if item == "" {
			return nil, errors.New("the list has an empty URL; remove the extra comma")
		}
		u, err := serve.ParseURL(item)
		// A password in a URL may contain a comma. The item would then be a part of that password,
		// so return an error that does not quote the item.
		if err != nil && strings.Contains(list, "@") {
			return nil, serve.ErrInvalidURL
		}
		if err != nil {
			return nil, fmt.Errorf("%s=%w", Variable(service), err)
		}
		urls = append(urls, u)
	}
	return urls, checkUpstreamCount(Variable(service), len(urls))
}

// checkUpstreamCount returns an error for the named setting if count exceeds maxUpstreams.
func checkUpstreamCount(setting string, count int) error {
	if count > maxUpstreams {
		return fmt.Errorf("%s: %d servers, want at most %d", setting, count, maxUpstreams)
	}
	return nil
}
