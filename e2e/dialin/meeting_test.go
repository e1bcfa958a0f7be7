//go:build long

package dialin

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/thesyncim/gopus"

	"dragoman/bridge"
	"dragoman/cluster/livekit/guest"
	"dragoman/cluster/livekit/livekittest"
	"dragoman/cmd/ctl"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/k3k/client"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

const (
	room       = "dial-in"
	callerName = "Phone ***567"
)

// openRoom creates the room and its dial-in number.
func openRoom(t testing.TB, n *node.Node) (*ctl.Client, admin.DialIn) {
	operator := node.Operator(n.Admin())
	_, err := operator.Create(t.Context(), admin.Spec{ID: room, Settings: admin.Settings{DefaultRole: "moderator"}})
	must(t, err)
	number, err := operator.SetDialIn(t.Context(), room, admin.DialInRequest{})
	must(t, err)
	return operator, number
}

// awaitCaller waits until the room has a caller in a state.
func awaitCaller(t *testing.T, operator *ctl.Client, what string, holds func(admin.Participant) bool) (id bridge.ParticipantID) {
	t.Helper()
	await(t, "the caller "+what, func() bool {
		r, err := operator.Room(t.Context(), room)
		must(t, err)
		return slices.ContainsFunc(r.Participants, func(p admin.Participant) bool {
			return p.Name == callerName && holds(p) && id.UnmarshalText([]byte(p.ID)) == nil
		})
	})
	return id
}

// encodeTone returns one second of a tone as Opus packets.
func encodeTone(t *testing.T, hz float64) (packets [][]byte) {
	e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: 48000, Channels: 1, Application: gopus.ApplicationAudio})
	must(t, err)
	for n := range 100 {
		pcm, packet := make([]float32, 960), make([]byte, 1000)
		for i := range pcm {
			pcm[i] = float32(sine(hz, n*960+i, 48000))
		}
		size, err := e.Encode(pcm, packet)
		must(t, err)
		packets = append(packets, packet[:size])
	}
	return packets[50:]
}

// joinAsModerator returns a function that sends k3k's moderation commands.
func joinAsModerator(t *testing.T, n *node.Node) (moderate func(action, target string)) {
	rest := client.REST{Base: n.URL() + "/k3k"}
	place, err := rest.Named(t.Context(), room)
	must(t, err)
	pass, err := rest.StartInvited(t.Context(), place.Invite, "", "")
	must(t, err)
	dialer := websocket.Dialer{Subprotocols: []string{"opentalk-signaling-json-v1.0", "ticket#" + pass.Ticket}}
	ws, resp, err := dialer.DialContext(t.Context(), "ws://"+n.Ports().HTTP+"/k3k/signaling", nil)
	must(t, err)
	resp.Body.Close()
	t.Cleanup(func() { ws.Close() })
	send := func(namespace string, payload map[string]string) {
		must(t, ws.WriteJSON(map[string]any{"namespace": namespace, "payload": payload}))
	}
	send("control", map[string]string{"action": "join", "display_name": "Mo"})
	go func() { // responds to pings until the connection is closed
		for err := error(nil); err == nil; {
			_, _, err = ws.ReadMessage()
		}
	}()
	return func(action, target string) { send("moderation", map[string]string{"action": action, "target": target}) }
}

// A caller behind a proxy meets clients of all dialects on two nodes. Each sends a tone of its own.
func TestCallerMeetsAllDialects(t *testing.T) {
	nodes := node.Cluster(t, 2, listenForCalls)
	operator, number := openRoom(t, nodes[0])
	each := func(members []driver.Member, f func(context.Context, driver.Member) error) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
		defer cancel()
		must(t, driver.Each(ctx, members, f))
	}
	var members []driver.Member
	var tones []float64
	for i, d := range driver.Dialects() {
		addr, path := nodes[i%2].Place(d.Name)
		tones = append(tones, float64(700+200*i))
		m := driver.Member{Name: d.Name, Dialect: d.Name, Driver: d.New(driver.Options{
			Addr: addr, Path: path, Name: d.Name, Media: synth.Config{FewCodecs: true, FPS: 2, Bitrate: 30_000, Voice: encodeTone(t, tones[i])},
		})}
		t.Cleanup(m.Close)
		must(t, m.Join(t.Context(), room, bridge.NoRole))
		must(t, m.Publish(t.Context(), bridge.Camera))
		members = append(members, m)
	}
	hear := func(ctx context.Context, m driver.Member) error { return m.Hears(ctx, callerName) }
	deaf := func(ctx context.Context, m driver.Member) error { return m.Deaf(ctx, callerName) }
	mute := func(on bool) func(context.Context, driver.Member) error {
		return func(ctx context.Context, m driver.Member) error { return m.Mute(ctx, on) }
	}
	each(members[3:], mute(true)) // the mix has the loudest four
	moderate := joinAsModerator(t, nodes[0])
	moderate("enable_waiting_room", "")
	await(t, "the waiting room is enabled", func() bool {
		r, err := operator.Room(t.Context(), room)
		return err == nil && r.WaitingRoom
	})

	const own = 440
	phone := startSoftphone(t, own, "<sip:+49301234567@127.0.0.1>;audio_codecs=PCMA")
	phone.dial("sip:100@" + startKamailio(t, `$du = "sip:`+nodes[1].Ports().SIP+`";`))
	phone.press(number.ID + number.PIN)
	id := awaitCaller(t, operator, "waits", func(p admin.Participant) bool { return p.Waiting })
	phone.hears(nil, tones)
	moderate("accept", id.String())
	awaitCaller(t, operator, "is admitted", func(p admin.Participant) bool { return len(p.Streams) == 1 })
	phone.press("12")
	awaitCaller(t, operator, "raises the hand", func(p admin.Participant) bool { return p.Hand })
	each(members, hear)
	phone.hears(tones[:3], append([]float64{own}, tones[3:]...))
	each(members[:3], mute(true))
	each(members[3:], mute(false))
	phone.hears(tones[3:], append([]float64{own}, tones[:3]...))

	phone.enter("/hold\n")
	each(members, deaf)
	phone.enter("/resume\n")
	each(members, hear)
	phone.echo()
	phone.hears(tones[3:], append([]float64{own}, tones[:3]...))

	must(t, operator.Mute(t.Context(), room, admin.Mute{Participants: []bridge.ParticipantID{id}, Track: "audio", Force: true}))
	phone.press("1")
	each(members, deaf)
	must(t, operator.Kick(t.Context(), room, admin.Kick{Participant: id}))
	phone.awaitOutput("terminated")
}

// One caller uses TLS, SRTP and Opus, the other TCP and PCMU. Both authenticate, and dial the ID.
func TestTransportsAndCodecs(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		listenForCalls(c)
		c.TLS, c.SIP.TLSListen, c.SIP.StartMuted = selfSigned(t), "127.0.0.1:0", false
		c.SIP.Trunks = []config.SIPTrunk{{Name: "a", Username: "a", Password: "sesame", RequireSRTP: true}, {Name: "b", Username: "b", Password: "tahini"}}
	}})
	_, number := openRoom(t, n)
	a := startSoftphone(t, 440, "<sip:a@127.0.0.1;transport=tls>;auth_pass=sesame;mediaenc=srtp-mand;audio_codecs=opus/48000/1")
	b := startSoftphone(t, 700, "<sip:b@127.0.0.1;transport=tcp>;auth_pass=tahini;audio_codecs=PCMU")
	a.dial("sip:" + number.ID + "@" + n.Ports().SIPTLS + ";transport=tls")
	b.dial("sip:" + number.ID + "@" + n.Ports().SIP + ";transport=tcp")
	a.press(number.PIN + "0")
	b.press(number.PIN + "0")
	a.hears([]float64{700}, []float64{440})
	b.hears([]float64{440}, []float64{700})
	must(t, n.Close())
	a.awaitOutput("terminated")
	b.awaitOutput("terminated")
}

func selfSigned(t *testing.T) config.TLS {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	file := filepath.Join(t.TempDir(), "pair.pem")
	pair := slices.Concat(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	must(t, os.WriteFile(file, pair, 0o600))
	return config.TLS{Mode: "files", CertFile: file, KeyFile: file}
}

func TestCallerHearsAllTracksOfAParticipant(t *testing.T) {
	n := node.Start(t, node.Options{Config: listenForCalls})
	_, number := openRoom(t, n)
	door := guest.Door{URL: "ws://" + n.Ports().HTTP + "/livekit", Key: "devkey", Secret: "secret"}
	agent, err := door.Dial(t.Context(), room, "Agent", guest.JoinOptions{})
	must(t, err)
	t.Cleanup(agent.Leave)
	livekittest.PublishTone(t, agent, guest.Microphone, 700)
	livekittest.PublishTone(t, agent, guest.Microphone, 900)
	livekittest.PublishTone(t, agent, guest.ScreenSound, 1100)
	phone := startSoftphone(t, 440, "<sip:+49301234567@127.0.0.1>;audio_codecs=PCMA")
	phone.dial("sip:100@" + n.Ports().SIP)
	phone.press(number.ID + number.PIN)
	phone.hears([]float64{700, 900, 1100}, []float64{440})
}
