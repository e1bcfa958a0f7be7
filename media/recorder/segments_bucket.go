package recorder

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/media/live/output"
)

const (
	// maxPlaylist bounds a playlist that is read from a bucket, in bytes.
	maxPlaylist = 64 << 20
	// nameCheckTimeout bounds the check for an existing object at the start of an output.
	nameCheckTimeout = 2 * time.Second
)

// segmentBucket stores segments in a bucket. The metadata of an object names its stream.
type segmentBucket struct {
	bucket     *bucket
	id         bridge.UUID
	isExternal bool     // the requester's key may lack the permission to read, and its objects are the requester's concern
	playlists  []string // those that were written
}

func (b *segmentBucket) close() {
	if b.isExternal {
		b.bucket.close()
	}
}

// isTaken does not fail, because an outage of the bucket may pass before the first segment. Put checks again.
func (b *segmentBucket) isTaken(ctx context.Context, names []string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, nameCheckTimeout)
	defer cancel()
	return !b.isExternal && slices.ContainsFunc(names, func(name string) bool { return errors.Is(b.bucket.checkOwner(ctx, name, b.id), fs.ErrExist) }), nil
}

// Put implements output.Storage.
func (b *segmentBucket) Put(ctx context.Context, name string, data []byte) (err error) {
	if !b.isExternal && !slices.Contains(b.playlists, name) {
		err = b.bucket.checkOwner(ctx, name, b.id)
	}
	if err == nil {
		options := minio.PutObjectOptions{ContentType: output.ContentType(name)}
		err = b.bucket.put(ctx, name, b.id, bytes.NewReader(data), int64(len(data)), options)
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return newTakenError(name)
	case isRefusedByS3(err):
		return bridge.Errorf(bridge.Forbidden, "%v", err)
	case err != nil:
		return bridge.Errorf(bridge.Unavailable, "%v", err)
	case isPlaylist(name) && !slices.Contains(b.playlists, name):
		b.playlists = append(b.playlists, name)
	}
	return nil
}

// Get implements output.Storage. The object of another recording does not exist for it.
func (b *segmentBucket) Get(ctx context.Context, name string) ([]byte, error) {
	body, object, _, err := minio.Core{Client: b.bucket.client}.GetObject(ctx, b.bucket.name, b.bucket.prefix+name, minio.GetObjectOptions{})
	var data []byte
	if err == nil {
		defer body.Close()
		data, err = io.ReadAll(io.LimitReader(body, maxPlaylist))
	}
	switch {
	case minio.ToErrorResponse(err).Code == minio.NoSuchKey, err == nil && object.UserMetadata[ownerMetadata] != b.id.String():
		return nil, fs.ErrNotExist
	case err != nil:
		return nil, bridge.Errorf(bridge.Unavailable, "the download from S3 failed: %s", describeS3Error(err))
	}
	return data, nil
}

// removeAll removes the playlists, and the files that they name. The event's playlist is last, so the work can be repeated.
func (b *segmentBucket) removeAll(ctx context.Context, h recording.HLS) error {
	for _, playlist := range []string{h.LivePlaylist, h.Playlist} {
		if playlist == "" {
			continue
		}
		data, err := b.Get(ctx, playlist)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		names, _ := output.ListFiles(playlist, data) // the files of a playlist that another program has changed are unknown
		if err = b.removeObjects(ctx, names); err == nil {
			err = b.bucket.remove(ctx, playlist)
		}
		if err != nil {
			return errors.New(describeS3Error(err))
		}
	}
	return nil
}

func (b *segmentBucket) removeObjects(ctx context.Context, names []string) (err error) {
	objects := make(chan minio.ObjectInfo, len(names))
	for _, name := range names {
		objects <- minio.ObjectInfo{Key: b.bucket.prefix + name}
	}
	close(objects)
	for failed := range b.bucket.client.RemoveObjects(ctx, b.bucket.name, objects, minio.RemoveObjectsOptions{}) {
		err = failed.Err
	}
	return err
}
