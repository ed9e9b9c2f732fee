package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"dongne/full/internal/sse"
)

const (
	maxEventBytes = 1 << 20
	// silenceTimeout is how long a connection may send nothing before it counts as broken.
	silenceTimeout = 25 * time.Second
)

var (
	errRejected = errors.New("the request for the feed was rejected")
	errSilent   = fmt.Errorf("the feed has sent nothing for %s", silenceTimeout)
)

// A stream is an open connection to a feed.
type stream struct {
	*sse.Reader
	start  string // the position that was requested
	body   io.ReadCloser
	cancel context.CancelCauseFunc
	timer  *time.Timer // cancels the request if it fires; runs only while waiting for the server
}

// openStream requests the events after a position. The error wraps errRejected if the server's
// status means that a retry would fail too.
func openStream(ctx context.Context, client *http.Client, url, position string) (*stream, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	s := &stream{start: position, body: http.NoBody, cancel: cancel}
	s.Reader = sse.NewReader(s, maxEventBytes)
	s.timer = time.AfterFunc(silenceTimeout, func() { cancel(errSilent) })
	defer s.timer.Stop()
	if err := s.connect(ctx, client, url); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *stream) connect(ctx context.Context, client *http.Client, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "text/event-stream")
	if s.start != "" {
		request.Header.Set("Last-Event-ID", s.start)
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	s.body = response.Body
	if response.StatusCode == http.StatusOK {
		return nil
	}
	detail, _ := io.ReadAll(io.LimitReader(response.Body, 300)) // the status is enough if this fails
	switch response.StatusCode {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound:
		return fmt.Errorf("%w: %s %s", errRejected, response.Status, detail)
	}
	return fmt.Errorf("%s %s", response.Status, detail)
}

// Read reads the response body, and fails after silenceTimeout without data.
func (s *stream) Read(p []byte) (int, error) {
	s.timer.Reset(silenceTimeout)
	defer s.timer.Stop()
	return s.body.Read(p)
}

func (s *stream) close() {
	s.cancel(nil)
	s.body.Close()
}
