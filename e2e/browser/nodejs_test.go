//go:build long && !race

package browser

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"testing"
)

// nodeJS runs livekit/node.mjs and evaluates expressions in it, like a tab.
type nodeJS struct {
	driver  // nil: only eval is supported
	in      *json.Encoder
	pipe    *os.File
	results *json.Decoder
}

// inNode starts a Node process that stops when the test ends.
func inNode(t *testing.T, name string) lkClient {
	t.Helper()
	r, w, err := os.Pipe()
	check(t, err)
	defer w.Close()
	cmd := exec.CommandContext(t.Context(), "node", "livekit/node.mjs")
	cmd.Env = append(os.Environ(), "NODE_ENV=production")
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = t.Output(), t.Output(), []*os.File{w}
	in, err := cmd.StdinPipe()
	check(t, err, cmd.Start())
	t.Cleanup(func() {
		cmd.Wait()
		r.Close()
	})
	tab := &Tab{driver: &nodeJS{in: json.NewEncoder(in), pipe: r, results: json.NewDecoder(r)}}
	return lkClient{&guest{T: t, Tab: tab, name: name, dialect: "livekit"}}
}

func (n *nodeJS) eval(ctx context.Context, expression string) ([]byte, error) {
	deadline, _ := ctx.Deadline()
	var result struct {
		Value json.RawMessage
		Error string
	}
	err := errors.Join(n.pipe.SetReadDeadline(deadline), n.in.Encode(expression), n.results.Decode(&result))
	if result.Error != "" {
		err = errors.New(result.Error)
	}
	return result.Value, err
}
