package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// findTranscripts returns the *.jsonl files under a directory. It follows symbolic links, and reads each directory once.
// visited holds absolute paths without links.
func findTranscripts(dir string, visited map[string]bool) (files []string, err error) {
	resolved, err := filepath.EvalSymlinks(dir)
	if err == nil {
		resolved, err = filepath.Abs(resolved)
	}
	if err != nil || visited[resolved] {
		return nil, err
	}
	visited[resolved] = true
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name := filepath.Join(dir, entry.Name())
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			found, err := findTranscripts(name, visited)
			if err != nil {
				return nil, err
			}
			files = append(files, found...)
		} else if filepath.Ext(name) == ".jsonl" { // the caller reports a broken link when it reads the file
			files = append(files, name)
		}
	}
	return files, nil
}

// prepareReport creates the directory of a report, and checks that the report can be written. It leaves no empty report
// behind, and does not change an existing one.
func prepareReport(name string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		return errors.Join(f.Close(), os.Remove(name))
	}
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	if info, err := os.Stat(name); err == nil && (info.Mode().IsRegular() || info.IsDir()) { // closing a pipe would end its reader
		if f, err = os.OpenFile(name, os.O_WRONLY, 0); err != nil {
			return err
		}
		return f.Close()
	}
	return nil
}
