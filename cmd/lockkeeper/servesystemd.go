package main

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"
)

// Limits of the time for which systemd waits for the start. A member without a quorum has started too: the others may be
// started only afterwards, and its machine must finish booting.
const (
	quorumPatience = 5 * time.Second // after the member has begun to answer
	startPatience  = time.Minute     // before that, for example while it loads much data
)

// A startNotifier reports the end of a member's start to systemd, for a unit of Type=notify. See sd_notify(3).
type startNotifier struct {
	timer *time.Timer // sends the report when it fires for the first time
}

// newStartNotifier returns a notifier for the value of NOTIFY_SOCKET. If that is empty, it reports nothing. The caller must
// call stop.
func newStartNotifier(socket string, logger *slog.Logger) *startNotifier {
	notify := sync.OnceFunc(func() {
		if socket == "" {
			return
		}
		if err := sendDatagram(socket, "READY=1"); err != nil {
			logger.Warn("cannot report the start to systemd", "err", err)
		}
	})
	return &startNotifier{timer: time.AfterFunc(startPatience, notify)}
}

// answering leaves the member a short time to become ready.
func (n *startNotifier) answering() { n.timer.Reset(quorumPatience) }

// ready sends the report now, without blocking.
func (n *startNotifier) ready() { n.timer.Reset(0) }

func (n *startNotifier) stop() { n.timer.Stop() }

func sendDatagram(socket, text string) error {
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return err
	}
	_, err = io.WriteString(conn, text)
	return errors.Join(err, conn.Close())
}
