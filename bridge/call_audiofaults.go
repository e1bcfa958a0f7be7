package bridge

import "time"

// AudioFaults is a set of reasons why a participant cannot take part in the conversation.
type AudioFaults uint8

// The faults.
const (
	NotHeard     AudioFaults = 1 << iota // the client's audio does not reach the node
	NotHearing                           // the node's audio does not reach the client
	NotConnected                         // the media connection was not established in time, or is lost
)

// String returns the name that logs and the meeting page use. It is empty without a fault.
func (f AudioFaults) String() string {
	return [...]string{"", "not_heard", "not_hearing", "no_audio", "not_connected"}[min(f, NotConnected)]
}

// PeerAudio reports a change of the audio faults. The engine emits it for one peer. A dialect receives it for the whole
// session, with only Faults set, and again after Resume.
type PeerAudio struct {
	Peer   PeerID
	Faults AudioFaults
	Age    time.Duration // estimated time from the start of the fault to its detection
}

func (e PeerAudio) key() string { return "audio/" + string(e.Peer.uuid[:]) }

// audioMonitor combines the audio faults of a session's peers. The mutex of sessionState guards it.
type audioMonitor struct {
	faults    AudioFaults
	notified  AudioFaults // the dialect's state
	companion AudioFaults // see addCompanionTraffic
	repeat    bool        // the client may have missed the last notification
	counted   time.Time   // until when the duration of faults is in a CallReport
}

// combine returns the session's faults. NotConnected excludes the others. It lasts until a peer connects, because
// clients replace their failed peers.
func (m *audioMonitor) combine(peers []*peerConn) AudioFaults {
	faults, connected := m.faults&NotConnected|m.companion, false
	for _, pc := range peers {
		faults |= pc.faults
		connected = connected || pc.connected
	}
	if faults&NotConnected != 0 && !connected {
		return NotConnected
	}
	return faults &^ NotConnected
}

func (m *audioMonitor) isPending() bool { return m.repeat || m.faults != m.notified }

// updateAudioFaults adds the elapsed time of a fault to the call's current period, and combines the peers' faults again.
// age is that of a new fault. The caller holds the mutex.
func (st *sessionState) updateAudioFaults(age time.Duration) {
	m, now := &st.audio, time.Now()
	if m.faults != 0 {
		st.call.next.Faults = m.faults
		st.call.next.FaultTime += now.Sub(m.counted)
		age = 0
	}
	m.faults, m.counted = m.combine(st.peers), now.Add(-age)
	if st.waiting {
		m.faults = 0
	}
}

// trackAudioFaults applies the events on which the faults depend.
func (st *sessionState) trackAudioFaults(id PeerID, e Event) {
	st.mu.Lock()
	defer st.mu.Unlock()
	var age time.Duration
	for _, pc := range st.peers {
		if pc.ID() != id {
			continue
		}
		switch e := e.(type) {
		case PeerAudio:
			pc.faults, age = e.Faults, e.Age
		case PeerChanged:
			pc.connected = e.State == PeerConnected
			if pc.connected && pc.faults&NotConnected != 0 { // the engine's next check is later
				pc.faults = 0
			}
		}
	}
	st.updateAudioFaults(age)
}

// appendAudioFaults appends the event for the dialect, if one is due and the client is not away.
func (st *sessionState) appendAudioFaults(events []Event) []Event {
	st.mu.Lock()
	defer st.mu.Unlock()
	if !st.audio.isPending() || st.holder == nil {
		return events
	}
	st.audio.notified, st.audio.repeat = st.audio.faults, false
	return append(events, PeerAudio{Faults: st.audio.faults})
}
