package server

import (
	"crypto/x509"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
)

// report returns the state of each file, for notices. It reads no file.
func (c *certificates) report() (list []notice.CertificateFile) {
	for _, files := range c.all() {
		loaded, problem := files.inUse.Load(), *files.problem.Load()
		for i, e := range loaded.expiries() {
			f := notice.CertificateFile{File: e.file.Name, Left: time.Until(e.cert.NotAfter), Warning: pemfile.Warning(e.cert)}
			if len(loaded.chain) == 0 || e.cert != loaded.chain[0] {
				f.CA = e.cert.Subject.String()
			}
			f.NeedsRestart = files == c.members && i > 0
			if problem != nil && i == 0 {
				f.Problem = problem.Error()
			}
			list = append(list, f)
		}
	}
	return list
}

// registerMetrics adds the times until the certificates expire to r.
func (c *certificates) registerMetrics(r prometheus.Registerer) {
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "lockkeeper_server_certificate_expires_seconds",
		Help: "Seconds until the certificate for clients, or one in its chain, expires; negative afterwards, +Inf without --http-cert-file.",
	}, func() float64 {
		if c.clients == nil {
			return math.Inf(1)
		}
		return time.Until(slices.MinFunc(c.clients.refresh().path, pemfile.ByEnd).NotAfter).Seconds()
	}))
	for _, flag := range []string{"http-cert-file", "http-ca-file", "tls-cert-file", "tls-ca-file", "oidc-ca-file"} {
		gauge := func(name, help string, unset float64, value func(*x509.Certificate) time.Duration) {
			r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{"flag": flag}}, func() float64 {
				if cert := c.mostUrgent(flag); cert != nil {
					return value(cert).Seconds()
				}
				return unset
			}))
		}
		gauge("lockkeeper_server_certificate_file_expires_seconds", "Seconds until the most urgent certificate in the file of a flag expires; negative afterwards, +Inf without the flag.",
			math.Inf(1), func(cert *x509.Certificate) time.Duration { return time.Until(cert.NotAfter) })
		gauge("lockkeeper_server_certificate_file_warning_seconds", "Seconds before its end at which that certificate is overdue: 14 days, or a quarter of its lifetime.",
			0, pemfile.Warning)
	}
}

// mostUrgent returns the certificate in the file of a flag that must be renewed next, or nil if the flag is not set.
func (c *certificates) mostUrgent(flag string) *x509.Certificate {
	for _, files := range c.all() {
		for _, e := range files.inUse.Load().expiries() {
			if e.file.Flag == flag {
				return e.cert
			}
		}
	}
	return nil
}
