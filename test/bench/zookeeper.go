package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// A zkSystem is a system that ZooKeeper clients connect to.
type zkSystem struct {
	*system
	addresses []string
}

// withZKSystems starts one Apache ZooKeeper and one member, and warms ZooKeeper up. Then it calls f, and stops both.
func (b *bench) withZKSystems(ctx context.Context, f func(ours, apache *zkSystem) error) (err error) {
	apache, err := startApacheZooKeeper(ctx, b, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, apache.close()) }()
	if err := b.warmUpJava(ctx, apache); err != nil {
		return fmt.Errorf("warm up %s: %w", apache.name, err)
	}
	ours, err := startLockkeeperForZK(ctx, b)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, ours.close()) }()
	return f(ours, apache)
}

// javaWarmup is how long ZooKeeper works before it is measured. Its rate doubles in the first ten seconds, while Java
// compiles its code.
const javaWarmup = 20 * time.Second

// warmUpJava runs cycles on distinct locks, and hand-overs of one lock, which use watches.
func (b *bench) warmUpJava(ctx context.Context, apache *zkSystem) error {
	ctx, cancel := context.WithCancel(ctx) // ends the sessions
	defer cancel()
	names := make([]string, zkWorkers)
	for i := range names {
		names[i] = fmt.Sprint("warmup/", min(i, zkWorkers*3/4))
	}
	mutexes, err := apache.mutexes(ctx, names)
	if err == nil {
		_, err = runLockCycles(ctx, mutexes, b.scaleTime(javaWarmup), apache.cpu, cycleLatency, false)
	}
	return err
}

// startLockkeeperForZK starts a member that accepts ZooKeeper clients.
func startLockkeeperForZK(ctx context.Context, b *bench) (*zkSystem, error) {
	s := &zkSystem{system: &system{series: series{name: "Lockkeeper"}}}
	configs, err := memberConfigs("member", b.newDir("lockkeeper"), 1)
	if err != nil {
		return nil, err
	}
	configs[0].ServeZooKeeper = true
	s.addresses = []string{configs[0].zooKeeper()}
	if _, err := s.startMembers(ctx, b, configs); err != nil {
		return nil, errors.Join(err, s.close())
	}
	s.mutexes = zkMutexes(s.addresses)
	return s, nil
}

const (
	apacheJars = "/usr/share/java/"
	apacheMain = "org.apache.zookeeper.server.quorum.QuorumPeerMain"

	// apacheConfig is ZooKeeper's example configuration without the limit of connections per address. With
	// it, the server syncs each write to disk before it answers.
	apacheConfig = "tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=0\nadmin.enableServer=false\n4lw.commands.whitelist=*\n"
)

// errNoApache means that Apache ZooKeeper is not installed.
var errNoApache = errors.New("cannot find Apache ZooKeeper; run apt-get install zookeeper libcurator-recipes-java, or scripts/install-test-deps.sh")

// classPath returns the Java class path with Apache ZooKeeper and Curator.
func classPath() (string, error) {
	jars, err := filepath.Glob(apacheJars + "*.jar")
	if err != nil {
		return "", err
	}
	if server, _ := filepath.Glob(apacheJars + "zookeeper-3*.jar"); len(server) == 0 {
		return "", errNoApache
	}
	kept := jars[:0]
	for _, jar := range jars {
		// Of the SLF4J logging backends, keep only the one without output. Debian's Maven package installs another.
		name := filepath.Base(jar)
		logs := strings.HasPrefix(name, "slf4j-") || strings.Contains(name, "slf4j-provider")
		if !logs || strings.HasPrefix(name, "slf4j-api") || strings.HasPrefix(name, "slf4j-nop") {
			kept = append(kept, jar)
		}
	}
	return strings.Join(kept, ":"), nil
}

// startApacheZooKeeper starts an Apache ZooKeeper ensemble and waits until it serves clients.
func startApacheZooKeeper(ctx context.Context, b *bench, members int) (_ *zkSystem, err error) {
	s := &zkSystem{system: &system{series: series{name: "Apache ZooKeeper"}}}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	dir := b.newDir("zookeeper")
	list, err := memberConfigs("zookeeper", dir, members)
	if err != nil {
		return nil, err
	}
	ensemble := ""
	for i := range list {
		if members > 1 {
			// These are ZooKeeper's quorum and election ports. Its client port is Ports.ZooKeeper.
			ensemble += fmt.Sprintf("server.%d=127.0.0.1:%d:%d\n", i+1, list[i].Ports.Client, list[i].Ports.Peer)
		}
	}
	for i := range list {
		server, err := startApacheServer(ctx, list[i], i+1, ensemble)
		if err != nil {
			return nil, err
		}
		s.servers = append(s.servers, server)
		s.addresses = append(s.addresses, hostPort(nearHost, list[i].Ports.ZooKeeper))
	}
	for i, address := range s.addresses {
		if err := waitForZooKeeper(ctx, address); err != nil {
			return nil, fmt.Errorf("%w; its log: %s", err, s.servers[i].(*program).logTail())
		}
	}
	s.version, err = apacheVersion(ctx, s.addresses[0])
	s.mutexes = zkMutexes(s.addresses)
	return s, err
}

// startApacheServer starts the server with the given id. ensemble has the lines "server.ID=…" of its configuration.
func startApacheServer(ctx context.Context, cfg childConfig, id int, ensemble string) (*program, error) {
	path, err := classPath()
	if err != nil {
		return nil, err
	}
	text := fmt.Sprintf("%sdataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n%s", apacheConfig, cfg.Dir, cfg.Ports.ZooKeeper, ensemble)
	file := filepath.Join(cfg.Dir, "zoo.cfg")
	if err := errors.Join(os.MkdirAll(cfg.Dir, 0o755), os.WriteFile(file, []byte(text), 0o644),
		os.WriteFile(filepath.Join(cfg.Dir, "myid"), fmt.Appendln(nil, id), 0o644)); err != nil {
		return nil, err
	}
	return startProgram(ctx, cfg.Dir, "java", "-cp", path, apacheMain, file)
}

// apacheVersion returns the versions of the server and of Java.
func apacheVersion(ctx context.Context, address string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	text, err := fourLetterWord(ctx, address, "srvr")
	line, _, _ := strings.Cut(text, ",")
	java, _ := exec.CommandContext(ctx, "java", "--version").Output()
	first, _, _ := strings.Cut(string(java), "\n")
	return "Apache " + strings.Replace(line, " version:", "", 1) + " on " + first, err
}

// waitForZooKeeper waits until a server accepts clients.
func waitForZooKeeper(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		// If a connection arrives early in ZooKeeper's start, the server may answer and never close it.
		probe, cancelProbe := context.WithTimeout(ctx, time.Second)
		text, err := fourLetterWord(probe, address, "srvr")
		cancelProbe()
		if err == nil && strings.Contains(text, "Mode:") {
			return nil
		}
		if pause := sleep(ctx, 50*time.Millisecond); pause != nil {
			return errors.Join(fmt.Errorf("ZooKeeper at %s is not ready: srvr returned %q", address, text), err)
		}
	}
}

// fourLetterWord sends one of ZooKeeper's four-letter words. It returns the text that arrives until the server
// closes the connection or ctx ends.
func fourLetterWord(ctx context.Context, address, word string) (string, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	if _, err := conn.Write([]byte(word)); err != nil {
		return "", err
	}
	text, _ := io.ReadAll(conn) // the server may reset the connection after its answer
	return string(text), nil
}
