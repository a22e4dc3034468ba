package stream

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

type metrics struct {
	requests *prometheus.CounterVec
	kinds    [wire.MaxRequest + 1]func() kindMetrics // nil for unknown kinds; the first call creates the series
	messages prometheus.Counter
	bytes    prometheus.Counter
	closed   *prometheus.CounterVec
}

// kindMetrics saves most requests the look-up by labels.
type kindMetrics struct {
	ok      prometheus.Counter
	seconds prometheus.Observer
}

func newMetrics(srv *Server) (*metrics, error) {
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "lockkeeper_stream_request_seconds",
		Help:    "Time from a request's arrival until its answer is queued, including waits.",
		Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10, 60, 600},
	}, []string{"kind"})
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockkeeper_stream_requests_total", Help: "Requests on streams, by kind and code of the answer.",
		}, []string{"kind", "code"}),
		messages: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "lockkeeper_stream_messages_sent_total", Help: "WebSocket messages sent. One can contain several answers and events.",
		}),
		bytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "lockkeeper_stream_sent_bytes_total", Help: "Bytes of WebSocket messages sent.",
		}),
		closed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockkeeper_stream_closed_total", Help: "Streams that have ended, by WebSocket status code. 1006: the connection broke; other: the client sent an unusual code.",
		}, []string{"code"}),
	}
	for kind := range handlers {
		if name := handlers[kind].name; name != "" {
			m.kinds[kind] = sync.OnceValue(func() kindMetrics {
				return kindMetrics{m.requests.WithLabelValues(name, "ok"), seconds.WithLabelValues(name)}
			})
		}
	}
	// Without a series, a scrape would not list the metrics' names.
	m.kinds[wire.Acquire]()
	for _, code := range wire.CloseCodes {
		m.closed.WithLabelValues(strconv.Itoa(code))
	}
	m.closed.WithLabelValues(otherCode)
	gauge := func(name, help string, read func() int) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(read()) })
	}
	if srv.cfg.Metrics == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{
		m.requests, seconds, m.messages, m.bytes, m.closed,
		gauge("lockkeeper_stream_open", "Open streams.", srv.Len),
		gauge("lockkeeper_stream_sessions", "Sessions attached to streams of this member.", srv.sessionCount),
	} {
		if err := srv.cfg.Metrics.Register(c); err != nil {
			return nil, fmt.Errorf("register stream metrics: %w", err)
		}
	}
	return m, nil
}

func (srv *Server) sessionCount() int {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return len(srv.attachments)
}

// countRequest counts an answered request, by its kind and by the stream's account.
func (s *stream) countRequest(kind wire.Kind, code string, took time.Duration) {
	s.server.cfg.Service.Usage.CountRequest(s.account, znode.Stream)
	s.server.metrics.countRequest(kind, code, took)
}

func (m *metrics) countRequest(kind wire.Kind, code string, took time.Duration) {
	if kind < 0 || int(kind) >= len(m.kinds) || m.kinds[kind] == nil {
		m.requests.WithLabelValues("unknown", code).Inc()
		return
	}
	k := m.kinds[kind]()
	k.seconds.Observe(took.Seconds())
	if code == "ok" {
		k.ok.Inc()
		return
	}
	m.requests.WithLabelValues(handlers[kind].name, code).Inc()
}

func (m *metrics) countMessage(n int) {
	m.messages.Inc()
	m.bytes.Add(float64(n))
}

// countClosed counts a stream that has ended, by status. c is the member's status, and nil if the member did not
// close the stream. err is the error that ended readLoop.
func (m *metrics) countClosed(c *closeStatus, err error) {
	code := int(websocket.CloseStatus(err)) // the client's status; -1: it sent none
	switch {
	case c != nil:
		code = c.code
	case errors.Is(err, websocket.ErrMessageTooBig): // package websocket has closed the stream
		code = wire.CloseTooLarge
	case code < 0:
		code = 1006
	}
	label := strconv.Itoa(code)
	if !slices.Contains(wire.CloseCodes[:], code) {
		label = otherCode
	}
	m.closed.WithLabelValues(label).Inc()
}

// otherCode is the label for status codes that are not in [wire.CloseCodes]. Clients choose such codes, so each new
// code could otherwise add a time series.
const otherCode = "other"
