//go:build long && !race

package livekit

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
)

// The bucket of startSeaweedFS, and its credentials.
const (
	s3Bucket    = "films"
	s3AccessKey = "planted-access-key"
	s3Secret    = "planted-secret"
)

// startSeaweedFS starts an S3 server on loopback, with one bucket.
func (s *stage) startSeaweedFS() *minio.Client {
	s.Helper()
	binary, err := exec.LookPath("weed")
	if err != nil {
		binary, _ = filepath.Abs("../../bin/seaweedfs/bin/weed") // an error shows when the program starts
	}
	dir := s.TempDir()
	users := fmt.Sprintf(`{"identities":[{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin"]}]}`, s3AccessKey, s3Secret)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(users), 0o600); err != nil {
		s.Fatal(err)
	}
	cmd := exec.CommandContext(s.ctx, binary, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=16", "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock")
	endpoint := ""
	for _, part := range []string{"master", "volume", "filer", "s3"} {
		port, grpc := s.vacantPort(), s.vacantPort()
		cmd.Args, endpoint = append(cmd.Args, "-"+part+".port="+port, "-"+part+".port.grpc="+grpc), "127.0.0.1:"+port
		s.Cleanup(func() { _ = os.Remove("/tmp/seaweedfs-" + part + "-grpc-" + grpc + ".sock") }) // no flag moves this socket
	}
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		s.Fatalf("cannot start SeaweedFS; run make seaweedfs: %v", err)
	}
	s.Cleanup(func() { _ = cmd.Wait() }) // the end of s.ctx kills it
	client, err := minio.New(endpoint, &minio.Options{Creds: credentials.NewStaticV4(s3AccessKey, s3Secret, ""), Region: "us-east-1", MaxRetries: 1})
	if err != nil {
		s.Fatal(err)
	}
	s.until(testkit.Timeout, "SeaweedFS serves", func() error { return client.MakeBucket(s.ctx, s3Bucket, minio.MakeBucketOptions{}) })
	return client
}

func (s *stage) vacantPort() string {
	return (&url.URL{Host: vacant.Addr(s.T)}).Port()
}
