package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
)

// reloadResult is the only message on the reload socket. After an upgrade, the node that sends it is older than the
// command that reads it.
type reloadResult struct {
	Error string `json:"error,omitempty"`
}

// reloadSocket returns the path of the socket by which "systemctl reload" gets the result of a reload, or "" if the
// process has no RuntimeDirectory=. The directory's mode restricts access, so a reload needs no admin key.
func reloadSocket(pid int) string {
	dir, _, _ := strings.Cut(os.Getenv("RUNTIME_DIRECTORY"), ":")
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, fmt.Sprintf("reload-%d.sock", pid)) // copies of the unit may share the directory
}

// listenForReloads opens the reload socket. It returns nil unless systemd has started the node.
func listenForReloads(ctx context.Context, log *slog.Logger) net.Listener {
	path := reloadSocket(os.Getpid())
	if path == "" || os.Getenv("NOTIFY_SOCKET") == "" {
		return nil
	}
	_ = os.Remove(path) // RuntimeDirectoryPreserve= keeps the socket of a crashed node
	l, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		log.Warn("cannot open the reload socket; systemctl reload will fail, so send SIGHUP instead", "err", err)
		return nil
	}
	return l
}

// serveReloads reloads once for each connection, and responds with the result. It closes l and returns when ctx ends.
func serveReloads(ctx context.Context, l net.Listener, reload func() error) {
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		conn, err := l.Accept()
		if err != nil { // the node may be out of file descriptors
			select {
			case <-ctx.Done():
				return
			case <-time.After(time.Second):
				continue
			}
		}
		result := reloadResult{describeReloadError(reload())}
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second)) // without it, the write only takes longer to fail
		_ = json.NewEncoder(conn).Encode(result)               // the command reports a missing result
		conn.Close()
	}
}

// describeReloadError returns the whole text of an error, or "" for nil. A bridge.Error repeats its cause in its message.
func describeReloadError(err error) string {
	if e, ok := errors.AsType[*bridge.Error](err); err == nil || ok && e.Msg != "" {
		return bridge.MessageOf(err)
	}
	return err.Error()
}

// reloadService reloads the main process of the systemd unit that runs this command as its ExecReload=.
func reloadService(ctx context.Context) error {
	pid, err := strconv.Atoi(os.Getenv("MAINPID"))
	if err != nil || pid <= 0 || reloadSocket(pid) == "" {
		return usageError{errors.New("--systemd works only as ExecReload= of a unit with RuntimeDirectory=: run \"systemctl reload dragoman\"")}
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", reloadSocket(pid))
	if err != nil {
		return fmt.Errorf("cannot request the reload: %w", err)
	}
	defer conn.Close()
	var result reloadResult
	if err := json.NewDecoder(conn).Decode(&result); err != nil {
		return fmt.Errorf("the node did not report the result of the reload: %w", err)
	}
	if result.Error != "" {
		return errors.New(result.Error)
	}
	return nil
}
