// Package consoletest tests the web console in Chromium, with real members and clients. It contains only tests.
package consoletest
