package localuser

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// The kernel finds a socket by its addresses in constant time; see sock_diag(7). Reading /proc/net/tcp instead takes
// milliseconds. On a busy machine, members would then give up their connections and open new ones, which adds further load.

// A socketID is the kernel's inet_diag_sockid. Ports and addresses are big-endian.
type socketID struct {
	Port, RemotePort [2]byte
	IP, RemoteIP     [16]byte
	Interface        uint32
	Cookie           uint64
}

// A socketRequest is a netlink message with the kernel's inet_diag_req_v2.
type socketRequest struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [2]byte
	States           uint32
	ID               socketID
}

// A socketResponse is a netlink message with the kernel's inet_diag_msg, or with an error.
type socketResponse struct {
	Header     unix.NlMsghdr
	Error      int32 // a negative error number, if the header's type is NLMSG_ERROR
	ID         socketID
	_          [3]uint32
	UID, Inode uint32
}

const (
	loopbackInterface = 1
	anyCookie         = 1<<64 - 1
)

// userOf returns the id of the user who owns the other end of a TCP connection within this machine.
func userOf(conn net.Conn) (int, error) {
	client, _ := conn.RemoteAddr().(*net.TCPAddr)
	server, _ := conn.LocalAddr().(*net.TCPAddr)
	if client == nil || server == nil {
		return 0, errors.New("it does not use TCP")
	}
	req := socketRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, ID: socketID{Interface: loopbackInterface, Cookie: anyCookie}}
	size := uint32(binary.Size(req)) //nolint:gosec // it is 72
	req.Header = unix.NlMsghdr{Len: size, Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	binary.BigEndian.PutUint16(req.ID.Port[:], client.AddrPort().Port())
	binary.BigEndian.PutUint16(req.ID.RemotePort[:], server.AddrPort().Port())
	if client.IP.To4() != nil { // this also finds an IPv6 socket that uses IPv4
		req.Family = unix.AF_INET
	}
	copy(req.ID.IP[:], client.AddrPort().Addr().Unmap().AsSlice())
	copy(req.ID.RemoteIP[:], server.AddrPort().Addr().Unmap().AsSlice())

	resp, err := askKernel(&req)
	switch {
	case errors.Is(err, unix.ENOENT):
		return 0, errNoSocket
	case err != nil:
		return 0, fmt.Errorf("ask the kernel, which needs AF_NETLINK: %w", err)
	case resp.Inode == 0, resp.ID.RemotePort != req.ID.RemotePort:
		// A closed socket has no inode, and the kernel may report root as its user. If the socket is gone, the kernel
		// reports a listener at the same port instead.
		return 0, errNoSocket
	}
	return int(resp.UID), nil
}

func askKernel(req *socketRequest) (resp socketResponse, err error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return resp, err
	}
	defer func() { _ = unix.Close(fd) }()
	message, _ := binary.Append(nil, binary.NativeEndian, req) // its type has a fixed size
	if _, err := unix.Write(fd, message); err != nil {
		return resp, err
	}
	message = make([]byte, binary.Size(resp))
	if _, err := unix.Read(fd, message); err != nil { // the kernel has responded during the write
		return resp, err
	}
	_, _ = binary.Decode(message, binary.NativeEndian, &resp) // the sizes are equal
	if resp.Header.Type == unix.NLMSG_ERROR {
		return resp, syscall.Errno(-resp.Error) //nolint:gosec // the result is positive
	}
	return resp, nil
}
