// Package pemfile reads and checks the files of certificates, keys and CAs, for members, clients and commands. It
// accepts PEM as people save and join it. Its errors name the flag, the file and the remedy.
package pemfile

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
)

// A File is a file that a flag names.
type File struct {
	Flag string // without dashes, such as "tls-ca-file"
	Name string // empty: the flag is not set
	Text string // set by Read
}

// An Error reports why a file cannot be used.
type Error struct {
	Flag         string // without dashes
	Problem, Fix string
	Err          error // may be nil
}

func (e *Error) Error() string { return "--" + e.Flag + ": " + e.Problem + "; " + e.Fix }
func (e *Error) Unwrap() error { return e.Err }

// Errorf returns an [*Error] whose problem is the file's name, followed by the formatted text.
func (f *File) Errorf(fix, format string, args ...any) error {
	problem := fmt.Errorf(format, args...)
	return &Error{Flag: f.Flag, Problem: f.Name + " " + problem.Error(), Fix: fix, Err: errors.Unwrap(problem)}
}

// Read sets f.Text, unless f has no name. A pipe can be read only once, so it keeps an earlier text.
func (f *File) Read() error {
	if f.Name == "" {
		return nil
	}
	info, err := os.Stat(f.Name)
	if err == nil && info.IsDir() {
		return f.Errorf("name a file in it", "is a directory")
	}
	if err == nil && f.Text != "" && !info.Mode().IsRegular() {
		return nil
	}
	text, err := smallfile.Read(f.Name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &Error{f.Flag, f.Name + " does not exist", "create it, or correct the name", err}
	case errors.Is(err, fs.ErrPermission):
		return &Error{f.Flag, f.Name + " may not be read", "give this program's user the permission to read it", err}
	case errors.Is(err, smallfile.ErrTooLarge):
		return f.Errorf("correct the name", "is larger than %d MiB", smallfile.MaxBytes>>20)
	case err != nil:
		return &Error{f.Flag, fmt.Sprintf("cannot be read (%v)", err), "name a readable file", err}
	}
	f.Text = string(text)
	return nil
}

// ReadCertificates returns the certificates in a PEM file that no flag names, at least one. It accepts the same text as
// [File.Certificates]. If the file does not exist, the error matches [fs.ErrNotExist].
func ReadCertificates(file string) ([]*x509.Certificate, error) {
	text, err := smallfile.Read(file)
	if err != nil {
		return nil, err
	}
	certs, err := (&File{Text: string(text)}).Certificates()
	if unusable, ok := errors.AsType[*Error](err); ok { // its text would begin with a flag
		return nil, fmt.Errorf("%s %w", file, errors.New(strings.TrimSpace(unusable.Problem)+"; "+unusable.Fix))
	}
	return certs, err
}

// Plain returns the text of a PEM file without what editors add: byte-order marks, the zero bytes of UTF-16, and spaces
// around the lines. It also separates files that were joined without a line break.
//
// The parts of a joined file can have different encodings, as after PowerShell's >>. Decoding the whole file by its first
// mark would silently lose the certificates of the other parts, so Plain keeps the ASCII characters instead.
func Plain(text string) string {
	ascii := strings.Map(func(r rune) rune {
		if r == 0 || r > 127 { // PEM is ASCII, which in UTF-16 has a zero in every second byte
			return -1
		}
		return r
	}, text)
	var lines strings.Builder
	for line := range strings.FieldsFuncSeq(ascii, func(r rune) bool { return r == '\r' || r == '\n' }) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "-----END ") {
			line = strings.Replace(line, "----------BEGIN ", "-----\n-----BEGIN ", 1)
		}
		lines.WriteString(line + "\n")
	}
	return lines.String()
}

// Certificates returns the certificates in f, at least one. It ignores keys and other text. If some certificates are
// damaged, it returns the others together with the error.
func (f *File) Certificates() (list []*x509.Certificate, err error) {
	const fix = "copy the whole file again"
	text := Plain(f.Text)
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		if cert, parseErr := x509.ParseCertificate(block.Bytes); parseErr != nil {
			err = f.Errorf(fix, "has a damaged certificate (%w)", parseErr)
		} else {
			list = append(list, cert)
		}
	}
	switch {
	case err != nil:
	case len(list) < strings.Count("\n"+text, "\n-----BEGIN CERTIFICATE-----"): // pem.Decode skips these silently
		err = f.Errorf(fix, "has an incomplete certificate")
	case len(list) == 0:
		err = f.Errorf("it must be a PEM file, with a line -----BEGIN CERTIFICATE-----", "has no certificate")
	}
	return list, err
}

// Pair returns the certificate of key with its chain. The certificates in the file may have any order, and cert and
// key may be the same file.
func Pair(cert, key *File) (pair tls.Certificate, chain []*x509.Certificate, err error) {
	list, err := cert.Certificates()
	if err != nil {
		return pair, nil, err
	}
	keyText := Plain(key.Text)
	switch {
	case strings.Contains(keyText, "BEGIN ENCRYPTED") || strings.Contains(keyText, ",ENCRYPTED"):
		return pair, nil, key.Errorf("remove it with 'openssl pkey -in OLD -out NEW'", "needs a passphrase")
	case !strings.Contains(keyText, "PRIVATE KEY-----"):
		return pair, nil, key.Errorf("it must be a PEM file, with BEGIN PRIVATE KEY or the like between dashes", "has no key")
	}
	for _, leaf := range list {
		chain = Path(leaf, list)
		for _, other := range list { // such as a cross-signed CA, which some peers need
			if !slices.ContainsFunc(chain, other.Equal) {
				chain = append(chain, other)
			}
		}
		if pair, err = tls.X509KeyPair(Encode(chain), []byte(keyText)); err == nil {
			return pair, chain, nil
		}
	}
	return pair, nil, cert.Errorf("replace the certificate and its key together", "does not fit --%s %s (%w)", key.Flag, key.Name, err)
}

// Encode returns certificates in PEM format.
func Encode(list []*x509.Certificate) (text []byte) {
	for _, cert := range list {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}
	return text
}

// Pool returns a pool with the certificates.
func Pool(list []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range list {
		pool.AddCert(cert)
	}
	return pool
}
