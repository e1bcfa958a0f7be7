//go:build long && !race

package browser

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestDashboardRecords starts, stops, downloads, shares and deletes a recording of browsers.
func TestDashboardRecords(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	n := node.Start(t, node.Options{})
	page := chromium.tab(t, "dashboard")
	operator := &guest{T: t, Tab: page, name: "the operator"}
	waitFor := func(text string) {
		t.Helper()
		check(t, page.Wait(ctx, fmt.Sprintf("document.querySelector('#recorder-list').parentNode.innerText.includes(%q)", text)))
	}
	run := func(script string) {
		t.Helper()
		_, err := Eval[bool](ctx, page, "("+script+", true)")
		check(t, err)
	}
	click := func(label string) {
		t.Helper()
		operator.presses("section:has(#recorder-list) button", label)
	}
	check(t, page.Open(ctx, n.Admin()+"/#media"))
	waitFor("Start recording")
	run("document.querySelector('#recorder-content').value = 'audio'") // composing video is slow on a busy host
	run("window.confirm = () => true, document.querySelector('#recorder-room').value = 'demo'")
	click("Start recording")
	operator.shows("#problem", "no such room")

	anna := enter(t, n, "demo", "Anna", "livekit")
	click("Start recording")
	waitFor("active")
	click("Start recording")
	operator.shows("#problem", "already")
	anna.meets(enter(t, n, "demo", "Ben", "livekit"))
	click("Stop")
	waitFor(".ogg")
	for name, screen := range screens {
		check(t, page.Show(ctx, screen), page.Wait(ctx, "document.documentElement.scrollWidth <= document.documentElement.clientWidth"))
		if pictures() {
			run("document.querySelector('#recorder-title').scrollIntoView()")
			check(t, page.Save(ctx, filepath.Join(os.TempDir(), "dragoman-e2e", t.Name()), name))
		}
	}
	run("HTMLAnchorElement.prototype.click = async function () { window.href = this.href; window.downloaded = await (await fetch(href)).blob() }")
	click("Download")
	check(t, page.Wait(ctx, "window.downloaded?.type === 'audio/ogg' && window.downloaded.size > 1000 && href.endsWith('/download')"))
	click("Share")
	operator.presses("#share-create button", "Create a link")
	operator.shows("#share-link a", "/#key=")
	operator.checkAccessibility("share")
	link := eval[string](operator, "document.querySelector('#share-link a').href")
	openPlayer(t, &chromium, "listener", link).waitFor("document.querySelector('audio')?.duration > 0")
	operator.presses("#share-revoke", "")
	operator.shows("#share-state", "revoked")
	openPlayer(t, &chromium, "late", link).shows("#status", "was revoked")
	operator.presses("#share-done", "")
	operator.presses("#recorder-list button", "Delete")
	operator.waitFor("!document.querySelector('#recorder-list').innerText.includes('.ogg')")
}

func TestDashboardRetriesRecording(t *testing.T) {
	t.Parallel()
	ffmpeg := filepath.Join(t.TempDir(), "ffmpeg")
	script := "#!/bin/sh\n" + `[ -e "$0.slow" ] || { echo "<b>broken</b>" >&2; exit 1; }; case "$*" in *libx264*) exec sleep 600;; esac`
	check(t, os.WriteFile(ffmpeg, []byte(script), 0o600)) // not executable yet, so the recording completes without it
	n := node.Start(t, node.Options{Config: func(c *config.Config) { c.Recorder.FFmpeg = ffmpeg }})
	anna := enter(t, n, "demo", "Anna", "livekit")
	_, err := node.Operator(n.Admin()).StartRecording(t.Context(), admin.StartRecording{Room: "demo"})
	check(t, err)
	anna.meets(enter(t, n, "demo", "Ben", "livekit"))
	operator := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	check(t, operator.Open(t.Context(), n.Admin()+"/#media"))
	operator.presses("#recorder-list button", "Stop")
	operator.shows("#recorder-list", "no FFmpeg")
	check(t, os.Chmod(ffmpeg, 0o700))
	operator.shows("#recorder-list", "<b>broken</b>")
	operator.shows("#recorder-list", "Next attempt at")
	check(t, os.WriteFile(ffmpeg+".slow", nil, 0o600))
	operator.presses("#recorder-list button", "Retry")
	operator.shows("#recorder-list", "composing, 0%, about")
	operator.checkAccessibility("progress")
}
