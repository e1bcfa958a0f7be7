package tap

import (
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/transcript"
)

// maxSenders is the default of media.max_speakers. Above it, forwarding depends on who is talking.
const maxSenders = 8

// minMute is how long a gate must have been closed to count as a mute. A move closes it briefly too.
const minMute = 100 * time.Millisecond

// publishTime is how long a busy node may take to publish a track that has started to arrive. Its gate is closed until then.
const publishTime = 5 * time.Second

// flows derives from a meeting's entries which client receives whose media.
type flows struct {
	pending []entry // not applied yet
	facts   map[factKey]factValue
	sources map[bridge.PublicationID]*mediaEntry // the latest entry with the fact published
	sinks   map[factKey]bridge.ParticipantID     // the receiver of each subscribed track
}

type factKey struct {
	fact  mediaFact
	peer  bridge.PeerID
	pub   bridge.PublicationID
	track bridge.Track
}

type factValue struct {
	on    bool
	since time.Duration
}

func newFlows(entries []entry) *flows {
	return &flows{entries, map[factKey]factValue{}, map[bridge.PublicationID]*mediaEntry{}, map[factKey]bridge.ParticipantID{}}
}

// advance applies the entries before a time.
func (f *flows) advance(until time.Duration) {
	for ; len(f.pending) > 0 && f.pending[0].At < until; f.pending = f.pending[1:] {
		e := f.pending[0].Media
		if e == nil {
			continue
		}
		key := factKey{e.Fact, e.Peer, e.Pub, e.Track}
		switch e.Fact {
		case published:
			f.sources[e.Pub] = e
		case subscribed:
			f.sinks[key] = e.Owner
		case arriving, silent:
			key.peer = bridge.PeerID{}
		}
		if f.facts[key].on != e.On {
			f.facts[key] = factValue{e.On, f.pending[0].At}
		}
	}
}

// A flow is a track between two participants.
type flow struct {
	from, to bridge.ParticipantID
	pub      bridge.PublicationID
	track    bridge.Track
	screen   bool
	muted    bool
}

// list returns the flows that have not changed since a time.
func (f *flows) list(since time.Duration) map[flow]bool {
	is := func(on bool, key factKey) bool { return f.facts[key].on == on && f.facts[key].since < since }
	all, senders := map[flow]bool{}, map[bridge.ParticipantID]bool{}
	for key, to := range f.sinks {
		source := f.sources[key.pub]
		if source == nil || !isLinked(is, key, source.Peer) {
			continue
		}
		gate, silence := factKey{fact: forwarded, pub: key.pub, track: key.track}, factKey{fact: silent, pub: key.pub, track: key.track}
		muted := is(false, gate) && f.facts[gate].since < since-minMute && !f.awaitsPublication(gate)
		one := flow{from: source.Owner, to: to, pub: key.pub, track: key.track, screen: source.On, muted: muted}
		flowing := is(true, gate) && is(false, silence) && is(false, factKey{paused, key.peer, key.pub, key.track})
		if one.muted || flowing {
			all[one] = true
		}
		if !one.muted {
			senders[one.from] = true
		}
	}
	if len(senders) > maxSenders {
		return nil
	}
	return all
}

// awaitsPublication reports whether a gate that was closed when its track arrived opens within publishTime.
func (f *flows) awaitsPublication(gate factKey) bool {
	arrived := f.facts[factKey{fact: arriving, pub: gate.pub, track: gate.track}].since
	if f.facts[gate].since > arrived {
		return false
	}
	for i := 0; i < len(f.pending) && f.pending[i].At < arrived+publishTime; i++ {
		if e := f.pending[i].Media; e != nil && e.On && (factKey{e.Fact, e.Peer, e.Pub, e.Track}) == gate {
			return true
		}
	}
	return false
}

// isLinked reports whether a subscribed track arrives from its publisher, and has a path to its subscriber.
func isLinked(is func(bool, factKey) bool, sub factKey, publisher bridge.PeerID) bool {
	return is(true, sub) && is(true, factKey{fact: connected, peer: sub.peer}) && is(true, factKey{fact: accepts, peer: sub.peer, track: sub.track}) &&
		is(true, factKey{fact: connected, peer: publisher}) && is(true, factKey{fact: arriving, pub: sub.pub, track: sub.track})
}

// mediaSteps returns the step of each client that receives media. who returns "" for a participant that is not connected.
func mediaSteps(all map[flow]bool, who func(bridge.ParticipantID) string) map[string]transcript.Step {
	steps := map[string]transcript.Step{}
	for f := range all {
		from, to := who(f.from), who(f.to)
		s := steps[to]
		unchecked := f.track == bridge.Audio && f.screen || f.track == bridge.Video && f.muted
		switch {
		case from == "" || to == "" || unchecked:
			continue
		case f.muted:
			s.Silent = addSorted(s.Silent, from)
		case f.track == bridge.Audio:
			s.Hears = addSorted(s.Hears, from)
		case f.screen:
			s.Sees = addSorted(s.Sees, from+transcript.ScreenSuffix)
		default:
			s.Sees = addSorted(s.Sees, from)
		}
		s.Who, s.Do = to, "media"
		s.Silent = slices.DeleteFunc(s.Silent, func(name string) bool { return hasOtherAudio(&s, name) })
		steps[to] = s
	}
	return steps
}

// hasOtherAudio reports whether a muted client may send another audio track, which a replay cannot distinguish.
func hasOtherAudio(s *transcript.Step, name string) bool {
	return slices.Contains(s.Hears, name) || slices.Contains(s.Sees, name+transcript.ScreenSuffix)
}

func addSorted(list []string, name string) []string {
	if i, found := slices.BinarySearch(list, name); !found {
		return slices.Insert(list, i, name)
	}
	return list
}
