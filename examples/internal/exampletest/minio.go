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

// The credentials of the server that [MinIO] starts.
const (
	MinIOUser     = "examples"
	MinIOPassword = "examples-secret"
)

// MinIO starts a MinIO server, which is compatible with S3, until the test ends. It returns its address.
func MinIO(tb testing.TB) string {
	tb.Helper()
	skiptest.RequirePrograms(tb, "minio")
	ports := freeport.Ports(tb, 2)
	address := fmt.Sprintf("127.0.0.1:%d", ports[0])
	cmd := Command("minio", "server", "--address", address, "--console-address", fmt.Sprintf("127.0.0.1:%d", ports[1]), filepath.Join(tb.TempDir(), "data"))
	cmd.Env = append(os.Environ(), "MINIO_ROOT_USER="+MinIOUser, "MINIO_ROOT_PASSWORD="+MinIOPassword, "MINIO_UPDATE=off", "MINIO_BROWSER=off", "HOME="+tb.TempDir())
	Start(tb, "minio", cmd).WaitFor(tb, "API: ")
	return address
}
