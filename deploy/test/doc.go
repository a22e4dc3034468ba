// Package deploy tests the files in deploy/. It builds the image and runs it with podman, installs the chart
// with a real API server, compares the manifests, builds and inspects the packages, and compares the alerts and
// the dashboard with the metrics of a real member. It contains only tests.
package deploy

// A chart can read only its own files. A test fails if this copy is outdated.
//go:generate cp ../monitoring/alerts.yaml ../helm/generated/alerts.yaml
