//go:build linux

package exampletest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// rabbitMQProgram is where Debian's package installs the server. The command in PATH would run it as another user.
const rabbitMQProgram = "/usr/lib/rabbitmq/bin/rabbitmq-server"

// RabbitMQ starts a RabbitMQ server until the test ends, and returns its URL.
func RabbitMQ(tb testing.TB) string {
	tb.Helper()
	if _, err := os.Stat(rabbitMQProgram); err != nil {
		skiptest.SkipMissing(tb, "rabbitmq-server")
	}
	dir, ports := tb.TempDir(), freeport.Ports(tb, 3)
	// Otherwise the server would start its own epmd, which would outlive the test.
	Start(tb, "epmd", Command("epmd", "-address", "127.0.0.1", "-port", fmt.Sprint(ports[0])))
	server := Command(rabbitMQProgram)
	server.Env = append(os.Environ(),
		"HOME="+dir,
		fmt.Sprintf("ERL_EPMD_PORT=%d", ports[0]),
		fmt.Sprintf("RABBITMQ_NODENAME=examples-%d@localhost", ports[1]),
		"RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
		fmt.Sprintf("RABBITMQ_NODE_PORT=%d", ports[1]),
		fmt.Sprintf("RABBITMQ_DIST_PORT=%d", ports[2]),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
		"RABBITMQ_CONFIG_FILE="+filepath.Join(dir, "none"),
		"RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(dir, "plugins"),
		"RABBITMQ_MNESIA_BASE="+filepath.Join(dir, "data"),
		"RABBITMQ_PID_FILE="+filepath.Join(dir, "pid"),
		"RABBITMQ_LOG_BASE="+dir,
		"RABBITMQ_LOGS=-",
	)
	Start(tb, "rabbitmq-server", server).WaitFor(tb, "Server startup complete")
	return fmt.Sprintf("amqp://guest:guest@127.0.0.1:%d/", ports[1])
}
