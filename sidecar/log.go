package sidecar

import (
	"context"
	"log/slog"
)

// withoutEmpty is a log handler that omits empty texts and the token 0. For example, an event about the application has
// no kind, name or token.
type withoutEmpty struct{ slog.Handler }

func (h withoutEmpty) Handle(ctx context.Context, r slog.Record) error {
	kept := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	for attr := range r.Attrs {
		empty := attr.Value.Equal(slog.StringValue("")) || attr.Equal(slog.Int64("token", 0))
		if !empty {
			kept.AddAttrs(attr)
		}
	}
	return h.Handler.Handle(ctx, kept)
}

func (h withoutEmpty) WithAttrs(attrs []slog.Attr) slog.Handler {
	return withoutEmpty{h.Handler.WithAttrs(attrs)}
}

func (h withoutEmpty) WithGroup(name string) slog.Handler {
	return withoutEmpty{h.Handler.WithGroup(name)}
}
