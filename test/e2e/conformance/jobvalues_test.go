//go:build linux

package conformance

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// eachCase calls f for the cases of a job's value. The Java library's tests read the same files.
func (s *scene) eachCase(key string, f func(want, content string)) {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, "internal/model/job/testdata", key+".txt"))
	s.require(err)
	for line := range strings.Lines(string(text)) {
		if want, quoted, _ := strings.Cut(strings.TrimSpace(line), " "); want != "#" {
			content, err := strconv.Unquote(quoted)
			s.require(err)
			f(want, content)
		}
	}
}

// want checks the content of a value.
func (v jobValues) want(key, content string) {
	v.t.Helper()
	if got := string(v.get(key)); got != content {
		v.t.Errorf("the value %s is %q, want %q", key, got, content)
	}
}

// next returns the values of a new job.
func (v jobValues) next() jobValues {
	v.job = job(time.Hour)
	return v
}

func contentOfTheGap(s *scene, c client) {
	d, values := s.start(c, longTTL), s.valuesOf(job(time.Hour))
	s.eachCase("not-before", func(want, content string) {
		values = values.next()
		values.put("not-before", content)
		k := d.send(values.job)
		e := k.next("held", "done", "error")
		if got := map[string]string{"held": "run", "done": "skip", "error": "error"}[e.Event]; got != want {
			s.t.Errorf("%s answers the gap %q with %s, want %s", c.name, content, e, want)
		}
		if e.Event == "held" {
			finish(k)
		} else {
			values.want("not-before", content)
		}
	})
}

func foreignValues(s *scene, c client) {
	d, values := s.start(c, longTTL), s.valuesOf(job(time.Hour))
	s.eachCase("last-run", func(want, content string) {
		values = values.next()
		values.put("last-run", content)
		k := d.hold(values.job)
		finish(k)
		if want == "keep" {
			values.want("last-run", content)
		} else {
			values.wantRecord(k, "succeeded")
		}
	})

	for _, content := range []string{"\xff{", `{"expect_ms":"1h"}`, `{"expect_ms":9223372036855}`} {
		for _, forget := range []bool{false, true} {
			values = values.next()
			j, keys := values.job, []string{"last-run", "last-check", "expect"}
			j.Forget = forget
			if !forget {
				j.ExpectMS = 2 * j.GapMS
			}
			for _, key := range keys {
				values.put(key, content)
			}
			finish(d.hold(j))
			d.skips(j)
			for _, key := range keys {
				values.want(key, content)
			}
			if !forget {
				s.eventually("the client has warned of the expectation", func() bool { return d.trace.logged(j.Name + "/expect") })
			}
		}
	}
}

func expectedJob(s *scene, c client) {
	j, d := job(time.Hour), s.start(c, longTTL)
	values := s.valuesOf(j)
	expecting := func(ms int64) command {
		j := j
		j.ExpectMS = ms
		return j
	}
	k := d.hold(expecting(7_200_000))
	values.want("expect", `{"expect_ms":7200000}`)
	k.failWork()

	d.skips(expecting(7_200_000))
	d.skips(j)
	if n := len(d.proxy.seen(writes(j, "expect"))); n != 1 {
		s.t.Errorf("%s writes an unchanged expectation %d times", c.name, n)
	}
	d.skips(expecting(90_000_000))
	values.want("expect", `{"expect_ms":90000000}`)

	both := expecting(7_200_000)
	both.Forget = true
	for _, invalid := range []command{both, expecting(j.GapMS), expecting(-1)} {
		d.send(invalid).fails("other")
	}
	values.want("expect", `{"expect_ms":90000000}`)
}

// jobToForget checks that a client stores nothing without the mark, wherever it may die.
func jobToForget(s *scene, c client) {
	j, d := job(time.Hour), s.start(c, longTTL)
	j.Forget = true
	values := s.valuesOf(j)
	stopFailing := d.proxy.filter(func(k *packet) bool {
		if answerTo(frames(wire.GetValue))(k) && k.request.Name == j.Name+"/last-run" {
			k.Frame = wire.Frame{Kind: wire.Error, ID: k.ID, Code: wire.CodeInternal, Message: "injected"}
		}
		return false
	})
	d.send(j).fails("other")
	stopFailing()
	s.awaitFree(j)

	k := d.hold(j)
	finish(k)
	d.skips(j)
	if !values.wantRecord(k, "succeeded").Forget {
		s.t.Errorf("%s has removed the mark at the end", c.name)
	}
	var keys []string
	for _, write := range d.proxy.seen(frames(wire.PutValue)) {
		keys = append(keys, strings.TrimPrefix(write.Name, j.Name+"/"))
		if len(keys) == 1 && !strings.Contains(string(write.Data), `"forget":true`) {
			s.t.Errorf("%s first writes %s, which has no mark", c.name, write.Data)
		}
	}
	if got, want := strings.Join(keys, " "), "last-run not-before last-run"; got != want {
		s.t.Errorf("%s writes %s, want %s", c.name, got, want)
	}

	// A run without the option keeps the job.
	s.awaitFree(j)
	values.endGap()
	j.Forget = false
	if values.wantRecord(d.hold(j), "").Forget {
		s.t.Errorf("%s takes over the mark of the last run", c.name)
	}
}
