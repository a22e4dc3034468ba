package differential

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// missingKeys are the keys that Lockkeeper leaves out of ZooKeeper's answers, with the reasons.
var missingKeys = map[string]string{
	"mntr zk_leader_uptime":      "not measured",
	"mntr zk_last_proposal_size": "there are no proposals of ZooKeeper's kind",
	"mntr zk_max_proposal_size":  "as before",
	"mntr zk_min_proposal_size":  "as before",

	"conf initLimit": "settings of ZooKeeper's own replication", "conf syncLimit": "as before", "conf electionAlg": "as before",
	"conf electionPort": "as before", "conf quorumPort": "as before", "conf peerType": "as before", "conf membership": "as before",
	"conf server.1": "as before", "conf server.2": "as before", "conf server.3": "as before", "conf version": "as before",
}

// firstInternalKey is the first of hundreds of keys at the end of mntr that describe ZooKeeper's internals.
const firstInternalKey = "zk_proposal_count"

// Lockkeeper has the keys that monitoring reads from Apache ZooKeeper, on a standalone server, a leader and
// a follower.
func TestFourLetterWordsHaveTheKeysOfZooKeeper(t *testing.T) {
	e := ensembles.Use(t)
	pairs := map[string]pair{"standalone": standalone.Use(t), "leader": e.leader, "follower": e.follower}
	t.Parallel()
	for name, p := range pairs {
		t.Run(name, func(t *testing.T) {
			for _, word := range []string{"mntr", "conf"} {
				apache, lockkeeper := values(word, p.apache), values(word, p.lockkeeper)
				if len(apache) < 10 {
					t.Fatalf("%s of Apache ZooKeeper has only the keys %v", word, apache)
				}
				for key := range apache {
					if strings.HasSuffix(key, "_per_namespace") {
						continue // from quotas that other tests have set on this server; Lockkeeper has no such metrics
					}
					_, there := lockkeeper[key]
					if reason := missingKeys[word+" "+key]; !there && reason == "" {
						t.Errorf("%s of Lockkeeper lacks the key %s", word, key)
					}
				}
				for _, key := range []string{"zk_server_state", "zk_peer_state", "zk_quorum_size", "zk_learners", "zk_synced_followers", "zk_max_file_descriptor_count"} {
					if apache[key] != lockkeeper[key] {
						t.Errorf("%s of Lockkeeper has %s %q, but Apache ZooKeeper has %q", word, key, lockkeeper[key], apache[key])
					}
				}
				// ZooKeeper 3.6 renamed zk_followers to zk_learners, but monitoring still reads the old key.
				if got, want := lockkeeper["zk_followers"], apache["zk_learners"]; got != want {
					t.Errorf("%s of Lockkeeper has zk_followers %q, but Apache ZooKeeper has zk_learners %q", word, got, want)
				}
			}
			for _, word := range []string{"gtmk", "isro", "ruok"} {
				if apache, lockkeeper := zktest.FourLetterWord(p.apache, word), zktest.FourLetterWord(p.lockkeeper, word); apache != lockkeeper {
					t.Errorf("%s of Lockkeeper answers %q, but Apache ZooKeeper answers %q", word, lockkeeper, apache)
				}
			}
		})
	}
}

var keyValue = regexp.MustCompile(`^([\w.]+)[\t=:](.*)$`)

// values returns the keys and values of a four-letter word's answer, without ZooKeeper's internals.
func values(word, address string) map[string]string {
	values := map[string]string{}
	lines := strings.Split(zktest.FourLetterWord(address, word), "\n")
	if end := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, firstInternalKey) }); end >= 0 {
		lines = lines[:end]
	}
	for _, l := range lines {
		if m := keyValue.FindStringSubmatch(l); m != nil {
			values[m[1]] = m[2]
		}
	}
	return values
}
