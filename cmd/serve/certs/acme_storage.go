package certs

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"

	"dragoman/bridge"
	"dragoman/bridge/store"
)

const (
	acmeLease         = 30 * time.Second // how long the lock of a failed node blocks the others
	acmeLockPoll      = time.Second
	acmeUnlockTimeout = 2 * time.Second
)

// acmeStorage implements certmagic.Storage in the store.
type acmeStorage struct {
	db    *store.DB
	files store.ACMEFiles

	mu   sync.Mutex
	held map[string]func(context.Context) error // releases a lock; nil after close
}

func newACMEStorage(db *store.DB) *acmeStorage {
	return &acmeStorage{db: db, files: db.ACMEFiles(), held: map[string]func(context.Context) error{}}
}

// Store implements certmagic.Storage.
func (s *acmeStorage) Store(ctx context.Context, key string, value []byte) error {
	return s.files.Put(ctx, map[string][]byte{key: value})
}

// Load implements certmagic.Storage.
func (s *acmeStorage) Load(ctx context.Context, key string) ([]byte, error) {
	value, _, err := s.files.Get(ctx, key)
	if bridge.CodeOf(err) == bridge.NotFound {
		return nil, fs.ErrNotExist
	}
	return value, err
}

// Delete implements certmagic.Storage.
func (s *acmeStorage) Delete(ctx context.Context, key string) error { return s.files.Delete(ctx, key) }

// Exists implements certmagic.Storage.
func (s *acmeStorage) Exists(ctx context.Context, key string) bool {
	names, err := s.files.List(ctx, key)
	return err == nil && len(names) > 0
}

// List implements certmagic.Storage.
func (s *acmeStorage) List(ctx context.Context, dir string, recursive bool) (keys []string, err error) {
	names, err := s.files.List(ctx, dir)
	if err == nil && len(names) == 0 {
		return nil, fs.ErrNotExist
	}
	for _, name := range names {
		for ; len(name) > len(dir); name = name[:max(0, strings.LastIndexByte(name, '/'))] {
			if recursive || path.Dir(name) == dir {
				keys = append(keys, name)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys), err
}

// Stat implements certmagic.Storage.
func (s *acmeStorage) Stat(ctx context.Context, key string) (certmagic.KeyInfo, error) {
	value, modified, err := s.files.Get(ctx, key)
	if bridge.CodeOf(err) != bridge.NotFound {
		return certmagic.KeyInfo{Key: key, Modified: modified, Size: int64(len(value)), IsTerminal: true}, err
	}
	_, err = s.List(ctx, key, false)
	return certmagic.KeyInfo{Key: key}, err
}

// Lock implements certmagic.Storage. A goroutine renews the lock until Unlock or close.
func (s *acmeStorage) Lock(ctx context.Context, name string) error {
	lease, holder := "acme "+name, rand.Text()
	for {
		held, err := s.db.Lease(ctx, lease, holder, acmeLease)
		if err != nil {
			return err
		}
		if held {
			break
		}
		if !bridge.Sleep(ctx, acmeLockPoll) {
			return ctx.Err()
		}
	}
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	var renewer sync.WaitGroup
	renewer.Go(func() {
		for bridge.Sleep(renewing, acmeLease/3) {
			_, _ = s.db.Lease(renewing, lease, holder, acmeLease) // at worst, a second node orders a certificate too
		}
	})
	release := func(ctx context.Context) error {
		stop()
		renewer.Wait()
		ctx, cancel := context.WithTimeout(ctx, acmeUnlockTimeout)
		defer cancel()
		return s.db.Release(ctx, lease, holder)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil || s.held[name] != nil {
		return errors.Join(errors.New("cannot take the ACME lock: the node is stopping, or its previous lock has expired"), release(ctx))
	}
	s.held[name] = release
	return nil
}

// Unlock implements certmagic.Storage.
func (s *acmeStorage) Unlock(ctx context.Context, name string) error {
	s.mu.Lock()
	release := s.held[name]
	delete(s.held, name)
	s.mu.Unlock()
	if release == nil {
		return nil
	}
	return release(ctx)
}

// close releases all locks.
func (s *acmeStorage) close(ctx context.Context) error {
	s.mu.Lock()
	held := s.held
	s.held = nil
	s.mu.Unlock()
	for _, release := range held {
		_ = release(ctx) // the lock expires anyway
	}
	return nil
}

// importDir copies the accounts and certificates that the store lacks from certmagic's file storage. A folder is
// copied as a whole, so that a certificate and its key always match.
func (s *acmeStorage) importDir(ctx context.Context, dir string) error {
	root := os.DirFS(dir)
	for _, pattern := range []string{"acme/*/users/*", "certificates/*/*"} {
		folders, err := fs.Glob(root, pattern)
		if err != nil {
			return err
		}
		for _, folder := range folders {
			if err := s.importFolder(ctx, root, folder); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *acmeStorage) importFolder(ctx context.Context, root fs.FS, folder string) error {
	if stored, err := s.files.List(ctx, folder); err != nil || len(stored) > 0 {
		return err
	}
	files := map[string][]byte{}
	err := fs.WalkDir(root, folder, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files[name], err = fs.ReadFile(root, name)
		}
		return err
	})
	if err != nil {
		return err
	}
	return s.files.Put(ctx, files)
}
