//go:build long && linux

// Package seaweedfs runs an S3 server for the tests of packages two levels below the root.
package seaweedfs

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// The bucket of Start, and its credentials.
const (
	Bucket    = "films"
	AccessKey = "planted-access-key"
	Secret    = "planted-secret"
	// PrefixKey has the same secret, and may only read and write the objects under Prefix.
	PrefixKey = "planted-prefix-key"
	Prefix    = "meetings/"
)

// Start starts an S3 server on loopback, with one bucket.
func Start(t *testing.T) *minio.Client {
	t.Helper()
	binary, err := exec.LookPath("weed")
	if err != nil {
		binary, _ = filepath.Abs("../../bin/seaweedfs/bin/weed") // an error shows when the program starts
	}
	dir := t.TempDir()
	users := fmt.Sprintf(`{"identities":[{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin"]},
		{"name":"prefix","credentials":[{"accessKey":%q,"secretKey":%[2]q}],"actions":["Read:%[4]s*","Write:%[4]s*"]}]}`, AccessKey, Secret, PrefixKey, Bucket+"/"+Prefix)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(users), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), binary, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=16", "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock")
	endpoint := ""
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		port, grpc := vacantPort(t), vacantPort(t)
		cmd.Args, endpoint = append(cmd.Args, "-"+part+".port="+port, "-"+part+".port.grpc="+grpc), "127.0.0.1:"+port
		t.Cleanup(func() { _ = os.Remove("/tmp/seaweedfs-" + part + "-grpc-" + grpc + ".sock") }) // no flag moves this socket
	}
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatalf("cannot start SeaweedFS; run make seaweedfs: %v", err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	client, err := minio.New(endpoint, &minio.Options{Creds: credentials.NewStaticV4(AccessKey, Secret, ""), Region: "us-east-1", MaxRetries: 1})
	if err != nil {
		t.Fatal(err)
	}
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(testkit.Timeout); time.Now().Before(deadline); <-tick.C {
		if err = client.MakeBucket(t.Context(), Bucket, minio.MakeBucketOptions{}); err == nil {
			return client
		}
	}
	t.Fatalf("SeaweedFS does not serve: %v", err)
	return nil
}

func vacantPort(t *testing.T) string { return (&url.URL{Host: vacant.Addr(t)}).Port() }
