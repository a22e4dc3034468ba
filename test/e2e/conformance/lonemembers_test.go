//go:build linux

package conformance

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// The least times that a client gives its other endpoints, and the other addresses of a name, to name their cluster.
const (
	compareTime = 900 * time.Millisecond
	addressTime = 90 * time.Millisecond
)

// loneMembers gives a client two members that were started without a list, so that each would grant the same lock.
func loneMembers(s *scene) {
	s = s.withOwnCluster(1, clustertest.Options{})
	const foreign = 1
	members := append(s.cluster.Endpoints(), clustertest.Start(s.t, 1, clustertest.Options{}).Endpoints()...)
	eachClient(func(s *scene, c client) {
		s.run("both answer", func(s *scene) {
			s.eventually("a client refuses the endpoints", func() bool {
				d := s.startWith(c, longTTL, members)
				defer d.kill()
				return d.refusesOtherCluster(lock(), compareTime) && d.refusesOtherCluster(job(time.Hour), compareTime) // also in a retry
			})
		})
		s.run("the other refuses connections", func(s *scene) {
			d := s.startWith(c, longTTL, members)
			d.proxy.admit(func(member int) bool { return member != foreign })
			d.hold(lock()).stillHeld()
		})
		s.run("the other is silent", func(s *scene) {
			d := s.startWith(c, longTTL, members)
			d.proxy.silence(func(k *packet) bool { return k.link.member == foreign })
			d.hold(lock()).stillHeld()
		})
	})(s)
}

// loneMembersBehindName gives a client one name with the addresses of two such members, as replicas of a service have.
func loneMembersBehindName(s *scene) {
	s = s.withOwnCluster(1, clustertest.Options{})
	own, foreign := s.cluster.Endpoints()[0], clustertest.Start(s.t, 1, clustertest.Options{}).Endpoints()[0]
	eachClient(func(s *scene, c client) {
		s.run("two clusters", func(s *scene) {
			p := s.deployMembers(c, own, foreign)
			p.names.set(clusterName, p.addresses...)
			s.eventually("a client refuses the name", func() bool {
				d := p.startAt(clusterName)
				defer d.kill()
				return d.refusesOtherCluster(lock(), addressTime) && d.refusesOtherCluster(job(time.Hour), addressTime)
			})
		})
		s.run("two addresses of one member", func(s *scene) {
			p := s.deployMembers(c, own, own)
			p.names.set(clusterName, p.addresses...)
			p.startAt(clusterName).hold(lock()).stillHeld()
		})
	})(s)
	s.run("commands", func(s *scene) {
		p, addresses := &deployment{scene: s}, newLoopback(2)
		p.client, p.names = s.withNameServer(client{command: []string{clustertest.Binary(s.t)}})
		p.names.set(clusterName, addresses...)
		for i, member := range []string{own, foreign} {
			target, err := url.Parse(member)
			s.require(err)
			server := &httptest.Server{Listener: p.listen(addresses[i]), Config: &http.Server{
				Handler: &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}, ReadHeaderTimeout: time.Hour,
			}}
			server.Start()
			s.t.Cleanup(server.Close)
		}
		for _, arguments := range []string{"acquire %s --ttl 1h", "lock %s -- true"} {
			s.eventually("lockkeeper "+arguments+" refuses the name", func() bool {
				cmd := exec.CommandContext(s.t.Context(), p.client.command[0], p.client.command[1:]...)
				cmd.Args = append(cmd.Args, strings.Fields(fmt.Sprintf(arguments, newName("locks")))...)
				cmd.Env = []string{"PATH=" + os.Getenv("PATH"), fmt.Sprintf("LOCKKEEPER_ENDPOINTS=%s:%d", clusterName, p.port)}
				output, err := cmd.CombinedOutput()
				return err != nil && strings.Contains(string(output), "list the members of")
			})
		}
	})
}

// staleAddresses gives the name of a lone member three more addresses: one refuses connections, one drops packets, and one
// is silent. The comparison must not give them the time of an endpoint.
func staleAddresses(s *scene) {
	s = s.withOwnCluster(1, clustertest.Options{})
	member := s.cluster.Endpoints()[0]
	eachClient(func(s *scene, c client) {
		p := s.deployMembers(c, member, member)
		p.dropPackets(p.spare[0])
		p.proxy.filter(func(k *packet) bool { return k.link.member == 1 })
		p.names.set(clusterName, append(p.addresses, p.spare...)...)
		l := lock()
		p.startAt(clusterName).hold(l)
		answered, asked := p.proxy.seen(answerTo(frames(wire.Hello)))[0], p.proxy.seen(acquires(l))[0]
		if took := asked.arrived.Sub(answered.arrived); took >= compareTime {
			s.t.Errorf("%s has asked for the lock %v after the member's first answer", c.name, took)
		}
	})(s)
}

// refusesOtherCluster reports whether a call fails because of the second cluster. On a busy machine, that member may answer
// too late, so a grant fails the test only if the client has not waited for the answer.
func (d *driver) refusesOtherCluster(l command, wait time.Duration) bool {
	d.t.Helper()
	began := time.Now()
	e := d.send(l).next("error", "held")
	if e.Event == "held" {
		if took := time.Since(began); took < wait {
			d.t.Fatalf("%s holds %s after %v, although its endpoints belong to two clusters", d.name, l.Name, took)
		}
		return false
	}
	if !strings.Contains(e.Message, "cluster") {
		d.t.Fatalf("%s: got %s, want an error that names the clusters", d.name, e)
	}
	if sent := d.proxy.seen(acquires(l)); len(sent) > 0 {
		d.t.Fatalf("%s has asked for the lock before its refusal: %s", d.name, sent[0])
	}
	return true
}
