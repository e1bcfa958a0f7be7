//go:build long && !race && unix

package capture

import (
	"cmp"
	"encoding/binary"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/thesyncim/gopus"

	"dragoman/bridge"
	"dragoman/media/frames"
	"dragoman/media/recorder/capture/capturetest"
)

var meetingLength = flag.Duration("meeting.length", 30*time.Second, "the length of BenchmarkMeeting's meeting")

const (
	meetingPeople = 30
	meetingTurn   = 8 * time.Second
	cameraFrames  = reducedRate * int(keyInterval/time.Second)
)

// encodeCamera returns the frames between two key frames of a camera of 320x180 with a swaying subject and sensor noise.
func encodeCamera(b *testing.B, hue int) (frames [][]byte) {
	const texture = "mandelbrot=r=15:s=%s:start_scale=%g,trim=end_frame=1,format=yuv420p,gblur=0.7,hue=%d:0.5,loop=-1:1,setpts=N/15/TB"
	graph := fmt.Sprintf(texture+"[a];"+texture, "320x180", 0.01, hue, "140x160", 0.3, hue) +
		",rotate=0.06*sin(2*t),crop=120:140[b];[a][b]overlay=100+8*sin(t):40,noise=alls=4:allf=t"
	args := strings.Fields(fmt.Sprintf("-frames:v %d -g %[1]d -c:v libvpx -threads 1 -deadline realtime -cpu-used -8 -b:v 150k -f ivf -", cameraFrames))
	return capturetest.SplitIVF(capturetest.FFmpeg(b, append([]string{"-filter_complex", graph}, args...)...))
}

// encodeMicrophone returns one turn of an FFmpeg input as a browser sends it without DTX.
func encodeMicrophone(b *testing.B, input ...string) (packets []audioPacket) {
	raw := capturetest.FFmpeg(b, append(input, "-t", seconds(meetingTurn), "-ar", "48000", "-ac", "1", "-f", "f32le", "-")...)
	pcm := make([]float32, len(raw)/4/960*960)
	binary.Decode(raw, binary.LittleEndian, pcm)
	e, _ := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: opusRate, Channels: 1, Application: gopus.ApplicationVoIP})
	e.SetBitrate(32000)
	for samples := range slices.Chunk(pcm, 960) {
		data, err := e.EncodeFloat32(samples)
		if err != nil {
			b.Fatal(err)
		}
		energy := 1e-9
		for _, v := range samples {
			energy += float64(v*v) / 960
		}
		packets = append(packets, audioPacket{length: audioFrame, data: data, level: uint8(-10 * math.Log10(energy))})
	}
	return packets
}

// attendee is a participant of the synthesized meeting.
type attendee struct {
	Source
	camera [][]byte
	joined time.Duration
	sent   int // frames
	phase  int // the frame at which the camera's loop restarts once, so that the key frames of the cameras differ in time
}

// send adds the media of one audioFrame to the attendee's source.
func (a *attendee) send(src *source, at time.Duration, microphone []audioPacket) {
	p := microphone[(int(at/audioFrame)+a.phase)%len(microphone)]
	p.at = at
	src.audio.packets = append(src.audio.packets, p)
	if due := a.joined + time.Duration(a.sent)*time.Second/reducedRate; due <= at && a.Video == live {
		n := a.sent
		if n >= a.phase {
			n = (n - a.phase) % len(a.camera)
		}
		src.video.Frames = append(src.video.Frames, frames.Frame{At: due, Codec: frames.VP8, Data: a.camera[n], Key: n == 0, Width: 320, Height: 180})
		a.sent++
	}
	src.writeUntil(at)
}

// synthesizeMeeting writes a capture of 30 participants with open microphones. The speaker changes every 8 s. Every 30 s,
// one participant is replaced and one camera is switched. A shorter meeting is the start of a longer one.
func synthesizeMeeting(b *testing.B, dir string, length time.Duration) {
	wav := filepath.Join(b.TempDir(), "speech.wav")
	if err := exec.Command("espeak-ng", "-w", wav, strings.Repeat("The next item on our agenda is the budget for the coming year. ", 3)).Run(); err != nil {
		b.Fatal("espeak-ng (install it with `make espeak-ng`): ", err)
	}
	speech, noise := encodeMicrophone(b, "-i", wav), encodeMicrophone(b, "-filter_complex", "anoisesrc=c=pink:a=0.01:seed=1,tremolo=0.7:0.5")
	cameras := [][][]byte{encodeCamera(b, 0), encodeCamera(b, 120), encodeCamera(b, 240)}
	os.MkdirAll(dir, 0o700)
	s, err := newSession(&disk{dir: dir, create: createFile, counts: &counters{}}, testEpoch, nil)
	if err != nil {
		b.Fatal(err)
	}
	random, people, speaker := rand.New(rand.NewPCG(1, 2)), make([]attendee, meetingPeople), 0
	join := func(a *attendee, at time.Duration) {
		*a = attendee{camera: cameras[s.count%len(cameras)], joined: at, phase: random.IntN(cameraFrames)}
		a.Source = Source{Publication: bridge.NewPublicationID(), Participant: bridge.NewParticipantID(), Name: fmt.Sprint("Student ", s.count+1), Audio: live, Video: live}
		s.setSource(a.Source, [2]*frames.Input{}, at)
	}
	for i := range people {
		join(&people[i], 0)
	}
	for at := time.Duration(0); at < length; at += audioFrame {
		if at%meetingTurn == 0 {
			speaker = (speaker + 1 + random.IntN(meetingPeople-1)) % meetingPeople
			s.setSpeaker(people[speaker].Participant, at)
		}
		switch a := &people[random.IntN(meetingPeople)]; at % (30 * time.Second) {
		case 13 * time.Second:
			s.removeSource(a.Publication, at)
			join(a, at)
		case 27 * time.Second:
			for i := range people {
				if p := &people[i]; p == a || p.Video == muted {
					p.Video, p.joined, p.sent = map[bool]bridge.TrackState{true: muted, false: live}[p == a], at, 0
					s.setSource(p.Source, [2]*frames.Input{}, at)
				}
			}
		}
		for i := range people {
			microphone := noise
			if i == speaker {
				microphone = speech
			}
			people[i].send(s.findSource(people[i].Publication), at, microphone)
		}
		if at%flushInterval == 0 {
			s.advance(at)
		}
	}
	if err := s.close(length); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkMeeting finishes the recording of synthesizeMeeting as a node does, and reports the CPU minutes for each hour.
// RECORD_KEEP names a directory that keeps the capture and the result.
func BenchmarkMeeting(b *testing.B) {
	dir := filepath.Join(cmp.Or(os.Getenv("RECORD_KEEP"), b.TempDir()), "meeting-"+meetingLength.String())
	if x, err := ReadIndex(dir); err != nil || !x.Ended {
		synthesizeMeeting(b, dir, *meetingLength)
	}
	var mixing, total time.Duration
	for b.Loop() {
		os.Remove(filepath.Join(dir, MixFile))
		DiscardWork(dir)
		start := totalCPU()
		if err := Mix(b.Context(), MixOptions{Program: OwnProgram()}, dir); err != nil {
			b.Fatal(err)
		}
		mixing += totalCPU() - start
		result, err := Compose(b.Context(), dir, filepath.Join(dir, "result.mp4"), ComposeOptions{Workers: runtime.GOMAXPROCS(0)})
		if err != nil || len(result.Warnings) > 0 || result.Duration != *meetingLength {
			b.Fatal(result, err)
		}
		total += totalCPU() - start
	}
	hours := float64(b.N) * meetingLength.Hours()
	b.ReportMetric(mixing.Minutes()/hours, "mix-min/h")
	b.ReportMetric(total.Minutes()/hours, "total-min/h")
	b.ReportMetric(total.Seconds()/b.Elapsed().Seconds(), "busy-cores")
}
