package zkapi_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// Rejected connections are counted. A warning names the address and the flag, at most once a minute.
func TestRejectedConnectionsAreLoggedAndCounted(t *testing.T) {
	const limit, rejected = 2, 3
	var log quorumtest.LogBuffer
	srv := zkapi.New(zkapi.Config{Sessions: lease.New(lease.Config{}), MaxClientCnxns: limit, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	metrics := prometheus.NewRegistry()
	srv.Register(metrics)
	if got := limitedConnections(t, metrics, "zookeeper-max-client-cnxns"); got != 0 {
		t.Errorf("the counter starts with %v, want 0", got)
	}
	address := serve(t, srv)
	for range limit {
		dialAt(t, address)
	}
	for range rejected {
		dialAt(t, address).expectClosed()
	}
	if got := limitedConnections(t, metrics, "zookeeper-max-client-cnxns"); got != rejected {
		t.Errorf("%v rejected connections counted, want %d", got, rejected)
	}
	text := log.String()
	if strings.Count(text, "\n") != 1 || !strings.Contains(text, "level=WARN") ||
		!strings.Contains(text, fmt.Sprintf("address=127.0.0.1 flag=--zookeeper-max-client-cnxns limit=%d", limit)) {
		t.Errorf("want one warning with address, flag and limit; got:\n%s", text)
	}
}

// The limit for one address has a counter of its own.
func TestOnlyTheLimitOfOpenFilesCountsInTheBudgetsRefusals(t *testing.T) {
	for name, tt := range map[string]struct {
		budget, perAddress int
		want               int64
	}{
		"the limit of open files":   {1, 100, 1},
		"the limit for one address": {100, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			budget := openfiles.NewBudget(tt.budget)
			address := serve(t, zkapi.New(zkapi.Config{
				Sessions: lease.New(lease.Config{}), Connections: budget, MaxClientCnxns: tt.perAddress, ConnectTimeout: time.Hour,
			}))
			dialAt(t, address)
			dialAt(t, address).expectClosed()
			if got := budget.Refusals(); got != tt.want {
				t.Errorf("%d refusals are counted, want %d", got, tt.want)
			}
		})
	}
}

// A request above the maximum length closes its connection, and the log names the flag of the limit.
func TestOversizedRequestsAreLogged(t *testing.T) {
	c := connect(t)
	c.write((&jute.Request{Xid: 1, Operation: set("/", strings.Repeat("x", 1_048_576))}).Append(nil)[:8])
	c.expectClosed()
	const want = "address=127.0.0.1 flag=--zookeeper-max-buffer-bytes limit=1048575"
	for end := time.Now().Add(testTimeout); !strings.Contains(memberLog.String(), want); <-time.After(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the log lacks %q:\n%s", want, memberLog.String())
		}
	}
}

// A member exports a metric for each limit from the start.
func TestMembersExportLimitedConnections(t *testing.T) {
	r, err := http.Get("http://" + member.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"zookeeper-max-client-cnxns", "zookeeper-max-buffer-bytes", "zookeeper-max-unsent-bytes"} {
		if want := fmt.Sprintf("lockkeeper_zookeeper_limited_connections_total{flag=%q} ", flag); !strings.Contains(string(text), want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

// limitedConnections returns the number of connections closed because of a limit.
func limitedConnections(t *testing.T, metrics *prometheus.Registry, flag string) float64 {
	t.Helper()
	families, err := metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "lockkeeper_zookeeper_limited_connections_total" && m.GetLabel()[0].GetValue() == flag {
				return m.GetCounter().GetValue()
			}
		}
	}
	t.Fatalf("no metric for the flag %s", flag)
	return 0
}
