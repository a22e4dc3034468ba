package main

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// readMetrics returns the values of some of a member's metrics, in the order of names. It supports only
// metrics without labels. A missing metric is 0.
func readMetrics(ctx context.Context, address string, names ...string) ([]float64, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	values := make([]float64, len(names))
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), " ")
		if i := slices.Index(names, name); i >= 0 {
			values[i], _ = strconv.ParseFloat(value, 64) // Prometheus' format always parses
		}
	}
	return values, lines.Err()
}

// activeSessions returns the number of sessions that a member reports.
func activeSessions(ctx context.Context, address string) (int, error) {
	v, err := readMetrics(ctx, address, "lockkeeper_lease_active")
	if err != nil {
		return 0, err
	}
	return int(v[0]), nil
}

// checkActiveSessions returns an error if a member reports another number of sessions than want.
func checkActiveSessions(ctx context.Context, address string, want int) error {
	n, err := activeSessions(ctx, address)
	if err == nil && n != want {
		err = fmt.Errorf("the member reports %d sessions; want %d", n, want)
	}
	return err
}
