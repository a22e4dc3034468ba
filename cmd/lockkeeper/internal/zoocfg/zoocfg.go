// Package zoocfg translates the configuration file of an Apache ZooKeeper server into the settings of a member.
package zoocfg

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/zkapi"
)

// defaultTickMillis is ZooKeeper's tickTime if the file has none.
const defaultTickMillis = 3000

// A Setting is a flag of serve with its value.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	Note  string `json:"note,omitempty"` // for the operator, who must still do something
}

// A Config describes members that serve the clients of a ZooKeeper server. It contains no password or digest.
type Config struct {
	Settings []Setting
	Ensemble string   // the keys server.N and group.N, in lines such as "server.1=zk1.example.com:2888:3888"
	Warnings []string // about behaviour that no setting reproduces
	SkipACL  bool     // ZooKeeper ignores ACLs
}

// A translation is a Config under construction.
type translation struct {
	Config
	properties map[string]property
	errs       []error
}

// Read translates a zoo.cfg, and the dynamic configuration file that it names.
func Read(file string) (Config, error) {
	properties, err := readProperties(file)
	if err != nil {
		return Config{}, err
	}
	t := &translation{properties: properties}
	if err := t.addDynamicFile(filepath.Dir(file)); err != nil {
		return Config{}, err
	}
	for _, key := range slices.Sorted(maps.Keys(t.properties)) {
		if strings.HasPrefix(key, "server.") || strings.HasPrefix(key, "group.") {
			value, _, _ := strings.Cut(t.properties[key].value, ";") // the address for clients follows
			t.Ensemble += key + "=" + value + "\n"
		}
	}
	t.translateListeners(file)
	t.translateLimits()
	t.translateAccess()
	t.translateWords()
	return t.Config, errors.Join(t.errs...)
}

// addDynamicFile adds the servers in dynamicConfigFile. It prefers a file in dir, because the path is that on
// ZooKeeper's machine.
func (t *translation) addDynamicFile(dir string) error {
	p := t.properties["dynamicConfigFile"]
	if p.value == "" {
		return nil
	}
	for _, file := range []string{filepath.Join(dir, p.value[strings.LastIndexAny(p.value, `/\`)+1:]), p.value} {
		if _, err := os.Stat(file); err == nil || errors.Is(err, fs.ErrPermission) {
			servers, err := readProperties(file)
			maps.Copy(t.properties, servers)
			return err
		}
	}
	return fmt.Errorf("%s: the file of dynamicConfigFile does not exist; copy it into %s", p.position, dir)
}

func (t *translation) set(name, value, note string) {
	t.Settings = append(t.Settings, Setting{name, value, note})
}

func (t *translation) warn(format string, args ...any) {
	t.Warnings = append(t.Warnings, fmt.Sprintf(format, args...))
}

func (t *translation) reject(key, want string) {
	t.errs = append(t.errs, fmt.Errorf("%s: %s must be %s, with nothing after it", t.properties[key].position, key, want))
}

// number returns the value of a key, or fallback if the key is missing or has ZooKeeper's -1 for the default.
func (t *translation) number(key string, fallback int64) int64 {
	p, ok := t.properties[key]
	if !ok || p.value == "-1" {
		return fallback
	}
	base := 10
	if strings.HasPrefix(p.value, "0x") { // usual for jute.maxbuffer
		base = 0
	}
	n, err := strconv.ParseInt(p.value, base, 32)
	if err != nil || n < 0 {
		t.reject(key, "a whole number from 0")
		return fallback
	}
	return n
}

// is reports whether a key has a value, in any case.
func (t *translation) is(key, value string) bool {
	return strings.EqualFold(t.properties[key].value, value)
}

func (t *translation) translateLimits() {
	tick := cmp.Or(t.number("tickTime", 0), defaultTickMillis)
	shortest := t.timeout("minSessionTimeout", 2*tick)
	longest := t.timeout("maxSessionTimeout", 20*tick)
	t.set("zookeeper-min-session-timeout", min(shortest, longest).String(), "")
	t.set("zookeeper-max-session-timeout", longest.String(), "")
	t.set("zookeeper-max-client-cnxns", fmt.Sprint(t.number("maxClientCnxns", zkapi.DefaultMaxClientCnxns)), "")
	if size := t.number("jute.maxbuffer", 0); size > zkapi.DefaultMaxBuffer {
		if size > zkapi.BufferLimit {
			t.warn("jute.maxbuffer is %d, but members accept requests of at most %d bytes", size, zkapi.BufferLimit)
		}
		t.set("zookeeper-max-buffer-bytes", fmt.Sprint(min(size, zkapi.BufferLimit)), "")
	}
	if t.is("enforceQuota", "true") {
		t.set("zookeeper-enforce-quota", "true", "")
	}
}

// timeout returns the session timeout of a key, or the nearest one that members accept.
func (t *translation) timeout(key string, fallbackMillis int64) time.Duration {
	given := time.Duration(t.number(key, fallbackMillis)) * time.Millisecond
	nearest := min(max(given, lease.MinTTL), lease.MaxTTL)
	if nearest != given {
		t.warn("%s is %v, but the nearest timeout that members accept is %v", key, given, nearest)
	}
	return nearest
}

func (t *translation) translateAccess() {
	t.SkipACL = t.is("skipACL", "yes")
	if t.properties["DigestAuthenticationProvider.superDigest"].value != "" {
		t.set("zookeeper-super-digest-file", "/etc/lockkeeper/super-digest", "write the value of DigestAuthenticationProvider.superDigest into this file")
	}
	for key, p := range t.properties {
		if strings.HasPrefix(key, "authProvider.") && strings.HasSuffix(p.value, "SASLAuthenticationProvider") {
			t.warn("ZooKeeper offers SASL, but members do not: before the move, restart Java clients with -Dzookeeper.sasl.client=false, " +
				"Flink with zookeeper.sasl.disable, and kazoo without sasl_options")
			break
		}
	}
	if t.is("sessionRequireClientSASLAuth", "true") || t.is("enforce.auth.enabled", "true") {
		t.warn("ZooKeeper requires a login, but members with these settings do not: restrict access to their addresses until the clients have accounts")
	}
}

// translateWords keeps the four-letter words that members know. ZooKeeper ignores unknown ones, and always answers srvr.
func (t *translation) translateWords() {
	p, ok := t.properties["4lw.commands.whitelist"]
	if !ok {
		return
	}
	words := []string{"srvr"}
	for word := range strings.SplitSeq(p.value, ",") {
		word = strings.TrimSpace(word)
		if known, _ := zkapi.ParseFourLetterWords(word); len(known) > 0 && !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	if slices.Contains(words, "*") {
		words = []string{"*"}
	}
	t.set("zookeeper-4lw-whitelist", strings.Join(words, ","), "")
}
