package browser

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// Chromium starts Chromium. The caller must close it.
func Chromium(ctx context.Context) (*Browser, error) { return startChromium(ctx) }

// ChromiumWith starts Chromium with options that replace or extend the usual ones.
func ChromiumWith(ctx context.Context, options []chromedp.ExecAllocatorOption) (*Browser, error) {
	return startChromium(ctx, options...)
}

// startChromium starts Chromium with additional options.
func startChromium(ctx context.Context, more ...chromedp.ExecAllocatorOption) (*Browser, error) {
	// Prefer the headless shell: the browser UI costs a second or two per tab.
	path, err := findProgram("chromium", "chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
	if err != nil {
		return nil, err
	}
	if path == "/usr/bin/chromium-headless-shell" { // Debian's wrapper script; killing it would leave the browser running
		path = "/usr/lib/chromium/chromium-headless-shell"
	}
	profile, err := os.MkdirTemp("", "chromium-")
	if err != nil {
		return nil, err
	}
	options := append([]chromedp.ExecAllocatorOption{
		chromedp.ExecPath(path),
		chromedp.UserDataDir(profile),
		chromedp.WindowSize(960, 720), // a small window is cheaper to draw
		chromedp.WSURLReadTimeout(time.Minute),
	}, slices.Concat(flags(), more)...)
	b := &Browser{}
	alloc, end := chromedp.NewExecAllocator(ctx, options...)
	first, last := chromedp.NewContext(alloc, chromedp.WithErrorf(b.linef), chromedp.WithLogf(b.linef))
	b.close = func() {
		last()
		end()
		os.RemoveAll(profile) //nolint:errcheck // a temporary folder
	}
	var tabs atomic.Int32
	b.open = func(ctx context.Context, c *console) (driver, error) {
		return openChromium(first, c, cameras[int(tabs.Add(1))%len(cameras)])
	}
	if _, err := chromedp.Run(first, chromedp.Evaluate[bool]("true")); err != nil { // starts the process
		b.Close()
		return nil, fmt.Errorf("start %s: %w", path, err)
	}
	b.pid = chromedp.FromContext(first).Browser.Process().Pid
	return b, nil
}

// disabledFeatures are the Chromium features that hide IP addresses, discover devices, contact Google or start
// unneeded processes per profile.
var disabledFeatures = []string{
	"WebRtcHideLocalIpsWithMdns", "MediaRouter", "OptimizationHints",
	"InitialWebUI", "WebUIReloadButton", "PreloadTopChromeWebUI", "SpareRendererForSitePerProcess",
}

// flags returns the options for testing: fake devices, loopback ICE candidates with real addresses, and no
// background network access.
func flags() []chromedp.ExecAllocatorOption {
	all := map[string]any{
		"headless":                            "new",
		"no-sandbox":                          os.Geteuid() == 0, // Chromium does not start as root with the sandbox
		"disable-gpu":                         true,
		"disable-quic":                        true,
		"no-first-run":                        true,
		"no-default-browser-check":            true,
		"disable-background-networking":       true,
		"disable-component-update":            true,
		"disable-sync":                        true,
		"disable-dev-shm-usage":               true,
		"disable-background-timer-throttling": true,
		"disable-renderer-backgrounding":      true,
		"use-fake-device-for-media-stream":    fmt.Sprintf("fps=%d,device-count=%d", fps, slices.Max(cameras)+1),
		"use-fake-ui-for-media-stream":        true,
		"auto-select-desktop-capture-source":  "Entire screen",
		"autoplay-policy":                     "no-user-gesture-required",
		"allow-loopback-in-peer-connection":   true,
		"audio-buffer-size":                   "4096", // in samples; a larger buffer means fewer wake-ups
		"disable-extensions":                  true,
		"ignore-certificate-errors":           true, // tests use self-signed certificates
		"disable-features":                    strings.Join(disabledFeatures, ","),
	}
	var options []chromedp.ExecAllocatorOption
	for name, value := range all {
		options = append(options, chromedp.Flag(name, value))
	}
	return options
}

// fps is the frame rate of the fake camera.
const fps = 15

// cameras lists the fake cameras that tabs use in turn. A camera has four buffers and stops permanently if four
// busy pages each hold one. Chromium has at most ten cameras; number 1 is a depth camera and number 2 sends JPEG.
var cameras = []int{0, 3, 4, 5, 6, 7, 8, 9}

// devices is a script that gives a page the numbered camera by default, and disables audio processing. Echo cancellation takes
// a tenth of a meeting's CPU time and would treat the other participants' beeps as echo.
const devices = `if (navigator.mediaDevices) {
	const get = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
	const audio = { echoCancellation: false, noiseSuppression: false, autoGainControl: false };
	navigator.mediaDevices.getUserMedia = async (wish) => {
		const { deviceId } = (await navigator.mediaDevices.enumerateDevices()).find((d) => d.label === "fake_device_%d");
		return get({ audio: wish.audio && audio, video: wish.video && { ...wish.video, deviceId: wish.video.deviceId ?? { exact: deviceId } } });
	};
}`

// chromiumTab is a tab with its own window and profile.
type chromiumTab struct {
	ctx context.Context
	end context.CancelFunc
}

func openChromium(first context.Context, c *console, camera int) (*chromiumTab, error) {
	ctx, end := chromedp.NewContext(first, chromedp.WithNewBrowserContext())
	err := chromedp.Listen(ctx, c.listen) // also opens the tab
	if err == nil {
		_, err = chromedp.Call(ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: fmt.Sprintf(devices, camera)})
	}
	if err != nil {
		end()
		return nil, err
	}
	return &chromiumTab{ctx: ctx, end: end}, nil
}

func (t *chromiumTab) close() { t.end() }

func (t *chromiumTab) navigate(ctx context.Context, url string) error {
	_, err := run(ctx, t, chromedp.Navigate(url))
	return err
}

func (t *chromiumTab) eval(ctx context.Context, expression string) ([]byte, error) {
	v, err := run(ctx, t, chromedp.Evaluate[*runtime.RemoteObject](expression, chromedp.EvalAwaitPromise, byValue))
	if err != nil {
		return nil, err
	}
	return v.Value, nil
}

func byValue(p *runtime.EvaluateParams) {
	yes := true
	p.ReturnByValue = &yes
}

func (t *chromiumTab) picture(ctx context.Context) ([]byte, error) {
	return run(ctx, t, chromedp.CaptureScreenshot())
}

// run runs an action in a tab until ctx is done.
func run[T any](ctx context.Context, t *chromiumTab, a chromedp.Action[T]) (T, error) {
	tab, cancel := context.WithCancel(t.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	return chromedp.Run(tab, a)
}

func (c *console) listen(event any) {
	switch e := event.(type) {
	case *runtime.EventConsoleAPICalled:
		var words []string
		for _, a := range e.Args {
			text := string(a.Value)
			if text == "" {
				text = a.Description
			}
			words = append(words, text)
		}
		c.linef("console %s: %s", e.Type, strings.Join(words, " "))
	case *runtime.EventExceptionThrown:
		c.throw(exception(e.ExceptionDetails))
	case *log.EventEntryAdded:
		c.linef("log %s: %s %s", e.Entry.Level, e.Entry.Text, e.Entry.URL)
	case *network.EventWebSocketFrameSent:
		c.linef("> %s", e.Response.PayloadData)
	case *network.EventWebSocketFrameReceived:
		c.linef("< %s", e.Response.PayloadData)
	}
}

func exception(d *runtime.ExceptionDetails) string {
	if d.Exception != nil && d.Exception.Description != "" {
		return d.Text + " " + d.Exception.Description
	}
	return d.Text
}

// Preload makes a Chromium tab run a script in each new document, before the document's own scripts.
func (t *Tab) Preload(script string) error {
	c, ok := t.driver.(*chromiumTab)
	if !ok {
		return errors.New("preloading a script requires Chromium")
	}
	_, err := chromedp.Call(c.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
	return err
}
