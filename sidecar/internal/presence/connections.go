package presence

import "sync"

// Connections is the detector for which the application is present while it has a connection to GET /app.
type Connections struct {
	monitor *Monitor

	// mu guards the fields below.
	mu sync.Mutex

	// open counts the open connections.
	open int

	// dropped is true if the sidecar has closed a connection of this instance, whose process may therefore still run.
	dropped bool
}

// WatchConnections returns a detector without connections.
func (m *Monitor) WatchConnections() *Connections {
	m.SetAbsent("it has no open connection to GET /app")
	return &Connections{monitor: m}
}

// Add counts a connection. The caller must call closed when the connection ends.
func (c *Connections) Add() (closed func(bySidecar bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open++
	app := c.monitor.SetPresent()
	return func(bySidecar bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.open--
		c.dropped = c.dropped || bySidecar
		switch {
		case c.open > 0:
		case c.dropped:
			c.dropped = false
			c.monitor.SetAbsent("the sidecar has closed a connection to GET /app that was not read")
		default:
			app.gone.Store(true)
			c.monitor.SetAbsent("it has closed its connection to GET /app")
		}
	}
}
