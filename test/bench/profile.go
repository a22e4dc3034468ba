package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strings"
	"time"
)

// startProfile starts a CPU profile of this process, if -profile is set. stop writes it, and a profile of all
// allocations since the start of the process. Both replace older files of the same name.
func (b *bench) startProfile(name string) (stop func() error, err error) {
	if b.profile == "" {
		return func() error { return nil }, nil
	}
	return profileTo(filepath.Join(b.profile, name))
}

// profileTo starts a CPU profile in path.cpu.prof. stop writes it, and the allocations to path.alloc.prof.
func profileTo(path string) (stop func() error, err error) {
	f, err := os.Create(path + ".cpu.prof")
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() error {
		pprof.StopCPUProfile()
		err := f.Close()
		allocs, err2 := os.Create(path + ".alloc.prof")
		if err2 != nil {
			return errors.Join(err, err2)
		}
		runtime.GC() // so that the profile is complete
		return errors.Join(err, pprof.Lookup("allocs").WriteTo(allocs, 0), allocs.Close())
	}, nil
}

func toDuration(ns float64) time.Duration { return time.Duration(ns) }

// startProfiles starts profiles of this process and of the system's servers, if -profile is set. Servers that
// are not child processes have none. stop writes the files.
func (p *system) startProfiles(b *bench, name string) (stop func() error, err error) {
	own, err := b.startProfile(p.profileName(name))
	if err != nil {
		return nil, err
	}
	servers, err := p.startServerProfiles(b, name)
	return func() error { return errors.Join(own(), servers()) }, err
}

func (p *system) profileName(scenario string) string {
	return strings.ReplaceAll(scenario+"-"+p.name, " ", "-")
}

// startServerProfiles is startProfiles without this process.
func (p *system) startServerProfiles(b *bench, name string) (stop func() error, err error) {
	var stops []func() error
	for i, s := range p.servers {
		child, ok := s.(*childProcess)
		if !ok || b.profile == "" {
			continue
		}
		stop, err := child.profile(b.profile, filepath.Base(fmt.Sprintf("%s-server%d", p.profileName(name), i+1)))
		if err != nil {
			return nil, err
		}
		stops = append(stops, stop)
	}
	return func() error {
		var errs []error
		for _, stop := range stops {
			errs = append(errs, stop())
		}
		return errors.Join(errs...)
	}, nil
}
