// Package dragomantest runs a Dragoman node and its clients inside a Go test.
//
// [Start] starts the node. [Room.Join] joins a client of any [Protocol], which sends synthetic audio and video over
// real peer connections. [Node.Replay] replays a transcript, and [Node.Load] plays many copies of one.
//
//	func TestChat(t *testing.T) {
//		room := dragomantest.Start(t, dragomantest.Options{}).CreateRoom(t, nil)
//		ann := room.Join(t, dragomantest.User{Name: "Ann", Protocol: dragomantest.Ahoy})
//		ben := room.Join(t, dragomantest.User{Name: "Ben", Protocol: dragomantest.LiveKit})
//		dragomantest.WaitForMedia(t, ann, ben)
//		ann.Say(t, "hello")
//		ben.WaitFor(t, dragomantest.Event{Kind: dragomantest.Said, Name: "Ann", Text: "hello"})
//	}
//
// A function that takes t calls t.Fatal if it fails, so call it from that test's goroutine. Nodes and clients stop at the
// end of the test that has started them. Parallel tests may share a node, or each start one. The package uses real
// sockets and real time, so it does not work in a synctest bubble.
//
// The exported API stays compatible between releases. Use field names in struct literals.
package dragomantest
