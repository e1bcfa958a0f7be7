//go:build long && !race

package browser

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

// webKitTab is the URL of a WebDriver session of WebKitGTK.
type webKitTab string

func (w webKitTab) call(ctx context.Context, method, path string, p params, value any) error {
	body, _ := json.Marshal(p)
	req, err := http.NewRequestWithContext(ctx, method, string(w)+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	var doc struct{ Value json.RawMessage }
	if err := json.NewDecoder(res.Body).Decode(&doc); err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", res.Status, doc.Value)
	}
	return json.Unmarshal(doc.Value, &value)
}

func (w webKitTab) navigate(ctx context.Context, url string) error {
	return w.call(ctx, http.MethodPost, "/url", params{"url": url}, nil)
}

// eval fails after an uncaught error, which classic WebDriver does not report.
func (w webKitTab) eval(ctx context.Context, expression string) ([]byte, error) {
	const prelude = `window.onerror = window.onunhandledrejection = (e) => { window.uncaught = String(e.reason ?? e); };
		if (window.uncaught) throw new Error(window.uncaught);`
	var value json.RawMessage
	err := w.call(ctx, http.MethodPost, "/execute/sync", params{"script": prelude + "return " + expression, "args": []any{}}, &value)
	return value, err
}

func (w webKitTab) picture(ctx context.Context) (png []byte, err error) {
	err = w.call(ctx, http.MethodGet, "/screenshot", nil, &png)
	return png, err
}

func (w webKitTab) close() { _ = w.call(context.Background(), http.MethodDelete, "", nil, nil) }

// startWebKit starts WebKitGTK on a virtual display. It has one tab.
func startWebKit(t *testing.T) *shared {
	path, err := findProgram("webkit2gtk-driver", "WebKitWebDriver")
	check(t, err)
	addr := vacant.Addr(t)
	_, port, _ := net.SplitHostPort(addr)
	cmd := exec.Command("xvfb-run", "-a", path, "--host=127.0.0.1", "--port="+port)
	cmd.Env = append(os.Environ(), "WEBKIT_DISABLE_COMPOSITING_MODE=1", "TMPDIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	check(t, cmd.Start())
	t.Cleanup(func() {
		check(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM))
		_ = cmd.Wait() // it was killed
	})
	root := webKitTab("http://" + addr)
	for ctx, tick := timeoutContext(t), time.Tick(100*time.Millisecond); root.call(ctx, http.MethodGet, "/status", nil, nil) != nil; <-tick {
		check(t, ctx.Err())
	}
	b := &Browser{open: func(ctx context.Context, _ *console) (driver, error) {
		var session struct{ SessionID webKitTab }
		err := root.call(ctx, http.MethodPost, "/session", params{"capabilities": params{}}, &session)
		return root + "/session/" + session.SessionID, err
	}}
	return &shared{start: func(context.Context) (*Browser, error) { return b, nil }}
}

// checkDialogHeights compares each modal dialog with its height in normal flow.
func checkDialogHeights(t *testing.T, g *guest) {
	t.Helper()
	stretched := eval[[]string](g, `[...document.querySelectorAll("dialog:not([open])")].filter((d) => {
		d.style.position = "static";
		d.open = true;
		const content = d.offsetHeight;
		d.open = false;
		d.style.position = "";
		d.showModal();
		const modal = d.offsetHeight;
		d.close();
		return modal > content + 1;
	}).map((d) => d.id)`)
	if len(stretched) > 0 {
		t.Errorf("dialogs are taller than their content: %v", stretched)
	}
}

// TestWebKit uses the pages in WebKit. Debian builds it without WebRTC, so there is no audio or video.
func TestWebKit(t *testing.T) {
	n := node.Start(t, node.Options{})
	host := openLink(t, startWebKit(t), n.URL()+"/", "Host", "lobby")
	host.savePicture("front")
	host.presses("#start", "")
	host.waitJoined()
	host.waitFor(`"RTCPeerConnection" in window || ` + visibleWith("#device-banner", "no WebRTC"))
	gus := openLink(t, &chromium, withSmallVideo(eval[string](host, "location.href")), "Gus", "lobby").submitsForm()
	gus.waitJoined()
	talk([]*guest{host, gus})
	gus.presses("#hand", "")
	host.shows(".toast", "Gus raised a hand")
	host.savePicture("meeting")
	checkDialogHeights(t, host)
	host.presses("#leave", "")
	host.savePicture("dialog")
	host.presses("#end-instead", "")
	host.shows("#ended", "The meeting is over")
	host.opensHome().signsIn("jane", "any")
	host.saves("#schedule", "", "title", "Budget review")
	host.shows("#meetings", "Budget review")
	checkDialogHeights(t, host)
	check(t, host.Open(t.Context(), n.Admin()))
	host.shows("#rooms", "")
}
