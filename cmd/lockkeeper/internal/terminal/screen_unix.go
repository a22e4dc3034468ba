//go:build unix

package terminal

import (
	"os"
	"os/signal"
	"syscall"
)

// notifyResize sends a signal to c when the size of the terminal changes.
func notifyResize(c chan<- os.Signal) { signal.Notify(c, syscall.SIGWINCH) }

// enableEscapes does nothing: terminals always interpret escape sequences here.
func enableEscapes(*os.File) (reset func(), err error) { return func() {}, nil }
