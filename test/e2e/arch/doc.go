// Package arch tests the structure of the module: allowed imports, package comments and file lengths. It has no
// code besides its tests.
package arch
