package memberhttp_test

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

var discardLog = log.New(io.Discard, "", 0)

func newClient(t *testing.T, files memberhttp.Files, endpoints ...string) *http.Client {
	t.Helper()
	client, err := memberhttp.NewClient(&http.Transport{}, endpoints, files)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func get(t *testing.T, client *http.Client, url string) (string, error) {
	t.Helper()
	resp, err := httpcall.Send(t.Context(), httpcall.Request{URL: url, Via: client.Do})
	return string(resp.Body), err
}

// echo answers with the Authorization and the Host of the request.
func echo(w http.ResponseWriter, r *http.Request) {
	fmt.Fprint(w, r.Header.Get("Authorization"), " ", r.Host)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestSecretFileFormats(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(echo))
	defer srv.Close()
	for name, tt := range map[string]struct{ text, problem string }{
		"plain":               {"lk_a_1", ""},
		"Unix line end":       {"lk_a_1\n", ""},
		"Windows line end":    {"\ufefflk_a_1\r\n", ""},
		"UTF-16 (PowerShell)": {"\xff\xfel\x00k\x00_\x00a\x00_\x001\x00\r\x00\n\x00", ""},
		"UTF-16, big endian":  {"\xfe\xff\x00l\x00k\x00_\x00a\x00_\x001", ""},
		"UTF-16, not ASCII":   {"\xff\xfel\x00k\x00_\x00a_1\x00", "has a character"},
		"Latin-1":             {"lk_\xe4_1", "has a character"},
		"empty":               {"", "is empty"},
		"only a line end":     {"\r\n", "is empty"},
		"only a mark":         {"\ufeff\n", "is empty"},
		"several lines":       {"lk_a_1\nlk_a_2\n", "has several lines"},
		"a space":             {"Bearer lk_a_1", "has a character"},
		"a quotation mark":    {`"lk_a_1"`, "has a character"},
		"a control character": {"lk_a\x001", "has a character"},
		"not ASCII":           {"lk_ä_1", "has a character"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "secret")
			write(t, file, tt.text)
			client, err := memberhttp.NewClient(&http.Transport{}, []string{srv.URL}, memberhttp.Files{Secret: file})
			if tt.problem != "" {
				if err == nil || !strings.Contains(err.Error(), "secret-file "+file+" "+tt.problem) || strings.Contains(err.Error(), "lk_") {
					t.Errorf("the error is %v; want one with %q and without the secret", err, tt.problem)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer client.CloseIdleConnections()
			if got, err := get(t, client, srv.URL); !strings.HasPrefix(got, "Bearer lk_a_1 ") {
				t.Errorf("the member gets %q, %v; want the secret", got, err)
			}
		})
	}
}

func TestUnusableFilesAreNamed(t *testing.T) {
	dir := t.TempDir()
	text := filepath.Join(dir, "text")
	write(t, text, "text")
	for want, files := range map[string]memberhttp.Files{
		"ca-file " + dir + "/none does not exist": {CA: dir + "/none"},
		"secret-file " + dir + " is a directory":  {Secret: dir},
		"ca-file " + text + " has no cert":        {CA: text},
		"cert-file and key-file belong together":  {Cert: text},
		"cert-file " + text + " has no cert":      {Cert: text, Key: text},
	} {
		if _, err := memberhttp.NewClient(&http.Transport{}, nil, files); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("the error is %v; want %q", err, want)
		}
	}
}

func TestChangedSecretIsUsedAtOnce(t *testing.T) {
	valid := "new"
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+valid {
			w.WriteHeader(http.StatusUnauthorized)
		}
		echo(w, r)
	}))
	defer srv.Close()
	file := filepath.Join(t.TempDir(), "secret")
	write(t, file, "old")
	client := newClient(t, memberhttp.Files{Secret: file}, srv.URL)
	defer client.CloseIdleConnections()
	for _, text := range []string{"new", "\n"} { // an empty file leaves the last secret in use
		write(t, file, text)
		if got, err := get(t, client, srv.URL); !strings.HasPrefix(got, "Bearer new ") {
			t.Errorf("with the file %q, the member gets %q, %v; want the new secret", text, got, err)
		}
	}
	valid = "newer"
	if _, err := get(t, client, srv.URL); err == nil || !strings.Contains(err.Error(), file+" is empty") {
		t.Errorf("after the last secret has ended, the error is %v; want the problem of the file", err)
	}
}

// A secret from a pipe, as in --secret-file <(pass show lockkeeper), can be read only once.
func TestSecretFromPipe(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(echo))
	defer srv.Close()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fmt.Fprintln(w, "lk_a_1")
	w.Close()
	name := fmt.Sprintf("/dev/fd/%d", r.Fd())
	if _, err := os.Stat(name); err != nil {
		t.Skip("this system has no /dev/fd")
	}
	client := newClient(t, memberhttp.Files{Secret: name}, srv.URL)
	defer client.CloseIdleConnections()
	if got, err := get(t, client, srv.URL); !strings.HasPrefix(got, "Bearer lk_a_1 ") {
		t.Errorf("the member gets %q, %v; want the secret", got, err)
	}
}

func TestSecretIsNeverSentUnencrypted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	write(t, file, "lk_a_1")
	for endpoint, allowed := range map[string]bool{
		"http://127.0.0.1:7070": true, "http://[::1]:7070": true, "http://localhost:7070": true, "unix:/run/admin.sock": true,
		"https://m1.example.com": true,
		"http://m1.example.com":  false, "http://127.0.0.1.example.com": false, "http://192.0.2.1:7070": false, "http://lockkeeper": false,
	} {
		_, err := memberhttp.NewClient(&http.Transport{}, []string{endpoint}, memberhttp.Files{Secret: file})
		if _, added := memberhttp.AddSecret(&http.Client{}, []string{endpoint}, file); (err == nil) != allowed || (added == nil) != allowed {
			t.Errorf("%s: %v, %v; want allowed = %v", endpoint, err, added, allowed)
		}
		if err != nil && !strings.Contains(err.Error(), "write https"+strings.TrimPrefix(endpoint, "http")) {
			t.Errorf("%s: %v; want the right URL", endpoint, err)
		}
	}
}

// A member that gets a certificate while clients work is listed with both URLs.
func TestSecretOfAMemberWithTwoURLsIsSentOnlyOverHTTPS(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	write(t, file, "lk_a_1")
	endpoints := []string{"http://m1.example.com:7070", "https://m1.example.com:7070"}
	client, err := memberhttp.AddSecret(&http.Client{Transport: echoTransport{}}, endpoints, file)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"", "Bearer lk_a_1"} {
		if got, err := get(t, client, endpoints[i]); got != want {
			t.Errorf("%s gets %q, %v; want %q", endpoints[i], got, err, want)
		}
	}
	if _, err := memberhttp.AddSecret(&http.Client{}, append(endpoints, "http://m2.example.com:7070"), file); err == nil {
		t.Error("a member that is listed only with http:// is accepted")
	}
}

// An echoTransport answers each request with its Authorization.
type echoTransport struct{}

func (echoTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(r.Header.Get("Authorization"))), Request: r}, nil
}

func TestSecretDoesNotFollowRedirects(t *testing.T) {
	target := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Error("the client followed a redirect") }))
	defer target.Close()
	srv := httptest.NewServer(http.RedirectHandler(target.URL, http.StatusFound))
	defer srv.Close()
	file := filepath.Join(t.TempDir(), "secret")
	write(t, file, "lk_a_1")
	client := newClient(t, memberhttp.Files{Secret: file}, srv.URL)
	defer client.CloseIdleConnections()
	if _, err := get(t, client, srv.URL); err != nil {
		t.Error(err)
	}
}

func TestErrorOfAUnixSocketSaysWhatToDo(t *testing.T) {
	dir := t.TempDir()
	client := newClient(t, memberhttp.Files{})
	_, err := get(t, client, memberhttp.URL("unix:"+dir+"/none")+"/v1/status")
	if problem, ok := errors.AsType[*memberhttp.Error](err); !ok || !strings.Contains(problem.Error(), "start the member") {
		t.Errorf("the error is %v; want the remedy", err)
	}
}

func TestUnixSocketsUseNoProxy(t *testing.T) {
	endpoint := "unix:" + filepath.Join(t.TempDir(), "a b:c.sock")
	l, err := net.Listen("unix", endpoint[len("unix:"):])
	if err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewUnstartedServer(http.HandlerFunc(echo))
	srv.Listener.Close()
	srv.Listener = l
	srv.Start()
	defer srv.Close()
	proxy := func(*http.Request) (*url.URL, error) { return nil, errors.New("the proxy is used") }
	client, err := memberhttp.NewClient(&http.Transport{Proxy: memberhttp.ProxyExceptSockets(proxy)}, []string{endpoint}, memberhttp.Files{})
	if err != nil {
		t.Fatal(err)
	}
	defer client.CloseIdleConnections()
	if got, err := get(t, client, memberhttp.URL(endpoint)+"/v1/status"); got != " localhost" {
		t.Errorf("the answer is %q, %v; want the host localhost", got, err)
	}
}
