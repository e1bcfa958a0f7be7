package cluster

import (
	"context"
	"io"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// StreamReport copies the output of another node's Config.StreamReport to a writer, until that function returns or ctx
// ends.
func (h *Host) StreamReport(ctx context.Context, node bridge.NodeID, topic string, to io.Writer) error {
	s, err := h.mesh.Open(ctx, node)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := s.Send(&link.Envelope{Body: link.Report{Topic: topic, Stream: true}}); err != nil {
		return err
	}
	for {
		e, err := s.Recv()
		if err != nil {
			return err
		}
		part, more := e.Body.(link.Reported)
		if !more {
			return e.Err
		}
		if _, err := to.Write(part.Data); err != nil {
			return err
		}
	}
}

// serveReportStream runs Config.StreamReport until the requesting node closes the stream.
func (h *Host) serveReportStream(ctx context.Context, topic string, s *link.Stream) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = s.Recv() // no message follows the request, so this returns when the stream ends
		s.Close()
	}()
	err := error(bridge.Errorf(bridge.NotSupported, "this node does not stream reports"))
	if h.cfg.StreamReport != nil {
		err = h.cfg.StreamReport(ctx, topic, reportWriter{s})
	}
	_ = s.Send(&link.Envelope{Err: err}) // the stream may have ended
	<-ctx.Done()
}

// reportWriter sends each write as one message.
type reportWriter struct{ stream *link.Stream }

func (w reportWriter) Write(data []byte) (int, error) {
	if err := w.stream.Send(&link.Envelope{Body: link.Reported{Data: data}}); err != nil {
		return 0, err
	}
	return len(data), nil
}
