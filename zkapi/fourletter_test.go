package zkapi_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/zkapi"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// fourLetterWord sends a four-letter word and returns the answer.
func fourLetterWord(t *testing.T, word string) string {
	t.Helper()
	return dial(t).fourLetterWord(word)
}

func (c *client) fourLetterWord(word string) string {
	c.t.Helper()
	c.write([]byte(word))
	b, err := c.readAll()
	if err != nil {
		c.t.Fatal(err)
	}
	return string(b)
}

// TestFourLetterWords shows statements 118 and 119 of zkapi/STATEMENTS.md.
func TestFourLetterWords(t *testing.T) {
	watcher := connect(t)
	watcher.do(get(jute.OpExists, "/words", true), znode.ErrNoNode)
	for word, want := range map[string]string{
		"ruok":   `^imok$`,
		"ruok\n": `^imok$`,
		"isro":   `^rw$`,
		// The format that go-zookeeper's FLWSrvr parses.
		"srvr": `^Zookeeper version: [A-Za-z0-9.-]+, built on \d\d/\d\d/\d{4} \d\d:\d\d [A-Z]{3}\nLatency min/avg/max: \d+/[\d.]+/\d+\nReceived: \d+\nSent: \d+\nConnections: \d+\nOutstanding: \d+\nZxid: 0x[0-9a-f]+\nMode: standalone\nNode count: \d+\n$`,
		"stat": `^Zookeeper version: .*\nClients:\n( /[0-9.:]+\[\d\]\(queued=\d+,recved=\d+,sent=\d+\)\n)+\nLatency`,
		"cons": ` /[0-9.:]+\[\d\]\(queued=\d+,recved=\d+,sent=\d+,sid=0x[0-9a-f]+,lop=EXIS,est=\d+,to=40000,lcxid=0x1,lzxid=0x[0-9a-f]+,lresp=\d+,llat=\d+,minlat=\d+,avglat=\d+,maxlat=\d+\)\n`,
		"mntr": `(?s)^(zk_[a-z_]+\t[^\n]+\n)+$`,
		"gtmk": `^gtmk is not executed because it is not in the whitelist.\n$`,
		"conf": `(?s)^clientPort=\d+\n.*tickTime=2000\nmaxClientCnxns=60\nminSessionTimeout=2000\nmaxSessionTimeout=40000\n`,
		"envi": `^Environment:\nzookeeper.version=3\.9\.5-`,
		"wchs": `^\d+ connections watching \d+ paths\nTotal watches:\d+\n$`,
		"dump": `(?s)^SessionTracker dump:\n.*ephemeral nodes dump:\nSessions with Ephemerals \(\d+\):\n`,
		"dirs": `^datadir_size: \d+\nlogdir_size: \d+\n$`,
		"wchc": `^wchc is not executed because it is not in the whitelist.\n$`,
		"crst": `^Connection stats reset.\n$`,
	} {
		if got := fourLetterWord(t, word); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%q answered %q, which does not match %s", word, got, want)
		}
	}
}

// TestWatchesEndWithTheirConnection shows statement 89.
func TestWatchesEndWithTheirConnection(t *testing.T) {
	// total waits until the answer to wchs ends with want.
	total := func(want string) {
		t.Helper()
		end := time.Now().Add(testTimeout)
		for got := ""; !strings.HasSuffix(got, want); got = fourLetterWord(t, "wchs") {
			if time.Now().After(end) {
				t.Fatalf("89: wchs answered %q, want %q", got, want)
			}
		}
	}
	total("Total watches:0\n") // connections of earlier tests may still be closing
	c := connect(t)
	c.do(get(jute.OpExists, "/wchs", true), znode.ErrNoNode)
	total("Total watches:1\n")
	_ = c.nc.Close()
	total("Total watches:0\n")
}

func TestParseFourLetterWords(t *testing.T) {
	if list, err := zkapi.ParseFourLetterWords("ruok, srvr"); err != nil || strings.Join(list, " ") != "ruok srvr" {
		t.Errorf("ParseFourLetterWords of two words returned %v, %v", list, err)
	}
	if list, err := zkapi.ParseFourLetterWords("*"); err != nil || len(list) < 16 {
		t.Errorf("ParseFourLetterWords of * returned %v, %v", list, err)
	}
	if _, err := zkapi.ParseFourLetterWords("ruok,nope"); err == nil || !strings.Contains(err.Error(), "nope") {
		t.Errorf("ParseFourLetterWords of an unknown word returned %v", err)
	}
}
