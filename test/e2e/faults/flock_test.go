//go:build linux

package faults

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// compareWithFlock runs a session under flock, and then under "lockkeeper lock". Both must write the same log.
func compareWithFlock(t *testing.T, c *clustertest.Cluster, script, job string, session func(s *shell)) {
	t.Run("flock", func(t *testing.T) { session(startShell(t, "flock lockfile", script, job)) })
	t.Run("lock", func(t *testing.T) { session(startShell(t, lockPrefix(t, c, "--ttl 5m --grace 1m"), script, job)) })
}

func TestScriptsRunAsUnderFlock(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	for _, tt := range []struct {
		name, script, job string
		want              []string
	}{
		{
			name: "bytes",
			script: `odd=$'a\xff\xc3 b'; mkdir "$odd"; cd "$odd"; ln -s /bin/sh "$odd"
				printf '\0\xfe\r' | VALUE=$odd $LOCK "./$odd" ../job "$odd" '' --ttl | tr '\0' 0`,
			job:  `printf '%s\n' "$@" "$VALUE" "${PWD##*/}"; cat; echo`,
			want: []string{"a\xff\xc3 b", "", "--ttl", "a\xff\xc3 b", "a\xff\xc3 b", "0\xfe\r"},
		},
		{
			name:   "exit status",
			script: `for end in 'exit 0' 'exit 7' 'exit 255' 'kill -INT $$' 'kill $$' 'kill -KILL $$'; do $LOCK sh -c "$end"; echo $?; done`,
			want:   []string{"0", "7", "255", "130", "143", "137"},
		},
		{
			name:   "a reader that leaves",
			script: `$LOCK yes | head -n 1; echo "${PIPESTATUS[@]}"`,
			want:   []string{"y", "141 0"},
		},
		{
			name: "open files and limits",
			script: `exec 7>&1 100<<<text; umask 027; ulimit -Sn 500; $LOCK bash job
				list() { "$@" find /proc/self/fd/ -type l ! -xtype d ! -lname '*/lockfile' -printf '%f '; }
				plain=$(list env) locked=$(list $LOCK); echo "${locked/"$plain"/same files}"`,
			job:  `read -r line <&100; echo $line >&7; umask; ulimit -Sn`,
			want: []string{"text", "0027", "500", "same files"},
		},
		{
			name: "ignored signals",
			// The signals 32 and 33 belong to the C library. Programs that make starts ignore them, and cannot reset them.
			script: `show() {
					$LOCK grep -E '^Sig(Blk|Ign)' /proc/self/status >masks
					while read -r name mask; do printf '%s\t%016x\n' $name $((0x$mask & ~0x180000000)); done <masks
				}
				trap - TSTP TTIN TTOU; show; trap '' HUP; show; trap '' INT QUIT CONT TSTP TTIN TTOU; show`,
			want: []string{
				"SigBlk:\t0000000000000000", "SigIgn:\t0000000000000000",
				"SigBlk:\t0000000000000000", "SigIgn:\t0000000000000001",
				"SigBlk:\t0000000000000000", "SigIgn:\t00000000003a0007",
			},
		},
		{
			name:   "a process substitution outlives the command",
			script: `$LOCK bash job; $LOCK cat copy`,
			job:    `echo text | tee >(sleep 0.5; cat >copy)`,
			want:   []string{"text", "text"},
		},
	} {
		for place, launcher := range map[string]string{"terminal": "", "no terminal": "setsid --wait ", "pid namespace": inPIDNamespace} {
			t.Run(tt.name+"/"+place, func(t *testing.T) {
				if launcher == inPIDNamespace {
					needPIDNamespace(t)
				}
				compareWithFlock(t, c, tt.script, tt.job, func(s *shell) {
					s.press(launcher+"bash script >>log\n", tt.want...)
					s.expect("status 0")
				})
			})
		}
	}
}

func TestTerminalWorksAsUnderFlock(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 1, clustertest.Options{})
	const (
		twoSteps = `$LOCK sh job; echo "next step" >>log`
		prompt   = `read -r _ _ _ _ group _ </proc/$$/stat; echo $group >group
			echo ready >>log; read -r line </dev/tty; echo "got $line" >>log`
	)
	answer := func(line string) func(*shell) {
		return func(s *shell) {
			s.press(line+"\n", "ready")
			s.press("secret\n", "got secret", "status 0")
		}
	}
	end := func(line, key, status string) func(*shell) {
		return func(s *shell) {
			s.press(line+"\n", "ready")
			s.press(key, status)
		}
	}
	suspend := func(line string, rest ...string) func(*shell) {
		return func(s *shell) {
			s.press(line+"\n", "ready")
			s.press(ctrlZ, "status 148")
			s.waitSuspended(s.number("group"))
			s.press("bg; wait %1\n", "status 149") // the command reads in the background
			s.waitSuspended(s.number("group"))
			s.press("fg\nsecret\n", rest...)
		}
	}
	for name, session := range map[string]func(*shell){
		"a prompt":                          answer(`$LOCK sh job`),
		"a prompt at the end of a pipeline": answer(`echo data | $LOCK sh job`),
		"a prompt without standard streams": answer(`$LOCK sh job </dev/null >/dev/null 2>&1`),
		"a prompt of the next program":      answer(`$LOCK yes | { read -r _; sh job; }`),
		"a prompt in a pid namespace":       inNamespace(answer(inPIDNamespace + `sh -c '$LOCK sh job; exit'`)),
		"Ctrl-C ends a script of bash":      end(`bash script`, ctrlC, "status 130"),
		"Ctrl-C ends a script of sh":        end(`sh script`, ctrlC, "status 130"),
		"Ctrl-C ends a loop":                end(`for i in 1 2; do $LOCK sh job; done`, ctrlC, "status 130"),
		"Ctrl-Backslash ends the command":   end(`ulimit -c 0; $LOCK sh job`, ctrlBackslash, "status 131"),
		"Ctrl-Z, bg and fg":                 suspend(`$LOCK sh job`, "got secret", "status 0"),
		"Ctrl-Z, bg and fg in a script":     suspend(`bash script`, "got secret", "next step", "status 0"),
		"a read in the background": func(s *shell) {
			s.press("$LOCK sh job & wait %1\n", "ready", "status 149")
			s.waitSuspended(s.number("group"))
			s.press("fg\nsecret\n", "got secret", "status 0")
		},
		"Ctrl-C spares a background job of a script": func(s *shell) {
			s.press(`sh -c 'trap "echo INT >>log" INT; $LOCK sh job & wait; wait'`+"\n", "ready")
			s.press(ctrlC, "INT")
			s.press("secret\n", "got secret", "status 0")
		},
	} {
		t.Run(name, func(t *testing.T) { compareWithFlock(t, c, twoSteps, prompt, session) })
	}
}

func inNamespace(session func(*shell)) func(*shell) {
	return func(s *shell) {
		needPIDNamespace(s.t)
		session(s)
	}
}
