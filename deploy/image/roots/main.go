// Command roots prints the root CAs of the container image in PEM format. They are Mozilla's, in the version that
// go.mod names. The build machine's own list would make builds differ, and may contain private CAs.
package main

import (
	"encoding/pem"
	"log"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func main() {
	for root := range bundle.Roots() {
		if root.Constraint != nil { // Mozilla trusts the CA only up to a date, which PEM cannot express
			continue
		}
		if err := pem.Encode(os.Stdout, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			log.Fatal(err)
		}
	}
}
