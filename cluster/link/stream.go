package link

import (
	"context"
	"errors"
	"reflect"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"dragoman/bridge"
)

// The gRPC service and method names.
const (
	service = "dragoman.cluster.Link"
	control = "Control"
	open    = "Open"
)

// raw is the common part of gRPC's client and server streams.
type raw interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

// bytesCodec passes already encoded messages to gRPC.
type bytesCodec struct{}

func (bytesCodec) Name() string { return "dragoman" }

func (bytesCodec) Marshal(v any) (mem.BufferSlice, error) {
	b, ok := v.(*[]byte)
	if !ok {
		return nil, errors.New("the gRPC message is not a *[]byte")
	}
	return mem.BufferSlice{mem.SliceBuffer(*b)}, nil
}

func (bytesCodec) Unmarshal(data mem.BufferSlice, v any) error {
	b, ok := v.(*[]byte)
	if !ok {
		return errors.New("the gRPC message is not a *[]byte")
	}
	*b = data.Materialize()
	return nil
}

// Stream carries envelopes in both directions, in order. One goroutine may send while another receives.
type Stream struct {
	Peer bridge.NodeID

	codec *Codec
	raw   raw
	ctx   context.Context
	end   context.CancelFunc
	half  func() error // half-closes the stream; nil on the accepting side

	sent     deltaWriter // nil without SendDeltas
	received deltaReader
}

// SendDeltas makes Send omit the list elements that an earlier message had.
func (s *Stream) SendDeltas() { s.sent = deltaWriter{} }

// Context returns a context that is canceled when the stream ends.
func (s *Stream) Context() context.Context { return s.ctx }

// Send sends an envelope. It blocks while the other end is not reading fast enough.
func (s *Stream) Send(e *Envelope) error {
	b, cuts, err := s.codec.encode(e)
	if err != nil {
		return err
	}
	b = s.sent.shorten(reflect.TypeOf(e.Body), b, cuts)
	if err := s.raw.SendMsg(&b); err != nil {
		return broken(err)
	}
	return nil
}

// Recv returns the next envelope. It returns Unavailable if the stream is broken or the other end has closed it.
func (s *Stream) Recv() (*Envelope, error) {
	var b []byte
	if err := s.raw.RecvMsg(&b); err != nil {
		return nil, broken(err)
	}
	b, err := s.received.expand(b)
	if err != nil {
		return nil, err
	}
	return s.codec.Decode(b)
}

// Ask sends a request and returns the next message as its response.
func (s *Stream) Ask(question any) (any, error) {
	if err := s.Send(&Envelope{Body: question}); err != nil {
		return nil, err
	}
	answer, err := s.Recv()
	if err != nil {
		return nil, err
	}
	return answer.Body, answer.Err
}

// Close ends the stream immediately, for both ends.
func (s *Stream) Close() { s.end() }

// finish half-closes the stream, waits until the other end has closed it, and then ends it. It skips a closed
// stream, which another goroutine may still be reading; gRPC allows only one reader.
func (s *Stream) finish() {
	if s.ctx.Err() == nil && s.half != nil && s.half() == nil {
		for b := []byte(nil); s.raw.RecvMsg(&b) == nil; b = nil {
		}
	}
	s.end()
}

func broken(err error) error {
	return &bridge.Error{Code: bridge.Unavailable, Msg: "the link to another node is broken", Err: err}
}

// desc describes the service to gRPC.
func (m *Mesh) desc() *grpc.ServiceDesc {
	return &grpc.ServiceDesc{
		ServiceName: service, HandlerType: (*any)(nil),
		Streams: []grpc.StreamDesc{
			{StreamName: control, ServerStreams: true, ClientStreams: true, Handler: m.serveControl},
			{StreamName: open, ServerStreams: true, ClientStreams: true, Handler: m.serveOpen},
		},
	}
}
