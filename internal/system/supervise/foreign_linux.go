//go:build !portableguard

package supervise

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// FindProcess returns the process that has this id now. If there is none, the result has ended.
func FindProcess(pid int) Process {
	entry, _ := readProcess(pid)
	start, known := entry.startTime()
	session, _ := unix.Getsid(pid) // also works if /proc hides the process
	p := Process{PID: pid, Start: start, HasStart: known, Group: entry.group, Session: session}
	for ; entry.parent != 0 && !slices.Contains(p.Ancestors, entry.parent); entry, _ = readProcess(entry.parent) {
		p.Ancestors = append(p.Ancestors, entry.parent)
	}
	return p
}

func (p Process) isZombieOrReplaced() bool {
	entry, _ := readProcess(p.PID)
	start, known := entry.startTime()
	return entry.zombie || entry.thread || known && p.HasStart && start != p.Start
}

// FindOrphan returns the id of a running process that p may have left behind at its end, or 0: an orphan that is not older
// than p, in its process group or in the session that began with that group. Each other process there descends from such an orphan.
//
// It ignores the calling process, and thus its descendants. In a group or session that p does not lead, it also ignores the
// process with the id restarted, which looks like an orphan if its supervisor is process 1.
func (p Process) FindOrphan(restarted int) int {
	if !p.HasStart { // /proc hides the orphans too, so only a group of p's own can be checked
		if p.PID == 1 || p.PID == unix.Getpgrp() || errors.Is(unix.Kill(-p.PID, 0), unix.ESRCH) {
			return 0
		}
		return p.PID
	}
	for range 2 { // one search misses the child of an orphan that forks and exits meanwhile
		if orphans := p.findOrphans(p.readRelatives(), restarted); len(orphans) > 0 {
			return orphans[0]
		}
	}
	return 0
}

// findOrphans returns all the orphans of [Process.FindOrphan] among these processes.
func (p Process) findOrphans(processes map[int]process, restarted int) (orphans []int) {
	isMember := func(entry process) bool { return !entry.zombie && p.isRelated(entry.group, entry.session) }
	for pid, member := range processes {
		if !isMember(member) {
			continue
		}
		start, known := member.startTime()
		isForerunner := slices.Contains(p.Ancestors, pid) || pid == p.Group && pid != p.PID // p may have been an orphan itself
		isOlder := !known || start < p.Start || start == p.Start && isForerunner
		parent, isListed := processes[member.parent]
		isIgnored := pid == os.Getpid() || pid == restarted && !p.leads(member.group, member.session)
		if !isIgnored && !isOlder && (!isListed || !isMember(parent) || member.parent == 1) {
			orphans = append(orphans, pid)
		}
	}
	return orphans
}

// FindSurvivors returns the ids of the earlier processes that still run, of their orphans, and of the descendants of both. It
// leaves out current, the calling process, and what descends from them.
//
// A wrapper or a start script gives each start the same process group. So an orphan that current may have left, or that may have
// been started with it, counts only if it started before restart, which is a time since the machine's start.
func FindSurvivors(earlier []Process, current Process, restart time.Duration) (survivors []int) {
	processes, children := map[int]process{}, map[int][]int{} // the kernel's list can omit a child while another exits
	for range 2 {                                             // as in FindOrphan
		for _, pid := range numericNames("/proc") {
			if _, isRead := processes[pid]; isRead {
				continue
			}
			if p, ok := readProcess(pid); ok {
				processes[pid], children[p.parent] = p, append(children[p.parent], pid)
			}
		}
	}
	isNew := func(pid int) bool {
		p := processes[pid]
		start, _ := p.startTime()
		return start+clockTick > restart && current.isRelated(p.group, p.session)
	}
	var found []int
	for _, p := range earlier {
		if !p.HasEnded() {
			found = append(found, p.PID)
		}
		found = append(found, slices.DeleteFunc(p.findOrphans(processes, current.PID), isNew)...)
	}
	seen := map[int]bool{os.Getpid(): true}
	visit := func(pids ...int) (running []int) {
		for ; len(pids) > 0; pids = pids[1:] {
			if pid := pids[0]; !seen[pid] {
				seen[pid], pids = true, append(pids, children[pid]...)
				if p, ok := processes[pid]; ok && !p.zombie {
					running = append(running, pid)
				}
			}
		}
		return running
	}
	visit(current.PID) // so that the next call skips its descendants
	return visit(found...)
}

// leads reports whether p has founded this process group or this session, also after it was found.
func (p Process) leads(group, session int) bool { return group == p.PID || session == p.PID }

// isRelated reports whether a process is in p's group, or in the session whose first group that is.
// The founder may be p, a wrapper script, or a daemon's first fork. A later group shares its session with other programs:
// the jobs of a shell, or the children of a supervisor.
func (p Process) isRelated(group, session int) bool {
	return group == p.Group || session == p.Group || p.leads(group, session)
}

// readRelatives returns the running processes that are related to p, by their ids.
func (p Process) readRelatives() map[int]process {
	members := map[int]process{}
	for _, pid := range numericNames("/proc") {
		group, groupErr := unix.Getpgid(pid)
		session, sessionErr := unix.Getsid(pid)
		if groupErr == nil && sessionErr == nil && !p.isRelated(group, session) {
			continue // faster than a read of each process
		}
		if entry, ok := readProcess(pid); ok && !entry.zombie && p.isRelated(entry.group, entry.session) {
			members[pid] = entry
		}
	}
	return members
}

// SessionMembers returns the ids of the processes in p's session, in ascending order. It reads no file of a process, so its
// cost does not grow with their threads.
func (p Process) SessionMembers() []int {
	members := slices.DeleteFunc(numericNames("/proc"), func(pid int) bool {
		session, err := unix.Getsid(pid)
		return err != nil || session != p.Session
	})
	slices.Sort(members)
	return members
}

// HasTwin reports whether p's parent has another child with the name of p, as a server with several workers does.
func (p Process) HasTwin() bool {
	name := readName(p.PID)
	if name == "" || len(p.Ancestors) == 0 {
		return false
	}
	return slices.ContainsFunc(findChildren()(p.Ancestors[0]), func(pid int) bool { return pid != p.PID && readName(pid) == name })
}

// readName returns the name of a process, or "" if it has ended or /proc hides it.
func readName(pid int) string {
	name, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "comm"))
	return string(name)
}

// FindUsers returns the real, effective, saved and file system user ids of the roots that still run, of the processes in the
// sessions that they lead, and of the descendants of both. It reads all processes, because the kernel's list of a process's
// children can omit one while another exits.
func FindUsers(roots []Process) (users []int) {
	followers := map[int][]int{} // the children of each process, and the processes of its session
	for _, pid := range numericNames("/proc") {
		if p, ok := readProcess(pid); ok {
			followers[p.parent] = append(followers[p.parent], pid)
			followers[p.session] = append(followers[p.session], pid)
		}
	}
	var found []int
	for _, root := range roots {
		if !root.HasEnded() { // after the reads, so that its id has not been that of another process in them
			found = append(found, root.PID)
		}
	}
	for seen := map[int]bool{}; len(found) > 0; found = found[1:] {
		if pid := found[0]; !seen[pid] {
			seen[pid] = true
			found, users = append(found, followers[pid]...), append(users, readUsers(pid)...)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// readUsers returns the user ids of a process, or nil if it has ended or /proc hides it.
func readUsers(pid int) []int {
	status, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "status"))
	_, line, _ := strings.Cut(string(status), "\nUid:") // the kernel escapes a line break in the process's name
	ids := make([]int, 4)
	if _, err := fmt.Sscan(line, &ids[0], &ids[1], &ids[2], &ids[3]); err != nil {
		return nil
	}
	return ids
}
