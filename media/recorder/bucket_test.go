package recorder

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// fakeS3 accepts the access key "good".
type fakeS3 struct {
	*httptest.Server
	objects, owners sync.Map
}

func newFakeS3(t *testing.T) *fakeS3 {
	s := &fakeS3{}
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		object, found := s.objects.Load(r.URL.Path)
		switch key := r.Header.Get("Authorization"); {
		case !strings.Contains(key, "Credential=good/"):
			http.Error(w, "<Error><Code>InvalidAccessKeyId</Code><Message>"+key+"</Message></Error>", http.StatusForbidden)
		case r.Method == http.MethodPut:
			data, _ := io.ReadAll(httputil.NewChunkedReader(r.Body))
			s.objects.Store(r.URL.Path, data)
			s.owners.Store(r.URL.Path, r.Header.Get("X-Amz-Meta-Recording"))
		case r.Method == http.MethodPost:
			var batch struct{ Object []struct{ Key string } }
			_ = xml.NewDecoder(r.Body).Decode(&batch)
			for _, o := range batch.Object {
				s.objects.Delete(r.URL.Path + o.Key)
			}
			fmt.Fprint(w, "<DeleteResult/>")
		case r.Method == http.MethodDelete:
			s.objects.Delete(r.URL.Path)
			w.WriteHeader(http.StatusNoContent)
		case found:
			owner, _ := s.owners.Load(r.URL.Path)
			w.Header().Set("X-Amz-Meta-Recording", fmt.Sprint(owner))
			http.ServeContent(w, r, "", time.Now(), bytes.NewReader(object.([]byte)))
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	t.Cleanup(s.Close)
	return s
}

func (s *fakeS3) bucket(key bridge.Secret) *recording.S3 {
	return &recording.S3{Endpoint: s.URL, Region: "here", Bucket: "meetings", AccessKey: key, Secret: "hush"}
}

func (s *fakeS3) count() (n int) {
	for range s.objects.Range {
		n++
	}
	return n
}

func TestOperatorsBucket(t *testing.T) {
	w, s3 := newWorld(t, bridge.Settings{}), newFakeS3(t)
	withS3 := func(c *Config) { c.S3, c.S3Prefix = *s3.bucket("good"), "p/" }
	a, b := w.node("a", withS3, w.withFFmpeg(writeOutput)), w.node("b", withS3)
	r := w.record(a, w.join("Ann"), recording.Request{Path: "a b"})
	w.wantState(r, recording.Complete, "")
	if r.Location != s3.URL+"/meetings/p/a%20b.mp4" || s3.count() != 4 || len(filesIn(a)) > 0 || w.read(b, r.ID, "") != "composed\n" {
		t.Errorf("%+v, %d objects, files %v", r, s3.count(), filesIn(a))
	}
	if w.ok(b.Delete(t.Context(), r.ID)); s3.count() > 0 {
		t.Error("objects are left")
	}
}

func TestRequestersBucket(t *testing.T) {
	w, s3 := newWorld(t, bridge.Settings{}), newFakeS3(t)
	s, ann := w.node("a", func(c *Config) { c.S3Endpoints = []string{s3.URL + "/"} }), w.join("Ann")
	r := w.record(s, ann, recording.Request{AudioOnly: true, S3: s3.bucket("good")})
	w.wantState(r, recording.Complete, "")
	_, _, err := s.Open(t.Context(), r.ID, "")
	w.wantCode(bridge.NotSupported, err)
	_, err = s.cfg.Tickets.Get(t.Context(), s.ticket(r.ID.String()))
	w.wantCode(bridge.NotFound, err)
	if w.ok(s.Delete(t.Context(), r.ID)); s3.count() != 1 || len(filesIn(s)) > 0 {
		t.Errorf("%d objects, files %v", s3.count(), filesIn(s))
	}

	r = w.record(s, ann, recording.Request{AudioOnly: true, S3: s3.bucket("stolen")})
	w.wantState(r, recording.Failed, "InvalidAccessKeyId")
	if r.S3 != nil || strings.Contains(fmt.Sprint(r), "stolen") || !strings.HasPrefix(w.read(s, r.ID, ""), "OggS") {
		t.Errorf("%+v", r)
	}
}

func TestEndpointWithPath(t *testing.T) {
	w, s3 := newWorld(t, bridge.Settings{}), newFakeS3(t)
	s, target := w.node("a", func(c *Config) { c.S3Endpoints = []string{s3.URL + "/Store/s3/"} }), s3.bucket("good")
	for _, path := range []string{"", "/store/s3", "/Store/s3/../x"} {
		target.Endpoint = s3.URL + path
		w.wantCode(bridge.Forbidden, s.checkBucket(target))
	}
	target.Endpoint = s3.URL + "/Store/s3"
	r := w.record(s, w.join("Ann"), recording.Request{AudioOnly: true, Path: "a b", S3: target})
	if _, ok := s3.objects.Load("/Store/s3/meetings/a b.ogg"); !ok || r.Location != target.Endpoint+"/meetings/a%20b.ogg" {
		t.Errorf("%+v", r)
	}
}
