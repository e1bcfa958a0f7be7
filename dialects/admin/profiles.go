package admin

import (
	"bytes"
	"cmp"
	"net/http"
	"runtime"
	"runtime/pprof"
	"strconv"
	"time"

	"dragoman/bridge"
)

// maxProfileSeconds is the longest CPU profile.
const maxProfileSeconds = 120

// profile responds with a profile of this node in pprof's format, which holds stacks and counts but no data. It needs
// a full key, because it slows the node down.
func (d *Dialect) profile(w http.ResponseWriter, r *http.Request) error {
	who, err := d.authorize(r, true)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	kind := r.PathValue("kind")
	switch kind {
	case "cpu":
		err = profileCPU(&out, w, r)
	case "heap":
		runtime.GC() // the profile shows the heap as of the last collection
		err = pprof.Lookup(kind).WriteTo(&out, 0)
	case "goroutine":
		err = pprof.Lookup(kind).WriteTo(&out, 0)
	default:
		err = bridge.Errorf(bridge.NotFound, "unknown profile; expected cpu, heap or goroutine")
	}
	if err != nil {
		return err
	}
	d.log.Info("profile taken", "who", who, "kind", kind)
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = out.WriteTo(w) // fails only if the client has gone
	return nil
}

func profileCPU(out *bytes.Buffer, w http.ResponseWriter, r *http.Request) error {
	seconds, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("seconds"), "10"))
	if err != nil || seconds < 1 || seconds > maxProfileSeconds {
		return bridge.Errorf(bridge.BadRequest, "invalid value of seconds; expected 1 to %d", maxProfileSeconds)
	}
	if pprof.StartCPUProfile(out) != nil {
		return bridge.Errorf(bridge.Exists, "another CPU profile is being taken")
	}
	defer pprof.StopCPUProfile()
	length := time.Duration(seconds) * time.Second
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(length + time.Minute)) // not every writer has one
	select {
	case <-time.After(length):
		return nil
	case <-r.Context().Done():
		return bridge.Errorf(bridge.Unavailable, "the CPU profile was interrupted")
	}
}
