package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// OpenSSL must accept the certificates for each use and name, also by strict rules.
func TestSystemOpenSSLAcceptsCertificates(t *testing.T) {
	skiptest.RequirePrograms(t, "openssl")
	dir := t.TempDir()
	if _, err := command(t, "", "cert", "create", dir, "--member", "a=lock1.example.com,192.0.2.1", "--client", "billing"); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		ca, cert string
		options  []string
		accepted bool
	}{
		{"members-ca", "a/member", []string{"-purpose", "sslserver", "-verify_ip", "192.0.2.1"}, true},
		{"members-ca", "a/member", []string{"-purpose", "sslclient", "-verify_hostname", "lock1.example.com"}, true},
		{"members-ca", "a/member", []string{"-purpose", "sslserver", "-verify_hostname", "localhost"}, true},
		{"members-ca", "a/member", []string{"-purpose", "sslserver", "-verify_ip", "192.0.2.2"}, false},
		{"http-ca", "a/http", []string{"-purpose", "sslserver", "-verify_ip", "::1"}, true},
		{"http-ca", "billing/client", []string{"-purpose", "sslclient"}, true},
		{"http-ca", "a/http", []string{"-purpose", "sslclient"}, false},
		{"members-ca", "billing/client", []string{"-purpose", "sslclient"}, false}, // clients must not be able to join as members
	} {
		args := append([]string{"verify", "-x509_strict", "-CAfile", filepath.Join(dir, tc.ca+".crt")}, tc.options...)
		out, err := exec.CommandContext(t.Context(), "openssl", append(args, filepath.Join(dir, tc.cert+".crt"))...).CombinedOutput()
		if (err == nil) != tc.accepted {
			t.Errorf("openssl verify of %s by %s with %q: %v; want accepted %v\n%s", tc.cert, tc.ca, tc.options, err, tc.accepted, out)
		}
	}
}

func TestRenewKeepsCAFilesOfOthers(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	for _, d := range []string{dir, other} {
		if _, err := command(t, "", "cert", "create", d, "--member", "a=192.0.2.1"); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"http.crt", "http.key", "http-ca.crt"} {
		if err := os.Rename(filepath.Join(other, "a", name), filepath.Join(dir, "a", name)); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(dir, "a", "http-ca.crt")
	before, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := command(t, "", "cert", "renew", dir, "--all"); err != nil {
		t.Fatal(err)
	}
	if after, err := os.ReadFile(file); err != nil || !bytes.Equal(after, before) {
		t.Errorf("'cert renew' has replaced the file of another CA (%v)", err)
	}
}

// Tools such as Ansible may run 'cert create' for all members at the same time. All must get the same CA.
func TestCertsCreatedConcurrentlyHaveOneCA(t *testing.T) {
	dir := t.TempDir()
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			if _, err := command(t, "", "cert", "create", dir, "--member", fmt.Sprintf("m%d=192.0.2.%d", i, i+1)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if out, err := command(t, "", "cert", "show", dir); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
