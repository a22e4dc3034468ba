// This module tests the web console in a browser. It is separate so that users of Lockkeeper need not require chromedp.
module github.com/lockkeeper/lockkeeper/test/e2e/console

go 1.26.0

replace github.com/lockkeeper/lockkeeper => ../../../

require (
	github.com/chromedp/cdproto v0.0.0-20260321001828-e3e3800016bc
	github.com/chromedp/chromedp v0.15.1
	github.com/lockkeeper/lockkeeper v0.0.0
	golang.org/x/sync v0.25.0
)

require (
	github.com/chromedp/sysutil v1.1.0 // indirect
	github.com/coder/websocket v1.8.17 // indirect
	github.com/go-json-experiment/json v0.0.0-20260214004413-d219187c3433 // indirect
	github.com/gobwas/httphead v0.1.0 // indirect
	github.com/gobwas/pool v0.2.1 // indirect
	github.com/gobwas/ws v1.4.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
	golang.org/x/text v0.44.0 // indirect
)
