package livekit

import (
	"errors"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/webrtc/v4"

	"dragoman/cluster/livekit/internal/sdkhook"
)

// maxUnconfirmed is the number of unacknowledged chat messages at which a puppet's further ones wait in its outbox.
const maxUnconfirmed = 256

// errChannelClosed replaces the error of a write to a closed data channel, which the SDK discards.
var errChannelClosed = errors.New("the data channel is closed")

// sendChannel is the part of a webrtc.DataChannel that reveals the fate of its messages.
type sendChannel interface {
	ReadyState() webrtc.DataChannelState
	BufferedAmount() uint64 // bytes that no SACK has covered
}

// reliableChannel returns the data channel on which a connection currently sends.
func reliableChannel(conn *lksdk.Room) *webrtc.DataChannel {
	return sdkhook.Engine.Of(conn).GetDataChannel(livekit.DataPacket_RELIABLE)
}

// unconfirmedChat holds a puppet's chat messages until SCTP has acknowledged them. An outage is detected only after 10 s, and
// a new connection does not repeat the messages of that time. The puppet's goroutine owns it.
type unconfirmedChat struct {
	messages []sentChat // oldest first
	position uint64     // a lower bound of the reliable bytes sent
}

type sentChat struct {
	outgoing
	channel  sendChannel
	position uint64 // after this message
	sentAt   time.Time
}

// add records a sent message. Packets are only counted, because they may be parts of a stream.
func (u *unconfirmedChat) add(m outgoing, channel sendChannel) {
	if !m.packet.lossy {
		u.position += uint64(m.size)
	}
	if m.text != "" {
		u.messages = append(u.messages, sentChat{m, channel, u.position, time.Now()})
	}
}

// settle deletes the acknowledged messages, and returns those that isLost selects to the outbox.
func (u *unconfirmedChat) settle(to *outbox, isLost func(sentChat) bool) {
	var lost []outgoing
	u.messages = slices.DeleteFunc(u.messages, func(m sentChat) bool {
		if m.channel.BufferedAmount() <= u.position-m.position {
			return true
		}
		if !isLost(m) {
			return false
		}
		lost = append(lost, m.outgoing)
		return true
	})
	for _, m := range slices.Backward(lost) {
		to.putBack(m)
	}
}

func (m sentChat) hasClosedChannel() bool {
	return m.channel.ReadyState() != webrtc.DataChannelStateOpen
}

// requeueUnconfirmed is called before a connection closes. On a working one, the latest messages are merely in flight.
func (p *puppet) requeueUnconfirmed() {
	p.unconfirmed.settle(&p.outbox, func(m sentChat) bool { return p.outage.isRunning() || time.Since(m.sentAt) > lastSendTime })
	p.unconfirmed = unconfirmedChat{}
}
