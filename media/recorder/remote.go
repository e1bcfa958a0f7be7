package recorder

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// Cluster sends requests to the Respond method of other nodes.
type Cluster interface {
	Request(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error)
	// RequestAll returns the responses of the other nodes that succeed.
	RequestAll(ctx context.Context, request []byte) map[bridge.NodeID][]byte
	// OtherNodes returns a new slice of the other nodes that are reachable.
	OtherNodes() []bridge.NodeID
}

// The values of nodeRequest.Op.
const (
	opContinue = "continue" // take over the capture, if it has the Epoch
	opWatch    = "watch"    // return a chunk of the file Path of a Watch output
	opHolds    = "holds"    // confirm that the node has a job
	opList     = "list"     // list the captured files in Volume, for the holder with the Epoch
	opDiscard  = "discard"  // delete them, and the result at Path, if that is set
	opVolume   = "volume"   // return the volume, if the node is Node

	// opContinueStream is opContinue for a stream. A node of the previous release ignores it, but would record the stream
	// after opContinue.
	opContinueStream = "continue-stream"
)

// nodeRequest has an Action, a Change, an Op, a Path to read, or none: then a non-empty response confirms access to Volume.
type nodeRequest struct {
	ID     bridge.UUID      `json:"id,omitzero"`
	Action recording.Action `json:"action,omitempty"`
	Volume string           `json:"volume,omitempty"`
	Path   string           `json:"path,omitempty"`
	Offset int64            `json:"offset,omitempty"`
	Op     string           `json:"op,omitempty"`
	Node   string           `json:"node,omitempty"`
	Epoch  int              `json:"epoch,omitempty"`
	Change *streamChange    `json:"change,omitempty"`
}

func (r nodeRequest) encode() []byte {
	data, _ := json.Marshal(r) // all fields can be encoded
	return data
}

// chunkSize is the number of bytes of a file in one response. It is small, because rooms share the link.
const chunkSize = 256 << 10

var (
	errNoFile   = bridge.Errorf(bridge.NotFound, "the recording has no such file")
	errNodeDown = bridge.Errorf(bridge.Unavailable, "the node that has the recording is unreachable, or its recorder.dir was not restored")
)

// Respond serves a request of another node.
func (s *Service) Respond(ctx context.Context, request []byte) ([]byte, error) {
	var r nodeRequest
	switch err := json.Unmarshal(request, &r); {
	case err != nil:
		return nil, bridge.Errorf(bridge.BadRequest, "invalid recorder request")
	case r.Action != "":
		return encodeResult(s.controlLocal(ctx, r.ID, r.Action))
	case r.Change != nil:
		return encodeResult(s.changeLocal(ctx, r.ID, *r.Change))
	case r.Op == opWatch:
		return s.serveWatch(r)
	case r.Op == opHolds && s.findJob(r.ID) != nil:
		return []byte(opHolds), nil
	case r.Op == opContinue || r.Op == opContinueStream:
		return s.acceptHandover(ctx, r)
	case r.Op == opVolume && s.isNamed(r.Node):
		return []byte(s.dir.volume), nil
	}
	return s.serveVolume(ctx, r)
}

func encodeResult(r recording.Recording, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return json.Marshal(r)
}

// serveVolume serves the requests for the nodes that have a volume.
func (s *Service) serveVolume(ctx context.Context, r nodeRequest) ([]byte, error) {
	switch {
	case r.Volume != s.dir.volume || s.ctx.Err() != nil:
		return nil, nil
	case r.Op == opList:
		return s.serveList(r)
	case r.Op == opDiscard:
		return s.serveDiscard(ctx, r.ID, r.Path)
	case r.Path == "":
		return []byte{1}, nil
	}
	return s.readChunk(r)
}

func (s *Service) readChunk(r nodeRequest) ([]byte, error) {
	f, err := s.openLocal(r.Path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if _, err := f.Seek(r.Offset, io.SeekStart); err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(f, chunkSize))
}

func (s *Service) controlLocal(ctx context.Context, id bridge.UUID, a recording.Action) (recording.Recording, error) {
	switch j := s.findJob(id); {
	case j != nil:
		return j.control(ctx, a)
	case s.cfg.Cluster == nil:
		return recording.Recording{}, errEnded // its process has died
	}
	return recording.Recording{}, errMoved
}

func (s *Service) controlHolder(ctx context.Context, e recording.Entry, a recording.Action) (r recording.Recording, err error) {
	if s.awaitsRoom(e) && s.findJob(e.ID) == nil {
		return s.controlWaiting(ctx, e, a)
	}
	if s.cfg.Cluster == nil || e.NodeName == s.cfg.NodeName {
		return s.controlLocal(ctx, e.ID, a)
	}
	response, err := s.cfg.Cluster.Request(ctx, e.Node, nodeRequest{ID: e.ID, Action: a}.encode())
	if err == nil {
		err = json.Unmarshal(response, &r)
	}
	return r, err
}

// Open implements recording.Service.
func (s *Service) Open(ctx context.Context, id bridge.UUID, name string) (content io.ReadSeekCloser, _ recording.File, err error) {
	e, err := s.getEntry(ctx, id)
	if err != nil {
		return nil, recording.File{}, err
	}
	i := slices.IndexFunc(e.Files, func(f recording.File) bool { return f.Name == name || name == "" })
	switch {
	case i < 0:
		return nil, recording.File{}, errNoFile
	case e.External && e.HasResult:
		err = bridge.Errorf(bridge.NotSupported, "the file is in the S3 bucket of the application that requested it")
	case e.Volume == s.dir.volume:
		content, err = s.openLocal(filePath(e, i))
	case e.Volume != "":
		content, err = s.openRemote(ctx, nodeRequest{Volume: e.Volume, Path: filePath(e, i)}, e.Files[i].Size)
	case s.bucket == nil:
		err = bridge.Errorf(bridge.Unavailable, "the file is in S3, but this node has no recorder.s3")
	default:
		content, err = s.bucket.open(ctx, filePath(e, i))
	}
	return content, e.Files[i], err
}

func (s *Service) openLocal(name string) (io.ReadSeekCloser, error) {
	f, err := s.dir.root.Open(localPath(name))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, errNoFile
	case err != nil:
		return nil, &bridge.Error{Code: bridge.Internal, Msg: "cannot read the recording: " + rootCause(err).Error(), Err: err}
	}
	return f, nil
}

func (s *Service) otherNodes() []bridge.NodeID {
	if s.cfg.Cluster == nil {
		return nil
	}
	return s.cfg.Cluster.OtherNodes()
}

// findVolume returns the other nodes that have access to a volume.
func (s *Service) findVolume(ctx context.Context, volume string) (nodes []bridge.NodeID) {
	if s.cfg.Cluster == nil {
		return nil
	}
	for node, has := range s.cfg.Cluster.RequestAll(ctx, nodeRequest{Volume: volume}.encode()) {
		if len(has) > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (s *Service) openRemote(ctx context.Context, r nodeRequest, size int64) (io.ReadSeekCloser, error) {
	nodes := s.findVolume(ctx, r.Volume)
	if len(nodes) == 0 {
		return nil, errNodeDown
	}
	return s.openOnNode(ctx, nodes[0], r, size)
}

func (s *Service) openOnNode(ctx context.Context, node bridge.NodeID, r nodeRequest, size int64) (_ io.ReadSeekCloser, err error) {
	f := &remoteFile{fetch: func(offset int64) ([]byte, error) {
		r.Offset = offset
		return s.cfg.Cluster.Request(ctx, node, r.encode())
	}}
	if f.chunk, err = f.fetch(0); err != nil { // fails before a response has started
		return nil, err
	}
	return sectionCloser{io.NewSectionReader(f, 0, size)}, nil
}

// remoteFile reads a file of another node, and caches one chunk. It is not safe for concurrent use.
type remoteFile struct {
	fetch func(offset int64) ([]byte, error)
	start int64
	chunk []byte
}

// ReadAt implements io.ReaderAt.
func (f *remoteFile) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) {
		at := offset + int64(n)
		if at < f.start || at >= f.start+int64(len(f.chunk)) {
			f.start = at
			if f.chunk, err = f.fetch(at); err != nil {
				return n, err
			}
			if len(f.chunk) == 0 {
				return n, io.ErrUnexpectedEOF
			}
		}
		n += copy(p[n:], f.chunk[at-f.start:])
	}
	return n, nil
}

type sectionCloser struct{ *io.SectionReader }

func (sectionCloser) Close() error { return nil }
