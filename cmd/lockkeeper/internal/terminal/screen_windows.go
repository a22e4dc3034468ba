package terminal

import (
	"os"

	"golang.org/x/sys/windows"
)

// notifyResize does nothing: Windows has no signal for this.
func notifyResize(chan<- os.Signal) {}

// enableEscapes lets the console interpret escape sequences until reset is called.
func enableEscapes(console *os.File) (reset func(), err error) {
	handle := windows.Handle(console.Fd())
	var mode uint32
	if err := windows.GetConsoleMode(handle, &mode); err != nil {
		return nil, err
	}
	err = windows.SetConsoleMode(handle, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	return func() { _ = windows.SetConsoleMode(handle, mode) }, err
}
