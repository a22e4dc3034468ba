package terminal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

// Page shows text in the user's pager, and waits until the pager exits. If paged is false, the caller must print text
// itself: there is no pager, or it has failed with err.
//
// The pager handles Ctrl-C itself, so ctx does not end it. It gets this process's SIGTERM.
func Page(ctx context.Context, text string, environ []string, stdout, stderr io.Writer) (paged bool, err error) {
	words, err := pagerCommand(environ)
	if len(words) == 0 {
		return false, err
	}
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), syscall.SIGTERM)
	defer stop()
	pager := exec.CommandContext(ctx, words[0], words[1:]...)
	pager.Cancel = func() error { return pager.Process.Signal(syscall.SIGTERM) } // unlike SIGKILL, it lets the pager restore the terminal
	pager.Stdin, pager.Stdout, pager.Stderr = strings.NewReader(text), stdout, stderr
	// Unless the user has set LESS, less exits if the text fits on the screen, and leaves the text there.
	pager.Env = append([]string{"LESS=FRX"}, environ...)

	// If these keys ended this process, the shell and the pager would both read the keyboard.
	keys := make(chan os.Signal, 1)
	signal.Notify(keys, os.Interrupt, syscall.SIGQUIT)
	err = pager.Run()
	signal.Stop(keys)
	exited, ran := errors.AsType[*exec.ExitError](err)
	if err == nil || len(keys) > 0 || ctx.Err() != nil || ran && !exited.Exited() {
		return true, nil
	}
	return false, fmt.Errorf("run the pager %s: %w; set PAGER to another program, or to an empty value", words[0], err)
}

// pagerCommand returns the words of PAGER. Without that variable, it returns less, if less is installed and the terminal
// can run it.
func pagerCommand(environ []string) ([]string, error) {
	for _, entry := range environ {
		if line, ok := strings.CutPrefix(entry, "PAGER="); ok {
			words, err := SplitCommand(line)
			if err != nil {
				return nil, fmt.Errorf("PAGER: %w", err)
			}
			return words, nil
		}
	}
	if _, err := exec.LookPath("less"); err == nil && !slices.Contains(environ, "TERM=dumb") {
		return []string{"less"}, nil
	}
	return nil, nil
}
