package main

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"
)

// builds compares the lockkeeper binary with those of the flag -others, to show what a change brings. Its rounds are
// short, so that all binaries are measured while the machine has about the same speed.
func (b *bench) builds(ctx context.Context) error {
	if b.others == "" {
		b.logf("builds: nothing to compare; give binaries with -others")
		return nil
	}
	err := b.compareBuilds(ctx, func() (*system, error) { return startLockkeeper(ctx, b, 1) },
		newLocksComparison("builds, locks"), newHotComparison("builds, hot"), newSingleComparison("builds, single"))
	if err != nil {
		return err
	}
	return b.compareBuilds(ctx, func() (*system, error) {
		s, err := startLockkeeperForZK(ctx, b)
		if err != nil {
			return nil, err
		}
		return s.system, nil
	}, newZKLocksComparison("builds, zk-locks"))
}

// binaries returns the paths of the lockkeeper binary, which it builds if necessary, and of those in -others.
func (b *bench) binaries(ctx context.Context) ([]string, error) {
	others := strings.FieldsFunc(b.others, func(r rune) bool { return r == ',' })
	if b.profile != "" && len(others) > 0 {
		return nil, errors.New("other binaries cannot write profiles; omit -profile")
	}
	err := b.buildBinary(ctx)
	return append([]string{b.binary}, others...), err
}

// compareBuilds calls start with each binary as b.binary, and runs the comparisons.
func (b *bench) compareBuilds(ctx context.Context, start func() (*system, error), comparisons ...*comparison) (err error) {
	binaries, err := b.binaries(ctx)
	if err != nil {
		return err
	}
	defer func() { b.binary = binaries[0] }()
	var systems []*system
	for _, b.binary = range binaries {
		p, startErr := start()
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, p.close()) }()
		p.name = filepath.Base(b.binary)
		systems = append(systems, p)
	}
	for _, c := range comparisons {
		c.duration = 2 * time.Second
		if err := c.run(ctx, b, systems...); err != nil {
			return err
		}
		c.report(b, systems...)
		for _, other := range systems[1:] {
			b.out.note("figures of %s divided by those of %s: rate %s, CPU %s", systems[0].name, other.name,
				ratiosOf(&systems[0].series, &other.series, perSecond), ratiosOf(&systems[0].series, &other.series, cpuNsPerOp))
		}
	}
	return nil
}
