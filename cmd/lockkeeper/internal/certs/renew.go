package certs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/atomicfile"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
)

// RenewOptions are the flags of 'cert renew'.
type RenewOptions struct {
	WithinDays   int
	All          bool
	NewCA        string // "", "add", "use" or "only"
	Days, CADays int
}

// Renew renews certificates in the subdirectories of dir, and returns the files that have changed.
func Renew(dir string, o *RenewOptions) (changed []string, err error) {
	if o.NewCA != "" {
		for _, name := range []string{membersCA, httpCA} {
			written, err := changeAuthority(dir, name, o.NewCA, o.CADays)
			changed = append(changed, written...)
			if err != nil {
				return changed, err
			}
		}
	}
	cas, written, err := openAuthorities(dir)
	changed = append(changed, written...)
	if err != nil {
		return changed, err
	}
	soon := time.Now().AddDate(0, 0, o.WithinDays)
	for name, ca := range cas {
		if o.NewCA == "" && ca.Leaf.NotAfter.Before(soon) {
			return changed, fmt.Errorf("the CA in %s.crt expires on %s; replace it, beginning with --new-ca add", name, ca.Leaf.NotAfter.Format(time.DateOnly))
		}
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return changed, err
	}
	for _, entry := range entries {
		if !entry.IsDir() || strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		path := filepath.Join(dir, entry.Name())
		files := map[string][]byte{}
		for _, kind := range slices.Concat(memberKinds, clientKinds) {
			if err := kind.renew(path, cas[kind.ca], o, files); err != nil {
				return changed, err
			}
		}
		written, err := atomicfile.Replace(path, files)
		changed = append(changed, written...)
		if err != nil {
			return changed, err
		}
	}
	return changed, nil
}

// renew adds to files a new key and certificate, if dir has a certificate of this kind that needs renewal. It also
// adds dir's list of trusted CAs, such as http-ca.crt, unless that list has none of ca's own certificates.
func (k *certKind) renew(dir string, ca *certAuthority, o *RenewOptions, files map[string][]byte) error {
	path := filepath.Join(dir, k.name)
	certs, err := pemfile.ReadCertificates(path + ".crt")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	old := certs[0]
	trusted, err := pemfile.ReadCertificates(filepath.Join(dir, k.ca+".crt"))
	if err != nil && ca.issued(old) || slices.ContainsFunc(trusted, ca.includes) { // also replaces a damaged file
		files[k.ca+".crt"] = ca.trustedText()
	}
	key := pemfile.File{Name: path + ".key"}
	if err = key.Read(); err == nil {
		_, _, err = pemfile.Pair(&pemfile.File{Text: string(pemfile.Encode(certs))}, &key)
	}
	switch {
	case o.NewCA == "add" || !ca.issued(old): // the new CA does not sign yet, or the certificate is from a CA that we do not have
		return nil
	case o.All:
	case old.NotAfter.Before(time.Now().AddDate(0, 0, o.WithinDays)):
	case old.CheckSignatureFrom(ca.Leaf) != nil: // signed by the old CA
	case err != nil && !errors.Is(err, fs.ErrNotExist): // a crash separated the certificate from its key
	default:
		return nil
	}
	files[k.name+".key"], files[k.name+".crt"], err = issue(old, &ca.Certificate, o.Days)
	return err
}
