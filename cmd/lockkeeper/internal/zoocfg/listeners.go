package zoocfg

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	serverKey = regexp.MustCompile(`^server\.\d+$`)
	hostName  = regexp.MustCompile(`^([\w.-]*|[0-9a-fA-F:.]+(%\w+)?)$`)
)

// portKeys has the keys besides server.N that can lead to a port for clients, by their spelling in lower case.
var portKeys = map[string]string{
	"clientport": "clientPort", "secureclientport": "secureClientPort", "dynamicconfigfile": "dynamicConfigFile",
}

// A listeners has the addresses of one server for clients without and with TLS. Each may be empty.
type listeners struct{ plain, secure string }

// String returns the value of --zookeeper-listen.
func (l listeners) String() string {
	return strings.Trim(strings.Join(slices.Compact([]string{l.plain, l.secure}), ","), ",")
}

// noPortError returns the error for a file without a port for clients. It names a key that has only the wrong case.
func (t *translation) noPortError(file string) error {
	for _, key := range slices.Sorted(maps.Keys(t.properties)) {
		lower := strings.ToLower(key)
		want := portKeys[lower]
		if serverKey.MatchString(lower) && strings.Contains(t.properties[key].value, ";") { // the port for clients follows
			want = lower
		}
		if want != "" && want != key {
			position := t.properties[key].position
			return fmt.Errorf("%s: ZooKeeper's keys are case-sensitive, so the file has no port for clients; write %s", position, want)
		}
	}
	return fmt.Errorf("%s has no port for clients: neither clientPort, secureClientPort nor server.N=…;PORT; give the zoo.cfg of a server", file)
}

func (t *translation) translateListeners(file string) {
	own, note := listeners{t.staticAddress("clientPort"), t.staticAddress("secureClientPort")}, ""
	if host, _, _ := net.SplitHostPort(own.plain); host == "" || net.ParseIP(host).IsUnspecified() {
		own, note = t.serverListeners(own) // ZooKeeper prefers the address in server.N
	}
	if own.String() == "" && len(t.errs) == 0 {
		t.errs = append(t.errs, t.noPortError(file))
	}
	t.set("zookeeper-listen", own.String(), note)
	if own.secure == "" && !t.is("client.portUnification", "true") {
		return
	}
	t.set("http-cert-file", "/etc/lockkeeper/client-tls/server.crt", "export the certificate of ssl.keyStore.location to this PEM file")
	t.set("http-key-file", "/etc/lockkeeper/client-tls/server.key", "export its key to this PEM file")
	if !t.is("ssl.clientAuth", "none") {
		t.set("http-ca-file", "/etc/lockkeeper/client-tls/ca.crt", "export ssl.trustStore.location to this PEM file")
	}
	t.set("anonymous", "user", "ZooKeeper's clients have no accounts")
	if own.secure != "" {
		t.warn("members with --anonymous user also serve clients without TLS or a certificate at %s: restrict access to it until the clients have accounts", own.secure)
	}
}

// staticAddress returns the address of clientPort or secureClientPort. It is empty if the file has none.
func (t *translation) staticAddress(portKey string) string {
	port := t.number(portKey, 0)
	if port == 0 {
		return ""
	}
	hostKey := portKey + "Address"
	host := strings.Trim(t.properties[hostKey].value, "[]")
	if !hostName.MatchString(host) {
		t.reject(hostKey, "a host name or an IP address")
		return ""
	}
	return t.address(portKey, net.JoinHostPort(host, fmt.Sprint(port)))
}

// serverListeners returns the addresses after the semicolons of the first server.N, and a note with those of the
// servers that differ. static has the addresses of clientPort and secureClientPort, which apply if server.N has none.
// With a clientPort, only the servers with that port count.
func (t *translation) serverListeners(static listeners) (first listeners, note string) {
	_, port, _ := net.SplitHostPort(static.plain) // empty without a clientPort
	var firstKey string
	var others []string
	for _, key := range slices.Sorted(maps.Keys(t.properties)) {
		if !serverKey.MatchString(key) {
			continue
		}
		parts := strings.Split(t.properties[key].value+";;", ";")
		l := listeners{t.address(key, parts[1]), cmp.Or(t.address(key, parts[2]), static.secure)}
		switch {
		case l.String() == "", port != "" && !strings.HasSuffix(l.plain, ":"+port):
		case firstKey == "":
			first, firstKey = l, key
		case l != first:
			others = append(others, key+" needs "+l.String())
		}
	}
	if len(others) > 0 {
		note = "for " + firstKey + "; " + strings.Join(others, "; ")
	}
	return cmp.Or(first, static), note
}

// address returns "host:port" for that text or a port alone, which are in the value of key. It is empty if text is.
func (t *translation) address(key, text string) string {
	text = strings.TrimSpace(text)
	if text == "" {
		return ""
	}
	if !strings.Contains(text, ":") {
		text = ":" + text
	}
	host, port, _ := net.SplitHostPort(text) // after an error, port is empty
	if _, err := strconv.ParseUint(port, 10, 16); err != nil || !hostName.MatchString(host) {
		t.errs = append(t.errs, fmt.Errorf("%s: %s has no valid address for clients; write a port up to 65535, with nothing after it", t.properties[key].position, key))
		return ""
	}
	return net.JoinHostPort(cmp.Or(host, "0.0.0.0"), port)
}
