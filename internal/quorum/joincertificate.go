package quorum

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/url"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A member accepts any certificate of the CA from a member that dials it, and checks the address in a certificate only when it
// dials. So a member with another member's certificate would become a voter and look healthy. Two such members cannot reach
// each other, so the cluster would stop when its other member does.

// awaitCertificate blocks until this member's certificates are valid for its advertised addresses, or ctx ends. It reads
// the files again every second.
func (r *resolvedConfig) awaitCertificate(ctx context.Context, reporter *waitReporter) error {
	for {
		flags, address, err := peerListener, r.peerAdvertise, r.PeerTLS.verifyAddress(r.peerAdvertise)
		if err == nil {
			flags, address, err = clientListener, r.clientAdvertise, r.ClientTLS.verifyAddress(r.clientAdvertise)
		}
		if err == nil {
			return nil
		}
		reporter.report([]AwaitedMember{{
			Name: r.Name, Address: address.String(),
			Problem: fmt.Sprintf("the other members would reject this member's certificate when they dial it at %v: %v", address, err),
			Fix: fmt.Sprintf("install this member's own certificate and key, which must be valid for %s (--tls-dir, or --tls-cert-file and --tls-key-file); "+
				"or, if that address is wrong, correct %s or %s", address.Hostname(), flags.listen, flags.advertise),
		}})
		if !clock.Sleep(ctx, quietPeriod) {
			return fmt.Errorf("stopped while waiting for a certificate that is valid for %v: %w", address, context.Cause(ctx))
		}
	}
}

// verifyAddress returns an error unless the certificate of t is valid for the host of address, by the rules of a TLS client.
// An address without TLS needs no certificate.
func (t TLS) verifyAddress(address *url.URL) error {
	if address.Scheme != "https" {
		return nil
	}
	pair, err := t.readPair(nil)
	if err != nil {
		return err
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return err
	}
	return leaf.VerifyHostname(address.Hostname())
}
