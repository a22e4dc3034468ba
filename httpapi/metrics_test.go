package httpapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
)

// A discardResponse is a response writer without a connection.
type discardResponse struct{ header http.Header }

func (w discardResponse) Header() http.Header         { return w.header }
func (w discardResponse) Write(b []byte) (int, error) { return len(b), nil }
func (w discardResponse) WriteHeader(int)             {}

// BenchmarkAcquire measures the cost of this package without net/http. It compares an acquire with an empty
// gin handler.
func BenchmarkAcquire(b *testing.B) {
	const target = "/v1/locks/orders/42/acquire"
	const body = `{"session":"0000000000000007","request_id":"0123456789abcdef"}`
	empty := gin.New()
	empty.POST("/v1/locks/*rest", func(g *gin.Context) { g.Status(http.StatusOK) })
	a := newFixture().start(b)
	for name, h := range map[string]http.Handler{"empty": empty, "acquire": a.Handler()} {
		for kind, text := range map[string]string{"nothing": "", "body": body} {
			b.Run(name+"/"+kind, func(b *testing.B) {
				b.ReportAllocs()
				req := httptest.NewRequest(http.MethodPost, target, http.NoBody)
				w := discardResponse{http.Header{}}
				r := strings.NewReader("")
				for b.Loop() {
					if text != "" {
						r.Reset(text)
						req.Body, req.ContentLength = io.NopCloser(r), int64(len(text))
					}
					clear(w.header)
					h.ServeHTTP(w, req)
				}
			})
		}
	}
}

func TestMetrics(t *testing.T) {
	b := newFixture()
	b.Metrics = prometheus.NewRegistry()
	a := b.start(t)
	do(t, a, http.MethodPost, "/v1/locks/a/acquire", "")
	do(t, a, http.MethodPost, "/v1/locks/b/acquire", `{"x":1}`)
	do(t, a, http.MethodPost, "/v1/locks/b/acquire", `{"x":1}`)
	do(t, a, http.MethodGet, "/v2", "")
	for _, want := range []struct {
		route, code string
		count       float64
	}{
		{"POST /v1/locks/{name}/acquire", "200", 1},
		{"POST /v1/locks/{name}/acquire", "400", 2},
		{"none", "404", 1},
		{"POST /v1/locks/{name}/acquire", "500", 0},
	} {
		if got := testutil.ToFloat64(a.metrics.requests.WithLabelValues(want.route, want.code)); got != want.count {
			t.Errorf("count = %v; want %+v", got, want)
		}
	}
	lintMetrics(t, b.Metrics)
	if _, err := New(b.Config); err == nil {
		t.Error("New succeeded with a registry that already has the metrics")
	}
	text := do(t, a, http.MethodGet, "/metrics", "").Body.String()
	if !strings.Contains(text, "go_goroutines") {
		t.Error("/metrics lacks the default registry")
	}
}

// lintMetrics checks all series with Prometheus's linter, a few at a time. The linter's search for duplicates takes
// quadratic time, and Gather already rejects duplicates.
func lintMetrics(t *testing.T, g prometheus.Gatherer) {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatalf("Gather: %v", err)
	}
	for i, family := range families {
		for series := range slices.Chunk(family.GetMetric(), 20) {
			family.Metric = series
			if problems, err := promlint.NewWithMetricFamilies(families[i : i+1]).Lint(); err != nil || len(problems) > 0 {
				t.Errorf("lint: %v, %v", problems, err)
				break
			}
		}
	}
}
