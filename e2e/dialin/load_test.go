//go:build long

package dialin

import (
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zaf/g711"

	"dragoman/dialects/sip/siptest"
	"dragoman/e2e/node"
)

// sippScenario returns a call that enters a PIN and hangs up.
func sippScenario(pin, inviteHeaders, inviteBody string) string {
	seq := 0
	request := func(method, toTag, kind, body string) string {
		if method != "ACK" {
			seq++
		}
		text := fmt.Sprintf("%[1]s sip:[service]@[remote_ip]:[remote_port] SIP/2.0\nVia: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]\n"+
			"From: <sip:4930123[call_number]@[local_ip]>;tag=[call_number]\nTo: <sip:[service]@[remote_ip]>%[2]s\nCall-ID: [call_id]\nCSeq: %[3]d %[1]s\n"+
			"Contact: <sip:[local_ip]:[local_port]>\n%[4]sContent-Length: [len]\n\n%[5]s", method, toTag, seq, kind, body)
		if method == "ACK" {
			return "<send><![CDATA[\n" + text + "\n]]></send>\n"
		}
		return "<send retrans=\"500\"><![CDATA[\n" + text + "\n]]></send>\n<recv response=\"100\" optional=\"true\"/>\n<recv response=\"200\"/>\n"
	}
	const tag = "[peer_tag_param]"
	all := request("INVITE", "", inviteHeaders, inviteBody) + request("ACK", tag, "", "")
	for _, key := range pin {
		all += request("INFO", tag, "Content-Type: application/dtmf-relay\n", "Signal="+string(key)+"\n")
	}
	return "<?xml version=\"1.0\"?>\n<scenario name=\"dial-in\">\n" + all + request("BYE", tag, "", "") + "</scenario>\n"
}

func sippOffer() string {
	return strings.NewReplacer("\r", "", "audio 9 ", "audio [media_port] ").Replace(siptest.Offer("sendrecv"))
}

// runSIPp plays a scenario a number of times over UDP, and as often over TCP.
func runSIPp(t *testing.T, n *node.Node, scenario, called string, times int) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "call.xml"), []byte(scenario), 0o600))
	for _, transport := range []string{"u1", "t1"} {
		port := vacantRange(t)
		sipp := exec.CommandContext(t.Context(), "sipp", n.Ports().SIP, "-sf", "call.xml", "-s", called, "-t", transport, "-m", strconv.Itoa(times), "-l", "1", "-r", "1000",
			"-i", "127.0.0.1", "-bind_local", "-p", strconv.Itoa(port), "-ci", "127.0.0.1", "-cp", strconv.Itoa(port+1),
			"-mi", "127.0.0.1", "-mp", strconv.Itoa(vacantRange(t)), "-nostdin", "-timeout", "300s", "-timeout_error")
		sipp.Dir = dir
		if output, err := sipp.CombinedOutput(); err != nil {
			t.Fatalf("sipp (make sipp installs it): %v\n%s", err, output)
		}
	}
}

func TestThousandCallsLeaveNothingBehind(t *testing.T) {
	n := node.Start(t, node.Options{Config: listenForCalls, Level: slog.LevelWarn})
	operator, number := openRoom(t, n)
	sockets := func() (count int) {
		all, _ := filepath.Glob("/proc/self/fd/*")
		for _, fd := range all {
			if target, _ := os.Readlink(fd); strings.HasPrefix(target, "socket:") {
				count++
			}
		}
		return count
	}
	goroutinesBefore, socketsBefore := runtime.NumGoroutine(), sockets()
	runSIPp(t, n, sippScenario(number.PIN, "Content-Type: application/sdp\n", sippOffer()), number.ID, 500)
	await(t, "goroutines and sockets are released", func() bool { return runtime.NumGoroutine() <= goroutinesBefore && sockets() <= socketsBefore })
	r, err := operator.Room(t.Context(), room)
	if must(t, err); len(r.Participants) > 0 {
		t.Errorf("participants remain: %+v", r.Participants)
	}
	for _, want := range []string{"sip_calls 0\n", "sip_joined_total 1000\n"} {
		if !strings.Contains(readMetrics(t, n), want) {
			t.Errorf("the metrics lack %q", want)
		}
	}
}

func readMetrics(t *testing.T, n *node.Node) string {
	resp, err := http.Get(n.Admin() + "/metrics")
	must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	return string(text)
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// dialWithRTP joins a caller, and returns its signalling and its RTP socket.
func dialWithRTP(b testing.TB, n *node.Node, i int, id, keys string) (*siptest.Phone, net.Conn) {
	conn, err := net.Dial("udp", n.Ports().SIP)
	must(b, err)
	phone := siptest.NewPhone(b, conn, fmt.Sprint(49301234000+i), id)
	port := regexp.MustCompile(`m=audio (\d+)`).FindStringSubmatch(phone.Call())[1]
	phone.Press(keys)
	rtp, err := net.Dial("udp", "127.0.0.1:"+port)
	must(b, err)
	b.Cleanup(func() { rtp.Close() })
	return phone, rtp
}

// pcmaFrame returns 20 ms of a tone with the noise of a telephone line.
func pcmaFrame(loudness float64) []byte {
	frame := make([]byte, 160)
	for i := range frame {
		frame[i] = g711.EncodeAlawFrame(int16(32767*loudness*sine(500, i, 8000) + 20*rand.NormFloat64()))
	}
	return frame
}

func isLoud(pcma []byte) bool {
	return slices.ContainsFunc(pcma, func(b byte) bool { return g711.DecodeAlawFrame(b) > 3000 })
}

func TestAudioResumesAfterHold(t *testing.T) {
	n := node.Start(t, node.Options{Config: listenForCalls})
	_, number := openRoom(t, n)
	_, speaker := dialWithRTP(t, n, 0, number.ID, number.PIN+"10")
	phone, listener := dialWithRTP(t, n, 1, number.ID, number.PIN+"0")
	seq, buf, tick := uint32(0), make([]byte, 1500), time.NewTicker(20*time.Millisecond)
	defer tick.Stop()
	hears := func() bool { // most of half a second
		loud := 0
		for range 25 {
			<-tick.C
			seq++
			header := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, 0x8008<<16|seq), uint64(seq*160)<<32|1)
			for line, loudness := range map[net.Conn]float64{speaker: 1, listener: 0} {
				_, err := line.Write(slices.Concat(header, pcmaFrame(loudness)))
				must(t, err)
			}
			must(t, listener.SetReadDeadline(time.Now().Add(5*time.Millisecond)))
			for size, err := listener.Read(buf); err == nil; size, err = listener.Read(buf) {
				if isLoud(buf[12:size]) {
					loud++
				}
			}
		}
		return loud > 15
	}
	await(t, "audio before hold", hears)
	phone.Do(200, "INVITE", siptest.Offer("sendonly"))
	await(t, "no audio on hold", func() bool { return !hears() })
	if hears() {
		t.Error("audio arrives on hold")
	}
	phone.Do(200, "INVITE", siptest.Offer("sendrecv"))
	await(t, "audio after hold", hears)
}

// BenchmarkHundredCalls measures 100 G.711 calls in one room. In each iteration of one second, one caller speaks for
// half of it. The latency runs from sending the first loud packet to its arrival at another caller, plus the 20 ms
// in which a telephone fills a packet. The CPU time includes that of the simulated telephones.
func BenchmarkHundredCalls(b *testing.B) {
	for name, keys := range map[string]string{"99 muted": "0", "all unmuted": "10"} {
		b.Run(name, func(b *testing.B) {
			n := node.Start(b, node.Options{Config: listenForCalls, Level: slog.LevelWarn})
			_, number := openRoom(b, n)
			_, speaker := dialWithRTP(b, n, 0, number.ID, number.PIN+"10")
			lines := []net.Conn{speaker}
			for i := 1; i < 100; i++ {
				_, line := dialWithRTP(b, n, i, number.ID, number.PIN+keys)
				lines = append(lines, line)
			}
			measureCalls(b, lines)
		})
	}
}

func measureCalls(b *testing.B, lines []net.Conn) {
	var heard atomic.Pointer[time.Time]
	go func() { // until the socket is closed
		for buf := make([]byte, 1500); ; {
			size, err := lines[len(lines)-1].Read(buf)
			if err != nil {
				return
			}
			if isLoud(buf[12:size]) {
				heard.CompareAndSwap(nil, new(time.Now()))
			}
		}
	}()
	quiet, loud, packet, seq := pcmaFrame(0), pcmaFrame(1), make([]byte, 12, 172), uint32(0)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	second := func() time.Duration {
		heard.Store(nil)
		var spoke time.Time
		for frame := range 50 {
			if <-tick.C; frame == 0 {
				spoke = time.Now()
			}
			seq++
			binary.BigEndian.PutUint32(packet, 0x8008<<16|seq&0xffff)
			binary.BigEndian.PutUint32(packet[4:], seq*160)
			for i, line := range lines {
				binary.BigEndian.PutUint32(packet[8:], uint32(i+1))
				payload := quiet
				if i == 0 && frame < 25 {
					payload = loud
				}
				_, err := line.Write(append(packet, payload...))
				must(b, err)
			}
		}
		if heard.Load() == nil {
			return time.Hour
		}
		return heard.Load().Sub(spoke) + 20*time.Millisecond
	}
	for range 3 {
		second()
	}
	var latencies []time.Duration
	cpu, start := cpuTime(), time.Now()
	for b.Loop() {
		latencies = append(latencies, second())
	}
	b.ReportMetric(float64(cpuTime()-cpu)/float64(time.Since(start)), "cores")
	slices.Sort(latencies)
	b.ReportMetric(latencies[len(latencies)/2].Seconds()*1000, "median-ms")
	b.ReportMetric(slices.Max(latencies).Seconds()*1000, "max-ms")
}
