//go:build !linux

package localuser

import "net"

// userOf returns root's id, because only Linux reports the user of a TCP connection.
func userOf(net.Conn) (int, error) { return 0, nil }
