package main

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// progressLine shows the wait for a node in one line of a terminal.
type progressLine struct {
	terminal io.Writer
	width    int
}

// Show implements ctl.Progress.
func (p *progressLine) Show(waited time.Duration) {
	text := fmt.Sprintf("waiting for the node's result: %v", waited.Truncate(time.Second))
	p.width = max(p.width, len(text))
	_, _ = fmt.Fprintf(p.terminal, "\r%-*s", p.width, text) // the command does not depend on its progress line
}

// Clear implements ctl.Progress.
func (p *progressLine) Clear() {
	_, _ = io.WriteString(p.terminal, "\r"+strings.Repeat(" ", p.width)+"\r") // see Show
}
