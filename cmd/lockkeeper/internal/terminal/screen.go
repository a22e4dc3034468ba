package terminal

import (
	"bytes"
	"fmt"
	"os"
	"os/signal"

	"golang.org/x/term"
)

// EnterScreen switches to the terminal's alternate screen, hides the cursor and turns line wrapping off. LeaveScreen
// undoes this. It clears the alternate screen first: otherwise tmux shows a part of it on the normal screen if the size
// has changed.
const (
	EnterScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l"
	LeaveScreen = "\x1b[H\x1b[J\x1b[?7h\x1b[?25h\x1b[?1049l"
)

// A Screen shows changing text on a whole terminal. Closing it brings the earlier text back.
type Screen struct {
	out     *os.File
	color   bool
	Keys    chan byte      // closed when the terminal has closed; nil if standard input is no terminal
	Resized chan os.Signal // the size of the terminal has changed
	restore []func()       // called by Close, the last one first
}

// OpenScreen takes over the terminal out, and the keyboard if standard input is a terminal. The caller must call Close.
func OpenScreen(out *os.File, color bool) (*Screen, error) {
	s := &Screen{out: out, color: color, Resized: make(chan os.Signal, 1)}
	if in := int(os.Stdin.Fd()); term.IsTerminal(in) {
		state, err := term.MakeRaw(in)
		if err != nil {
			return nil, fmt.Errorf("read single keys from the terminal: %w", err)
		}
		s.restore = append(s.restore, func() { _ = term.Restore(in, state) })
		s.Keys = make(chan byte)
		go s.readKeys() // ends with the process, because a read from a terminal cannot be cancelled
	}
	reset, err := enableEscapes(out)
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("control the terminal: %w", err)
	}
	s.restore = append(s.restore, reset)
	notifyResize(s.Resized)
	s.restore = append(s.restore, func() { signal.Stop(s.Resized) })
	s.restore = append(s.restore, func() { _, _ = out.WriteString(LeaveScreen) })
	_, err = out.WriteString(EnterScreen)
	if err != nil {
		s.Close()
	}
	return s, err
}

// Close gives the terminal back in its earlier state.
func (s *Screen) Close() {
	for len(s.restore) > 0 {
		last := len(s.restore) - 1
		s.restore[last]()
		s.restore = s.restore[:last]
	}
}

func (s *Screen) readKeys() {
	defer close(s.Keys)
	key := make([]byte, 1)
	for {
		if n, err := os.Stdin.Read(key); n == 0 || err != nil {
			return
		}
		s.Keys <- key[0]
	}
}

// Size returns the size of the terminal. Some terminals do not know theirs.
func (s *Screen) Size() (columns, height int) {
	columns, height, err := term.GetSize(int(s.out.Fd()))
	if err != nil || columns <= 0 || height <= 0 {
		return 80, 24
	}
	return columns, height
}

// Draw replaces the text on the screen, which has the given height.
func (s *Screen) Draw(lines []Line, height int) error {
	var b bytes.Buffer
	for i := range height {
		// Clear the line first: clearing it after a text as wide as the screen would erase the text's last character.
		fmt.Fprintf(&b, "\x1b[%dH\x1b[K", i+1)
		switch {
		case i >= len(lines):
		case s.color && lines[i].Style != "":
			fmt.Fprintf(&b, "\x1b[%sm%s\x1b[0m", lines[i].Style, lines[i].Text)
		default:
			b.WriteString(lines[i].Text)
		}
	}
	_, err := s.out.Write(b.Bytes())
	return err
}
