package recorder

import (
	"context"
	"errors"
	"io/fs"
	"path"

	"dragoman/bridge"
)

// fenceTime is how long a previous holder may take to notice a takeover and close its files.
const fenceTime = 3 * diskInterval

// holderPath returns the file that names the process that may write a recording's files. A holder that has lost the
// store but shares the directory learns of a takeover only from this file.
func holderPath(id bridge.UUID) string { return path.Join(capturesDir, ".holder-"+id.String()) }

// hasLostFiles reports whether another process has claimed or removed the files that claimFiles has claimed.
func (j *job) hasLostFiles() bool {
	if !j.fenced.Load() {
		return false
	}
	holder, err := j.service.dir.root.ReadFile(holderPath(j.id))
	return errors.Is(err, fs.ErrNotExist) || err == nil && string(holder) != j.service.holder
}

// claimFiles makes this process the only writer of the recording's files. Until releaseFiles is called, the job ends with
// errLost when another process claims them.
func (j *job) claimFiles() {
	if !j.hasFile {
		return
	}
	root, name := j.service.dir.root, holderPath(j.id)
	contested := root.Remove(name) == nil // the removal alone stops the previous holder, even on a full disk
	err := root.WriteFile(name, []byte(j.service.holder), fileMode)
	if contested {
		bridge.Sleep(j.ctx, fenceTime)
	}
	if err != nil {
		j.service.log.Warn("marking a recording's files as in use failed", "recording", j.id, "err", err)
		j.releaseFiles = func() {}
		return
	}
	j.fenced.Store(true)
	stop := repeat(j.ctx, diskInterval, func(context.Context) {
		if j.hasLostFiles() {
			j.cancel(errLost)
		}
	})
	j.releaseFiles = func() {
		stop()
		if !j.hasLostFiles() {
			_ = root.Remove(name) // otherwise purge removes it
		}
	}
}
