package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	lk "github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge/sdpscan"
	"dragoman/media/synth"
)

// livekit is a LiveKit server in a child process, measured with the same clients. It implements subject.
type livekit struct {
	cmd    *exec.Cmd
	dir    string // holds its configuration file
	addr   string
	secret string

	mu    sync.Mutex
	all   []*participant
	rooms map[int][]*participant // publishers, by room
}

const lkKey = "bench"

func startLiveKit(ctx context.Context, binary string) (_ *livekit, err error) {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return nil, err
	}
	l := &livekit{dir: dir, rooms: map[int][]*participant{}, secret: strings.Repeat("not a secret ", 4)}
	defer func() {
		if err != nil {
			err = errors.Join(err, l.stop())
		}
	}()
	ports, err := freePorts(2)
	if err != nil {
		return nil, err
	}
	l.addr = fmt.Sprintf("127.0.0.1:%d", ports[0])
	config := fmt.Sprintf(`port: %d
bind_addresses: ["127.0.0.1"]
rtc: {udp_port: %d, tcp_port: 0, node_ip: 127.0.0.1, use_external_ip: false, enable_loopback_candidate: true,
      interfaces: {includes: [lo]}, ips: {includes: ["127.0.0.1/32"]}}
keys: {%s: "%s"}
logging: {level: error}
`, ports[0], ports[1], lkKey, l.secret)
	file := dir + "/livekit.yaml"
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return nil, err
	}
	l.cmd = exec.CommandContext(ctx, binary, "--config", file)
	l.cmd.Stderr = os.Stderr
	if err := l.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot start LiveKit: %w", err)
	}
	return l, l.waitReady(ctx)
}

// freePorts returns n port numbers that are free for TCP.
func freePorts(n int) (all []int, err error) {
	for range n {
		c, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer c.Close()
		all = append(all, c.Addr().(*net.TCPAddr).Port)
	}
	return all, nil
}

// waitReady waits until the server responds to HTTP.
func (l *livekit) waitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	for {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+l.addr, nil)
		if err != nil {
			return err
		}
		if answer, err := http.DefaultClient.Do(r); err == nil {
			_ = answer.Body.Close()
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("LiveKit did not start: %w", ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// publish implements subject.
func (l *livekit) publish(ctx context.Context, c *synth.Client, room int, s Scenario) (*synth.Peer, error) {
	subscribe := "0"
	if s.Meeting {
		subscribe = "1"
	}
	p, err := l.join(ctx, c, room, subscribe)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	l.rooms[room] = append(l.rooms[room], p)
	l.mu.Unlock()
	if err := p.up.Publish(true, !s.Audio); err != nil {
		return nil, err
	}
	return p.up, p.offer(ctx)
}

// subscribe implements subject.
func (l *livekit) subscribe(ctx context.Context, c *synth.Client, room, self int) (*synth.Peer, error) {
	if self >= 0 {
		l.mu.Lock()
		p := l.rooms[room][self]
		l.mu.Unlock()
		return p.down, p.down.WaitConnected(ctx)
	}
	p, err := l.join(ctx, c, room, "1")
	if err != nil {
		return nil, err
	}
	return p.down, p.down.WaitConnected(ctx)
}

// usage implements subject, by reading /proc.
func (l *livekit) usage() (u usage, err error) {
	const hertz = 100 // USER_HZ, which is the same on all platforms
	dir := "/proc/" + strconv.Itoa(l.cmd.Process.Pid)
	stat, err := os.ReadFile(dir + "/stat")
	if err != nil {
		return u, fmt.Errorf("cannot read LiveKit's CPU usage: %w", err)
	}
	const user, system = 11, 12 // field indexes after the process name
	_, rest, _ := strings.Cut(string(stat), ") ")
	f := strings.Fields(rest)
	if len(f) <= system {
		return u, errors.New("cannot read LiveKit's CPU usage: its stat file in /proc has too few fields")
	}
	for _, at := range []int{user, system} {
		n, err := strconv.Atoi(f[at])
		if err != nil {
			return u, err
		}
		u.CPU += time.Duration(n) * time.Second / hertz
	}
	u.Memory = residentBytes(dir + "/status")
	return u, nil
}

// stop implements subject.
func (l *livekit) stop() error {
	l.mu.Lock()
	for _, p := range l.all {
		p.close()
	}
	l.mu.Unlock()
	if l.cmd != nil && l.cmd.Process != nil {
		_ = l.cmd.Process.Kill() // a graceful shutdown would wait for all participants to leave
		_ = l.cmd.Wait()
	}
	return os.RemoveAll(l.dir)
}

// participant is a LiveKit signalling client with a publisher and a subscriber peer connection.
type participant struct {
	up, down *synth.Peer
	ws       *websocket.Conn
	answers  chan *lk.SessionDescription
	tracks   chan string
	done     chan struct{}
	wg       sync.WaitGroup

	mu           sync.Mutex // guards WebSocket writes and the fields below
	early        map[*synth.Peer][]string
	hasRemoteSDP map[*synth.Peer]bool // has a remote description
}

func (l *livekit) join(ctx context.Context, c *synth.Client, room int, subscribe string) (*participant, error) {
	l.mu.Lock()
	name := "p" + strconv.Itoa(len(l.all))
	l.mu.Unlock()
	token, err := auth.NewAccessToken(lkKey, l.secret).SetIdentity(name).
		SetVideoGrant(&auth.VideoGrant{RoomJoin: true, Room: "room" + strconv.Itoa(room)}).ToJWT()
	if err != nil {
		return nil, err
	}
	q := url.Values{"access_token": {token}, "auto_subscribe": {subscribe}, "protocol": {"15"}, "sdk": {"go"}, "version": {"2.0.0"}}
	ws, answer, err := websocket.DefaultDialer.DialContext(ctx, "ws://"+l.addr+"/rtc?"+q.Encode(), nil)
	if err != nil {
		return nil, fmt.Errorf("cannot join the LiveKit room: %w", err)
	}
	_ = answer.Body.Close()
	p := &participant{
		ws: ws, answers: make(chan *lk.SessionDescription, 1), tracks: make(chan string, 8), done: make(chan struct{}),
		early: map[*synth.Peer][]string{}, hasRemoteSDP: map[*synth.Peer]bool{},
	}
	if p.up, err = c.Peer(); err == nil {
		p.down, err = c.Peer()
	}
	if err != nil {
		return nil, errors.Join(err, ws.Close())
	}
	l.mu.Lock()
	l.all = append(l.all, p)
	l.mu.Unlock()
	p.wg.Go(p.read)
	p.wg.Go(p.ping)
	return p, nil
}

func (p *participant) close() {
	close(p.done)
	_ = p.ws.Close()
	p.wg.Wait()
}

func (p *participant) send(m *lk.SignalRequest) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ws.WriteMessage(websocket.BinaryMessage, b)
}

// ping keeps the signalling connection alive.
func (p *participant) ping() {
	t := time.NewTicker(5 * time.Second)
	defer t.Stop()
	for {
		select {
		case <-p.done:
			return
		case now := <-t.C:
			_ = p.send(&lk.SignalRequest{Message: &lk.SignalRequest_PingReq{PingReq: &lk.Ping{Timestamp: now.UnixMilli()}}})
		}
	}
}

// read handles the server's signalling messages.
func (p *participant) read() {
	for {
		_, b, err := p.ws.ReadMessage()
		if err != nil {
			return
		}
		var m lk.SignalResponse
		if proto.Unmarshal(b, &m) != nil {
			continue
		}
		switch x := m.Message.(type) {
		case *lk.SignalResponse_Offer:
			p.answer(x.Offer)
		case *lk.SignalResponse_Answer:
			p.answers <- x.Answer
		case *lk.SignalResponse_TrackPublished:
			p.tracks <- x.TrackPublished.Cid
		case *lk.SignalResponse_Trickle:
			p.addCandidate(x.Trickle)
		}
	}
}

// answer answers the server's offer for the subscriber connection.
func (p *participant) answer(offer *lk.SessionDescription) {
	ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
	defer cancel()
	text, err := p.down.Answer(ctx, offer.Sdp)
	if err != nil {
		return // no media will arrive, which the caller detects
	}
	p.flushCandidates(p.down)
	_ = p.send(&lk.SignalRequest{Message: &lk.SignalRequest_Answer{Answer: &lk.SessionDescription{Type: "answer", Sdp: text, Id: offer.Id}}})
}

// addCandidate adds a remote ICE candidate, or queues it until the remote description is set.
func (p *participant) addCandidate(t *lk.TrickleRequest) {
	var c struct {
		Candidate string `json:"candidate"`
	}
	if json.Unmarshal([]byte(t.CandidateInit), &c) != nil {
		return
	}
	to := p.up
	if t.Target == lk.SignalTarget_SUBSCRIBER {
		to = p.down
	}
	p.mu.Lock()
	begun := p.hasRemoteSDP[to]
	if !begun {
		p.early[to] = append(p.early[to], c.Candidate)
	}
	p.mu.Unlock()
	if begun {
		_ = to.AddCandidate(c.Candidate, "", 0)
	}
}

func (p *participant) flushCandidates(to *synth.Peer) {
	p.mu.Lock()
	early := p.early[to]
	p.early[to], p.hasRemoteSDP[to] = nil, true
	p.mu.Unlock()
	for _, c := range early {
		_ = to.AddCandidate(c, "", 0)
	}
}

// offer publishes the tracks of the publisher connection.
func (p *participant) offer(ctx context.Context) error {
	text, err := p.up.Offer(ctx)
	if err != nil {
		return err
	}
	for s := range sdpscan.Media(text) {
		ids := strings.Fields(s.Value("msid"))
		if len(ids) != 2 {
			continue
		}
		add := &lk.AddTrackRequest{Cid: ids[1], Name: ids[1], Type: lk.TrackType_AUDIO, Source: lk.TrackSource_MICROPHONE, DisableRed: true}
		if s.Kind == "video" {
			add.Type, add.Source, add.Width, add.Height = lk.TrackType_VIDEO, lk.TrackSource_CAMERA, 1280, 720
		}
		if err := p.send(&lk.SignalRequest{Message: &lk.SignalRequest_AddTrack{AddTrack: add}}); err != nil {
			return err
		}
		select {
		case <-p.tracks:
		case <-ctx.Done():
			return fmt.Errorf("LiveKit did not confirm the published track: %w", ctx.Err())
		}
	}
	if err := p.send(&lk.SignalRequest{Message: &lk.SignalRequest_Offer{Offer: &lk.SessionDescription{Type: "offer", Sdp: text}}}); err != nil {
		return err
	}
	select {
	case a := <-p.answers:
		if err := p.up.Accept(ctx, a.Sdp); err != nil {
			return err
		}
	case <-ctx.Done():
		return fmt.Errorf("LiveKit did not answer the offer: %w", ctx.Err())
	}
	p.flushCandidates(p.up)
	return p.up.WaitConnected(ctx)
}
