//go:build long && linux

package ahoy_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/e2e/node"
)

// BenchmarkWebinar measures a server process with two speakers and many listeners over TCP, without media: its
// memory, and its CPU time for a join while the room fills and for a single further join. Run it with -benchtime 20x.
func BenchmarkWebinar(b *testing.B) {
	for _, n := range []int{1000, 5000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			w := startWebinar(b)
			w.join("speak")
			w.join("speak")
			idle := w.cpuMillis()
			var joining sync.WaitGroup
			for range 4 {
				joining.Go(func() {
					for range n / 4 {
						w.join("listen")
					}
				})
			}
			joining.Wait()
			<-time.After(2 * time.Second)
			filled := w.cpuMillis()
			for b.Loop() {
				w.join("listen")
				<-time.After(200 * time.Millisecond) // too slow for batches
			}
			b.ReportMetric((filled-idle)/float64(n), "cpu-ms/filling-join")
			b.ReportMetric((w.cpuMillis()-filled)/float64(b.N), "cpu-ms/join")
			b.ReportMetric(w.readProc("status", "VmRSS:", 0)/1024, "resident-MiB")
			b.ReportMetric(w.readProc("status", "VmHWM:", 0)/1024, "peak-MiB")
		})
	}
}

type webinar struct {
	b       *testing.B
	url     string
	pid     int
	readers sync.WaitGroup
}

func startWebinar(b *testing.B) *webinar {
	server := node.Serve(b, exec.Command(node.Binary(b), append(node.FreePortFlags(), "serve", "--dev", "--data-dir", b.TempDir(), "--log-level", "error",
		"--transcripts-live=false", "--history-retention", "0s")...)) // the defaults outside development mode
	w := &webinar{b: b, url: "ws://" + server.Ports.HTTP + "/ahoy/", pid: server.Process.Pid}
	b.Cleanup(func() {
		server.Kill()
		w.readers.Wait()
	})
	ws, err := w.request("CREATE", `"moderatorPassword":"lead","password":"speak","listenerPassword":"listen","maxMember":6000`)
	if err != nil {
		b.Fatal(err)
	}
	ws.Close()
	return w
}

// request sends a request on a new connection, and waits for its success.
func (w *webinar) request(kind, fields string) (*websocket.Conn, error) {
	ws, _, err := (&websocket.Dialer{Subprotocols: []string{"conference-protocol"}}).Dial(w.url, nil)
	if err != nil {
		return nil, err
	}
	ws.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"messageType":"CONFERENCE_%s_request","transactionID":"1","conferenceID":"x",%s}`, kind, fields))
	head := make([]byte, 100)
	_, response, err := ws.NextReader()
	if err != nil {
		return nil, err
	}
	if response.Read(head); !bytes.Contains(head, []byte(`"status":200`)) {
		return nil, fmt.Errorf("refused: %s", head)
	}
	return ws, nil
}

func (w *webinar) join(password string) {
	ws, err := w.request("JOIN", fmt.Sprintf(`"name":"Guest %d","password":%q`, time.Now().UnixNano(), password))
	if err != nil {
		w.b.Error(err)
		return
	}
	w.readers.Go(func() {
		defer ws.Close()
		for err == nil {
			_, _, err = ws.NextReader()
		}
		if w.b.Context().Err() == nil {
			w.b.Errorf("a client was disconnected: %v", err)
		}
	})
}

// cpuMillis returns the server's user and system time; see proc_pid_stat(5).
func (w *webinar) cpuMillis() float64 {
	return 10 * (w.readProc("stat", ")", 11) + w.readProc("stat", ")", 12))
}

// readProc returns the nth number after a label in one of the server's files in /proc.
func (w *webinar) readProc(file, label string, n int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", w.pid, file))
	if err != nil {
		w.b.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), label)
	number, _ := strconv.ParseFloat(strings.Fields(rest)[n], 64)
	return number
}
