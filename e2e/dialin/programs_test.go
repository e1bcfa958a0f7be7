//go:build long

package dialin

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"math/cmplx"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// await polls a condition.
func await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(testkit.Timeout); !holds(); <-tick.C {
		if time.Now().After(deadline) {
			t.Fatalf("timeout: %s", what)
		}
	}
}

// vacantRange returns the first of four consecutive free ports. It is even.
func vacantRange(t testing.TB) int {
	free := map[int]bool{}
	for range 2000 {
		port, err := vacant.Port()
		must(t, err)
		free[port] = true
		if p := port &^ 3; free[p] && free[p+1] && free[p+2] && free[p+3] {
			return p
		}
	}
	t.Fatal("no four consecutive ports are free")
	return 0
}

// startProgram runs a program until the test ends, and returns a function that reads its output.
func startProgram(t *testing.T, dir, name string, args ...string) (output func() string) {
	log, err := os.Create(filepath.Join(dir, "output"))
	must(t, err)
	ctx, stop := context.WithCancel(context.Background())
	c := exec.CommandContext(ctx, name, args...)
	c.Dir, c.Stdout, c.Stderr, c.WaitDelay = dir, log, log, 5*time.Second
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	if err := c.Start(); err != nil {
		t.Fatalf("%v: run make baresip sipp kamailio", err)
	}
	output = func() string {
		data, _ := os.ReadFile(log.Name())
		return string(data)
	}
	t.Cleanup(func() {
		stop()
		_ = c.Wait()
		if log.Close(); t.Failed() {
			t.Logf("%s:\n%s", name, regexp.MustCompile(`\r[^\n]*bit/s\) *`).ReplaceAllString(output(), ""))
		}
	})
	return output
}

// startKamailio starts a proxy that stays in the route of the calls that it forwards, and returns its address. route is
// the script that selects the destination of a request outside of a dialog. The proxy closes a TCP connection after
// it has forwarded an ACK.
func startKamailio(t *testing.T, route string) string {
	root, err := filepath.Abs("../../bin/kamailio")
	must(t, err)
	if _, err := os.Stat(root); err != nil {
		root = ""
	}
	modules, _ := filepath.Glob(root + "/usr/lib/*/kamailio")
	if len(modules) == 0 {
		t.Fatal("Kamailio is missing: run make kamailio")
	}
	t.Setenv("LD_LIBRARY_PATH", modules[0])
	dir, address := t.TempDir(), vacant.Addr(t)
	must(t, os.WriteFile(filepath.Join(dir, "proxy.cfg"), fmt.Appendf(nil, `listen=udp:%s
listen=tcp:%[1]s
tcp_children=1
children=1
auto_aliases=no
dns=no
rev_dns=no
mpath="%s/modules"
loadmodule "tm.so"
loadmodule "sl.so"
loadmodule "pv.so"
loadmodule "rr.so"
loadmodule "auth.so"
loadmodule "usrloc.so"
loadmodule "registrar.so"
request_route {
	if (!loose_route()) {
		%s
		record_route();
	}
	if (method == "ACK") {
		set_forward_close();
	}
	t_relay();
}
`, address, modules[0], route), 0o600))
	output := startProgram(t, dir, root+"/usr/sbin/kamailio", "-f", "proxy.cfg", "-DD", "-E", "-Y", dir, "-w", dir)
	await(t, "Kamailio starts", func() bool { return strings.Contains(output(), "Listening on") })
	return address
}

// softphone is a baresip that sends a tone and records what it receives.
type softphone struct {
	t       *testing.T
	dir     string
	console net.Conn
	output  func() string
	dump    string // the direction whose recording has the received audio: "dec" or "enc"
}

// sine returns sample i of a tone, between -0.2 and 0.2.
func sine(hz float64, i, rate int) float64 {
	return 0.2 * math.Sin(2*math.Pi*hz*float64(i)/float64(rate))
}

func toneFile(hz float64) []byte {
	const rate, size = 8000, 2 * 8000 * 600
	var b bytes.Buffer
	samples := make([]int16, size/2)
	for i := range samples {
		samples[i] = int16(32767 * sine(hz, i, rate))
	}
	for _, v := range []any{[]byte("RIFF"), uint32(size + 36), []byte("WAVEfmt "), []uint32{16, 1<<16 | 1, rate, 2 * rate, 16<<16 | 2}, []byte("data"), uint32(size), samples} {
		_ = binary.Write(&b, binary.LittleEndian, v)
	}
	return b.Bytes()
}

func startSoftphone(t *testing.T, hz float64, account string) *softphone {
	dir, console, rtp := t.TempDir(), vacant.Addr(t), vacantRange(t)
	config := fmt.Sprintf(`sip_listen 127.0.0.1:%d
net_interface 127.0.0.1
rtp_ports %d-%d
cons_listen %s
audio_source aufile,tone.wav
ausrc_srate 8000
ausrc_channels 1
audio_player aubridge,nowhere
audio_alert aubridge,alert
snd_path %s
opus_stereo no
opus_sprop_stereo no
module_path /usr/lib/baresip/modules
`, vacantRange(t), rtp, rtp+3, console, dir)
	for module := range strings.FieldsSeq("cons g711 opus aufile aubridge sndfile srtp") {
		config += "module " + module + ".so\n"
	}
	config += "module_app account.so\nmodule_app menu.so\n"
	for name, data := range map[string][]byte{"config": []byte(config), "accounts": []byte(account + ";regint=0\n"), "tone.wav": toneFile(hz)} {
		must(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	p := &softphone{t: t, dir: dir, dump: "dec", output: startProgram(t, dir, "stdbuf", "-o0", "baresip", "-4", "-f", dir)}
	p.awaitOutput("baresip is ready")
	var err error
	p.console, err = net.Dial("udp", console)
	must(t, err)
	t.Cleanup(func() { p.console.Close() })
	return p
}

func (p *softphone) awaitOutput(text string) {
	p.t.Helper()
	await(p.t, "baresip prints "+text, func() bool { return strings.Contains(p.output(), text) })
}

func (p *softphone) enter(text string) {
	_, err := p.console.Write([]byte(text))
	must(p.t, err)
}

func (p *softphone) dial(uri string) {
	p.enter("/dial " + uri + "\n")
	p.awaitOutput("Call established")
}

// press presses keys at a person's pace.
func (p *softphone) press(keys string) {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for _, key := range keys {
		<-tick.C
		p.enter(string(key))
		<-tick.C
		p.enter("\x04") // releases the key
	}
}

// echo sends the received audio back instead of the tone, and records it in that direction. baresip 1.0 does not
// restore the filters of received audio after hold, and its recorder is such a filter.
func (p *softphone) echo() {
	p.enter("/ausrc aubridge,nowhere\n")
	p.dump = "enc"
}

// recording returns the size of the latest recording, and its last half second.
func (p *softphone) recording() (size, rate int, samples []int16) {
	files, _ := filepath.Glob(filepath.Join(p.dir, "*-"+p.dump+".wav"))
	if len(files) == 0 {
		return 0, 0, nil
	}
	data, _ := os.ReadFile(slices.Max(files))
	const header = 44
	if len(data) < header {
		return 0, 0, nil
	}
	rate, frame := int(binary.LittleEndian.Uint32(data[24:])), int(binary.LittleEndian.Uint16(data[32:]))
	for i := max(header, len(data)-rate/2*frame); i+frame <= len(data); i += frame {
		samples = append(samples, int16(binary.LittleEndian.Uint16(data[i:])))
	}
	return len(data), rate, samples
}

// amplitude returns the mean amplitude of a tone, in windows that are short enough for a concealed packet not to cancel it.
func amplitude(samples []int16, hz float64, rate int) (mean float64) {
	size := rate / 20
	for window := range slices.Chunk(samples, size) {
		var sum complex128
		for i, s := range window {
			sum += cmplx.Rect(float64(s)/32768, 2*math.Pi*hz*float64(i)/float64(rate))
		}
		mean += 2 * cmplx.Abs(sum) / float64(len(samples))
	}
	return mean
}

// hears waits for a new half second of audio that has some tones and lacks others.
func (p *softphone) hears(present, absent []float64) {
	p.t.Helper()
	before, _, _ := p.recording()
	await(p.t, fmt.Sprintf("the caller hears %v Hz and not %v Hz", present, absent), func() bool {
		size, rate, samples := p.recording()
		if rate == 0 || len(samples) < rate/2 || size >= before && size < before+2*len(samples) {
			return false
		}
		return !slices.ContainsFunc(present, func(hz float64) bool { return amplitude(samples, hz, rate) < 0.04 }) &&
			!slices.ContainsFunc(absent, func(hz float64) bool { return amplitude(samples, hz, rate) > 0.005 })
	})
}
