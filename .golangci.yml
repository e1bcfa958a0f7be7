# The limits of CONTRIBUTING.md. Each exception has its reason beside it.
version: "2"
run:
  tests: true
  build-tags: [long, clients] # includes the files of every test tier
linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - cyclop
    - errcheck
    - errorlint
    - forbidigo
    - funlen
    - gochecknoinits
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
  settings:
    cyclop:
      max-complexity: 15
    errcheck:
      exclude-functions:
        # Closing a resource that is abandoned anyway, and setting a deadline on a connection
        # whose next use reports the same error.
        - (io.Closer).Close
        - (*github.com/gorilla/websocket.Conn).Close
        - (*github.com/gorilla/websocket.Conn).SetReadDeadline
        - (*github.com/gorilla/websocket.Conn).SetWriteDeadline
        - (*github.com/gorilla/websocket.Conn).WriteControl
        - (net.Conn).Close
        - (net.Listener).Close
        - (net.PacketConn).Close
        - (dragoman/bridge.Peer).Close
        - (*os.File).Close
        - (*database/sql.Rows).Close
        - (net/http.ResponseWriter).Write
        - (hash.Hash).Write
        - crypto/rand.Read
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.Sleep$
          msg: "wait for a condition, or use testing/synctest"
        - pattern: ^panic$
          msg: "return an error; an impossible state may say so with a nolint and the reason"
        - pattern: ^(print|println|fmt\.Print.*)$
          msg: "write to the writer you were given, or log"
    funlen:
      lines: 80
      statements: 60
      ignore-comments: true
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
        - name: file-length-limit
          arguments: [{max: 500, skipComments: true, skipBlankLines: true}]
        - name: receiver-naming
        - name: var-naming
        - name: context-as-argument
        - name: error-strings
        - name: indent-error-flow
        - name: unexported-return
          disabled: true
  exclusions:
    rules:
      # Tests may be long and sequential.
      - path: _test\.go
        linters: [cyclop, errcheck, funlen, revive, bodyclose]
      # A sleep in a synctest bubble takes no time.
      - path: _test\.go
        source: "synctest|virtual time"
        linters: [forbidigo]
      # The command line prints to standard output.
      - path: ^(cmd|e2e)/
        linters: [forbidigo]
        text: "fmt.Print"
formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: dragoman
issues:
  max-same-issues: 0
