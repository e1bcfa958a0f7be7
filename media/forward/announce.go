package forward

import "time"

const (
	announceGap = int64(150 * time.Millisecond)
	// maxAnnouncements limits the repetitions, which make up for packets that are lost or arrive before the
	// client has applied the SDP.
	maxAnnouncements = 25
)

// Announce sends a packet on a stream that has carried no media yet, for clients that report a track only at its
// first packet. The packet is Opus silence or else padding. It returns false if the format was not negotiated.
func (d *Down) Announce(now int64, format int, opusSilence bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.formats[format] == NoFormat {
		return false
	}
	if d.current != nil || d.begun && d.announced == 0 {
		d.announced = maxAnnouncements
	}
	if !d.live || d.announced >= maxAnnouncements || d.begun && now-d.lastAt < announceGap {
		return true
	}
	if d.begun {
		d.lastTS += ticks(now-d.lastAt, d.rate)
	}
	d.announced++
	d.lastOut++
	d.lastAt, d.begun = now, true
	d.out = Packet{PT: d.formats[format], Seq: uint16(d.lastOut), TS: d.lastTS, SSRC: d.ssrc, Time: SendTime(now), At: now}
	if opusSilence {
		d.out.Body = silentPayloads[OpusSilence]
	} else {
		d.out.Padding = 1
	}
	d.write(false)
	return true
}
