//go:build long && !race

package cluster

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
)

// startOnOwnHosts starts three nodes on PostgreSQL, each with its own network namespace and a small disk.
func startOnOwnHosts(t *testing.T) *testCluster {
	w, c := newNetwork(t), newTestCluster(t)
	c.forwardDatabase(clients + "1:5432")
	c.database += "&synchronous_commit=off" // the seeds share one disk, and the database never fails
	for i := range 3 {
		out, in := fmt.Sprint(clients, 10+i), fmt.Sprint(between, 10+i)
		n := &node{t: c, name: fmt.Sprint("n", i), wrap: []string{"ip", "netns", "exec", w.host(i)}}
		disk := filepath.Join(c.dir, n.name)
		c.check(os.Mkdir(disk, 0o700), syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=1m"))
		t.Cleanup(func() { syscall.Unmount(disk, syscall.MNT_DETACH) })
		n.extra = recorderEnv(disk+"/recordings", "DRAGOMAN_DATA_DIR="+disk, "TMPDIR="+disk, "DRAGOMAN_STORE_MAX_CONNECTIONS=4",
			"DRAGOMAN_INSECURE=true", "DRAGOMAN_HTTP_LISTEN="+out+":8080", "DRAGOMAN_ADMIN_LISTEN="+out+":9090",
			"DRAGOMAN_MEDIA_UDP="+out+":7000", "DRAGOMAN_MEDIA_TCP="+out+":7000",
			"DRAGOMAN_CLUSTER_BIND="+in+":7946", "DRAGOMAN_CLUSTER_LINK_LISTEN="+in+":7947", "DRAGOMAN_CLUSTER_SEEDS="+between+"10")
		n.start()
		c.nodes = append(c.nodes, n)
	}
	c.waitForCluster()
	return c
}

// forwardDatabase makes the database reachable at an address. Like a pooler, it hides a lost client from the server's TCP.
func (c *testCluster) forwardDatabase(address string) {
	u, err := url.Parse(c.database)
	c.check(err)
	l, err := (&net.ListenConfig{KeepAlive: -1}).Listen(c.Context(), "tcp", address)
	c.check(err)
	c.Cleanup(func() { l.Close() })
	server := u.Host
	u.Host = address
	c.database = u.String()
	pump := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			if far, err := net.Dial("tcp", server); err == nil {
				go pump(near, far)
				go pump(far, near)
			}
		}
	}()
}

type sickFault struct {
	name       string
	start      func(*sickRound) (repair func())
	movesRooms bool
}

func sickFaults() []sickFault {
	return []sickFault{
		{"no database", func(r *sickRound) func() { return r.filter("tcp sport 5432 drop", "tcp dport 5432 drop") }, true},
		{"a power cut", (*sickRound).cutPower, true},
		{"a frozen process", (*sickRound).freeze, true},
		{"a one-way partition", (*sickRound).partitionOneWay, true},
		{"a full disk", (*sickRound).fillDisk, false},
	}
}

// filter installs nftables rules on the victim's host.
func (r *sickRound) filter(input, output string) (remove func()) {
	nft := func(script string) {
		if out, err := exec.Command(r.victim.wrap[0], append(r.victim.wrap[1:], "nft", script)...).CombinedOutput(); err != nil {
			r.Fatalf("nft: %v: %s", err, out)
		}
	}
	const chain = "chain %[1]s { type filter hook %[1]s priority 0; %[2]s; }; "
	nft("table ip fault { " + fmt.Sprintf(chain, "input", input) + fmt.Sprintf(chain, "output", output) + "}")
	return func() { nft("delete table ip fault") }
}

func (r *sickRound) partitionOneWay() (repair func()) {
	if r.random.IntN(2) == 0 {
		return r.filter("iifname eth1 drop", "accept")
	}
	return r.filter("accept", "oifname eth1 drop")
}

func (r *sickRound) fillDisk() (repair func()) {
	ballast := filepath.Join(r.dir, r.victim.name, "ballast")
	if err := os.WriteFile(ballast, make([]byte, 2<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		r.Fatalf("the disk is not full: %v", err)
	}
	return func() { r.check(os.Remove(ballast)) }
}

func (r *sickRound) freeze() (repair func()) {
	expectUnlocked := r.stopInTransaction(func() { r.victim.signal(syscall.SIGSTOP) })
	return func() {
		expectUnlocked()
		r.victim.signal(syscall.SIGCONT)
	}
}

func (r *sickRound) cutPower() (repair func()) {
	var reconnect func()
	expectUnlocked := r.stopInTransaction(func() {
		reconnect = r.filter("drop", "drop")
		r.victim.signal(syscall.SIGKILL)
	})
	return func() {
		expectUnlocked()
		reconnect()
		r.victim.start()
	}
}

// stopInTransaction calls stop while the victim waits for the lock of a room's row, and then lets its session take the lock.
func (r *sickRound) stopInTransaction(stop func()) (expectUnlocked func()) {
	ctx, room := r.Context(), r.createOnVictim("written")
	write := func(n *node) error {
		return n.call(http.MethodPost, "rooms/"+room+"/passwords", map[string]any{"password": n.name}, nil)
	}
	conn, err := pgx.Connect(ctx, r.database)
	r.check(err)
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, `BEGIN; SELECT 1 FROM rooms WHERE id = '`+room+`' FOR UPDATE`)
	r.check(err)
	go write(r.victim)
	r.until("the victim waits for the lock", func() (waits bool) {
		r.check(conn.QueryRow(ctx, `SELECT EXISTS (SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))`).Scan(&waits))
		return waits
	})
	stop()
	return func() {
		if err := write(r.survivor); err != nil {
			r.Errorf("writing the row that %s had locked: %v", r.victim.name, err)
		}
	}
}
