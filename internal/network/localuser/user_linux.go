package localuser

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strconv"
	"strings"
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
	socket, err := findOtherEnd(conn)
	if err != nil {
		return 0, err
	}
	if socket.UID == overflowUser() && !mapsAllUsers() {
		return 0, fmt.Errorf("%w, because all of them have the id %d", ErrUnmapped, socket.UID)
	}
	return int(socket.UID), nil
}

// findOtherEnd returns the kernel's description of the other end of a TCP connection within this machine.
func findOtherEnd(conn net.Conn) (socketResponse, error) {
	client, _ := conn.RemoteAddr().(*net.TCPAddr)
	server, _ := conn.LocalAddr().(*net.TCPAddr)
	if client == nil || server == nil {
		return socketResponse{}, errors.New("it does not use TCP")
	}
	resp, err := findSocket(client, server)
	if errors.Is(err, unix.ENOENT) {
		// A kernel without the module tcp_diag gives the same response as one that does not find the socket. Any other
		// kernel finds this process's end of the connection, or else its listener.
		if _, err = findSocket(server, client); err == nil {
			return resp, ErrClosed
		}
	}
	switch {
	case errors.Is(err, unix.EMFILE), errors.Is(err, unix.ENFILE), errors.Is(err, unix.ENOMEM), errors.Is(err, unix.ENOBUFS):
		return resp, fmt.Errorf("ask the kernel: %w", err)
	case err != nil:
		return resp, fmt.Errorf("%w (%w)", ErrUnsupported, err)
	case resp.Inode == 0, int(binary.BigEndian.Uint16(resp.ID.RemotePort[:])) != server.Port:
		// A closed socket has no inode, and the kernel may report root as its user. If the socket is gone, the kernel
		// reports a listener at the same port instead.
		return resp, ErrClosed
	}
	return resp, nil
}

// overflowUser returns the id that the kernel reports for each user whom this process's user namespace does not map.
func overflowUser() uint32 {
	text, _ := os.ReadFile("/proc/sys/kernel/overflowuid") // systemd's ProcSubset=pid hides it
	id, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32)
	if err != nil {
		return 65534
	}
	return uint32(id)
}

// mapsAllUsers reports whether each user of the machine is known to have an id of its own in this process's user namespace.
func mapsAllUsers() bool {
	text, err := os.ReadFile("/proc/self/uid_map")
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Stat("/proc/self")
		return err == nil // the kernel has no user namespaces
	}
	var mapped uint64
	for line := range strings.Lines(string(text)) {
		var inside, outside, count uint64
		_, _ = fmt.Sscan(line, &inside, &outside, &count) // a bad line maps no user
		mapped += count
	}
	return mapped == 1<<32-1
}

// findSocket returns the kernel's description of the socket at local that is connected to remote.
func findSocket(local, remote *net.TCPAddr) (socketResponse, error) {
	req := socketRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, ID: socketID{Interface: loopbackInterface, Cookie: anyCookie}}
	size := uint32(binary.Size(req)) //nolint:gosec // it is 72
	req.Header = unix.NlMsghdr{Len: size, Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	binary.BigEndian.PutUint16(req.ID.Port[:], local.AddrPort().Port())
	binary.BigEndian.PutUint16(req.ID.RemotePort[:], remote.AddrPort().Port())
	if local.IP.To4() != nil { // this also finds an IPv6 socket that uses IPv4
		req.Family = unix.AF_INET
	}
	copy(req.ID.IP[:], local.AddrPort().Addr().Unmap().AsSlice())
	copy(req.ID.RemoteIP[:], remote.AddrPort().Addr().Unmap().AsSlice())
	return askKernel(&req)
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
