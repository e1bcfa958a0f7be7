package recorder

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
)

const (
	awsEndpoint = "https://s3.amazonaws.com"
	partSize    = 16 << 20 // bytes; 10 000 parts make 160 GiB
	s3Attempts  = 5
	// ownerMetadata names the metadata of an object that has the id of its recording.
	ownerMetadata = "Recording"
)

// bucket is an S3 bucket. Its client follows no redirects and looks for no credentials in the environment.
type bucket struct {
	client       *minio.Client
	transport    *http.Transport
	name, prefix string
	hasPath      bool // see pathTransport
}

// endpointOf returns the URL of a bucket's server in a form that can be compared. The path keeps its letter case.
func endpointOf(endpoint string) string {
	scheme, rest, found := strings.Cut(cmp.Or(endpoint, awsEndpoint), "://")
	if !found {
		scheme, rest = "https", endpoint
	}
	host, path, _ := strings.Cut(rest, "/")
	return strings.TrimRight(strings.ToLower(scheme+"://"+host)+"/"+path, "/")
}

// isSameEndpoint reports whether a bucket is on a listed server. AWS includes its regional endpoints.
func isSameEndpoint(listed string, b recording.S3) bool {
	listed, given := endpointOf(listed), endpointOf(b.Endpoint)
	return listed == given || listed == awsEndpoint && b.Region != "" && given == "https://s3."+b.Region+".amazonaws.com"
}

var regionName = regexp.MustCompile(`^[\w-]{0,64}$`)

func newBucket(c recording.S3, prefix string) (*bucket, error) {
	u, err := url.Parse(endpointOf(c.Endpoint))
	switch {
	case err != nil || !regionName.MatchString(c.Region):
		return nil, bridge.Errorf(bridge.BadRequest, "the S3 endpoint or region is invalid")
	case s3utils.CheckValidBucketName(c.Bucket) != nil || strings.Contains(c.Bucket, ":"):
		return nil, bridge.Errorf(bridge.BadRequest, "the name of the S3 bucket is invalid")
	case c.AccessKey == "" || c.Secret == "":
		return nil, bridge.Errorf(bridge.BadRequest, "the S3 bucket needs an access key and a secret")
	}
	b := &bucket{name: c.Bucket, prefix: prefix}
	if b.transport, err = minio.DefaultTransport(u.Scheme == "https"); err != nil {
		return nil, err
	}
	o := &minio.Options{
		Creds:  credentials.NewStaticV4(string(c.AccessKey), string(c.Secret), string(c.SessionToken)),
		Secure: u.Scheme == "https", Region: c.Region, Transport: b.transport, MaxRetries: s3Attempts,
	}
	if b.hasPath = u.Path != ""; b.hasPath {
		o.Transport = pathTransport{b.transport, u.Path, c}
	}
	if c.PathStyle || b.hasPath {
		o.BucketLookup = minio.BucketLookupPath
	}
	if b.client, err = minio.New(u.Host, o); err != nil {
		return nil, &bridge.Error{Code: bridge.BadRequest, Msg: "the S3 endpoint is invalid", Err: err}
	}
	return b, nil
}

// pathTransport supports an endpoint with a path, which the S3 client does not. It inserts the path and signs the
// request again, so the body must not have chunk signatures.
type pathTransport struct {
	next http.RoundTripper
	path string
	keys recording.S3
}

var signedRegion = regexp.MustCompile(`/([^/]*)/s3/aws4_request`)

// RoundTrip implements http.RoundTripper.
func (t pathTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	region := t.keys.Region
	if m := signedRegion.FindStringSubmatch(r.Header.Get("Authorization")); m != nil {
		region = m[1]
	}
	r = r.Clone(r.Context())
	r.URL.Path = t.path + r.URL.Path
	r.URL.RawPath = s3utils.EncodePath(r.URL.Path)
	return t.next.RoundTrip(signer.SignV4(*r, string(t.keys.AccessKey), string(t.keys.Secret), string(t.keys.SessionToken), region))
}

func (b *bucket) close() { b.transport.CloseIdleConnections() }

// ErrReadDenied means that a bucket has denied a request for a missing object. The key may still store recordings: AWS
// also does that for a key that may get objects but not list them.
var ErrReadDenied = errors.New("the bucket denies a request for a missing object")

// CheckBucket reports why a bucket cannot be used. It requests a missing object under prefix, as an upload does first, and
// writes nothing. The key needs no permission for the bucket itself.
func CheckBucket(ctx context.Context, c recording.S3, prefix string) error {
	b, err := newBucket(c, prefix)
	if err != nil {
		return err
	}
	defer b.close()
	exists, err := b.client.BucketExists(ctx, b.name)
	switch {
	case err == nil && !exists:
		return errors.New("the bucket does not exist")
	case err != nil && minio.ToErrorResponse(err).StatusCode != http.StatusForbidden:
		return errors.New(describeS3Error(err))
	}
	// Unlike the response to HEAD, that to GET distinguishes invalid credentials from a missing permission.
	body, _, _, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.prefix+"dragoman-doctor-"+rand.Text(), minio.GetObjectOptions{})
	if err == nil {
		return body.Close()
	}
	switch code := minio.ToErrorResponse(err).Code; {
	case code == minio.NoSuchKey:
		return nil
	case code == minio.AccessDenied || exists:
		return ErrReadDenied
	}
	return errors.New(describeS3Error(err))
}

// upload describes the copy of a recording's file to an object.
type upload struct {
	dir      *directory
	from, to string
	id       bridge.UUID
	sent     *meter
}

func (b *bucket) upload(ctx context.Context, u upload) error {
	f, err := u.dir.root.Open(u.from)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	const slowest = 100 << 10 // bytes per second
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute+time.Duration(info.Size()/slowest)*time.Second)
	defer cancel()
	return b.put(ctx, u.to, u.id, f, info.Size(), minio.PutObjectOptions{ContentType: mediaType(u.to), PartSize: partSize, NumThreads: 2, Progress: u.sent})
}

// put writes an object of a recording.
func (b *bucket) put(ctx context.Context, name string, id bridge.UUID, content io.Reader, size int64, o minio.PutObjectOptions) error {
	o.UserMetadata, o.DisableContentSha256 = map[string]string{ownerMetadata: id.String()}, b.hasPath
	if _, err := b.client.PutObject(ctx, b.name, b.prefix+name, content, size, o); err != nil {
		return uploadError{err}
	}
	return nil
}

// uploadError hides its cause; see describeS3Error.
type uploadError struct{ cause error }

func (e uploadError) Error() string { return "the upload to S3 failed: " + describeS3Error(e.cause) }

// isRefusedByS3 reports whether an upload has failed for a reason that does not pass by itself.
func isRefusedByS3(err error) bool {
	e, _ := errors.AsType[uploadError](err)
	status := minio.ToErrorResponse(e.cause).StatusCode
	return status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusNotFound
}

// uploadNew returns fs.ErrExist if the object exists, unless it was uploaded for the same recording.
func (b *bucket) uploadNew(ctx context.Context, u upload) error {
	if err := b.checkOwner(ctx, u.to, u.id); err != nil {
		return err
	}
	return b.upload(ctx, u)
}

// checkOwner returns fs.ErrExist if an object exists that is not a recording's.
func (b *bucket) checkOwner(ctx context.Context, name string, id bridge.UUID) error {
	switch object, err := b.client.StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{}); {
	case err != nil && minio.ToErrorResponse(err).StatusCode/100 != 4: // it may exist
		return uploadError{err}
	case err == nil && object.UserMetadata[ownerMetadata] != id.String() && name != withID(name, id):
		return fs.ErrExist
	}
	return nil
}

func (b *bucket) has(ctx context.Context, name string, size int64) bool {
	object, err := b.client.StatObject(ctx, b.name, b.prefix+name, minio.StatObjectOptions{})
	return err == nil && object.Size == size
}

func (b *bucket) open(ctx context.Context, name string) (io.ReadSeekCloser, error) {
	object, err := b.client.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
	if err == nil {
		if _, err = object.Stat(); err == nil {
			return object, nil
		}
		_ = object.Close() // the first error is more useful
	}
	if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
		return nil, errNoFile
	}
	return nil, &bridge.Error{Code: bridge.Unavailable, Msg: "the download from S3 failed: " + describeS3Error(err)}
}

func (b *bucket) remove(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
}

var errorCode = regexp.MustCompile(`^[A-Za-z]{1,64}$`)

// describeS3Error omits the server's message, which may quote the access key.
func describeS3Error(err error) string {
	e, ok := errors.AsType[minio.ErrorResponse](err)
	switch {
	case !ok:
		return rootCause(err).Error()
	case errorCode.MatchString(e.Code):
		return e.Code
	}
	return cmp.Or(http.StatusText(e.StatusCode), "invalid response")
}

// locate returns the Location of a path in a requester's bucket or, if that is nil, in the operator's storage.
func (s *Service) locate(target *recording.S3, name string) string {
	switch {
	case target != nil:
	case s.bucket != nil:
		target, name = &s.cfg.S3, s.cfg.S3Prefix+name
	default:
		return s.dir.absolute(name)
	}
	endpoint, object := endpointOf(target.Endpoint), s3utils.EncodePath(name)
	if endpoint == awsEndpoint && !target.PathStyle {
		return "https://" + target.Bucket + ".s3.amazonaws.com/" + object
	}
	return endpoint + "/" + target.Bucket + "/" + object
}

// storedS3 is recording.S3 with its secrets readable, for the encrypted store.
type storedS3 struct {
	recording.S3
	Secrets [3]string
}

func revealS3(b recording.S3) storedS3 {
	return storedS3{b, [3]string{string(b.AccessKey), string(b.Secret), string(b.SessionToken)}}
}

func (b storedS3) conceal() *recording.S3 {
	b.AccessKey, b.Secret, b.SessionToken = bridge.Secret(b.Secrets[0]), bridge.Secret(b.Secrets[1]), bridge.Secret(b.Secrets[2])
	return &b.S3
}

// credentialsLife is how long a requester's credentials outlast the longest capture, for a node that restarts late.
const credentialsLife = 7 * 24 * time.Hour

// ticket returns the name of an encrypted value. Clients present tickets to dialects, so the name includes a secret.
func (s *Service) ticket(name string) bridge.Secret { return s.cfg.TicketKey + bridge.Secret("/"+name) }

func (s *Service) storeCredentials(ctx context.Context, id bridge.UUID, b recording.S3) error {
	value, err := json.Marshal(revealS3(b))
	if err != nil {
		return err
	}
	return s.cfg.Tickets.Put(ctx, persist.TicketRecording, s.ticket(id.String()), value, time.Now().Add(s.cfg.MaxDuration+credentialsLife))
}

func (s *Service) deleteCredentials(id bridge.UUID) {
	_, _ = s.cfg.Tickets.Take(s.storeCtx, s.ticket(id.String())) // they expire anyway
}

var errNoCredentials = errors.New("the credentials of the requester's bucket have expired")

func (s *Service) loadCredentials(ctx context.Context, id bridge.UUID) (*recording.S3, error) {
	var b storedS3
	value, err := s.cfg.Tickets.Get(ctx, s.ticket(id.String()))
	if bridge.CodeOf(err) == bridge.NotFound {
		return nil, errNoCredentials
	}
	if err != nil || json.Unmarshal(value, &b) != nil {
		return nil, errors.New("the stored credentials cannot be read")
	}
	target := b.conceal()
	return target, s.checkBucket(target) // the list may have changed
}
