//go:build long && !race

package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
	"dragoman/media/synth"
)

var (
	sickSeeds = flag.Int("sick.seeds", 3, "number of seeds of TestSickNode")
	sickChild = flag.Int("sick.child", 0, "internal: the seed that this process runs")
)

// recoveryTime is the time after the start of a fault from which every ready node must start meetings.
const recoveryTime = 15 * time.Second

// TestSickNode gives one of three nodes a partial fault, twice for each seed. Three consecutive seeds have all faults.
// Each seed is a process with its own network and database, so that seeds can run in parallel.
func TestSickNode(t *testing.T) {
	if *sickChild > 0 {
		runSickSeed(t, *sickChild)
		return
	}
	for seed := 1; seed <= *sickSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			runIsolated(t, "TestSickNode", seed)
		})
	}
}

// runIsolated runs a test in a child process with its own network.
func runIsolated(t *testing.T, test string, seed int) {
	const isolate = `ip link set lo up && mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && exec "$@"`
	child := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "sh", "-c", isolate, "sh",
		os.Args[0], "-test.run=^"+test+"$", "-test.v", "-test.timeout=8m", fmt.Sprint("-sick.child=", seed))
	child.Env = append(os.Environ(), inprocess.BinaryVariable+"="+inprocess.Binary(t))
	out, err := child.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Error(err)
	}
}

// sickRound is one fault of TestSickNode.
type sickRound struct {
	*round
	name    string
	healthy []*node
	random  *rand.Rand
	clients []driver.Driver
}

func runSickSeed(t *testing.T, seed int) {
	c, random := startOnOwnHosts(t), rand.New(rand.NewPCG(uint64(seed), 0))
	for _, i := range random.Perm(2) {
		fault, order := sickFaults()[(2*(seed-1)+i)%len(sickFaults())], random.Perm(3)
		r := &sickRound{name: fmt.Sprint("round", i), healthy: []*node{c.nodes[order[1]], c.nodes[order[2]]}, random: random}
		r.round = &round{testCluster: c, victim: c.nodes[order[0]], survivor: r.healthy[0]}
		t.Logf("%s: %s has %s", r.name, r.victim.name, fault.name)
		r.run(fault)
	}
}

func (r *sickRound) run(fault sickFault) {
	meeting := r.createOnVictim("audio")
	hearEachOther := r.startAudio(meeting)
	changes := r.prepareChanges()
	repair := fault.start(r)
	var requests sync.WaitGroup
	for _, c := range changes {
		through, delay := r.nodes[r.random.IntN(3)], time.Duration(r.random.Int64N(int64(recoveryTime)))
		requests.Go(func() {
			<-time.After(delay)
			c.err = through.call(c.method, c.path, c.body, nil)
			r.Logf("%s %s through %s after %.1f s: %v", c.method, c.path, through.name, delay.Seconds(), c.err)
		})
	}
	<-time.After(recoveryTime)
	r.startMeetings("during")
	requests.Wait()
	hearEachOther()
	runsMeeting := func(n admin.Node) bool { return n.Name != r.victim.name && slices.Contains(n.Rooms, meeting) }
	if fault.movesRooms && !slices.ContainsFunc(r.survivor.list(), runsMeeting) {
		r.Errorf("%s has not moved to a healthy node", meeting)
	}

	repair()
	r.within(time.Minute, "all nodes are healthy", func() bool {
		<-time.After(500 * time.Millisecond)
		return !slices.ContainsFunc(r.nodes, func(n *node) bool {
			return !n.isReady() || len(slices.DeleteFunc(n.list(), func(o admin.Node) bool { return !o.Answers || o.State != "up" })) != 3
		})
	})
	r.waitForRoster(time.Minute, meeting, "Ann", "Ben")
	hearEachOther()
	<-time.After(3 * time.Second) // decisions cross a partition through the database
	for _, c := range changes {
		if c.err == nil {
			c.check()
		}
	}
	r.startMeetings("after")
	for _, c := range r.clients {
		c.Close()
	}
}

func (n *node) isReady() bool {
	response, err := (&http.Client{Timeout: 2 * time.Second}).Get("http://" + n.ports.Admin + "/readyz")
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func newSparseClient(n *node, d driver.Dialect, name string) driver.Driver {
	return d.New(driver.Options{Addr: n.ports.HTTP, Path: "/" + d.Name, Name: name, Media: synth.Config{Sparse: true, FewCodecs: true, NoLoopback: true}})
}

// attend joins a client until the end of the round.
func (r *sickRound) attend(n *node, d driver.Dialect, room, name string) driver.Driver {
	client := newSparseClient(n, d, name)
	r.clients = append(r.clients, client)
	r.do(name+" joins "+room, func(ctx context.Context) error { return client.Join(ctx, room, bridge.NoRole) })
	return client
}

// createOnVictim creates a kept room that runs on the victim.
func (r *sickRound) createOnVictim(purpose string) string {
	for i := range 200 {
		room := fmt.Sprint(r.name, "-", purpose, i)
		r.survivor.do(http.MethodPost, "rooms", map[string]any{"id": room, "keep": true})
		if r.owner(room) == r.victim {
			return room
		}
	}
	r.Fatalf("no room was placed on %s", r.victim.name)
	return ""
}

// startAudio joins a client of a random dialect through each healthy node.
func (r *sickRound) startAudio(room string) (check func()) {
	names, dialects := []string{"Ann", "Ben"}, driver.Dialects()
	var pair []driver.Driver
	for i, d := range r.random.Perm(len(dialects))[:2] {
		pair = append(pair, r.attend(r.healthy[i], dialects[d], room, names[i]))
		r.do("publish", func(ctx context.Context) error { return pair[i].Publish(ctx, bridge.Camera) })
	}
	check = func() {
		r.Helper()
		for i, client := range pair {
			r.do(names[i]+" hears "+names[1-i], func(ctx context.Context) error { return client.Hears(ctx, names[1-i]) })
		}
	}
	check()
	return check
}

// startMeetings opens a new room with each dialect through each ready node, without a second attempt.
func (r *sickRound) startMeetings(phase string) {
	var all sync.WaitGroup
	for _, n := range r.nodes {
		dialects := driver.Dialects()
		r.random.Shuffle(len(dialects), reflect.Swapper(dialects))
		all.Go(func() {
			if !n.isReady() {
				if n != r.victim {
					r.Errorf("%s the fault, the healthy node %s is unready", phase, n.name)
				}
				return
			}
			for _, d := range dialects {
				room := fmt.Sprintf("%s-%s-%s-%s", r.name, phase, n.name, d.Name)
				if err := r.startMeeting(n, d, room); err != nil {
					r.Errorf("starting %s: %v (%v)", room, err, errors.Unwrap(err))
				}
			}
		})
	}
	all.Wait()
}

func (r *sickRound) startMeeting(n *node, d driver.Dialect, room string) error {
	ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
	defer cancel()
	host := newSparseClient(n, d, "Host")
	defer host.Close()
	err := host.Join(ctx, room, bridge.NoRole)
	if err == nil && d.JoinsByMedia {
		err = host.Publish(ctx, bridge.Camera)
	}
	if err != nil {
		return err
	}
	if i := slices.Index(r.healthy, n); i >= 0 {
		n = r.healthy[1-i]
	}
	guest := newSparseClient(n, dialect(r.TB, "ahoy"), "Guest")
	defer guest.Close()
	if err := guest.Join(ctx, room, bridge.NoRole); err != nil {
		return err
	}
	return guest.Saw(ctx, driver.Sight{What: driver.Came, Who: "Host"})
}

// A change is an operator's request during a fault. It may fail, but must last once it is acknowledged.
type change struct {
	method, path string
	body         any
	check        func()
	err          error
}

func (r *sickRound) prepareChanges() []*change {
	occupy := func(purpose string) string {
		room := r.createOnVictim(purpose)
		r.attend(r.survivor, dialect(r.TB, "ahoy"), room, "Near")
		r.attend(r.victim, dialect(r.TB, "ahoy"), room, "Far")
		return room
	}
	locked, rekeyed, linked, deleted, created := occupy("locked"), occupy("rekeyed"), occupy("linked"), occupy("deleted"), r.name+"-created"
	r.survivor.do(http.MethodPost, "rooms/"+rekeyed+"/passwords", map[string]any{"password": "old"})
	var link admin.Link
	r.check(r.survivor.call(http.MethodPost, "rooms/"+linked+"/links", admin.LinkRequest{}, &link))
	post := func(path string, body any, check func()) *change {
		return &change{method: http.MethodPost, path: path, body: body, check: check}
	}
	expectNewPassword := func(room string) {
		r.expectRefusal(room, "old", bridge.WrongSecret)
		r.check(r.join(r.victim, room, "Late", "new"))
	}
	return []*change{
		post("rooms/"+locked+"/lock", map[string]any{"on": true}, func() { r.expectRefusal(locked, "", bridge.RoomLocked) }),
		post("rooms/"+rekeyed+"/passwords", map[string]any{"password": "new"}, func() { expectNewPassword(rekeyed) }),
		post("rooms/"+linked+"/links/revoke", link, func() { r.expectRefusal(linked, link.Key, bridge.WrongSecret) }),
		post("rooms", map[string]any{"id": created, "keep": true, "password": "new"}, func() { expectNewPassword(created) }),
		{method: http.MethodDelete, path: "rooms/" + deleted, check: func() {
			for _, n := range r.nodes {
				if n.call(http.MethodGet, "rooms/"+deleted, nil, nil) == nil {
					r.Errorf("%s has the deleted room %s", n.name, deleted)
				}
			}
		}},
	}
}
