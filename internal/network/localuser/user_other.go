//go:build !linux

package localuser

import "net"

// userOf returns root's id, because only Linux reports the user of a TCP connection.
func userOf(net.Conn) (int, error) { return 0, nil }

// FindCaller returns 0: it needs Linux.
func FindCaller(net.Conn, []int) (int, error) { return 0, nil }

// CheckOpenFiles returns nil: it needs Linux.
func CheckOpenFiles([]int) error { return nil }
