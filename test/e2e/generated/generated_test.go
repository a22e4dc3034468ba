//go:build linux

// Package generated tests the clients that the commands in docs/programs/generated-clients.md generate from the OpenAPI description.
package generated

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const repository = "../../.."

func TestMain(m *testing.M) { clustertest.Main(m) }

// Each program in testdata takes a lock twice: with its fields in bodies, and then in queries. Each time, it acquires,
// tries again as another owner, renews, releases, and prints this line.
const cycle = "held, 64 bits, 423 lock_held by ann, held, released\n"

var languages = []struct{ name, build, run string }{
	{"go", "go build -o orders .", "./orders"},
	{
		"oapi-codegen",
		"go get github.com/oapi-codegen/runtime@v1.10.1 go.yaml.in/yaml/v3@v3.0.6 && go build -o oapi-orders ./oapi",
		"./oapi-orders",
	},
	{
		"java",
		"mvn --batch-mode --quiet -f lockkeeper-java compile " +
			"org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies -DincludeScope=compile",
		"java -cp 'lockkeeper-java/target/classes:lockkeeper-java/target/dependency/*' Main.java",
	},
	{"python", "python -m compileall -q lockkeeper_api", "python main.py"},
}

func TestClientsFromOpenAPI(t *testing.T) {
	skiptest.RequirePrograms(t, "java", "mvn", "python3", "curl")
	generators := strings.TrimSpace(shell(t, repository, "scripts/openapi-generators.sh"))
	t.Setenv("PATH", generators+":"+os.Getenv("PATH"))
	t.Setenv("JDK_JAVA_OPTIONS", "-XX:TieredStopAtLevel=1") // short runs gain nothing from the optimizing compiler

	open := clustertest.Start(t, 1, clustertest.Options{}).Members[0].URL()
	protected, secret := startMemberWithAccount(t)
	cases := []struct{ name, url, secret, want string }{
		{"with an account", protected, secret, cycle + cycle},
		{"with a wrong secret", protected, "wrong", "401 unauthenticated\n"},
		{"at a sidecar", startSidecar(t, open), "", cycle + cycle},
		{"with the fields of a later version", addUnknownField(t, open), "", cycle + cycle},
	}

	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	shell(t, dir, strings.ReplaceAll(documentedCommands(t), "http://127.0.0.1:7070", open))
	shell(t, dir, "go mod init example.com/orders")
	for _, language := range languages {
		t.Run(language.name, func(t *testing.T) {
			shell(t, dir, language.build)
			for i, c := range cases {
				t.Run(c.name, func(t *testing.T) {
					name := fmt.Sprintf("orders/%s/%d", language.name, i)
					if got := shell(t, dir, language.run+` "$@"`, c.url, c.secret, name); got != c.want {
						t.Errorf("the program printed\n%swant\n%s", got, c.want)
					}
				})
			}
		})
	}
}

func documentedCommands(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(repository, "docs", "programs", "generated-clients.md"))
	found := regexp.MustCompile("(?s)```sh\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatalf("docs/programs/generated-clients.md has no block of commands (%v)", err)
	}
	return string(found[1])
}

// shell runs a script, which must succeed, and returns its standard output.
func shell(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", script, err, out, &stderr)
	}
	return string(out)
}

// startMemberWithAccount returns the URL of a member that requires an account, and the secret of one.
func startMemberWithAccount(t *testing.T) (endpoint, secret string) {
	t.Helper()
	m := clustertest.NewMember(t, "protected", "--require-account")
	m.Restart(t)
	socket := "unix:" + filepath.Join(m.DataDir, "admin.sock")
	var result clustertest.Result
	clustertest.Eventually(t, poll.Timeout, "the account is created", func() bool {
		result = clustertest.NewCluster(m).Run(t, "account", "create", "billing", "--role", "user", "--names", "orders", "--endpoints", socket)
		return result.Code == 0
	})
	return m.URL(), strings.TrimSpace(result.Out)
}

// startSidecar returns the URL of a sidecar that is ready.
func startSidecar(t *testing.T, member string) string {
	t.Helper()
	address := fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
	childtest.Start(t, exec.Command(clustertest.Binary(t), "sidecar", "--app-always", "--listen", address, "--endpoints", member))
	clustertest.Eventually(t, poll.Timeout, "the sidecar is ready", func() bool {
		response, err := http.Get("http://" + address + "/readyz")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
	return "http://" + address
}

// addUnknownField returns the URL of a proxy that adds a field to each object in the member's responses.
func addUnknownField(t *testing.T, member string) string {
	t.Helper()
	target, err := url.Parse(member)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(response *http.Response) error {
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		response.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte(`{"`), []byte(`{"later":"field","`))))
		response.Header.Del("Content-Length")
		return err
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}
