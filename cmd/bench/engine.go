package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/synth"
)

// engineVariable is the environment variable that marks the child process and selects its engine.
const engineVariable = "DRAGOMAN_BENCH_ENGINE"

// profileVariable is the environment variable that names the file for the child's CPU profile.
const profileVariable = "DRAGOMAN_BENCH_PROFILE"

// startCPUProfile starts a CPU profile, unless file is empty.
func startCPUProfile(file string) (stop func(), err error) {
	if file == "" {
		return func() {}, nil
	}
	f, err := os.Create(file)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}, nil
}

// writeHeapProfile writes a heap profile to file.
func writeHeapProfile(file string) error {
	runtime.GC()
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(pprof.Lookup("heap").WriteTo(f, 0), f.Close())
}

// Engine runs the engine until standard input is closed, if Run started this process. Otherwise it returns false
// immediately.
func Engine() (ran bool, err error) {
	if os.Getenv(engineVariable) == "" {
		return false, nil
	}
	return true, serve(os.Getenv(engineVariable), os.Stdin, os.Stdout)
}

// request is one JSON line sent to the engine's process, which responds with a reply.
type request struct {
	Op   string // "publish", "subscribe", "accept", "leave", "usage" or "heap"
	Peer int
	Room bridge.RoomID // in which the loudest voices are chosen; empty: all are forwarded
	Pubs []bridge.PublicationID
	SDP  string
	File string
}

type reply struct {
	Peer  int
	SDP   string
	Error string
	Usage usage
}

// usage is the resource usage of the engine's process.
type usage struct {
	CPU    time.Duration
	Memory int // bytes
}

// engineServer is the state of the child process.
type engineServer struct {
	engine *media.Engine
	peers  []bridge.Peer
}

func serve(kind string, in io.Reader, out io.Writer) error {
	stop, err := startCPUProfile(os.Getenv(profileVariable))
	if err != nil {
		return err
	}
	defer stop()
	media.Tune(0)
	e, err := media.New(media.Config{UDP: "127.0.0.1:0", MaxBitrate: 10_000_000, MaxSpeakers: media.Default().MaxSpeakers, Engine: kind})
	if err != nil {
		return err
	}
	s := &engineServer{engine: e}
	lines, w := json.NewDecoder(bufio.NewReader(in)), json.NewEncoder(out)
	for {
		var r request
		if err := lines.Decode(&r); err != nil {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return errors.Join(err, e.Close())
		}
		answer, err := s.do(r)
		if err != nil {
			answer.Error = err.Error()
		}
		if err := w.Encode(answer); err != nil {
			return errors.Join(err, e.Close())
		}
	}
}

func (s *engineServer) do(r request) (reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	switch r.Op {
	case "publish", "subscribe":
		return s.offer(ctx, r)
	case "accept":
		return reply{}, s.peers[r.Peer].Accept(ctx, bridge.SDP(r.SDP))
	case "leave":
		p := s.peers[r.Peer]
		if s.peers[r.Peer] = nil; r.Peer == len(s.peers)-1 {
			s.peers = s.peers[:r.Peer]
		}
		return reply{}, p.Close()
	case "heap":
		if r.File == "" {
			return reply{}, nil
		}
		return reply{}, writeHeapProfile(r.File)
	case "usage":
		return reply{Usage: usage{CPU: cpuTime(), Memory: memoryUsage()}}, nil
	}
	return reply{}, fmt.Errorf("unknown operation %q", r.Op)
}

func (s *engineServer) offer(ctx context.Context, r request) (reply, error) {
	p, err := s.engine.NewPeer(ctx, bridge.PeerConfig{
		ID: bridge.NewPeerID(), Room: r.Room, Owner: bridge.NewParticipantID(), Notify: func(bridge.Event) {},
		PeerOptions: bridge.PeerOptions{Codecs: []string{"opus", "VP8"}},
	})
	if err != nil {
		return reply{}, err
	}
	s.peers = append(s.peers, p)
	for _, id := range r.Pubs {
		if r.Op == "publish" {
			err = p.Receive(id, bridge.Camera)
		} else {
			err = p.Send(id, bridge.SendOptions{})
		}
		if err != nil {
			return reply{}, err
		}
	}
	offer, err := p.Offer(ctx)
	return reply{Peer: len(s.peers) - 1, SDP: string(offer)}, err
}

// engineProcess is the parent's handle on the child process. It implements subject.
type engineProcess struct {
	cmd   *exec.Cmd
	in    io.WriteCloser
	w     *json.Encoder
	r     *json.Decoder
	rooms map[int][]bridge.PublicationID

	heapFile string // see Options.Heap
	newest   int    // index of the most recent connection
}

// publish implements subject.
func (p *engineProcess) publish(ctx context.Context, c *synth.Client, room int, s Scenario) (*synth.Peer, error) {
	peer, err := c.Peer()
	if err != nil {
		return nil, err
	}
	if err := peer.Publish(true, !s.Audio); err != nil {
		return nil, err
	}
	id := bridge.NewPublicationID()
	p.rooms[room] = append(p.rooms[room], id)
	r := request{Op: "publish", Pubs: []bridge.PublicationID{id}}
	if s.Talkers > 0 {
		r.Room = bridge.RoomID(fmt.Sprint("room", room))
	}
	return peer, p.connect(ctx, peer, r)
}

// subscribe implements subject.
func (p *engineProcess) subscribe(ctx context.Context, c *synth.Client, room, self int) (*synth.Peer, error) {
	peer, err := c.Peer()
	if err != nil {
		return nil, err
	}
	var ids []bridge.PublicationID
	for i, id := range p.rooms[room] {
		if i != self {
			ids = append(ids, id)
		}
	}
	return peer, p.connect(ctx, peer, request{Op: "subscribe", Pubs: ids})
}

// leave closes the most recent connection.
func (p *engineProcess) leave() error {
	_, err := p.call(request{Op: "leave", Peer: p.newest})
	return err
}

// connect requests an offer from the engine, answers it and waits for the connection.
func (p *engineProcess) connect(ctx context.Context, peer *synth.Peer, r request) error {
	offer, err := p.call(r)
	if err != nil {
		return err
	}
	p.newest = offer.Peer
	answer, err := peer.Answer(ctx, offer.SDP)
	if err != nil {
		return err
	}
	if _, err := p.call(request{Op: "accept", Peer: offer.Peer, SDP: answer}); err != nil {
		return err
	}
	return peer.WaitConnected(ctx)
}

// startEngine runs a Dragoman binary as an engine. It may be another build, so requests must stay compatible.
func startEngine(ctx context.Context, binary string, o Options) (*engineProcess, error) {
	cmd := exec.CommandContext(ctx, binary)
	cmd.Env = append(os.Environ(), engineVariable+"="+o.Engine, profileVariable+"="+o.Profile)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot start the engine process: %w", err)
	}
	return &engineProcess{
		cmd: cmd, in: in, w: json.NewEncoder(in), r: json.NewDecoder(bufio.NewReader(out)), rooms: map[int][]bridge.PublicationID{}, heapFile: o.Heap,
	}, nil
}

func (p *engineProcess) call(r request) (reply, error) {
	if err := p.w.Encode(r); err != nil {
		return reply{}, fmt.Errorf("cannot send the %s request to the engine process: %w", r.Op, err)
	}
	var answer reply
	if err := p.r.Decode(&answer); err != nil {
		return reply{}, fmt.Errorf("cannot read the engine process's response to %s: %w", r.Op, err)
	}
	if answer.Error != "" {
		return reply{}, fmt.Errorf("%s: %s", r.Op, answer.Error)
	}
	return answer, nil
}

func (p *engineProcess) usage() (usage, error) {
	r, err := p.call(request{Op: "usage"})
	return r.Usage, err
}

func (p *engineProcess) stop() error {
	return errors.Join(p.in.Close(), p.cmd.Wait())
}
