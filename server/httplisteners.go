package server

import (
	"errors"
	"fmt"
	"net"

	"github.com/lockkeeper/lockkeeper/httpapi"
	"github.com/lockkeeper/lockkeeper/internal/access"
)

// listenHTTP opens the listeners of the HTTP API that are enabled. It runs before all other parts start, so that a
// port in use is reported at once.
func (m *member) listenHTTP() error {
	clients := httpapi.Listener{Policy: m.cfg.clientPolicy()}
	if m.certificates.clients != nil {
		// WebSockets need HTTP/1.1, so clients cannot choose HTTP/2.
		clients.TLS = m.certificates.clients.config("http/1.1")
	}
	for _, l := range []struct {
		flag, address string
		listener      httpapi.Listener
		bound         *string
	}{
		{"http-listen", m.cfg.HTTPListen, clients, &m.addresses.HTTP},
		{"status-listen", m.cfg.StatusListen, httpapi.Listener{Policy: access.Policy{StatusOnly: true}}, &m.addresses.Status},
	} {
		if l.address == Off {
			continue
		}
		var err error
		if l.listener.Listener, err = net.Listen("tcp", l.address); err != nil {
			return errors.Join(fmt.Errorf("--%s: %w", l.flag, err), m.closeHTTPListeners())
		}
		*l.bound = l.listener.Addr().String()
		m.httpListeners = append(m.httpListeners, l.listener)
	}
	admin, err := listenAdmin(m.cfg.DataDir)
	if err != nil { // for example because the file system has no sockets
		m.log.Warn("no socket for local administrators", "err", err)
	}
	if admin == nil && err == nil && m.cfg.clientPolicy().RequireAccount {
		m.log.Warn("no socket for local administrators", "reason", "not supported on this system",
			"fix", "create the first account at a member on Linux or macOS, or as the user of --zookeeper-super-digest-file")
	}
	if admin != nil {
		m.httpListeners = append(m.httpListeners, httpapi.Listener{Listener: admin, Policy: access.Policy{LocalAdmin: true}})
	}
	return nil
}

// closeHTTPListeners closes the listeners. Call it only before m.http serves them.
func (m *member) closeHTTPListeners() error {
	var errs []error
	for _, l := range m.httpListeners {
		errs = append(errs, l.Close())
	}
	return errors.Join(errs...)
}
