package forward

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// NoFormat marks an entry of Formats that was not negotiated.
const NoFormat = 0xff

// MaxFormats is the maximum number of formats.
const MaxFormats = 32

// Formats maps format indexes to a subscription's payload types.
type Formats [MaxFormats]uint8

// A Down is one track sent to one subscriber. It is a single RTP stream with continuous sequence numbers and
// timestamps across changes of layer and source.
type Down struct {
	waiting   atomic.Bool // Tick has something to do
	lossy     atomic.Bool // see SetLossy
	retimed   atomic.Bool // see TakeRetimed
	unwatched atomic.Bool // see SetDemand
	demand    atomic.Pointer[string]
	changed   *Due
	soon      *Due

	selective    atomic.Bool // see SetSelective
	keepsBacklog atomic.Bool // see KeepBacklog

	// Guards the mutable fields below. It is contended only while feedback is handled. The per-packet fields come
	// first to occupy few cache lines: with hundreds of subscriptions, every packet reloads them.
	mu          sync.Mutex
	live        bool
	sound       bool // never changes
	begun       bool
	open        bool   // a frame has begun and not ended
	cut         bool   // the rest of a frame is dropped
	limit       Limit  // see SetLimit
	tail        uint16 // sequence numbers at the end of the segment whose packets never arrived
	cutTS       uint32
	lastTS      uint32
	last        shift  // counters of the last payload descriptor sent
	ssrc        uint32 // never changes
	current     *Layer
	wanted      *Layer
	now         segment // the segment being sent from current
	lastIn      uint64  // last incoming sequence number from current
	caught      uint64  // last packet sent by catch-up
	catchUpNext uint64  // next packet for catch-up; 0: not catching up
	lastOut     uint64
	lastAt      int64
	held        int64  // since when a key frame of wanted has waited for the current frame to end; 0: none is waiting
	credit      int    // remaining budget for retransmissions, in packets
	writer      Writer // never changes
	out         Packet
	head        [maxDescriptor]byte
	counts      DownStats

	rate         int64 // of the RTP clock of the latest segment, in Hz
	exact        bool  // never changes
	recordable   bool  // never changes
	joins        bool  // see joinLayers; never changes
	numbered     bool  // packets have transport-wide numbers
	omitsNumbers bool  // see OmitNumbers
	mismatch     bool
	outdated     outdatedKey
	silenced     bool   // the last audio packet was silence in place of a withheld packet
	paused       bool   // no layer is to be sent
	target       string // rid of the best layer to send; empty: the best there is
	formats      Formats
	repairs      Formats   // payload types of retransmissions (RFC 4588)
	before       []segment // oldest first; see archive
	pads         []padRun  // oldest first; at most maxPadRuns
	pace         pace
	red          red
	keyLimiter   keyRequestLimiter
	blank        blanker
	announced    int // packets that Announce has sent
	still        still
	slides       slidePacer
	loss         downLoss
	need         downNeed
	sets         downSets

	over      uint64 // packets before this one predate a pause or a large loss, and are not retransmitted
	repair    uint32 // RTX SSRC; 0: retransmit on the media SSRC
	repairSeq uint16
	budget    *RepairBudget           // may be nil; never changes
	repeats   *[repeatsSize]repeat    // nil until the first NACK
	original  [2 + maxDescriptor]byte // buffer for the start of an RTX payload
}

// segment is a range of packets that share the same rewriting offsets.
type segment struct {
	layer      *Layer
	from, to   uint64 // incoming sequence numbers; to is set when the segment is archived
	delta      int64  // outgoing minus incoming
	ts         uint32
	pt         uint8
	unnumbered bool // see OmitNumbers
	limit      Limit
	shift      shift
	sent       uint32 // send time of paced packets, in abs-send-time format; 0: each packet's arrival
}

// repeat records the retransmissions of one packet.
type repeat struct {
	out   uint64
	at    int64
	tries int
}

const (
	repeatsSize = 256
	// repeatGap is the minimum interval between retransmissions of a packet. It doubles each time, because some
	// clients keep requesting packets that they have already received.
	repeatGap  = int64(20 * time.Millisecond)
	maxRepeats = 9
	fewRepeats = 2

	maxSegments = 64
	maxCredit   = 256
	// jump is the sequence number gap that indicates a restarted sender.
	jump = 1 << 15
)

// DownConfig configures a Down.
type DownConfig struct {
	SSRC   uint32
	Rate   int // of the RTP clock until a layer is sent, in Hz
	Sound  bool
	Repair uint32 // SSRC of retransmissions; 0: none
	Writer Writer
	Blank  []byte // placeholder frame sent while there is no video; nil: none
	Exact  bool   // send only the target layer, without falling back to another
	Due    *Due   // marked when Tick has something to do
	// Changed is marked when the track's source, layers or gate may have changed.
	Changed *Due
	// JoinAV1 joins the spatial layers of AV1 even with Exact.
	JoinAV1 bool
	// Recordable marks a recording, or a relay that may feed one. It also gets audio that is too late to be played.
	Recordable bool
	// Repairs limits the retransmissions of video, and AudioRepairs those of audio. Both may be nil.
	Repairs, AudioRepairs *RepairBudget
}

// NewDown creates a subscription. It sends nothing until it is added to a track and set live.
func NewDown(cfg DownConfig) *Down {
	d := &Down{
		ssrc: cfg.SSRC, rate: int64(cfg.Rate), sound: cfg.Sound, exact: cfg.Exact, joins: cfg.JoinAV1 || !cfg.Exact, writer: cfg.Writer, soon: cfg.Due,
		credit: maxCredit, repair: cfg.Repair, repairSeq: uint16(rand.N(1 << 15)), blank: blanker{frame: cfg.Blank}, recordable: cfg.Recordable,
	}
	d.lastOut = 1<<32 | uint64(rand.N(1<<15))
	d.lastTS = rand.Uint32()
	d.red.pt = NoFormat
	d.changed = cfg.Changed
	d.budget = cfg.AudioRepairs
	if !cfg.Sound {
		d.budget = cfg.Repairs
	}
	d.out.SSRC = cfg.SSRC
	for i := range d.formats {
		d.formats[i], d.repairs[i] = NoFormat, NoFormat
	}
	return d
}

// SSRC returns the stream's SSRC.
func (d *Down) SSRC() uint32 { return d.ssrc }

// SetFormats sets the payload types, by format. Track.Update must follow.
func (d *Down) SetFormats(f Formats) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.formats = f
}

// SetRepairs sets the RTX payload type of each format. Without RTX, packets are retransmitted unchanged.
// numbered means that packets have transport-wide numbers.
func (d *Down) SetRepairs(f Formats, numbered bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.repairs, d.numbered = f, numbered
}

// SetLive sets whether the transport is connected and the client receives the track. Track.Update must follow.
func (d *Down) SetLive(live bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.live = live; !live {
		d.halt()
	}
}

// SetTarget sets the highest layer to send (an empty rid means the best), or pauses the subscription. If it
// reports a change, Track.Update must follow.
func (d *Down) SetTarget(rid string, paused bool) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	changed = d.target != rid || d.paused != paused
	d.target, d.paused = rid, paused
	if !paused {
		d.still = still{}
	}
	return changed
}

// Mismatch reports whether the track has packets that the client has no format
// for.
func (d *Down) Mismatch() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mismatch
}

// Current returns the rid of the layer that is sent, and whether one is.
func (d *Down) Current() (rid string, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current == nil {
		return "", false
	}
	return d.current.Name(), true
}

func (d *Down) layers() (current, wanted *Layer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live {
		return nil, nil
	}
	return d.current, d.wanted
}

// pause stops sending until a layer is chosen again.
func (d *Down) pause() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.halt()
}

// removeSource stops sending the layers of s.
func (d *Down) removeSource(s *Source) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current != nil && d.current.source == s {
		d.stop()
	}
	if d.wanted != nil && d.wanted.source == s {
		d.wanted = nil
	}
}

// removeLayer stops sending l.
func (d *Down) removeLayer(l *Layer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current == l {
		d.stop()
	}
	if d.wanted == l {
		d.wanted = nil
	}
}

func (d *Down) halt() {
	d.stop()
	d.wanted, d.still = nil, still{}
}

// stop closes the segment.
func (d *Down) stop() {
	if d.current == nil {
		return
	}
	d.archive(d.lastIn)
	d.current, d.catchUpNext, d.held, d.open = nil, 0, 0, false
	d.now = segment{}
}

// archive stores the current segment for retransmissions and late packets.
func (d *Down) archive(to uint64) {
	limit := maxSegments
	if d.isPaced() {
		limit = maxPacedSegments
	}
	if len(d.before) >= limit {
		d.before = slices.Delete(d.before, 0, len(d.before)-limit+1)
	}
	s := d.now
	s.to = to
	d.before = append(d.before, s)
}

// chooseLayer sets the wanted layer, and reports whether it differs from the current one.
func (d *Down) chooseLayer(layers []*Layer, now int64) bool {
	d.changed.Mark()
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.live {
		return false
	}
	d.dropOutdatedFormat()
	usable := make([]*Layer, 0, 8) // on the stack
	for _, l := range layers {
		if d.payloadType(l) != NoFormat {
			usable = append(usable, l)
		}
	}
	d.mismatch = len(usable) == 0 && len(layers) > 0
	if len(usable) == 0 {
		return false // keep sending the previous source, if any
	}
	l := d.pickLayer(usable, now)
	if l != d.wanted {
		d.wanted, d.held, d.outdated = l, 0, outdatedKey{}
	}
	if l == nil {
		d.stop()
		d.over = d.lastOut + 1
		return false
	}
	if l == d.current {
		l.wantedAt.Store(now)
	}
	return l != d.current
}

// start begins sending the wanted layer from its cached key frame, if no layer is being sent. It returns the layer
// if a new key frame is needed.
func (d *Down) start(now int64) *Layer {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := d.wanted
	if !d.live || l == nil || l == d.current {
		return nil
	}
	if d.current == nil && d.catchUp(l, now) && !d.sets.recovers {
		return nil
	}
	return l
}

// pickLayer returns the target layer, or the nearest active one, preferring lower layers. Without a target it
// returns the best.
func (d *Down) pickLayer(layers []*Layer, now int64) *Layer {
	if d.paused {
		return nil
	}
	if d.exact {
		for _, l := range layers {
			if l.Name() == d.target {
				return l
			}
		}
		return nil
	}
	var best *Layer
	reached, active := false, lastActive(layers, now)
	for _, l := range limitToOffer(layers, d.target) {
		if !l.stalledAt(active) {
			best = l
		}
		if reached = reached || d.target != "" && l.Name() == d.target; reached && best != nil {
			break
		}
	}
	return best
}

// HasFormat reports whether the client has a payload type for one of the formats.
func (d *Down) HasFormat(numbers []int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, n := range numbers {
		if d.formats[n] != NoFormat {
			return true
		}
	}
	return false
}
