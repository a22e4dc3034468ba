package access

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"slices"
	"strings"
)

// attributeNames has the attributes for which RFC 2253 defines a name. The others are written as OIDs.
var attributeNames = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// stringTags are the ASN.1 types whose values are written as text.
var stringTags = []int{asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString, tagUniversalString}

const tagUniversalString = 28

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

type attributeSET []attribute // encoding/asn1 decodes a slice as a SET if its type's name ends in SET

// SubjectOf returns the subject of a certificate in the format of ZooKeeper's ACL scheme x509: "CN=billing,O=acme".
// It equals X500Principal.getName() in Java. [pkix.Name.String] is different: for example, it sorts the attributes of one
// level (RDN). The result is empty if the certificate has no subject.
func SubjectOf(cert *x509.Certificate) string { return distinguishedName(cert.RawSubject) }

func distinguishedName(der []byte) string {
	var levels []attributeSET
	if _, err := asn1.Unmarshal(der, &levels); err != nil {
		return "" // x509.ParseCertificate has accepted it, so this does not happen
	}
	var b strings.Builder
	for i, level := range slices.Backward(levels) {
		for j, a := range level {
			switch {
			case j > 0:
				b.WriteByte('+')
			case i < len(levels)-1:
				b.WriteByte(',')
			}
			a.append(&b)
		}
	}
	return b.String()
}

func (a *attribute) append(b *strings.Builder) {
	name, ok := attributeNames[a.Type.String()]
	if !ok || !slices.Contains(stringTags, a.Value.Tag) {
		if !ok {
			name = a.Type.String()
		}
		b.WriteString(name + "=#" + hex.EncodeToString(a.Value.FullBytes))
		return
	}
	b.WriteString(name + "=")
	text := string(a.Value.Bytes) // Java decodes all types as UTF-8, too
	begin, end := len(text)-len(strings.TrimLeft(text, " \r")), len(strings.TrimRight(text, " \r"))
	for i, r := range text { // an invalid byte becomes U+FFFD
		switch {
		case r == 0:
			b.WriteString(`\00`)
			continue
		case i < begin, i >= end, strings.ContainsRune(`,=+<>#;"\`, r):
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
}
