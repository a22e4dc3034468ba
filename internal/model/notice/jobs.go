package notice

import (
	"fmt"
	"slices"
)

// Jobs describes the scheduled jobs that have one kind of trouble.
type Jobs struct {
	Count int
	First []string // the names of some of them
}

// troubledJobs returns at most two notices, however many jobs there are. Their texts have no durations, so they cause no
// writes while the jobs stay the same.
func troubledJobs(m *Measurements) (found []Notice) {
	if m.FailedJobs.Count > 0 {
		found = append(found, m.FailedJobs.notice(JobFailed, "failed, and no later run has succeeded",
			"A run also fails if it hangs, dies or loses its lock. 'lockkeeper jobs' shows each result and host. Read the job's log on that host. The notice ends when a run succeeds."))
	}
	if m.OverdueJobs.Count > 0 {
		found = append(found, m.OverdueJobs.notice(JobOverdue, "recorded no success within the expected time",
			"'lockkeeper jobs' shows each last success. Check that a machine still starts the job. For a retired job, delete the value NAME/expect."))
	}
	return found
}

func (j *Jobs) notice(kind Kind, trouble, fix string) Notice {
	// A very long name would make Find drop the notice about all jobs.
	names := limitNames(slices.DeleteFunc(slices.Clone(j.First), func(name string) bool { return len(name) > maxNamesBytes }))
	text := fmt.Sprintf("%s %s", count(j.Count, "job"), trouble)
	if len(names) > 0 {
		text += ": " + enumerate(names, j.Count)
	}
	return Notice{Kind: kind, Names: names, Text: text + ".", Fix: fix}
}
