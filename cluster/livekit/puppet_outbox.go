package livekit

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
)

// Limits of a puppet's outbox.
const (
	maxOutbox    = 4 << 20          // bytes
	outgoingCost = 256              // bytes that a message counts in addition to its size
	sayTime      = 30 * time.Second // a packet that has waited this long is dropped
	chatTime     = time.Minute      // the same for a chat message
)

// outgoing is a chat message or a packet to send to LiveKit.
type outgoing struct {
	id, text string
	packet   dataPacket // if text is empty
	size     int
	to       []string // recipients' identities; empty for all
	at       time.Time

	transcription bool // the text repeats a caption
}

// lifetime returns how long the message may wait.
func (m outgoing) lifetime() time.Duration {
	switch {
	case m.text != "":
		return chatTime
	case m.packet.lossy:
		return connectTime
	}
	return sayTime
}

// outbox holds a puppet's messages until it is connected and admitted.
type outbox struct {
	mu       sync.Mutex
	messages []outgoing
	bytes    int
	noticed  time.Time // of the last notice about lost packets
}

func (o *outbox) push(m outgoing) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.bytes+m.size+outgoingCost > maxOutbox {
		return false
	}
	o.messages, o.bytes = append(o.messages, m), o.bytes+m.size+outgoingCost
	return true
}

// popIf removes the oldest message if it matches.
func (o *outbox) popIf(match func(outgoing) bool) (m outgoing, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.messages) == 0 || !match(o.messages[0]) {
		return m, false
	}
	m, o.messages[0] = o.messages[0], outgoing{}
	o.messages, o.bytes = o.messages[1:], o.bytes-m.size-outgoingCost
	return m, true
}

// putBack reverses popIf.
func (o *outbox) putBack(m outgoing) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.messages, o.bytes = slices.Insert(o.messages, 0, m), o.bytes+m.size+outgoingCost
}

// allowNotice limits the notices about lost packets to one per sayTime.
func (o *outbox) allowNotice() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if time.Since(o.noticed) < sayTime {
		return false
	}
	o.noticed = time.Now()
	return true
}

// queue queues a message. Any goroutine may call it.
func (p *puppet) queue(m outgoing) {
	if !p.outbox.push(m) {
		p.reportLoss(m, bridge.NewNotice("notice.federation.backlog"))
	}
	signal(p.queued)
}

// expire drops the messages that have waited too long. Any goroutine may call it.
func (p *puppet) expire(now time.Time) {
	old := func(m outgoing) bool { return now.Sub(m.at) > m.lifetime() }
	for m, ok := p.outbox.popIf(old); ok; m, ok = p.outbox.popIf(old) {
		why := bridge.NewNotice("notice.federation.unreachable")
		isRefused := slices.Contains(p.rules.Load().Absent, p.id) && !p.outage.isRunning()
		if !isRefused {
			why = bridge.NewNotice("notice.federation.noConnection")
		}
		p.reportLoss(m, why)
	}
}

// reportLoss counts a message that was not sent, and notifies its sender.
func (p *puppet) reportLoss(m outgoing, why bridge.Notice) {
	p.server.count.dropped.Add(1)
	if m.text != "" {
		p.notify(bridge.NewNotice(noticeLostChat, "reason", why))
	} else if !m.packet.lossy && p.outbox.allowNotice() {
		p.notify(bridge.NewNotice(noticeLostData, "reason", why))
	}
}

// reportUnsent waits for a closed puppet, counts the messages left in its outbox, and notifies their sender. By then
// the actor may have stopped, and the sender may be in a breakout room.
func (r *room) reportUnsent(one *puppet) {
	<-one.done
	var kind bridge.NoticeKind
	f, all := r.federation, func(outgoing) bool { return true }
	for m, ok := one.outbox.popIf(all); ok; m, ok = one.outbox.popIf(all) {
		if f.count.dropped.Add(1); m.text != "" {
			kind = noticeLostChat
		} else if kind == "" && !m.packet.lossy {
			kind = noticeLostData
		}
	}
	if kind == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.ctx), lastSendTime)
	defer cancel()
	send := func(s *bridge.Session) error {
		return s.Do(ctx, bridge.NewNotice(kind, "reason", bridge.NewNotice("notice.federation.disconnected")).Command(one.id))
	}
	for retry := true; retry; retry = retry && bridge.Sleep(ctx, tickTime) { // a move may be in progress
		retry = false
		for _, s := range f.cfg.Local.Sessions() {
			if s.Self == one.id && (s.Room == r.id || !one.transit) {
				retry = bridge.AsService(ctx, f.cfg.Host, s.Room, dialect, send) != nil
			}
		}
	}
}

// sendNext sends the oldest message, if the puppet may send. The SDK would discard it while it reconnects.
func (p *puppet) sendNext() {
	rules := p.rules.Load()
	_, lost := p.feed.lostAt()
	p.unconfirmed.settle(&p.outbox, sentChat.hasClosedChannel)
	isBlocked := lost || p.outage.isRunning() || len(p.unconfirmed.messages) >= maxUnconfirmed
	maySend := func(outgoing) bool {
		return p.admitted && !isBlocked && rules.Ready && !slices.Contains(rules.Absent, p.id)
	}
	m, ok := p.outbox.popIf(maySend)
	if !ok {
		return
	}
	if err := p.send(m, rules); err != nil {
		p.log.Info("could not send a message to LiveKit; retrying", "participant", p.id.String(), "err", p.server.scrub(err, ""))
		p.outbox.putBack(m) // for the next sync
		p.expire(time.Now())
		return
	}
	signal(p.queued)
}

func (p *puppet) send(m outgoing, rules *exportRules) error {
	original := m // a repeated message goes to the readers of that time
	var mark string
	switch {
	case len(m.to) > 0:
		mark = streamPrivate
	case rules.Open && rules.guarded:
		mark = streamGuarded
	case !rules.Open:
		if m.to, mark = rules.readers, streamPublic; len(m.to) == 0 {
			return nil
		}
	}
	if m.text == "" {
		err := publishPacket(p.conn, m)
		if err == nil {
			p.unconfirmed.add(m, reliableChannel(p.conn))
		}
		return err
	}
	marks := []string{mark}
	if m.transcription {
		if !isDragoman(p.conn) {
			return nil // all of its clients get the caption
		}
		marks = append(marks, streamTranscription)
	}
	err := streamText(p.conn, m.id, m.text, m.at, m.to, markAttributes(marks))
	if err == nil {
		p.server.count.chats.Add(1)
		p.unconfirmed.add(original, reliableChannel(p.conn))
	}
	return err
}

func publishPacket(conn *lksdk.Room, m outgoing) error {
	setTranscribedTrack(m.packet.DataPacket, func(identity string) string { return remoteMicrophone(conn, identity) })
	return conn.LocalParticipant.PublishDataPacket(packet{m.packet.DataPacket},
		lksdk.WithDataPublishReliable(!m.packet.lossy), lksdk.WithDataPublishDestination(m.to))
}

// isRoster reports whether an identity is that of this cluster's roster.
func (p *puppet) isRoster(identity string) bool {
	return strings.HasPrefix(identity, p.cluster+"/") && strings.Contains(identity, "/"+rosterName+"/")
}

// isPublic reports whether a message also goes to the roster. That includes those that another federation addresses to
// the admitted participants and their observer.
func (p *puppet) isPublic(c chat) bool {
	return !c.notice && !c.private && (len(c.to) == 0 || slices.ContainsFunc(c.to, p.isRoster))
}

// newEvents returns the events of a new connection. They include the public messages that the roster may miss, because
// it connects later than the puppet.
func (p *puppet) newEvents() *connEvents {
	ce, early, started := newConnEvents(p.server.count), !p.rules.Load().Ready, time.Now()
	ce.accepts = func(c chat) bool {
		connecting := early && time.Since(started) < connectTime
		return !p.isPublic(c) || connecting || !p.rules.Load().Ready
	}
	ce.onPacket, ce.onCaption = p.onPacket, p.onCaption
	return ce
}

// receiveChat passes a private message or a notice to the puppet's participant, and a public message to the roster.
func (p *puppet) receiveChat(c chat) {
	n := nodeMessage{Identity: c.from, To: p.id, Key: c.key, Text: c.text}
	switch {
	case p.isPublic(c):
		n.To, n.Guarded = bridge.ParticipantID{}, c.guarded || p.conn.Metadata() == streamGuarded
		p.toRoster(topicWhisper, n)
	case !c.notice:
		p.toRoster(topicWhisper, n)
	case isDragoman(p.conn): // it names the sender of every client's message
		p.notify(bridge.DecodeSiteNotice(strings.ToValidUTF8(c.text, "?"), c.noticeValue.Value))
	default:
		n.Notice = c.noticeValue
		p.toRoster(topicNotice, n)
	}
}
