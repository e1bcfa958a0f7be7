package media

import (
	"time"

	"dragoman/bridge"
	"dragoman/media/internal/codec"
)

// backupWait is how long a subscription waits for a backup codec before it reports the track as undecodable.
const backupWait = int64(10 * time.Second)

// backupState is a send claim's use of the publication's backup encodings.
type backupState struct {
	pub     *publication // nil until a track needs it
	since   [2]int64     // by bridge.Track: when the track switched to the backup; 0: never
	on      [2]bool      // by bridge.Track
	arrived [2]bool      // by bridge.Track: the backup has had packets
}

// source returns the publication from which a track is sent.
func (s *sendClaim) source(t bridge.Track) *publication {
	if t == bridge.Audio && s.mix != nil {
		return s.mix.pub
	}
	if s.backup.on[t] {
		return s.backup.pub
	}
	return s.pub
}

// awaitsBackup switches a line to the backup codec if the client can decode only that one, and back if the backup
// does not arrive. It reports whether the line is waiting for it. The lock is held.
func (p *peer) awaitsBackup(l *line, now int64) bool {
	s, t := l.send, trackOf(l.kind)
	switch b := &s.backup; {
	case s.o.Backups[t] == "":
		return false
	case b.on[t]:
		waiting := len(l.out.track.Formats()) == 0
		b.arrived[t] = b.arrived[t] || !waiting
		if waiting && s.backupOverdue(t, now) {
			b.on[t] = false
			p.attach(l, s)
		}
		return waiting
	case b.since[t] != 0 || !l.out.down.Mismatch() || !l.out.down.HasFormat(formatsNamed(s.o.Backups[t])):
		return false
	}
	return p.switchToBackup(l, now)
}

// backupOverdue reports whether a track should stop waiting for its backup. If the backup has never arrived, the
// primary codec need not be known: a relay does not carry an encoding without subscribers.
func (s *sendClaim) backupOverdue(t bridge.Track, now int64) bool {
	b := &s.backup
	muted := b.pub.fed() && !b.pub.tracks[t].Open()
	return now-b.since[t] > backupWait && !muted && (!b.arrived[t] || len(s.codecNames(t)) > 0)
}

// resetBackup returns a track to its primary encoding, and permits a new switch to the backup. The lock is held.
func (p *peer) resetBackup(s *sendClaim, t bridge.Track) {
	b := &s.backup
	wasOn := b.on[t]
	b.on[t], b.since[t], b.arrived[t] = false, 0, false
	for _, n := range s.needs {
		if wasOn && n.line != nil && trackOf(n.kind) == t {
			p.attach(n.line, s)
		}
	}
}

// switchToBackup subscribes a line to the backup encoding and requests it. The lock is held.
func (p *peer) switchToBackup(l *line, now int64) bool {
	s, t := l.send, trackOf(l.kind)
	if s.backup.pub == nil {
		pub, err := p.engine.pubs.acquire(s.id.Backup(), bridge.ParticipantID{})
		if err != nil {
			return false
		}
		s.backup.pub = pub
	}
	s.backup.on[t], s.backup.since[t] = true, max(now, 1)
	p.attach(l, s)
	p.events.enqueue(bridge.PeerUndecodable{Pub: s.id, Track: t, Backup: true})
	return true
}

// formatsNamed returns the indexes of a codec's formats.
func formatsNamed(name string) (all []int) {
	for i := range codec.Formats {
		if codec.Formats[i].Name == name {
			all = append(all, i)
		}
	}
	return all
}

// allowBackup adds the publication's backup codec to a line that is restricted to some codecs.
func (l *line) allowBackup() {
	if l.send != nil && l.formats != 0 && l.send.o.Backups[trackOf(l.kind)] != "" {
		l.formats |= codec.Named([]string{l.send.o.Backups[trackOf(l.kind)]})
	}
}
