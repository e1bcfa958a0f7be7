package transport

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/pion/datachannel"
	"github.com/pion/dtls/v3"
	"github.com/pion/sctp"
)

const (
	// MaxMessage is the maximum message size announced to the remote end, in bytes.
	MaxMessage = 1<<16 - 1
	// maxBuffered is how many bytes may wait for an end that does not read.
	maxBuffered = 1 << 20
	// maxChannels is how many data channels a transport has at most.
	maxChannels = 16
	// sctpMTU keeps a packet with its DTLS record within 1228 bytes, and so within IPv6's 1280.
	sctpMTU = 1191
	// smallMessage is the size of a channel's permanent read buffer, in bytes.
	smallMessage = 1024
)

// Errors returned by Send.
var (
	ErrNotOpen  = errors.New("the data channel is not open")
	ErrUnread   = errors.New("the client does not read its data channel")
	ErrTooLarge = errors.New("the message exceeds the client's maximum message size")
)

// ChannelConfig lists the data channels (RFC 8831) to open. Channels that the remote end opens are always
// accepted. The callbacks of each channel are called in order. While OnMessage blocks, the channel is not read and
// SCTP flow control slows the remote end down.
type ChannelConfig struct {
	Reliable, Lossy []string // labels; lossy channels are unordered and never retransmit
	MaxMessage      uint32   // the remote end's maximum message size, in bytes; 0: MaxMessage
	SendBuffer      uint64   // unread bytes above which a reliable channel accepts no message; 0: only maxBuffered applies
	EvenIDs         bool     // we are the DTLS client (RFC 8832, 6)
	OnChange        func(label string, open bool)
	OnMessage       func(label string, text bool, data []byte)
}

// Channels are the data channels of a transport.
type Channels struct {
	transport *Transport
	cfg       ChannelConfig

	mu    sync.Mutex // guards the fields below
	assoc *sctp.Association
	list  []*datachannel.DataChannel
}

// OpenChannels starts SCTP as soon as the transport is secured. It is called once, after Start.
func (t *Transport) OpenChannels(cfg ChannelConfig) *Channels {
	c := &Channels{transport: t, cfg: cfg}
	t.mu.Lock()
	t.channels = c
	a := t.dtls
	t.mu.Unlock()
	_, _ = a.open() // prevent a pointless suspension after the handshake
	t.spawn(func() {
		if t.Wait(t.ctx) != nil {
			return
		}
		if conn, err := a.openForData(); err == nil {
			c.run(conn)
		}
	})
	return c
}

// run returns when the association has ended.
func (c *Channels) run(conn *dtls.Conn) {
	log := c.transport.cfg.Log.NewLogger("channels")
	assoc, err := sctp.ClientWithOptions(
		sctp.WithNetConn(conn), sctp.WithLoggerFactory(c.transport.cfg.Log), sctp.WithMTU(sctpMTU), sctp.WithMaxMessageSize(c.maxMessage()))
	if err != nil {
		log.Warnf("SCTP association failed; data channels are unavailable: %v", err)
		return
	}
	c.setAssociation(assoc)
	defer c.setAssociation(nil)
	if err := c.dial(assoc); err != nil {
		log.Warnf("cannot open a data channel: %v", err)
	}
	for {
		stream, err := assoc.AcceptStream()
		if err != nil {
			return
		}
		stream.SetDefaultPayloadType(sctp.PayloadTypeWebRTCBinary)
		d, err := datachannel.Server(stream, &datachannel.Config{LoggerFactory: c.transport.cfg.Log})
		if err != nil || !c.add(d, true) {
			log.Warnf("refused a data channel that is invalid or exceeds the limit of %d: %v", maxChannels, err)
			_ = stream.Close()
		}
	}
}

// maxMessage is the size of the largest message that the other end accepts, in bytes.
func (c *Channels) maxMessage() uint32 { return cmp.Or(c.cfg.MaxMessage, MaxMessage) }

func (c *Channels) setAssociation(a *sctp.Association) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assoc = a
}

// dial opens our channels.
func (c *Channels) dial(assoc *sctp.Association) error {
	id := uint16(1)
	if c.cfg.EvenIDs {
		id = 0
	}
	for i, label := range slices.Concat(c.cfg.Reliable, c.cfg.Lossy) {
		cfg := datachannel.Config{Label: label, Priority: datachannel.ChannelPriorityNormal, LoggerFactory: c.transport.cfg.Log}
		if i >= len(c.cfg.Reliable) {
			cfg.ChannelType = datachannel.ChannelTypePartialReliableRexmitUnordered
		}
		d, err := datachannel.Dial(assoc, id, &cfg)
		if err != nil {
			return err
		}
		c.add(d, false)
		id += 2
	}
	return nil
}

// add reads a channel from now on, unless there are too many.
func (c *Channels) add(d *datachannel.DataChannel, open bool) bool {
	c.mu.Lock()
	full := len(c.list) >= maxChannels
	if !full {
		c.list = append(c.list, d)
	}
	c.mu.Unlock()
	if !full {
		c.transport.spawn(func() { c.read(d, open) })
	}
	return !full
}

// read reports a channel's events until it closes. A locally opened channel is open once the remote end
// acknowledges it. Pion reports that from another goroutine, so a message may arrive first.
func (c *Channels) read(d *datachannel.DataChannel, open bool) {
	var once sync.Once
	opened := func() { once.Do(func() { c.cfg.OnChange(d.Label, true) }) }
	if d.OnOpen(opened); open {
		opened()
	}
	small := make([]byte, smallMessage)
	for {
		data, text, err := readMessage(d, small)
		if err != nil {
			break
		}
		opened()
		c.cfg.OnMessage(d.Label, text, data)
	}
	once.Do(func() {})
	c.mu.Lock()
	c.list = slices.DeleteFunc(c.list, func(o *datachannel.DataChannel) bool { return o == d })
	c.mu.Unlock()
	c.cfg.OnChange(d.Label, false)
}

var largeBuffers = sync.Pool{New: func() any { return new([MaxMessage]byte) }}

// readMessage waits for a message and returns a copy. It needs a larger buffer than room only once a message has arrived.
func readMessage(d *datachannel.DataChannel, room []byte) (data []byte, text bool, err error) {
	n, text, err := d.ReadDataChannel(room)
	if errors.Is(err, io.ErrShortBuffer) {
		large := largeBuffers.Get().(*[MaxMessage]byte)
		defer largeBuffers.Put(large)
		room = large[:]
		n, text, err = d.ReadDataChannel(room)
	}
	for errors.Is(err, io.ErrShortBuffer) { // SCTP's window of 1 MiB bounds the message
		room = make([]byte, 4*len(room))
		n, text, err = d.ReadDataChannel(room)
	}
	return slices.Clone(room[:n]), text, err
}

// Send sends a message on the newest channel with a label. A nil receiver has none.
func (c *Channels) Send(label string, text bool, data []byte) error {
	d := c.find(label)
	switch {
	case d == nil:
		return ErrNotOpen
	case len(data) > min(int(c.maxMessage()), maxBuffered):
		return ErrTooLarge
	case d.BufferedAmount()+uint64(len(data)) > maxBuffered,
		d.ChannelType == datachannel.ChannelTypeReliable && d.BufferedAmount() > cmp.Or(c.cfg.SendBuffer, maxBuffered):
		return ErrUnread
	}
	_, err := d.WriteDataChannel(data, text)
	return err
}

// Unacknowledged returns the bytes that Send has accepted for a channel, and that no SACK has covered yet.
func (c *Channels) Unacknowledged(label string) (bytes int, open bool) {
	d := c.find(label)
	if d == nil {
		return 0, false
	}
	return int(d.BufferedAmount()), true
}

func (c *Channels) find(label string) *datachannel.DataChannel {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range slices.Backward(c.list) {
		if d.Label == label {
			return d
		}
	}
	return nil
}

// abort aborts the SCTP association, which closes all channels at the remote end.
func (c *Channels) abort() {
	c.mu.Lock()
	assoc := c.assoc
	c.mu.Unlock()
	if assoc != nil {
		assoc.Abort("")
	}
}
