// Package arch tests the structure of the module: allowed imports, package comments, file lengths and the maps of
// large packages. It has no code besides its tests.
package arch
