package record

import (
	"bytes"
	"fmt"
	"io"

	"dragoman/dialects/transcript"
)

// memorySink stores a transcript in memory.
type memorySink struct {
	script transcript.Script
	size   int
	lost   int
	at     int
}

func (h *memorySink) step(s *transcript.Step) error {
	b, err := transcript.EncodeJSON(s)
	if err != nil {
		return err
	}
	if len(h.script.Steps) == transcript.MaxSteps || h.size+len(b) > maxRecorded {
		h.lost++
		return nil
	}
	h.size += len(b)
	h.script.Steps = append(h.script.Steps, *s)
	return nil
}

func (h *memorySink) mark() { h.at = len(h.script.Steps) }

func (h *memorySink) cut() error {
	h.script.Steps = h.script.Steps[:h.at]
	return nil
}

// fileSink writes every step to a file immediately.
type fileSink struct {
	to       File
	size, at int64
}

func (w *fileSink) line(v any) error {
	b, err := transcript.EncodeJSON(v)
	if err != nil {
		return err
	}
	if len(b) > transcript.MaxLine {
		return fmt.Errorf("step too large: %d bytes, but a line is limited to %d", len(b), transcript.MaxLine)
	}
	n, err := io.Copy(w.to, bytes.NewReader(append(b, '\n')))
	w.size += n
	return err
}

func (w *fileSink) step(s *transcript.Step) error { return w.line(s) }

func (w *fileSink) mark() { w.at = w.size }

func (w *fileSink) cut() error {
	if err := w.to.Truncate(w.at); err != nil {
		return err
	}
	_, err := w.to.Seek(w.at, io.SeekStart)
	w.size = w.at
	return err
}
