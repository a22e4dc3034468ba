package sidecar

import "testing"

func TestDeprecatedFieldsReplaceTheirSuccessors(t *testing.T) {
	old := DefaultConfig()
	old.Insecure = true
	old.App = App{Heartbeat: "beat", Age: 1, Every: 2, Timeout: 3, Failures: 4}
	old.Limits = Limits{MaxBody: 5, MaxAnswer: 6, Retry: 7, Start: 8, Stop: 9}
	old.Claims = []Claim{{Latch: true}, {All: true}}
	c := old.resolved()
	if a := c.App; a.HeartbeatFile != "beat" || a.HeartbeatAge != 1 || a.CheckInterval != 2 || a.HealthTimeout != 3 || a.MaxFailures != 4 {
		t.Errorf("App = %+v", a)
	}
	if l := c.Limits; l.MaxBodyBytes != 5 || l.MaxResponseBytes != 6 || l.RetryTimeout != 7 || l.StartTimeout != 8 || l.StopTimeout != 9 {
		t.Errorf("Limits = %+v", l)
	}
	if !c.InsecureListen || !c.Claims[0].CompatLatch || c.Claims[0].CompatAll || !c.Claims[1].CompatAll || old.Claims[0].CompatLatch {
		t.Errorf("InsecureListen = %v, Claims = %+v, the caller's Claims = %+v", c.InsecureListen, c.Claims, old.Claims)
	}
}

func TestValidateChecksDeprecatedFields(t *testing.T) {
	c := DefaultConfig()
	c.App.Watch, c.App.Heartbeat = WatchHeartbeat, "beat"
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
}
