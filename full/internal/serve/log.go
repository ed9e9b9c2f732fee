package serve

import (
	"context"
	"log/slog"
)

// utcHandler converts the time of each line to UTC, so that sorting the lines from different
// machines as text puts them in time order.
type utcHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h utcHandler) Handle(ctx context.Context, r slog.Record) error {
	r.Time = r.Time.UTC()
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h utcHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return utcHandler{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h utcHandler) WithGroup(name string) slog.Handler {
	return utcHandler{h.Handler.WithGroup(name)}
}

// Logger returns a logger that adds the request's trace ID to every line. If ctx does not belong to
// a request, the logger discards its output.
func Logger(ctx context.Context) *slog.Logger {
	if x := exchangeFrom(ctx); x != nil {
		return x.server.log.With("trace_id", x.traceID)
	}
	return slog.New(slog.DiscardHandler)
}
