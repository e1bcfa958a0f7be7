package output

import (
	"io"
	"net"
	"sync"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/bluenviron/gortmplib/pkg/message"

	"dragoman/media/live"
)

const (
	chunkSize = 4096
	// firstStream is the message stream 1, in the library's byte order.
	firstStream = 1 << 24
	// maxReceived bounds the memory that a destination's messages can occupy. A destination sends a few bytes per megabyte.
	maxReceived = 1 << 20
	// sendBuffer keeps the kernel from queuing many seconds for a slow destination.
	sendBuffer = 256 << 10
)

// rtmpConn is a connection to a destination. It implements gortmplib.Conn.
type rtmpConn struct {
	// mu guards the messages' writer, which the reader also uses to answer pings. The reader holds it, except while it
	// waits for data.
	mu sync.Mutex
	*message.ReadWriter
	bytes  *bytecounter.ReadWriter
	socket net.Conn // below TLS, whose Close can block
	lost   chan struct{}
	key    string
	format live.Format

	writer       *gortmplib.Writer // nil before the first frame
	video, audio *gortmplib.Track
	origin       time.Duration // the time of the first frame
}

// unlockingReader releases a mutex during each Read.
type unlockingReader struct {
	io.Reader
	mu *sync.Mutex
}

func (r unlockingReader) Read(p []byte) (int, error) {
	r.mu.Unlock()
	defer r.mu.Lock()
	return r.Reader.Read(p)
}

// writeOnlyConn ends the goroutine in which gortmplib.Writer discards the received messages. Only startReading may read.
type writeOnlyConn struct{ gortmplib.Conn }

func (writeOnlyConn) Read() (message.Message, error) { return nil, io.EOF }

func newRTMPConn(socket, stream net.Conn, cfg RTMPConfig) *rtmpConn {
	if tcp, ok := socket.(*net.TCPConn); ok {
		_ = tcp.SetWriteBuffer(sendBuffer) // the default only adds latency
	}
	c := &rtmpConn{socket: socket, lost: make(chan struct{}), key: string(cfg.Destination.key), format: cfg.Format}
	c.bytes = bytecounter.NewReadWriter(struct {
		io.Reader
		io.Writer
	}{unlockingReader{io.LimitReader(stream, maxReceived), &c.mu}, stream})
	c.ReadWriter = message.NewReadWriter(c.bytes, c.bytes, false)
	return c
}

// BytesReceived implements gortmplib.Conn.
func (c *rtmpConn) BytesReceived() uint64 { return c.bytes.Reader.Count() }

// BytesSent implements gortmplib.Conn.
func (c *rtmpConn) BytesSent() uint64 { return c.bytes.Writer.Count() }

// startReading answers pings, and closes lost when the destination ends the stream.
func (c *rtmpConn) startReading() {
	go func() {
		defer close(c.lost)
		defer c.interrupt()
		c.mu.Lock()
		defer c.mu.Unlock()
		for r := c.readCommand(); r.Name != ""; r = c.readCommand() {
			if r.Name == "onStatus" && findInfo(r, "level") == "error" {
				return
			}
		}
		// The library also fails at a message that it does not know, which is no reason to disconnect.
		_, _ = io.Copy(io.Discard, c.bytes)
	}()
}

func (c *rtmpConn) interrupt() { _ = c.socket.Close() }

func (c *rtmpConn) close() {
	c.interrupt()
	<-c.lost
}

func (c *rtmpConn) writeCommand(stream uint32, name string, id int, arguments ...any) error {
	chunkStream := byte(3)
	if stream != 0 {
		chunkStream = 4
	}
	return c.Write(&message.CommandAMF0{ChunkStreamID: chunkStream, MessageStreamID: stream, Name: name, CommandID: id, Arguments: arguments})
}

// writeFrame sends a frame, and returns the number of bytes. The first one must be a key frame; its timestamp becomes 0.
func (c *rtmpConn) writeFrame(f live.Frame) (n int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.BytesSent()
	_ = c.socket.SetWriteDeadline(time.Now().Add(writeTimeout)) // if the socket is closed, the write fails too
	if c.writer == nil {
		err = c.writeHeaders(f)
	}
	switch t := f.Time - c.origin; {
	case err != nil, t < 0:
	case isVideo(f):
		err = c.writer.WriteH264(c.video, t, t, f.NALUs)
	default:
		err = c.writer.WriteMPEG4Audio(c.audio, t, f.AAC)
	}
	return int(c.BytesSent() - before), err
}

func (c *rtmpConn) writeHeaders(first live.Frame) error {
	c.writer, c.origin = &gortmplib.Writer{Conn: writeOnlyConn{c}}, first.Time
	if c.format.Video {
		sps, pps := findParameterSets(first)
		c.video = &gortmplib.Track{Codec: &codecs.H264{SPS: sps, PPS: pps}}
		c.writer.Tracks = append(c.writer.Tracks, c.video)
	}
	if c.format.SampleRate > 0 {
		c.audio = &gortmplib.Track{Codec: &codecs.MPEG4Audio{Config: new(newAudioConfig(c.format))}}
		c.writer.Tracks = append(c.writer.Tracks, c.audio)
	}
	return c.writer.Initialize()
}

// unpublish tells the destination that the stream has ended, so that it does not wait for a reconnection.
func (c *rtmpConn) unpublish() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writeCommand(0, "FCUnpublish", 6, nil, c.key) == nil {
		_ = c.writeCommand(0, "deleteStream", 7, nil, float64(1)) // the connection is closed next
	}
}
