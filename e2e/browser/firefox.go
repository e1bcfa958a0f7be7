package browser

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// preferences give Firefox fake devices and permission to use them, allow autoplay, and limit drawing to the video
// frame rate. Firefox sets the other test preferences itself under WebDriver.
const preferences = `
user_pref("media.navigator.streams.fake", true);
user_pref("media.navigator.permission.disabled", true);
user_pref("media.autoplay.default", 0);
user_pref("media.autoplay.blocking_policy", 0);
user_pref("layout.frame_rate", 15);
user_pref("dom.ipc.processPrelaunch.enabled", false);
`

// Firefox starts Firefox. The caller must close it.
func Firefox(ctx context.Context) (*Browser, error) { return startFirefox(ctx, "") }

// startFirefox starts Firefox with additional lines in its user.js.
func startFirefox(ctx context.Context, more string) (*Browser, error) {
	path, err := findProgram("firefox-esr", "firefox-esr", "firefox")
	if err != nil {
		return nil, err
	}
	profile, err := os.MkdirTemp("", "firefox-")
	if err != nil {
		return nil, err
	}
	ctx, end := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, path, "--headless", "--no-remote", "--profile", profile, "--remote-debugging-port", "0")
	cmd.Env = append(os.Environ(), "MOZ_HEADLESS_WIDTH=960", "MOZ_HEADLESS_HEIGHT=720") // a small window is cheaper to draw
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}                  // stop Firefox if the test is killed
	b := &Browser{close: func() {
		end()
		_ = cmd.Wait()        // it was killed
		os.RemoveAll(profile) //nolint:errcheck // a temporary folder
	}}
	err = os.WriteFile(filepath.Join(profile, "user.js"), []byte(preferences+more), 0o600)
	said, wrong := cmd.StderrPipe()
	if err = errors.Join(err, wrong); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.Close()
		return nil, fmt.Errorf("start %s: %w", path, err)
	}
	b.pid = cmd.Process.Pid
	url, err := b.readBiDiAddress(said)
	if err != nil {
		b.Close()
		return nil, fmt.Errorf("start %s: %w\n%s", path, err, b.Console())
	}
	wire, err := dialBiDi(ctx, url+"/session")
	if err != nil {
		b.Close()
		return nil, fmt.Errorf("connect to %s with WebDriver BiDi: %w", path, err)
	}
	b.open = func(ctx context.Context, c *console) (driver, error) { return openFirefox(ctx, wire, c) }
	return b, nil
}

// readBiDiAddress reads Firefox's output until it prints the WebDriver BiDi address, and keeps logging the rest.
func (b *Browser) readBiDiAddress(said io.Reader) (string, error) {
	lines := bufio.NewScanner(said)
	for lines.Scan() {
		b.linef("%s", lines.Text())
		if _, url, found := strings.Cut(lines.Text(), "WebDriver BiDi listening on "); found {
			go func() {
				for lines.Scan() {
					b.linef("%s", lines.Text())
				}
			}()
			return url, nil
		}
	}
	return "", errors.Join(errors.New("Firefox exited before printing its WebDriver BiDi address"), lines.Err())
}

// firefoxTab is a tab with its own window and container.
type firefoxTab struct {
	*bidi
	container, id string
}

func openFirefox(ctx context.Context, wire *bidi, c *console) (*firefoxTab, error) {
	var container struct{ UserContext string }
	if err := wire.call(ctx, "browser.createUserContext", params{}, &container); err != nil {
		return nil, err
	}
	t := &firefoxTab{bidi: wire, container: container.UserContext}
	var tab struct{ Context string }
	if err := wire.call(ctx, "browsingContext.create", params{"type": "window", "userContext": t.container}, &tab); err != nil {
		t.close()
		return nil, err
	}
	t.id = tab.Context
	wire.listen(t.id, c)
	return t, nil
}

func (t *firefoxTab) close() {
	_ = t.call(context.Background(), "browser.removeUserContext", params{"userContext": t.container}, nil) // closing the browser removes it in any case
}

func (t *firefoxTab) navigate(ctx context.Context, url string) error {
	return t.call(ctx, "browsingContext.navigate", params{"context": t.id, "url": url, "wait": "complete"}, nil)
}

func (t *firefoxTab) eval(ctx context.Context, expression string) ([]byte, error) {
	var got struct {
		Result           struct{ Value string }
		ExceptionDetails struct{ Text string }
	}
	err := t.call(ctx, "script.evaluate", params{
		"expression": "(async () => JSON.stringify(await (" + expression + ")))()", "awaitPromise": true, "target": params{"context": t.id},
	}, &got)
	if err == nil && got.ExceptionDetails.Text != "" {
		err = errors.New(got.ExceptionDetails.Text)
	}
	return []byte(got.Result.Value), err
}

func (t *firefoxTab) picture(ctx context.Context) ([]byte, error) {
	var got struct{ Data string }
	if err := t.call(ctx, "browsingContext.captureScreenshot", params{"context": t.id}, &got); err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(got.Data)
}

// params holds the parameters of a command.
type params map[string]any
