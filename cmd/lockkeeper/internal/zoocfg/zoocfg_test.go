package zoocfg

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// translate returns the settings, warnings and error for a zoo.cfg as one text. A dynamic file is beside it.
func translate(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range map[string]string{"zoo.cfg": text, "zoo.cfg.dynamic.1": "server.1=a:2888:3888:participant;0.0.0.0:2191\r\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, err := Read(filepath.Join(dir, "zoo.cfg"))
	return fmt.Sprint(c, err)
}

func TestSpellingsOfOneFileHaveTheSameSettings(t *testing.T) {
	const plain = "tickTime=2000\nclientPort=2181\nmaxClientCnxns=0\n"
	const want = "{[{zookeeper-listen 0.0.0.0:2181 } {zookeeper-min-session-timeout 4s } {zookeeper-max-session-timeout 40s } {zookeeper-max-client-cnxns 0 }]  [] false} <nil>"
	for name, text := range map[string]string{
		"plain":                       plain,
		"CRLF":                        strings.ReplaceAll(plain, "\n", "\r\n"),
		"CR":                          strings.ReplaceAll(plain, "\n", "\r"),
		"byte-order mark":             "\uFEFF" + plain,
		"UTF-16":                      "\xFF\xFE" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00",
		"Latin-1":                     "owner=M\xFCller\n" + plain,
		"colons":                      strings.ReplaceAll(plain, "=", ": "),
		"spaces":                      strings.ReplaceAll(plain, "=", " \t"),
		"padding":                     strings.NewReplacer("=", " = ", "\n", " \n\n  ").Replace(plain),
		"continuation lines":          strings.ReplaceAll(plain, "21", "21\\\r\n   "),
		"a backslash at the end":      strings.TrimSpace(plain) + `\`,
		"an escaped backslash":        "dataDir=C\\:\\\\zk\\\\\n" + plain,
		"comments do not continue":    "! a\n# b \\\n" + plain + "#tickTime=1\n",
		"escapes":                     strings.ReplaceAll(plain, "Port=2", `\Port=\u0032`),
		"the last value counts":       "tickTime=1\n" + plain,
		"-1 selects the default":      plain + "maxSessionTimeout=-1\n",
		"the port is in server lines": strings.ReplaceAll(plain, "clientPort=2181", "server.1=a:2888:3888;2181\nserver.2=b:2888:3888:observer;0.0.0.0:2181"),
	} {
		if got := regexp.MustCompile(`server\..*\n`).ReplaceAllString(translate(t, text), ""); got != want {
			t.Errorf("%s: got %s; want %s", name, got, want)
		}
	}
}

func TestTranslationNamesSettingsAndNeverSecrets(t *testing.T) {
	const port, secret = "clientPort=2181\n", "ssl.keyStore.password=hunter2\n"
	for _, tc := range []struct{ text, want string }{
		{port, "{zookeeper-max-session-timeout 1m0s }"},
		{port + "clientPortAddress=::1\nsecureClientPort=2281\n", "{zookeeper-listen [::1]:2181,0.0.0.0:2281 }"},
		{"secureClientPort=2281\n", "without TLS or a certificate at 0.0.0.0:2281"},
		{port + "client.portUnification=true\n", "{anonymous user "},
		{"server.1=a:1:2;192.0.2.1:2181\nserver.2=b:1:2;[::1]:2182\n", "192.0.2.1:2181 for server.1; server.2 needs [::1]:2182}"},
		{port + "server.1=a:1:2;192.0.2.1:2181\nserver.2=b:1:2;192.0.2.2:2181\n", "192.0.2.1:2181 for server.1; server.2 needs 192.0.2.2:2181}"},
		{port + "server.1=a:1:2;127.0.0.1:2180\nserver.2=a:3:4;127.0.0.1:2181\n", "{zookeeper-listen 127.0.0.1:2181 }"},
		{port + "clientPortAddress=192.0.2.2\nserver.1=a:1:2;192.0.2.1:2181\n", "{zookeeper-listen 192.0.2.2:2181 }"},
		{port + "secureClientPort=2281\nserver.1=a:1:2\n", "{zookeeper-listen 0.0.0.0:2181,0.0.0.0:2281 }"},
		{"dynamicConfigFile=/elsewhere/zoo.cfg.dynamic.1\nsecureClientPort=2281\n", "0.0.0.0:2191,0.0.0.0:2281"},
		{
			port + "server.2=b:1:2:observer\ngroup.1=1\ndynamicConfigFile=zoo.cfg.dynamic.1\n",
			"group.1=1\nserver.1=a:2888:3888:participant\nserver.2=b:1:2:observer\n",
		},
		{port + "maxSessionTimeout=7200000\n", "{zookeeper-max-session-timeout 1h0m0s }"},
		{port + "tickTime=200\n", "minSessionTimeout is 400ms, but the nearest timeout that members accept is 2s"},
		{port + "jute.maxbuffer=0xa00000\n", "{zookeeper-max-buffer-bytes 4194304 }"},
		{port + "enforceQuota=true\n", "{zookeeper-enforce-quota true }"},
		{port + "skipACL=yes\n", "[] true}"},
		{port + "DigestAuthenticationProvider.superDigest=super:hunter2\n", "{zookeeper-super-digest-file "},
		{port + "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n", "-Dzookeeper.sasl.client=false"},
		{port + "sessionRequireClientSASLAuth=true\n", "ZooKeeper requires a login"},
		{port + "4lw.commands.whitelist=stat, *\n", "{zookeeper-4lw-whitelist * }"},
		{port + "4lw.commands.whitelist=ruok, mntr,\\\n", "{zookeeper-4lw-whitelist srvr,ruok,mntr }"},
		{port + "tickTime=2000 # ms\n", "line 2: tickTime must be a whole number"},
		{port + "tickTime=\\\n", "line 2: tickTime must be a whole number"},
		{port + "clientPortAddress=\\\n", "line 2: clientPortAddress must be a host name"},
		{"clientPort=70000\n", "line 1: clientPort has no valid address"},
		{"server.1=a:1:2;2181\\\n", "line 1: server.1 has no valid address"},
		{"dynamicConfigFile=\\\n", "line 1: the file of dynamicConfigFile does not exist"},
		{"server.1=a:1:2\n", "has no port for clients"},
		{"TICKTIME=2000\nCLIENTPORT=2181\n", "line 2: ZooKeeper's keys are case-sensitive, so the file has no port for clients; write clientPort"},
		{"Server.1=a:1:2;2181\n", "case-sensitive, so the file has no port for clients; write server.1"},
		{"Server.1=a:1:2\nclientport=2181\n", "write clientPort"},
		{"ZKSN\x00", "is not a text file"},
	} {
		if got := translate(t, tc.text+secret); !strings.Contains(got, tc.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q results in %s; want %q, and no password", tc.text, got, tc.want)
		}
	}
}
