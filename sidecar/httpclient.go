package sidecar

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// newHTTPClient returns a client for configured URLs. It uses no proxy and follows no redirects.
func newHTTPClient() *http.Client {
	return &http.Client{Transport: newTransport(), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// checkCredentials returns an [*InputError] if the files with the sidecar's credentials are unusable.
func checkCredentials(cfg *Config) error {
	files := memberhttp.Files{CA: cfg.CAFile, Cert: cfg.CertFile, Key: cfg.KeyFile, Secret: cfg.SecretFile}
	_, err := memberhttp.NewClient(newTransport(), cfg.Endpoints, files)
	if problem, ok := errors.AsType[*memberhttp.Error](err); ok {
		return &InputError{Field: problem.Field, Problem: problem.Problem, Fix: problem.Fix}
	}
	return err
}

func newTransport() *http.Transport {
	return &http.Transport{DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, MaxIdleConns: 16, MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second, DisableCompression: true}
}

const dialTimeout = 2 * time.Second

func postEvent(ctx context.Context, client *http.Client, url string, e Event, timeout time.Duration) error {
	return sendRequest(ctx, client, http.MethodPost, url, e.json(), timeout)
}

// sendRequest sends a request and waits for the response. The body is JSON; it may be nil. Any status but 2xx
// is an error.
func sendRequest(ctx context.Context, client *http.Client, method, url string, body []byte, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 64<<10)) // read the body so that the connection can be reused
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("%s returned %s", req.URL.Redacted(), resp.Status) // without a password
	}
	return nil
}
