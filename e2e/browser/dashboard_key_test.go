//go:build long && !race

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"dragoman/cmd/ctl"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit/vacant"
)

func TestDashboardLocksWhenItsKeyIsRemoved(t *testing.T) {
	t.Parallel()
	const removed, other = "the-key-of-a-dashboard-that-is-removed", "the-key-that-the-operator-keeps-using"
	dir, admin := t.TempDir(), vacant.Addr(t)
	file := filepath.Join(dir, "dragoman.yaml")
	site := fmt.Sprintf("rooms: [{name: board}]\nhttp: {listen: %q}\nmedia: {udp: %[2]q, tcp: %[2]q}\n", vacant.Addr(t), vacant.Addr(t))
	setKey := func(key string) {
		check(t, os.WriteFile(file, fmt.Appendf(nil, "%sadmin: {listen: %q, keys: [{name: ops, key: %s}]}\n", site, admin, key), 0o600))
	}
	setKey(removed)
	process := node.LaunchWithLog(t, exec.Command(node.Binary(t), "serve", "--dev", "--config", file), filepath.Join(dir, "log"))
	process.Await("the node has its room", func() bool {
		_, err := (&ctl.Client{Base: "http://" + admin, Key: removed}).Room(t.Context(), "board")
		return err == nil
	})
	operator := &guest{T: t, Tab: chromium.tab(t, "dashboard"), name: "the operator"}
	check(t, operator.Open(t.Context(), "http://"+admin))
	signIn := func(key string) {
		check(t, operator.Wait(timeoutContext(t), fmt.Sprintf(
			`!document.querySelector("#login").hidden && (document.querySelector("#key").value = %q, document.querySelector("#login").requestSubmit(), true)`, key)))
		operator.opensRoom("board")
	}
	signIn(removed)
	operator.presses("#room-actions button", "Access and links")
	check(t, operator.Wait(timeoutContext(t), `!!document.querySelector("dialog[open]")`))

	setKey(other)
	process.Signal(syscall.SIGHUP)
	operator.shows("#refused", "invalid API key")
	check(t, operator.Wait(timeoutContext(t), `!document.querySelector("dialog[open]") && !document.body.querySelector("main").textContent.match(/\bboard/)`))
	signIn(other)
}
