//go:build linux

package consoletest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

var update = flag.Bool("update", false, "take the pictures of the documentation again")

// TestScreenshots shows one queue with clients of all protocols, and the notice about a paused client. With -update, it saves
// pictures of them in docs/images. Then it needs two minutes, so that the waits in the pictures are not too short.
func TestScreenshots(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	m := c.Members[0]

	// One queue with clients of all protocols.
	release := holdWithCurator(t, m, "/orders/42", "stock-sync@d4")
	defer release()
	clustertest.Eventually(t, clustertest.WaitTimeout, "Curator holds the lock", func() bool {
		queue, err := client.Queue(t.Context(), "orders/42")
		return err == nil && queue.Holder != nil
	})
	enqueue(t, client, "orders/42", "billing@a1")
	enqueue(t, client, "orders/42", "export@e5")
	goClient, err := sdk.Dial(t.Context(), c.Endpoints(), sdk.WithOwner("stock@b2"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	locked := make(chan error, 1)
	go func() { // ends with ctx
		_, err := goClient.Mutex("orders/42").Lock(ctx)
		locked <- err
	}()
	defer func() {
		cancel()
		<-locked
		_ = goClient.Close(context.Background())
	}()

	// A client that is paused while it holds a lock for which others wait.
	pausedTTL, age := "9s", 14*time.Second // only sessions that have outlived their TTL can be late
	program := []string{clustertest.Binary(t)}
	if *update {
		pausedTTL, age = "54s", 72*time.Second // the session must not expire between its notice and the last picture
		// The pictures show the client's host name, which must not be that of the developer's machine.
		program = append([]string{"unshare", "--map-root-user", "--uts", "sh", "-c", `hostname c3 && exec "$@"`, "sh"}, program...)
	}
	program = append(program, "lock", "reports/daily", "--ttl", pausedTTL, "--owner", "report@c3", "--endpoints", m.URL(), "--", "sleep", "600")
	paused := exec.CommandContext(t.Context(), program[0], program[1:]...)
	paused.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := paused.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = paused.Process.Kill(), paused.Wait() }()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the client holds the lock", func() bool {
		queue, err := client.Queue(t.Context(), "reports/daily")
		return err == nil && queue.Holder != nil
	})
	for _, owner := range []string{"mail@a1", "archive@b2"} {
		enqueue(t, client, "reports/daily", owner)
	}

	browser := startBrowser(t)
	p := open(t, browser, viewOf(m, "#/lock/orders/42"))
	p.wait("stock-sync@d4", "billing@a1", "export@e5", "stock@b2", "stream")
	var calm atomic.Bool
	if *update {
		keepBusy(t, client, &calm)
	}
	clustertest.Sleep(t, age)
	p.picture("console-lock")
	p.goTo("#/lock/reports/daily")
	p.wait("report@c3 has held it", "without another keepalive")
	p.run(emulation.SetDeviceMetricsOverride(390, 780, 2, true))
	p.click("Force release")
	p.fill("reason", "host c3 is gone, OPS-7")
	p.wait("The holder may still be running")
	p.save("console-release-dark.webp", "dark", false)
	p.click("Cancel")

	if err := paused.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	p.goTo("#/")
	p.wait("report@c3 sent no keepalive")
	calm.Store(true) // rows that come and go would change the page's height while the picture is taken
	p.until("the busy lock is free", func() bool { return !strings.Contains(p.text(), "jobs/mail") })
	p.picture("console-overview")
}

// keepBusy gives the overview's charts something to show, until calm is set or the test ends: clients take turns at a lock,
// at a pace that changes.
func keepBusy(t *testing.T, client *clustertest.Client, calm *atomic.Bool) {
	t.Helper()
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait) // the test's context ends first
	for i := range 3 {
		clients.Go(func() {
			for n := 0; !calm.Load() && t.Context().Err() == nil; n++ {
				h, err := client.Acquire(t.Context(), "jobs/mail", clustertest.Acquire{TTL: ttl, Wait: time.Minute, Owner: fmt.Sprint("mail@a", i+1)})
				if err != nil {
					return
				}
				time.Sleep(100 * time.Millisecond)
				_, _ = client.Release(t.Context(), "jobs/mail", h.Session, h.Token) // only the pictures depend on it
				time.Sleep(time.Duration(n%25*(i+1)) * 20 * time.Millisecond)
			}
		})
	}
}

// picture takes a picture of the whole page in both colour modes.
func (p *tab) picture(name string) {
	p.Helper()
	p.run(emulation.SetDeviceMetricsOverride(1100, 600, 1.5, false))
	p.save(name+"-light.webp", "light", true)
	p.save(name+"-dark.webp", "dark", true)
}

func (p *tab) save(file, scheme string, wholePage bool) {
	p.Helper()
	if !*update {
		return
	}
	var picture []byte
	p.run(emulation.SetEmulatedMedia().WithFeatures([]*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}),
		chromedp.ActionFunc(func(ctx context.Context) (err error) {
			picture, err = page.CaptureScreenshot().WithFormat(page.CaptureScreenshotFormatWebp).WithQuality(75).WithCaptureBeyondViewport(wholePage).Do(ctx)
			return err
		}))
	directory := filepath.Join("..", "..", "..", "docs", "images")
	if err := errors.Join(os.MkdirAll(directory, 0o755), os.WriteFile(filepath.Join(directory, file), picture, 0o644)); err != nil {
		p.Fatal(err)
	}
}
