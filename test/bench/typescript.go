package main

import (
	"context"
	"path/filepath"
	"time"
)

// typescript compares the TypeScript client with redlock.
func (b *bench) typescript(ctx context.Context) error {
	return b.compareClients(ctx, clientLanguage{
		name: "typescript", peer: "redlock", shortRetry: time.Millisecond,
		command: func(ctx context.Context, root string) ([]string, error) {
			dir := filepath.Join(root, "test", "bench", "testdata", "node")
			_, err := commandOutput(ctx, filepath.Join(root, "clients", "typescript", "setup.sh"), dir)
			return []string{"node", filepath.Join(dir, "cycles.js")}, err
		},
	})
}
