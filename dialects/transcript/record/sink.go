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

func (ms *memorySink) step(s *transcript.Step) error {
	b, err := transcript.EncodeJSON(s)
	if err != nil {
		return err
	}
	if len(ms.script.Steps) == transcript.MaxSteps || ms.size+len(b) > maxRecorded {
		ms.lost++
		return nil
	}
	ms.size += len(b)
	ms.script.Steps = append(ms.script.Steps, *s)
	return nil
}

func (ms *memorySink) mark() { ms.at = len(ms.script.Steps) }

func (ms *memorySink) cut() error {
	ms.script.Steps = ms.script.Steps[:ms.at]
	return nil
}

// fileSink writes every step to a file immediately.
type fileSink struct {
	to       File
	size, at int64
}

func (sink *fileSink) line(v any) error {
	b, err := transcript.EncodeJSON(v)
	if err != nil {
		return err
	}
	if len(b) > transcript.MaxLine {
		return fmt.Errorf("step too large: %d bytes, but a line is limited to %d", len(b), transcript.MaxLine)
	}
	n, err := io.Copy(sink.to, bytes.NewReader(append(b, '\n')))
	sink.size += n
	return err
}

func (sink *fileSink) step(s *transcript.Step) error { return sink.line(s) }

func (sink *fileSink) mark() { sink.at = sink.size }

func (sink *fileSink) cut() error {
	if err := sink.to.Truncate(sink.at); err != nil {
		return err
	}
	_, err := sink.to.Seek(sink.at, io.SeekStart)
	sink.size = sink.at
	return err
}
