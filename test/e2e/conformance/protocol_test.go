//go:build linux

package conformance

import "github.com/lockkeeper/lockkeeper/test/kit/drivertest"

type (
	command  drivertest.Command // the scenarios add methods
	event    = drivertest.Event
	reported = drivertest.Reported
)

func (c command) String() string { return drivertest.Command(c).String() }
