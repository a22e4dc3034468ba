package logqueue

import "log/slog"

// Logger returns a logger for h, which must write to q. [Of] finds q again, also in derived loggers.
func (q *Queue) Logger(h slog.Handler) *slog.Logger { return slog.New(handler{h, q}) }

// Of returns the queue to which h writes, or nil if h does not come from [Queue.Logger].
func Of(h slog.Handler) *Queue {
	queued, _ := h.(handler)
	return queued.queue
}

type handler struct {
	slog.Handler
	queue *Queue
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(attrs), h.queue}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.queue}
}
