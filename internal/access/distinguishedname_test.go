package access

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const utf8String, printable, t61, ia5, bmp = asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagBMPString

// der encodes an ASN.1 value. Parts that are not primitive contain others.
func der(tag int, parts ...[]byte) []byte {
	var content []byte
	for _, p := range parts {
		content = append(content, p...)
	}
	b, _ := asn1.Marshal(asn1.RawValue{Tag: tag, IsCompound: tag == asn1.TagSequence || tag == asn1.TagSet, Bytes: content}) // cannot fail
	return b
}

func attributeDER(oid asn1.ObjectIdentifier, tag int, value string) []byte {
	id, _ := asn1.Marshal(oid) // cannot fail
	return der(asn1.TagSequence, id, der(tag, []byte(value)))
}

// subject encodes a name with one attribute for each level.
func subject(attributes ...[]byte) []byte {
	var levels [][]byte
	for _, a := range attributes {
		levels = append(levels, der(asn1.TagSet, a))
	}
	return der(asn1.TagSequence, levels...)
}

func cn(value string) []byte { return attributeDER(oidCN, utf8String, value) }

var (
	oidCN    = asn1.ObjectIdentifier{2, 5, 4, 3}
	oidO     = asn1.ObjectIdentifier{2, 5, 4, 10}
	oidOU    = asn1.ObjectIdentifier{2, 5, 4, 11}
	oidDC    = asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 25}
	oidUID   = asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 1}
	oidEmail = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}
)

// subjects are unusual subjects, with the names that Java prints for them. TestSystemJavaPrintsTheseNames checks the names.
var subjects = []struct {
	what string
	der  []byte
	want string
}{
	{"usual", subject(attributeDER(asn1.ObjectIdentifier{2, 5, 4, 6}, printable, "DE"), attributeDER(oidO, utf8String, "acme"), cn("billing")), "CN=billing,O=acme,C=DE"},
	{"empty", subject(), ""},
	{"empty value", subject(cn("")), "CN="},
	{"order of the certificate is not the usual one", subject(cn("a"), attributeDER(oidO, utf8String, "b"), cn("c")), "CN=c,O=b,CN=a"},
	{"same attribute twice", subject(attributeDER(oidOU, utf8String, "a"), attributeDER(oidOU, utf8String, "b")), "OU=b,OU=a"},
	{"several attributes in one level", der(asn1.TagSequence, der(asn1.TagSet, cn("a"), attributeDER(oidUID, utf8String, "b"))), "CN=a+UID=b"},
	{"several attributes, not sorted", der(asn1.TagSequence, der(asn1.TagSet, attributeDER(oidUID, utf8String, "b"), cn("a")), der(asn1.TagSet, cn("c"))), "CN=c,UID=b+CN=a"},
	{"all names of RFC 2253", subject(attributeDER(asn1.ObjectIdentifier{2, 5, 4, 7}, utf8String, "l"), attributeDER(asn1.ObjectIdentifier{2, 5, 4, 8}, utf8String, "st"), attributeDER(asn1.ObjectIdentifier{2, 5, 4, 9}, utf8String, "street"), attributeDER(oidUID, utf8String, "uid")), "UID=uid,STREET=street,ST=st,L=l"},
	{"domain", subject(attributeDER(oidDC, ia5, "com"), attributeDER(oidDC, ia5, "example"), cn("a")), "CN=a,DC=example,DC=com"},
	{"email address", subject(cn("a"), attributeDER(oidEmail, ia5, "a@example.com")), "1.2.840.113549.1.9.1=#160d61406578616d706c652e636f6d,CN=a"},
	{"serial number", subject(attributeDER(asn1.ObjectIdentifier{2, 5, 4, 5}, printable, "42"), cn("a")), "CN=a,2.5.4.5=#13023432"},
	{"title and given name", subject(attributeDER(asn1.ObjectIdentifier{2, 5, 4, 12}, utf8String, "Dr"), attributeDER(asn1.ObjectIdentifier{2, 5, 4, 42}, utf8String, "Ann")), "2.5.4.42=#0c03416e6e,2.5.4.12=#0c024472"},
	{"unknown attribute", subject(attributeDER(asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 99999, 7}, utf8String, "x")), "1.3.6.1.4.1.99999.7=#0c0178"},
	{"unknown attribute with a long value", subject(attributeDER(asn1.ObjectIdentifier{2, 999, 1}, utf8String, strings.Repeat("x", 200))), "2.999.1=#0c81c8" + strings.Repeat("78", 200)},
	{"comma that imitates another level", subject(cn("billing,O=acme")), `CN=billing\,O\=acme`},
	{"plus that imitates another attribute", subject(cn("a+UID=b")), `CN=a\+UID\=b`},
	{"all special characters", subject(cn(`,=+<>#;"\`)), `CN=\,\=\+\<\>\#\;\"\\`},
	{"number sign at the start", subject(cn("#616263")), `CN=\#616263`},
	{"number sign inside", subject(cn("a #b")), `CN=a \#b`},
	{"slash, colon and apostrophe", subject(cn("a/b:c'd")), "CN=a/b:c'd"},
	{"spaces at both ends", subject(cn("  a b  ")), `CN=\ \ a b\ \ `},
	{"only spaces", subject(cn("  ")), `CN=\ \ `},
	{"carriage returns", subject(cn("\ra\r")), "CN=\\\ra\\\r"},
	{"newline and tab", subject(cn("\na\tb\n")), "CN=\na\tb\n"},
	{"NUL", subject(cn("a\x00b")), `CN=a\00b`},
	{"control and delete characters", subject(cn("a\x01b\x7f")), "CN=a\x01b\x7f"},
	{"non-ASCII", subject(cn("Zoë Müller 東京 🔒")), "CN=Zoë Müller 東京 🔒"},
	{"non-breaking space at the end", subject(cn("a\u00a0")), "CN=a\u00a0"},
	{"combining and invisible characters", subject(cn("e\u0301\u200b\u202ea")), "CN=e\u0301\u200b\u202ea"},
	{"T61 with Latin-1", subject(attributeDER(oidCN, t61, "M\xfcller")), "CN=M\ufffdller"},
	{"T61 with Latin-1 letters side by side", subject(attributeDER(oidCN, t61, "na\xefv\xe9\xe8")), "CN=na\ufffdv\ufffd\ufffd"},
	{"BMP string", subject(attributeDER(oidCN, bmp, "\x00a\x00b")), `CN=\00a\00b`},
	{"BMP string outside of Latin", subject(attributeDER(oidCN, bmp, "\x67\x71\x4e\xac")), "CN=gqN\ufffd"},
	{"printable string with a comma", subject(attributeDER(oidO, printable, "Acme, Inc.")), `O=Acme\, Inc.`},
}

func certificateWith(t *testing.T, ca *certtest.CA, subject []byte) (text []byte, cert *x509.Certificate) {
	t.Helper()
	text, _ = ca.Issue(t, "", func(c *x509.Certificate) { c.RawSubject = subject })
	block, _ := pem.Decode(text)
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return text, cert
}

func TestSubjectOf(t *testing.T) {
	ca := certtest.NewCA(t, "CA")
	for _, tt := range subjects {
		t.Run(tt.what, func(t *testing.T) {
			if _, cert := certificateWith(t, ca, tt.der); SubjectOf(cert) != tt.want {
				t.Errorf("%q; want %q", SubjectOf(cert), tt.want)
			}
		})
	}
}

// printSubjects prints the names of the certificates in files, as ZooKeeper's X509AuthenticationProvider has them.
const printSubjects = `
import java.io.*;
import java.security.cert.*;
public class Subjects {
	public static void main(String[] files) throws Exception {
		PrintStream out = new PrintStream(new FileOutputStream(FileDescriptor.out), false, "UTF-8");
		for (String file : files) {
			X509Certificate c = (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(new FileInputStream(file));
			out.print(c.getSubjectX500Principal().getName() + "\0\0");
		}
		out.flush();
	}
}`

func TestSystemJavaPrintsTheseNames(t *testing.T) {
	skiptest.RequirePrograms(t, "java", "javac")
	dir, ca := t.TempDir(), certtest.NewCA(t, "CA")
	program := filepath.Join(dir, "Subjects.java")
	certtest.Write(t, program, []byte(printSubjects))
	args := []string{"-XX:TieredStopAtLevel=1", program}
	for i, tt := range subjects {
		file := filepath.Join(dir, string(rune('A'+i))+".crt")
		text, _ := certificateWith(t, ca, tt.der)
		certtest.Write(t, file, text)
		args = append(args, file)
	}
	out, err := exec.CommandContext(t.Context(), "java", args...).Output()
	if err != nil {
		t.Fatal(err)
	}
	names := strings.Split(string(out), "\x00\x00")
	if len(names) != len(subjects)+1 {
		t.Fatalf("%d names for %d certificates", len(names)-1, len(subjects))
	}
	for i, tt := range subjects {
		if names[i] != tt.want {
			t.Errorf("%s: Java prints %q; want %q", tt.what, names[i], tt.want)
		}
	}
}

// No value may look like another attribute: an account could then be taken over.
func FuzzDistinguishedName(f *testing.F) {
	for _, tt := range subjects {
		f.Add(tt.der)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		name := distinguishedName(raw)
		var levels []attributeSET
		if _, err := asn1.Unmarshal(raw, &levels); err != nil {
			return
		}
		attributes, found := 0, 0
		for _, level := range levels {
			attributes += len(level)
		}
		for i := 0; i < len(name); i++ {
			switch name[i] {
			case '\\':
				i++
			case '=':
				found++
			}
		}
		if found != attributes {
			t.Errorf("%q seems to have %d attributes; want %d", name, found, attributes)
		}
	})
}
