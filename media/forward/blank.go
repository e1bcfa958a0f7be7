package forward

import "time"

// blanker sends a placeholder frame while there is no video to forward.
type blanker struct {
	frame []byte // VP8 key frame; nil: not wanted
	at    int64  // when it was last shown
	out   uint64 // its sequence number then
	held  int64  // until when the last still stays in its place
}

// blankGap is the time between two placeholders.
const blankGap = int64(time.Second)

// blankHead is a payload descriptor (RFC 7741, 4.2) of a whole frame with a picture
// id of 15 bits and a TL0PICIDX, temporal layer and key index, as real encoders
// that are forwarded to browsers have them.
func blankHead(head *[maxDescriptor]byte, s shift) []byte {
	head[0] = 0x80 | 0x10               // extended; begins a partition
	head[1] = 0x80 | 0x40 | 0x20 | 0x10 // picture ID, TL0PICIDX, TID and key index are present
	head[2], head[3] = 0x80|byte(s.pid>>8), byte(s.pid)
	head[4] = s.tl0
	head[5] = 0x20 | s.key&0x1f // Y: depends on the base layer only
	return head[:]
}

// Blank sends the placeholder if no video is being sent and blankGap has passed. vp8 is the format index of VP8.
func (d *Down) Blank(now int64, vp8 int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b := &d.blank
	if b.frame == nil || !d.live || d.current != nil || d.formats[vp8] == NoFormat {
		return
	}
	if d.showsStills() {
		b.held = now + stillHold
	}
	if d.isSwitching(now) || now < b.held || b.at != 0 && now-b.at < blankGap {
		return
	}
	b.at = now
	d.writeBlank(now, vp8, VP8, b.frame)
}

// isSwitching reports whether video has just stopped, and continues at the key frame of another layer. The lock is held.
func (d *Down) isSwitching(now int64) bool {
	return d.wanted != nil && d.begun && d.lastOut != d.blank.out && now-d.lastAt < stillHold
}

// SendBlack sends a black key frame in a format, unless video or stills are being sent. It returns false if the
// format was not negotiated.
func (d *Down) SendBlack(now int64, format int, c Codec) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.formats[format] == NoFormat {
		return false
	}
	if d.live && d.current == nil && !d.showsStills() {
		d.writeBlank(now, format, c, blackFrame(c, d.counts.Blanks)...)
	}
	return true
}

// writeBlank sends the packets of one key frame. The lock is held.
func (d *Down) writeBlank(now int64, format int, c Codec, payloads ...[]byte) {
	if d.begun {
		d.lastTS += max(ticks(elapsed(d.lastAt, now), d.rate), 1)
	}
	d.last = shift{pid: d.last.pid + 1, tl0: d.last.tl0 + 1, key: d.last.key + 1}
	d.lastAt, d.begun = now, true
	var head []byte
	switch c {
	case VP8:
		head = blankHead(&d.head, d.last)
	case VP9:
		const flags = 0x80 | 0x10 | 0x08 | 0x04 // picture ID, flexible mode, start and end of a frame (RFC 9628, 4.2)
		head = append(d.head[:0], flags, 0x80|byte(d.last.pid>>8), byte(d.last.pid))
	}
	for i, body := range payloads {
		d.lastOut++
		d.out = Packet{
			Marker: i == len(payloads)-1, PT: d.formats[format], Seq: uint16(d.lastOut), TS: d.lastTS, SSRC: d.ssrc,
			Time: SendTime(now), At: now, Head: head, Body: body,
		}
		d.write(i == 0)
	}
	d.blank.out = d.lastOut
	d.counts.Blanks++
}
