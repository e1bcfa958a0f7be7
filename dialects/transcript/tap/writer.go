package tap

import (
	"errors"
	"io"

	"github.com/gorilla/websocket"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/ber"
	"dragoman/dialects/transcript/lkproto"
	"dragoman/dialects/transcript/record"
)

// output is the destination of a transcript.
type output interface {
	record.File
	io.Closer
}

// writer turns events into transcripts, one for each dialect.
type writer struct {
	title   string
	create  func(dialect string) (output, error)
	scripts map[string]*script
	open    map[*conn]bool // connections whose dial step has been written

	verbatimChat bool
}

type script struct {
	*record.Feed
	transcriber *record.Transcriber
	out         output
}

func newWriter(title string, verbatimChat bool, create func(string) (output, error)) *writer {
	return &writer{title: title, verbatimChat: verbatimChat, create: create, scripts: map[string]*script{}, open: map[*conn]bool{}}
}

func (w *writer) script(dialect string) (*script, error) {
	if s := w.scripts[dialect]; s != nil {
		return s, nil
	}
	out, err := w.create(dialect)
	if err != nil {
		return nil, err
	}
	r, err := record.ToFile(out, dialect, w.title)
	if err != nil {
		return nil, errors.Join(err, out.Close())
	}
	r.Decode(codecsOf(dialect))
	if w.verbatimChat {
		r.KeepChat()
	}
	if _, ok := out.(*live); ok {
		r.Verbatim()
	}
	w.scripts[dialect] = &script{r.Feed(), r, out}
	return w.scripts[dialect], nil
}

func codecsOf(dialect string) map[string]transcript.Codec {
	switch dialect {
	case "asn":
		return map[string]transcript.Codec{"ber": ber.New()}
	case "livekit":
		return map[string]transcript.Codec{lkproto.Name: lkproto.Codec{}}
	}
	return nil
}

func (w *writer) write(e event) error {
	var dialect string
	switch {
	case e.kind == joining, e.kind == closed && !w.open[e.conn]:
		return nil
	case e.kind == requested:
		dialect = e.exchange.dialect
	default:
		dialect = e.conn.dialect
	}
	s, err := w.script(dialect)
	if err != nil {
		return err
	}
	s.At(e.at)
	if e.kind == requested {
		s.exchange(e.exchange)
	} else {
		w.connection(s, e)
	}
	select {
	case <-s.transcriber.Broken():
		delete(w.scripts, dialect)
		return s.close()
	default:
		return nil
	}
}

func (w *writer) connection(s *script, e event) {
	c := e.conn
	if !w.open[c] {
		note := ""
		if e.kind != dialed {
			note = "connected earlier; its previous messages are not recorded"
		}
		w.open[c] = true
		s.Dial(c.id, c.request, 0, note)
	}
	switch e.kind {
	case framed:
		s.Frame(c.id, e.dir, e.frame)
	case closed:
		s.Closed(c.id, e.ending)
		delete(w.open, c)
	}
}

func (s *script) exchange(x *exchange) {
	if websocket.IsWebSocketUpgrade(x.request) {
		s.Dial(0, x.request, x.response.StatusCode, "")
		return
	}
	s.Request(x.request, x.body, x.response, x.answer)
}

func (s *script) close() error { return errors.Join(s.transcriber.Close(), s.out.Close()) }

func (w *writer) close() (err error) {
	for _, s := range w.scripts {
		err = errors.Join(err, s.close())
	}
	return err
}

// live is the output of a live view. Only recordings of several clients seek and truncate.
type live struct {
	to   io.Writer
	left int64 // bytes
}

func (l *live) Write(line []byte) (int, error) {
	if l.left -= int64(len(line)); l.left < 0 {
		return 0, errFileSize
	}
	return l.to.Write(line)
}

func (*live) Seek(int64, int) (int64, error) { return 0, errors.ErrUnsupported }
func (*live) Truncate(int64) error           { return errors.ErrUnsupported }
func (*live) Close() error                   { return nil }
