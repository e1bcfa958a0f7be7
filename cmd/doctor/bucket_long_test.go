//go:build long && linux

package doctor

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/e2e/testkit/seaweedfs"
)

func TestBucketOfSeaweedFS(t *testing.T) {
	endpoint := seaweedfs.Start(t).EndpointURL().String()
	for _, c := range []struct{ bucket, key, secret, prefix, grade string }{
		{seaweedfs.Bucket, seaweedfs.AccessKey, seaweedfs.Secret, "", "ok"},
		{seaweedfs.Bucket, seaweedfs.PrefixKey, seaweedfs.Secret, seaweedfs.Prefix, "ok"},
		{seaweedfs.Bucket, seaweedfs.PrefixKey, seaweedfs.Secret, "other/", "warn"},
		{seaweedfs.Bucket, seaweedfs.AccessKey, "typo", "", "fail"},
		{seaweedfs.Bucket, "typo", seaweedfs.Secret, "", "fail"},
		{"typo", seaweedfs.AccessKey, seaweedfs.Secret, "", "fail"},
	} {
		s3 := config.RecorderS3{Endpoint: endpoint, Bucket: c.bucket, AccessKey: bridge.Secret(c.key), Secret: bridge.Secret(c.secret), Prefix: c.prefix}
		if f := checkBucket(t.Context(), config.Recorder{S3: s3}); f.Grade != c.grade || f.Grade == "warn" && !strings.Contains(f.Text, "no access") {
			t.Errorf("%+v: %+v", c, f)
		}
	}
}
