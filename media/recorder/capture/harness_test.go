package capture

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/frames/framestest"
)

func TestMain(m *testing.M) {
	ServeMix()
	os.Exit(m.Run())
}

// rig is a capture of simulated publishers, for a synctest bubble.
type rig struct {
	*Capture
	t   testing.TB
	dir string
	net *framestest.Network
}

func newRig(t testing.TB, create createFunc) *rig {
	r := &rig{t: t, dir: t.TempDir(), net: framestest.NewNetwork()}
	var err error
	if r.Capture, err = start(Config{Dir: r.dir}, r.net.Subscribe, create); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Close()
		r.net.Close()
	})
	return r
}

// finish closes the capture and returns its index.
func (r *rig) finish() *Index {
	r.t.Helper()
	if err := r.Close(); err != nil {
		r.t.Fatal(err)
	}
	x, err := ReadIndex(r.dir)
	if err != nil {
		r.t.Fatal(err)
	}
	return x
}

type stream = framestest.Stream

type publisher struct {
	Source
	*framestest.Publisher
	r *rig
}

// publish adds a source to the capture.
func (r *rig) publish(name string, kind bridge.Source, audio, video bridge.TrackState) *publisher {
	p := r.newPublisher(name, kind)
	p.set(audio, video)
	return p
}

func (r *rig) newPublisher(name string, kind bridge.Source) *publisher {
	p := &publisher{r: r}
	p.Source = Source{Publication: bridge.NewPublicationID(), Participant: bridge.NewParticipantID(), Name: name, Kind: kind}
	p.Publisher = r.net.NewPublisher(p.Publication)
	return p
}

func (p *publisher) set(audio, video bridge.TrackState) {
	p.Audio, p.Video = audio, video
	if err := p.r.Set(p.Source); err != nil {
		p.r.t.Fatal(err)
	}
}

type block struct {
	at   time.Duration // on the capture's clock
	key  bool
	data []byte
}

// sent returns the time that FakeVP8 wrote into a frame.
func (b block) sent() time.Duration {
	return time.Duration(binary.BigEndian.Uint64(b.data[len(b.data)-8:]))
}

// readWebM returns the blocks of a file.
func readWebM(t testing.TB, dir string, f File) (audio, video []block) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, f.Name))
	if err != nil {
		t.Fatal(err)
	}
	_, segmentAt := webmHeader(0, 0, 0)
	if size := binary.BigEndian.Uint64(b[segmentAt-8:]) & unknownSize; int64(size) != int64(len(b))-segmentAt {
		t.Fatalf("the segment has size %d in a file of %d bytes", size, len(b))
	}
	for b = b[bytes.Index(b, []byte(idCluster)):]; bytes.HasPrefix(b, []byte(idCluster)); {
		end := topHeaderSize + binary.BigEndian.Uint64(b[4:])&unknownSize
		for c := b[clusterBlocksAt:end]; len(c) > 0; {
			next := blockHeaderSize + binary.BigEndian.Uint32(c[1:])&(1<<28-1)
			ms := int64(binary.BigEndian.Uint64(b[clusterTimeAt:])) + int64(int16(binary.BigEndian.Uint16(c[6:])))
			found := block{at: f.Start + time.Duration(ms)*time.Millisecond, key: c[8]&blockKeyFlag != 0, data: c[9:next]}
			if c[5] == 0x80|videoTrackID {
				video = append(video, found)
			} else {
				audio = append(audio, found)
			}
			c = c[next:]
		}
		b = b[end:]
	}
	if len(video) > 0 && !bytes.HasPrefix(b, []byte(idCues)) {
		t.Fatal("no cues follow the clusters")
	}
	return audio, video
}

func eventsOf(x *Index, kind string) (all []Event) {
	for _, e := range x.Events {
		if e.Type == kind {
			all = append(all, e)
		}
	}
	return all
}
