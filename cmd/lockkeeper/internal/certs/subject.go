package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/atomicfile"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
	"github.com/lockkeeper/lockkeeper/internal/system/filesystem"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// A Subject is a member or a client. A directory with its name has its certificates, their keys, and the CAs
// that it trusts.
type Subject struct {
	Name  string
	hosts []string // DNS names and IP addresses; none for a client
	kinds []certKind
}

// IsMember reports whether h is a member, and not a client.
func (h *Subject) IsMember() bool { return len(h.hosts) > 0 }

// Flags returns a line with the flags for the certificates of h in dir.
func (h *Subject) Flags(dir string) string {
	dir = filepath.Join(dir, h.Name)
	if h.IsMember() {
		return "  --tls-dir " + shell.Quote(dir) + "\n"
	}
	text := " "
	for _, file := range filesOf(dir, h.kinds) {
		text += " --" + file.Flag + " " + shell.Quote(file.Path)
	}
	return text + "\n"
}

// A File is a certificate, key or CA, with the flag that takes it.
type File struct{ Flag, Path string }

// MemberFiles returns the files in a member's directory.
func MemberFiles(dir string) []File { return filesOf(dir, memberKinds) }

func filesOf(dir string, kinds []certKind) (files []File) {
	for _, k := range kinds {
		files = append(files,
			File{k.prefix + "cert-file", filepath.Join(dir, k.name+".crt")},
			File{k.prefix + "key-file", filepath.Join(dir, k.name+".key")},
			File{k.prefix + "ca-file", filepath.Join(dir, k.ca+".crt")})
	}
	return files
}

// A certKind is a kind of certificate. The names of its files begin with its name, as in member.crt.
type certKind struct {
	name   string
	ca     string
	prefix string // of its flags, as in --tls-cert-file
	uses   []x509.ExtKeyUsage
}

var (
	memberKinds = []certKind{
		{"member", membersCA, "tls-", []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}},
		{"http", httpCA, "http-", []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}},
	}
	clientKinds = []certKind{{"client", httpCA, "", []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}}
)

// template returns a certificate with the names of h.
func (h *Subject) template(uses []x509.ExtKeyUsage) *x509.Certificate {
	t := &x509.Certificate{Subject: pkix.Name{CommonName: h.Name}, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: uses}
	for _, host := range h.hosts {
		if ip := net.ParseIP(host); ip == nil && !slices.Contains(t.DNSNames, host) {
			t.DNSNames = append(t.DNSNames, host)
		} else if ip != nil && !slices.ContainsFunc(t.IPAddresses, ip.Equal) {
			t.IPAddresses = append(t.IPAddresses, ip)
		}
	}
	return t
}

// ParseSubjects returns the members and clients of the flags --member and --client.
func ParseSubjects(members, clients []string) ([]Subject, error) {
	var subjects []Subject
	for _, text := range members {
		name, list, _ := strings.Cut(text, "=")
		var hosts []string
		for part := range strings.SplitSeq(list, ",") {
			host, err := parseHost(part)
			if err != nil {
				return nil, fmt.Errorf("--member %s: %w", text, err)
			}
			hosts = append(hosts, host)
		}
		hosts = append(hosts, "localhost", "127.0.0.1", "::1") // for programs on the same machine
		subjects = append(subjects, Subject{name, hosts, memberKinds})
	}
	for _, name := range clients {
		subjects = append(subjects, Subject{name, nil, clientKinds})
	}
	if len(subjects) == 0 {
		return nil, errors.New("give each member with --member NAME=ADDRESS, or a client with --client NAME")
	}
	seen := map[string]bool{}
	for _, h := range subjects {
		if err := checkSubjectName(h.Name); err != nil {
			return nil, err
		}
		if seen[h.Name] {
			return nil, fmt.Errorf("%s is given twice; each member and client needs its own name", h.Name)
		}
		seen[h.Name] = true
	}
	return subjects, nil
}

// checkSubjectName checks that a name is safe as the name of a directory, and short enough for a certificate.
func checkSubjectName(name string) error {
	wrong := strings.IndexFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-", r)
	})
	if name == "" || wrong >= 0 || strings.ContainsRune("._-", rune(name[0])) || len(name) > 64 {
		return fmt.Errorf("%q is not a name; use up to 64 letters, digits, dots, dashes and underscores, and begin with a letter or digit", name)
	}
	return nil
}

// dnsName matches host names. It accepts underscores, which the standard forbids, because container platforms use them.
var dnsName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.)*[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$`)
})

// parseHost returns the host of an address, which may be a URL or host:port, as in --initial-cluster.
func parseHost(text string) (string, error) {
	host := strings.ToLower(strings.TrimSpace(text))
	if _, rest, ok := strings.Cut(host, "://"); ok {
		host = strings.TrimSuffix(rest, "/")
	}
	if bare, _, err := net.SplitHostPort(host); err == nil {
		host = bare
	}
	host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
	ip := net.ParseIP(host)
	switch {
	case host == "":
		return "", errors.New("give its IP address or DNS name, as in a=192.0.2.1")
	case strings.Contains(host, "="):
		return "", fmt.Errorf("%q is another member; repeat --member for it", text)
	case strings.Contains(host, "*"):
		return "", fmt.Errorf("%q is a wildcard; list the names", text)
	case ip != nil && ip.IsUnspecified():
		return "", fmt.Errorf("%q means every address; give one that others can dial", text)
	case ip != nil:
		return ip.String(), nil
	case len(host) > 253 || !dnsName().MatchString(host) || strings.Trim(host[strings.LastIndexByte(host, '.')+1:], "0123456789") == "":
		return "", fmt.Errorf("%q is neither an IP address nor a DNS name", text)
	}
	return host, nil
}

// Create creates the directories of subjects in dir, and returns the new ones. It creates the CAs, unless
// dir has them already.
func Create(dir string, subjects []Subject, days, caDays int) (created []string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	for _, name := range []string{membersCA, httpCA} {
		if err := createAuthority(dir, name, caDays); err != nil {
			return nil, err
		}
	}
	cas, _, err := openAuthorities(dir)
	if err != nil {
		return nil, err
	}
	for _, h := range subjects {
		path := filepath.Join(dir, h.Name)
		err := h.check(path)
		if errors.Is(err, fs.ErrNotExist) {
			if err = h.create(path, cas, days); err == nil {
				created = append(created, path)
			}
		}
		if err != nil {
			return created, err
		}
	}
	return created, nil
}

// create creates the directory of h. It appears only when it is complete.
func (h *Subject) create(path string, cas map[string]*certAuthority, days int) error {
	files := map[string][]byte{}
	for _, kind := range h.kinds {
		ca := cas[kind.ca]
		key, cert, err := issue(h.template(kind.uses), &ca.Certificate, days)
		if err != nil {
			return err
		}
		files[kind.name+".key"], files[kind.name+".crt"], files[kind.ca+".crt"] = key, cert, ca.trustedText()
	}
	parent := filepath.Dir(path)
	temp, err := os.MkdirTemp(parent, "."+h.Name+".")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	if _, err := atomicfile.Replace(temp, files); err != nil {
		return err
	}
	if err := errors.Join(os.Chmod(temp, 0o755), filesystem.ChownLike(parent, temp)); err != nil {
		return err
	}
	return errors.Join(os.Rename(temp, path), filesystem.SyncDir(parent))
}

// check returns an error if the directory of h does not exist, or if its certificate is for other hosts than h's.
func (h *Subject) check(path string) error {
	if _, err := os.Stat(path); err != nil {
		return err
	}
	kind := h.kinds[0]
	certs, err := pemfile.ReadCertificates(filepath.Join(path, kind.name+".crt"))
	if err != nil {
		return fmt.Errorf("%s exists, but not with the certificate of a %s: %w", path, kind.name, err)
	}
	if got, want := certNames(certs[0]), certNames(h.template(nil)); !slices.Equal(got, want) {
		return fmt.Errorf("%s exists with certificates for %s; to replace them, delete it first", path, strings.Join(got, ", "))
	}
	return nil
}
