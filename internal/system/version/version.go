// Package version has the version of Lockkeeper. scripts/version.sh reads it for packages and images.
package version

// Number is the version of this source tree.
const Number = "v0.13.0"
