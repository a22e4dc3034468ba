package main

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
)

// bytesPerCount has the counters of ss that add up to a connection's traffic. Each segment has headers for Ethernet, IP and TCP.
var bytesPerCount = map[string]float64{"bytes_sent": 1, "bytes_received": 1, "segs_out": 66, "segs_in": 66}

// A traffic has the bytes that each open connection has carried in both directions.
type traffic map[string]float64

// readTraffic returns the traffic of the connections to these ports.
func readTraffic(ctx context.Context, ports []int) (traffic, error) {
	t := traffic{}
	for _, port := range ports {
		text, err := exec.CommandContext(ctx, "ss", "-HOtni", "state", "established", fmt.Sprintf("sport = :%d", port)).Output()
		if err != nil {
			return nil, fmt.Errorf("ss, of the package iproute2: %w", err)
		}
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line) // two queues, two addresses, and the counters
			for _, field := range fields[4:] {
				name, value, _ := strings.Cut(field, ":")
				count, _ := strconv.ParseFloat(value, 64) // other fields count as 0
				t[fields[2]+fields[3]] += count * bytesPerCount[name]
			}
		}
	}
	return t, nil
}

// since returns the bytes since an earlier reading, without those of connections that have closed.
func (t traffic) since(earlier traffic) (bytes float64) {
	for connection, total := range t {
		bytes += total - earlier[connection]
	}
	return bytes
}
