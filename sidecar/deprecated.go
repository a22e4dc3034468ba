package sidecar

import (
	"cmp"
	"slices"
)

// Slim calls [ReleaseMemory].
//
// Deprecated: Use ReleaseMemory.
func Slim() { ReleaseMemory() }

// resolved returns a copy of c in which each deprecated field that is not zero has replaced its successor.
func (c *Config) resolved() *Config {
	r := *c
	r.InsecureListen = r.Insecure || r.InsecureListen

	a := &r.App
	a.HeartbeatFile = cmp.Or(a.Heartbeat, a.HeartbeatFile)
	a.HeartbeatAge = cmp.Or(a.Age, a.HeartbeatAge)
	a.CheckInterval = cmp.Or(a.Every, a.CheckInterval)
	a.HealthTimeout = cmp.Or(a.Timeout, a.HealthTimeout)
	a.MaxFailures = cmp.Or(a.Failures, a.MaxFailures)

	l := &r.Limits
	l.MaxBodyBytes = cmp.Or(l.MaxBody, l.MaxBodyBytes)
	l.MaxResponseBytes = cmp.Or(l.MaxAnswer, l.MaxResponseBytes)
	l.RetryTimeout = cmp.Or(l.Retry, l.RetryTimeout)
	l.StartTimeout = cmp.Or(l.Start, l.StartTimeout)
	l.StopTimeout = cmp.Or(l.Stop, l.StopTimeout)

	r.Claims = slices.Clone(r.Claims)
	for i := range r.Claims {
		claim := &r.Claims[i]
		claim.CompatLatch = claim.Latch || claim.CompatLatch
		claim.CompatAll = claim.All || claim.CompatAll
	}
	return &r
}
