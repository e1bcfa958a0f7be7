package placement

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

func manyNodes(n int) []membership.Node {
	nodes := make([]membership.Node, n)
	for i := range nodes {
		name := fmt.Sprintf("node-%d", i)
		nodes[i] = membership.Node{Name: name, ID: bridge.NodeID(name + "-boot"), Proto: membership.Proto}
	}
	return nodes
}

func TestHome(t *testing.T) {
	if _, ok := Home("r", nil); ok {
		t.Error("a room has a home though there are no nodes")
	}
	nodes := manyNodes(5)
	home, _ := Home("r", nodes)
	again := home
	again.ID = bridge.NodeID(home.Name + "-later")
	if now, _ := Home("r", append(nodes, again)); now.ID != again.ID {
		t.Errorf("the home is %s, and %s has started later", now.ID, again.ID)
	}
}

func TestPickNode(t *testing.T) {
	nodes := manyNodes(5)
	home, _ := Home("r", nodes)
	for i := range nodes {
		nodes[i].Load = 3
	}
	at := func(load uint8) membership.Node {
		for i := range nodes {
			if nodes[i].ID == home.ID {
				nodes[i].Load = load
			}
		}
		n, ok := PickNode("r", nodes)
		if !ok {
			t.Fatal("PickNode found no node")
		}
		return n
	}
	if n := at(4); n.ID != home.ID {
		t.Errorf("one class above the others, the room goes to %s", n.ID)
	}
	if n := at(5); n.ID == home.ID || n.Load != 3 {
		t.Errorf("two classes above the others, the room goes to %+v", n)
	}
	if _, ok := PickNode("r", nil); ok {
		t.Error("PickNode succeeded without nodes")
	}
}

func TestClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a, b Clock
		last := a.Now()
		for range 1000 {
			if next := a.Now(); next <= last {
				t.Fatalf("%d after %d", next, last)
			} else {
				last = next
			}
		}
		b.Observe(last)
		if now := b.Now(); now <= last {
			t.Errorf("%d after %d was seen", now, last)
		}
		b.Observe(last + 1<<60)
		if now := b.Now(); now > last+1<<50 {
			t.Errorf("an epoch far in the future was adopted: %d", now)
		}
		time.Sleep(time.Second) // in a synctest bubble
		if b.Now() <= a.Now()-2*moveBits {
			t.Error("clocks drift apart")
		}
	})
}

func TestEpochs(t *testing.T) {
	var c Clock
	first, second := c.Now(), c.Now()
	if !Older(link.Holding{Epoch: first}, link.Holding{Epoch: second}) || Older(link.Holding{Epoch: second}, link.Holding{Epoch: first}) {
		t.Error("the younger room wins")
	}
	handed := EpochAfterMove(EpochAfterMove(second))
	if !Older(link.Holding{Epoch: handed}, link.Holding{Epoch: second}) || Older(link.Holding{Epoch: handed}, link.Holding{Epoch: first}) {
		t.Error("a room that was handed over does not win over its former owner, or wins over an older one")
	}
	if !SameBirth(handed, second) || SameBirth(handed, first) {
		t.Error("SameBirth returns a wrong result")
	}
}
