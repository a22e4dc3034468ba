package server

import (
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
)

// ReadCertificates returns the certificates in a PEM file, at least one. As for the files of [Config.HTTPTLS], it
// accepts a byte-order mark, UTF-16, and spaces around the lines.
func ReadCertificates(file string) ([]*x509.Certificate, error) {
	text, err := smallfile.Read(file)
	if err != nil {
		return nil, err
	}
	certs, err := (&pemfile.File{Text: string(text)}).Certificates()
	if unusable, ok := errors.AsType[*pemfile.Error](err); ok { // no flag names the file
		return nil, fmt.Errorf("%s %w", file, errors.New(strings.TrimSpace(unusable.Problem)+"; "+unusable.Fix))
	}
	return certs, err
}
