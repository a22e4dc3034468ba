package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/lockkeeper/lockkeeper/httpapi/defaults"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/access/usage"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

type apiMetrics struct {
	requests      *prometheus.CounterVec
	seconds       *prometheus.HistogramVec
	rejectedConns prometheus.CounterFunc
	evictedConns  prometheus.Counter
	noRoute       *routeMetrics // for requests without a route; see unmatched
	handler       http.Handler  // serves /metrics
	publicHandler http.Handler  // serves it to clients without an account
	tenantHandler http.Handler  // serves it without the series of single accounts and jobs
}

func newMetrics(a *API) (*apiMetrics, error) {
	m := &apiMetrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockkeeper_http_requests_total",
			Help: "HTTP requests by route and status. Status 499 means that the client disconnected before the response.",
		}, []string{"route", "code"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "lockkeeper_http_request_seconds",
			Help:    "Time from the end of the request's header to the end of the response, including waits.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10, 60, 600},
		}, []string{"route"}),
		rejectedConns: prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "lockkeeper_http_connections_refused_total",
			Help: "Connections, waits and streams rejected at --max-conns or the limit of open files, including ZooKeeper connections.",
		}, func() float64 { return float64(a.cfg.Connections.Refusals()) }),
		evictedConns: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "lockkeeper_http_connections_evicted_total",
			Help: "Idle connections closed to make room for a new one.",
		}),
	}
	gauge := func(name, help string, read func() int64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(read()) })
	}
	for _, c := range []prometheus.Collector{
		m.requests, m.seconds, m.rejectedConns, m.evictedConns,
		gauge("lockkeeper_http_in_flight", "Requests in progress, including those on WebSocket streams, without waits.", func() int64 {
			return a.inFlight.Load() + a.streamInFlight.Load()
		}),
		gauge("lockkeeper_http_waiting", "Requests that are waiting, for example for a lock.", a.waiting.Load),
		gauge("lockkeeper_http_event_streams", "Open event streams.", a.eventStreams.Load),
	} {
		if err := a.cfg.Metrics.Register(c); err != nil {
			return nil, fmt.Errorf("register metrics of the REST API: %w", err)
		}
	}
	m.noRoute = m.newRouteMetrics("none")
	// Without a series, a scrape would not list the metrics' names.
	m.requests.WithLabelValues(m.noRoute.route, strconv.Itoa(http.StatusNotFound))
	m.noRoute.seconds()
	all := prometheus.Gatherers{a.cfg.Metrics, prometheus.GathererFunc(gatherUsed)}
	options := promhttp.HandlerOpts{
		ErrorHandling:       promhttp.ContinueOnError, // one failing collector must not hide the others
		MaxRequestsInFlight: 4,                        // further scrapes get status 503
		Timeout:             a.limits.RequestTimeout,
	}
	withJobs := func(withNames bool) http.Handler {
		jobs := prometheus.NewRegistry()
		if a.cfg.Jobs != nil {
			jobs.MustRegister(a.cfg.Jobs.Collector(cmp.Or(a.cfg.MaxJobSeries, defaults.MaxJobSeries), withNames))
		}
		return promhttp.HandlerFor(append(prometheus.Gatherers{jobs}, all...), options)
	}
	m.handler, m.publicHandler = withJobs(true), withJobs(a.cfg.MetricsJobNames)
	m.tenantHandler = promhttp.HandlerFor(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := all.Gather()
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return strings.HasPrefix(f.GetName(), usage.MetricPrefix) }), err
	}), options)
	return m, nil
}

// gatherUsed returns the default registry, which has etcd's metrics, without more than a thousand unused series: gRPC's
// counters that are 0, and the buckets of empty histograms. Each metric keeps at least one series.
func gatherUsed() ([]*dto.MetricFamily, error) {
	families, err := prometheus.DefaultGatherer.Gather()
	for _, family := range families {
		for _, series := range family.GetMetric() {
			if h := series.GetHistogram(); h != nil && h.GetSampleCount() == 0 && strings.HasPrefix(family.GetName(), "etcd_") {
				h.Bucket = nil
			}
		}
		if strings.HasPrefix(family.GetName(), "grpc_server_") && family.GetType() == dto.MetricType_COUNTER {
			first := family.GetMetric()[0] // Gather returns no empty family
			family.Metric = slices.DeleteFunc(family.Metric, func(s *dto.Metric) bool { return s != first && s.GetCounter().GetValue() == 0 })
		}
	}
	return families, err
}

// routeMetrics has the metrics of one route. A series appears with its first request: all pairs of route and status
// would be thousands.
type routeMetrics struct {
	requests *prometheus.CounterVec
	route    string
	seconds  func() prometheus.Observer
	codes    [500]atomic.Pointer[prometheus.Counter] // by status minus 100; saves the lookup by labels
}

func (m *apiMetrics) newRouteMetrics(route string) *routeMetrics {
	seconds := sync.OnceValue(func() prometheus.Observer { return m.seconds.WithLabelValues(route) })
	return &routeMetrics{requests: m.requests, route: route, seconds: seconds}
}

// unmatched returns a route for requests that match no other route, or that their listener does not serve. handle
// returns the error for the client. The class exempt means that these requests do not count against MaxInFlight.
func (m *apiMetrics) unmatched(handle func(*call) error) *route {
	return &route{pattern: "none", needs: znode.Viewer, handle: handle, class: exempt, metrics: m.noRoute}
}

func (m *routeMetrics) observe(status int, took time.Duration) {
	m.seconds().Observe(took.Seconds())
	at := &m.codes[min(max(status-100, 0), len(m.codes)-1)] // status 0: no response was sent
	counter := at.Load()
	if counter == nil {
		c := m.requests.WithLabelValues(m.route, strconv.Itoa(status))
		counter = &c
		at.Store(counter)
	}
	(*counter).Inc()
}

// stalledMetrics is all that a stalled member reports: the other metrics read parts that may be blocked.
const stalledMetrics = "# TYPE lockkeeper_server_stalled gauge\nlockkeeper_server_stalled 1\n"

func (c *call) metrics() error {
	if c.api.cfg.Health().Stalled {
		c.sendBytes(http.StatusOK, []string{"text/plain; version=0.0.4"}, 0, []byte(stalledMetrics))
		return nil
	}
	if !c.mayRead(access.AllNames) {
		return c.serveWith(c.api.metrics.tenantHandler)
	}
	if access.AccountOf(c.r.Context()) == "" {
		return c.serveWith(c.api.metrics.publicHandler)
	}
	return c.serveWith(c.api.metrics.handler)
}

// commands serves ZooKeeper's AdminServer. Its commands report on the whole member, and some list paths. So like the
// four-letter words, all but ruok need the right to read all names.
func (c *call) commands() error {
	if c.api.cfg.Commands == nil {
		return errUnknownRoute
	}
	if path := c.r.URL.Path; path != "/commands" && path != "/commands/ruok" {
		if err := c.api.cfg.Accounts.Check(access.ClientOf(c.r.Context()), znode.Viewer, access.AllNames); err != nil {
			return err
		}
	}
	return c.serveWith(c.api.cfg.Commands)
}

func (c *call) serveWith(h http.Handler) error {
	c.w.Header()["Lockkeeper-Revision"] = []string{strconv.FormatInt(c.api.cfg.Revision(), 10)}
	c.sentStatus = http.StatusOK // if h panics, finish must assume that the response has begun
	h.ServeHTTP(c.w, c.r)
	c.sentStatus = c.w.Status()
	return nil
}
