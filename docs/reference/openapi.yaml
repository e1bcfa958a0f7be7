openapi: "3.0.3"
info: {title: Dragoman admin API, version: "1", license: {name: Apache-2.0}}
servers: [{url: "http://127.0.0.1:9090"}]
security: [{adminKey: []}]
paths:
  /api/v1/rooms:
    get:
      operationId: listRooms
      summary: "List the running, configured and kept rooms"
      parameters: [{$ref: "#/components/parameters/unlisted"}]
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [rooms]
                properties:
                  rooms: {type: array, items: {$ref: "#/components/schemas/Room"}}
                  unanswered: {$ref: "#/components/schemas/Unanswered"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createRoom
      parameters:
        - {name: no_webhooks, in: query, description: "Send no webhooks for this temporary room, its breakout rooms and its recordings.", schema: {type: boolean, default: false}}
      summary: Create a room; 409 if the name is taken
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Spec"}}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/Room"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/rooms/{room}":
    parameters: [{$ref: "#/components/parameters/room"}]
    patch:
      operationId: changeRoom
      summary: "Change a room's settings, or keep it; 409 for a configured or a user's room, and for a setting that cannot change now"
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/RoomPatch"}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Room"}}}}
        default: {$ref: "#/components/responses/Error"}
    get:
      operationId: getRoom
      summary: Show a room with its participants
      parameters:
        - {name: departed, in: query, schema: {type: boolean}, description: Also list the participants who have left.}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Room"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: closeRoom
      summary: Delete a kept room with its credentials; in any other room, only end the meeting
      parameters:
        - {name: strict, in: query, schema: {type: boolean}, description: "Respond with 409 for a configured room or a user's room, and change nothing."}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/close":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: endMeeting
      summary: End a room's meeting, and delete nothing
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {}}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  /api/v1/removed-rooms:
    get:
      operationId: listRemovedRooms
      summary: List the data of the rooms that have left the configuration
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [rooms]
                properties:
                  rooms: {type: array, items: {$ref: "#/components/schemas/RoomData"}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/removed-rooms/{room}":
    parameters: [{$ref: "#/components/parameters/room"}]
    delete:
      operationId: purgeRoom
      summary: Delete the data and the credentials of a removed room; 409 if the room is defined or running
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/card":
    parameters: [{$ref: "#/components/parameters/room"}]
    get:
      operationId: getRoomCard
      summary: List the room's address for each dialect; the room need not exist
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [room, ways]
                properties:
                  room: {type: string}
                  ways: {type: array, items: {$ref: "#/components/schemas/Way"}}
                  note: {type: string, description: "What else a client needs, or why a link is missing."}
                  dial_in: {$ref: "#/components/schemas/DialIn"}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/rooms/{room}/lock":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: lockRoom
      summary: Lock or unlock a room
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Lock"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/passwords":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: changePasswords
      summary: Change the passwords of a room that this API has created; participants stay connected
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Passwords"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/kick":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: kick
      summary: Kick a participant
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Kick"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/admit":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: admit
      summary: Admit or reject a waiting participant
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Admit"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/links":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: createLink
      summary: Create a guest or moderator link
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/LinkRequest"}}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/Link"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/rooms/{room}/links/revoke":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: revokeLink
      summary: Invalidate a link
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Link"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/grants":
    parameters: [{$ref: "#/components/parameters/room"}]
    get:
      operationId: listGrants
      summary: List who can enter a room, which need not exist
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Grants"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/rooms/{room}/grants/{grant}":
    parameters:
      - {$ref: "#/components/parameters/room"}
      - {name: grant, in: path, required: true, description: The ID of a revocable grant., schema: {type: string}}
    delete:
      operationId: revokeGrant
      summary: Revoke a grant and end its sessions
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/bans":
    parameters: [{$ref: "#/components/parameters/room"}]
    get:
      operationId: listBans
      summary: List the bans of a room, which need not be running
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Bans"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: liftBans
      summary: Lift all bans
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/bans/{ban}":
    parameters:
      - {$ref: "#/components/parameters/room"}
      - {name: ban, in: path, required: true, description: The ID of a ban., schema: {type: string}}
    delete:
      operationId: liftBan
      summary: Lift one ban
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/mute":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: mute
      summary: "Ask to mute, force-mute, or lift a forced mute"
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Mute"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/move":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: move
      summary: Invite a participant to another room, or move it there
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Move"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/breakouts":
    parameters: [{$ref: "#/components/parameters/room"}]
    get:
      operationId: showBreakouts
      summary: List the breakout rooms and their participants
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Breakouts"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: openBreakouts
      summary: Open breakout rooms, replacing any that are open
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/OpenBreakouts"}}}}
      responses:
        "201": {description: Opened. The participants move afterwards., content: {application/json: {schema: {$ref: "#/components/schemas/Breakouts"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: closeBreakouts
      summary: Close the breakout rooms
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/breakouts/assign":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: assignBreakout
      summary: Move a participant to a breakout room or to the main room
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Assignment"}}}}
      responses: {"204": {description: Assigned. The participant moves afterwards.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/breakouts/message":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: messageBreakouts
      summary: Send a notice to the main room and all breakout rooms
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/BreakoutMessage"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/invites":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: createInvite
      summary: Create an invitation code
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/InviteRequest"}}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/Invite"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/rooms/{room}/invites/revoke":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: revokeInvite
      summary: Invalidate an invitation code
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Invite"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/dial-in":
    parameters: [{$ref: "#/components/parameters/room"}]
    get:
      operationId: getDialIn
      summary: Show the room's dial-in ID and PIN
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/DialIn"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: setDialIn
      summary: Create or change the room's dial-in ID and PIN; the room need not exist
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/DialInRequest"}}}}
      responses:
        "200": {description: The room had a number., content: {application/json: {schema: {$ref: "#/components/schemas/DialIn"}}}}
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/DialIn"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDialIn
      summary: Delete the room's dial-in ID and PIN
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/peerings":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: peer
      summary: Federate a room with a LiveKit server
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Peer"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/rooms/{room}/peerings/{server}":
    parameters: [{$ref: "#/components/parameters/room"}, {$ref: "#/components/parameters/server"}]
    delete:
      operationId: unpeer
      summary: End a federation
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  /api/v1/peerings:
    get:
      operationId: listPeerings
      summary: List LiveKit servers and federations
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [servers, peerings]
                properties:
                  servers: {type: array, items: {type: string}}
                  peerings: {type: array, items: {$ref: "#/components/schemas/Peering"}}
                  unanswered: {$ref: "#/components/schemas/Unanswered"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/users:
    get:
      operationId: listUsers
      summary: List the stored accounts and the users of the user files; not with a read-only key
      parameters: [{name: search, in: query, description: "A part of the ID, name or address.", schema: {type: string}}]
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Users"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/users/{user}:
    get:
      operationId: getUser
      summary: "Show a user's meetings, rooms and recordings; not with a read-only key; 409 if the address is ambiguous"
      parameters: [{name: user, in: path, required: true, description: "A user ID or a mail address, percent-encoded.", schema: {type: string}}]
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/UserDetails"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/users/transfer:
    post:
      operationId: transferUser
      summary: "Pass a user's meetings, rooms and recordings to another account; repeat it after a failure"
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/UserTransfer"}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/UserTransferred"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/users/revoke:
    post:
      operationId: revokeUser
      summary: End a user's sessions and invalidate the user's tokens
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Revoke"}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Revoked"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/users/restore:
    post:
      operationId: restoreUser
      summary: "Undo the latest revocation of a user's codes, links and PINs; 404 if there is none"
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Restore"}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Restored"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/nodes:
    get:
      operationId: listNodes
      summary: "List the nodes of the cluster, including lost ones, or the single node"
      parameters:
        - {$ref: "#/components/parameters/unlisted"}
        - {name: rooms, in: query, description: "With false, each node's rooms are left empty.", schema: {type: boolean, default: true}}
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [nodes]
                properties:
                  nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/nodes/{node}":
    parameters: [{name: node, in: path, required: true, description: "A node's name or id.", schema: {type: string}}]
    delete:
      operationId: forgetNode
      summary: Remove a lost node from the list; 404 for any other node
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  /api/v1/nodes/drain:
    post:
      operationId: drain
      summary: Start or cancel a drain
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Drain"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  /api/v1/nodes/reload:
    post:
      operationId: reload
      summary: Reload this node's configuration
      requestBody: {required: true, content: {application/json: {schema: {type: object, additionalProperties: false, properties: {}}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Reloaded"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/nodes/pending:
    get:
      operationId: getPending
      summary: List this node's changed configuration keys that wait for a reload or a restart
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Pending"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/traffic:
    get:
      operationId: getTraffic
      summary: Show the media counters of all nodes
      parameters: [{$ref: "#/components/parameters/local"}]
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [traffic, unreached, round_trip_ms]
                properties:
                  traffic: {type: array, items: {$ref: "#/components/schemas/Traffic"}}
                  unreached: {type: array, items: {type: string}, description: Participants whose media did not connect.}
                  round_trip_ms: {type: object, description: By participant id., additionalProperties: {type: number}}
                  loss_percent:
                    type: object
                    description: By participant id.
                    additionalProperties: {$ref: "#/components/schemas/Loss"}
                  unanswered: {$ref: "#/components/schemas/Unanswered"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/failures:
    get:
      operationId: listFailures
      summary: List the last 50 clients that each node refused or lost, newest first
      parameters: [{$ref: "#/components/parameters/local"}]
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [failures]
                properties:
                  failures: {type: array, items: {$ref: "#/components/schemas/FailedConnection"}}
                  unanswered: {$ref: "#/components/schemas/Unanswered"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/profiles/{kind}:
    get:
      operationId: takeProfile
      summary: Take a profile of this node, for go tool pprof
      description: Read-only keys are refused.
      parameters:
        - {name: kind, in: path, required: true, schema: {type: string, enum: [cpu, heap, goroutine]}}
        - {name: seconds, in: query, description: Length of a CPU profile., schema: {type: integer, minimum: 1, maximum: 120, default: 10}}
      responses:
        "200": {description: OK., content: {application/octet-stream: {schema: {type: string, format: binary}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/history:
    get:
      operationId: searchHistory
      summary: "Search the call history, newest first; needs a key without read_only; 501 if the history is off"
      parameters:
        - {name: room, in: query, description: "Only this room. If the history has none of this name, it acts like title.", schema: {type: string}}
        - {name: title, in: query, description: "A part of the title of a scheduled meeting, ignoring case.", schema: {type: string}}
        - {name: dialect, in: query, schema: {type: string}}
        - {name: client, in: query, description: As in the report of the clients in use., schema: {type: string}}
        - {name: version, in: query, description: "As in the report of the clients in use; - selects clients without a version.", schema: {type: string}}
        - {name: name, in: query, description: "A word of the name or at least its first three letters, ignoring case and accents.", schema: {type: string}}
        - {name: from, in: query, description: Only sessions that had not ended before this time., schema: {type: string, format: date-time}}
        - {name: to, in: query, description: Only sessions that had started by this time., schema: {type: string, format: date-time}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 500, default: 50}}
        - {name: after, in: query, description: The value of next in the previous page., schema: {type: string}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/HistoryPage"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/history/{id}":
    parameters: [{name: id, in: path, required: true, description: The id of any record of the meeting., schema: {type: string}}]
    get:
      operationId: getHistoryMeeting
      summary: Show a meeting with its timelines and causes; needs a key without read_only
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/CallMeeting"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/clients:
    get:
      operationId: reportClients
      summary: Report which dialects, clients and versions are in use on all nodes
      parameters:
        - {name: days, in: query, description: "The period, including today.", schema: {type: integer, minimum: 1, maximum: 366, default: 30}}
        - {name: dialect, in: query, description: Only this dialect; 404 if it has never been counted., schema: {type: string}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/ClientReport"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/unsupported:
    get:
      operationId: listUnsupported
      summary: List the requests that the nodes refused as unknown or unsupported
      parameters: [{$ref: "#/components/parameters/local"}]
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [requests, evicted]
                properties:
                  requests:
                    type: array
                    description: Most frequent first; at most 200 per dialect and node.
                    items: {$ref: "#/components/schemas/UnsupportedRequest"}
                  evicted: {type: integer, description: Requests whose entries were evicted from the full list.}
                  unanswered: {$ref: "#/components/schemas/Unanswered"}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/recorder:
    get:
      operationId: listMediaRecordings
      summary: "List recordings of audio and video, newest first; a live stream is listed only if it has a file"
      parameters:
        - {name: room, in: query, description: Only this room., schema: {type: string}}
        - {name: running, in: query, description: Only recordings that are starting or active., schema: {type: boolean}}
        - {name: offset, in: query, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: "At most 1000, which is the default.", schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecordings"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: startMediaRecording
      summary: Start recording a room or a participant
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/StartRecording"}}}}
      responses:
        "201": {description: Started., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecording"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}":
    parameters: [{$ref: "#/components/parameters/recording"}]
    get:
      operationId: getMediaRecording
      summary: Show a recording
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecording"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteMediaRecording
      summary: Delete a finished recording and its files
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/recorder/{id}/stop":
    parameters: [{$ref: "#/components/parameters/recording"}]
    post:
      operationId: stopMediaRecording
      summary: Stop a recording; 410 if it has ended
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecording"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}/pause":
    parameters: [{$ref: "#/components/parameters/recording"}]
    post:
      operationId: pauseMediaRecording
      summary: Pause a recording; 410 if it has ended
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecording"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}/resume":
    parameters: [{$ref: "#/components/parameters/recording"}]
    post:
      operationId: resumeMediaRecording
      summary: Resume a recording; 410 if it has ended
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecording"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}/retry":
    parameters: [{$ref: "#/components/parameters/recording"}]
    post:
      operationId: retryMediaRecording
      summary: Compose and store a recording again; 400 unless it is retryable
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: Queued., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecording"}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/recorder/unshared:
    get:
      operationId: listUnsharedMediaRecordings
      summary: List the oldest 1000 recordings whose files only one node of a cluster has
      parameters:
        - {name: node, in: query, description: The node's name or ID; by default this node., schema: {type: string}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecordings"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}/move":
    parameters: [{$ref: "#/components/parameters/recording"}]
    post:
      operationId: moveMediaRecording
      summary: Move a finished recording from another node's directory to this node's; responds after the copy
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: Moved., content: {application/json: {schema: {$ref: "#/components/schemas/MediaRecording"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}/files/{name}":
    parameters:
      - {$ref: "#/components/parameters/recording"}
      - {name: name, in: path, required: true, description: The name of one of the recording's files., schema: {type: string}}
    get:
      operationId: downloadMediaRecording
      summary: Download a file of a recording; needs a key without read_only
      responses:
        "200": {description: The file., content: {"*/*": {schema: {type: string, format: binary}}}}
        "206": {description: The requested range., content: {"*/*": {schema: {type: string, format: binary}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}/files/{name}/download":
    parameters:
      - {$ref: "#/components/parameters/recording"}
      - {name: name, in: path, required: true, description: The name of one of the recording's files., schema: {type: string}}
    post:
      operationId: allowBrowserDownload
      summary: Set a cookie that replaces the key for this URL, for five minutes
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
    get:
      operationId: downloadInBrowser
      summary: Download a file with that cookie
      responses:
        "200": {description: The file., content: {"*/*": {schema: {type: string, format: binary}}}}
        "206": {description: The requested range., content: {"*/*": {schema: {type: string, format: binary}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/recorder/{id}/links":
    parameters: [{$ref: "#/components/parameters/recording"}]
    post:
      operationId: createRecordingLink
      summary: Create a link to the player of a recording in any state
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/RecordingLinkRequest"}}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/Link"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: revokeRecordingLinks
      summary: Revoke all links that a recording has so far
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/recorder/{id}/links/revoke":
    parameters: [{$ref: "#/components/parameters/recording"}]
    post:
      operationId: revokeRecordingLink
      summary: Revoke one link to a recording
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Link"}}}}
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  /api/v1/live:
    get:
      operationId: listLiveStreams
      summary: "List the public streams by RTMP and HLS, newest first"
      parameters:
        - {name: room, in: query, description: Only this room., schema: {type: string}}
        - {name: running, in: query, description: Only streams that are starting or active., schema: {type: boolean}}
        - {name: offset, in: query, schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: "At most 1000, which is the default.", schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/LiveStreams"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: startLiveStream
      summary: "Start a room's shared stream, or add outputs to it; 403 for a host that recorder.stream_hosts does not allow"
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/StartLiveStream"}}}}
      responses:
        "201": {description: Accepted; the outputs connect afterwards., content: {application/json: {schema: {$ref: "#/components/schemas/LiveStream"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/live/{id}":
    parameters: [{$ref: "#/components/parameters/liveStream"}]
    get:
      operationId: getLiveStream
      summary: Show a stream and its outputs
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/LiveStream"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteLiveStream
      summary: Delete a finished stream and its HLS files; 400 if it is also a recording
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/live/{id}/change":
    parameters: [{$ref: "#/components/parameters/liveStream"}]
    post:
      operationId: changeLiveStream
      summary: "Change a stream's outputs and layout, completely or not at all; 410 if it has ended"
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/LiveStreamChange"}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/LiveStream"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/live/{id}/stop":
    parameters: [{$ref: "#/components/parameters/liveStream"}]
    post:
      operationId: stopLiveStream
      summary: Stop a stream and its recording; 410 if it has ended
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/LiveStream"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/rooms/{room}/watch-link":
    parameters: [{$ref: "#/components/parameters/room"}]
    post:
      operationId: getWatchLink
      summary: "Return the link to a room's watch page, which is the same until it is revoked"
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/WatchLink"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: revokeWatchLink
      summary: Revoke the link; the next one is different
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  /api/v1/stream-keys:
    get:
      operationId: listStreamKeys
      summary: "List up to 100 stream keys, oldest first"
      parameters:
        - {name: room, in: query, description: Only this room., schema: {type: string}}
        - {name: offset, in: query, schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/StreamKeys"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: createStreamKey
      summary: Create a key for a WHIP encoder or a WHEP player; 501 without whip.enabled
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/StreamKeyRequest"}}}}
      responses:
        "201": {description: Created., content: {application/json: {schema: {$ref: "#/components/schemas/StreamKey"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/stream-keys/{id}":
    parameters: [{name: id, in: path, required: true, description: The ID of a stream key., schema: {type: string}}]
    delete:
      operationId: deleteStreamKey
      summary: Delete a stream key and end its sessions
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  /api/v1/transcripts:
    get:
      operationId: listTranscripts
      summary: List the taps and the transcript files
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Transcripts"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: record
      summary: "Start or stop the tap of a dialect, a room, or a dialect in a room"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: ["on"]
              properties:
                dialect: {type: string}
                room: {type: string, description: "Without a dialect, all nodes also record the room's meeting."}
                "on": {type: boolean}
                meeting: {type: boolean, description: "When the tap stops, write the meeting's transcript even if one dialect's file has all clients."}
                verbatim_chat: {type: boolean, description: "When the tap stops, store chat texts in the meeting's transcript instead of placeholders."}
      responses:
        "200": {description: OK., content: {application/json: {schema: {$ref: "#/components/schemas/Transcripts"}}}}
        default: {$ref: "#/components/responses/Error"}
  "/api/v1/transcripts/{file}":
    parameters: [{$ref: "#/components/parameters/file"}]
    get:
      operationId: downloadTranscript
      summary: Download a transcript; needs a key without read_only
      responses:
        "200": {description: OK., content: {application/x-ndjson: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteTranscript
      summary: Delete a transcript
      responses: {"204": {description: Done.}, default: {$ref: "#/components/responses/Error"}}
  "/api/v1/participants/{id}/wire":
    parameters: [{$ref: "#/components/parameters/id"}]
    get:
      operationId: watchParticipant
      summary: Stream one client's transcript; needs a key without read_only
      responses:
        "200": {description: OK., content: {application/x-ndjson: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/events:
    get:
      operationId: streamEvents
      summary: Stream room events as server-sent events
      parameters:
        - {$ref: "#/components/parameters/unlisted"}
        - {name: room, in: query, description: Only this room., schema: {type: string}}
        - {name: overview, in: query, description: "Send all rooms first, watch only the occupied ones, and send tick.", schema: {type: boolean, default: false}}
      responses:
        "200": {description: OK., content: {text/event-stream: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /api/v1/version:
    get:
      operationId: getVersion
      summary: "Show the node's version and name, and whether the key is read-only"
      responses:
        "200":
          description: OK.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [version, node, read_only]
                properties: {version: {type: string}, node: {type: string}, read_only: {type: boolean}}
        default: {$ref: "#/components/responses/Error"}
  /livez:
    get:
      operationId: livez
      summary: Liveness
      security: []
      responses:
        "200": {description: OK., content: {text/plain: {schema: {type: string}}}}
        "503": {description: The reason., content: {text/plain: {schema: {type: string}}}}
  /readyz:
    get:
      operationId: readyz
      summary: Readiness
      security: []
      responses:
        "200": {description: OK., content: {text/plain: {schema: {type: string}}}}
        "503": {description: The reason., content: {text/plain: {schema: {type: string}}}}
  /loadz:
    get:
      operationId: loadz
      summary: The node's load, for load balancers
      security: []
      responses:
        "200": {description: The node should get new clients., content: {application/json: {schema: {$ref: "#/components/schemas/Load"}}}}
        "503": {description: New clients should use another node., content: {application/json: {schema: {$ref: "#/components/schemas/Load"}}}}
  /startupz:
    get:
      operationId: startupz
      summary: Whether the node has started
      security: []
      responses:
        "200": {description: OK., content: {text/plain: {schema: {type: string}}}}
        "503": {description: The reason., content: {text/plain: {schema: {type: string}}}}
  /metrics:
    get:
      operationId: metrics
      summary: Prometheus metrics
      security: []
      responses: {"200": {description: OK., content: {text/plain: {schema: {type: string}}}}}
components:
  securitySchemes: {adminKey: {type: http, scheme: bearer}}
  parameters:
    room: {name: room, in: path, required: true, description: "The room's name, or a meeting's address, link or code; percent-encoded. With the query room=NAME, - stands for NAME.", schema: {type: string}}
    unlisted: {name: unlisted, in: query, description: "Include the unlisted rooms that run, such as users' meetings.", schema: {type: boolean, default: false}}
    local: {name: local, in: query, description: Only the node that responds., schema: {type: boolean, default: false}}
    server: {name: server, in: path, required: true, description: The name of a configured LiveKit server., schema: {type: string}}
    liveStream: {name: id, in: path, required: true, description: The id of a live stream., schema: {type: string}}
    recording: {name: id, in: path, required: true, description: A recording id., schema: {type: string}}
    file: {name: file, in: path, required: true, description: A name from the list of recordings., schema: {type: string}}
    id: {name: id, in: path, required: true, description: A participant id., schema: {type: string}}
  responses:
    Error:
      description: "400 invalid request, 401 missing or unknown key, 403 read-only key, 404 not found, 409 conflict, 429 limit, 501 not configured, 503 unavailable."
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  schemas:
    Error:
      type: object
      additionalProperties: false
      required: [error]
      properties:
        error:
          type: object
          additionalProperties: false
          required: [code, message]
          properties:
            code: {type: string, description: "For example \"not found\" or \"bad request\"."}
            message: {type: string}
    Spec:
      type: object
      description: The settings of a new room.
      additionalProperties: false
      required: [id]
      properties:
        id: {type: string, description: The room name.}
        title: {type: string}
        about: {type: string, description: A description.}
        password: {type: string, description: A password that all participants need. It admits speakers.}
        secrets:
          type: object
          description: One password per role.
          additionalProperties: false
          properties:
            listener: {type: string}
            speaker: {type: string}
            moderator: {type: string}
        default_role: {type: string, enum: [listener, speaker, moderator], description: The role without a password. Default speaker.}
        max: {type: integer, description: Maximum participants. 0 means 5000.}
        limit: {type: string, description: "Maximum duration from the first join, such as 1h30m."}
        waiting_room: {type: boolean}
        no_hands: {type: boolean}
        no_chat: {type: boolean}
        max_bitrate: {type: integer, description: Video limit per publisher in bit/s. 0 means none.}
        keep: {type: boolean, description: "Store the room, and keep it while it is empty."}
        keep_chat: {type: integer, description: Chat messages to keep for late joiners.}
        unlisted: {type: boolean}
        home: {type: string, description: "LiveKit server to federate with: NAME or NAME/REMOTE_ROOM."}
        consent: {type: string, enum: [ask, notice], description: "Record only participants who consent, or all who do not object. Default notice."}
        auto_record: {type: boolean, description: Record every meeting from the first join.}
    RoomPatch:
      type: object
      description: The settings to change; see Spec. Those from default_role on cannot change while the room runs.
      additionalProperties: false
      properties:
        keep: {type: boolean, description: Store a temporary room. False is refused for a kept room.}
        title: {type: string}
        about: {type: string}
        max: {type: integer}
        waiting_room: {type: boolean}
        no_hands: {type: boolean}
        no_chat: {type: boolean}
        auto_record: {type: boolean}
        default_role: {type: string, enum: [listener, speaker, moderator]}
        limit: {type: string}
        keep_chat: {type: integer}
        max_bitrate: {type: integer}
        unlisted: {type: boolean}
        home: {type: string}
        consent: {type: string, enum: [ask, notice]}
    Room:
      type: object
      additionalProperties: false
      required: [id, title, about, members, max, locked, secured, waiting_room, hands, chat, recording, max_bitrate, unlisted, created, ends]
      properties:
        id: {type: string}
        node: {type: string, description: "The node that runs the room, in a cluster."}
        defined: {type: boolean, description: "The operator has configured the room, or created it with keep."}
        deletable: {type: boolean, description: "The room is kept, and not configured."}
        configured: {type: boolean, description: The room is in the configuration of a node.}
        stopped: {type: boolean, description: "The room is configured or stored, and opens with the next join."}
        restored: {$ref: "#/components/schemas/RoomData"}
        owner: {$ref: "#/components/schemas/Owner"}
        waiting: {type: integer, description: "Participants in the waiting room. Absent if there are none, and in events."}
        unwatched: {type: boolean, description: "Only in an event. The stream reports no participants of this room."}
        name_hidden: {type: boolean, description: "The name would admit the holder of this read-only key, so id is a substitute."}
        title: {type: string}
        about: {type: string}
        members: {type: integer, description: "Participants, without hidden and waiting ones."}
        max: {type: integer, description: "0 means 5000."}
        locked: {type: boolean}
        secured:
          type: array
          items: {type: string, enum: [listener, speaker, moderator]}
          description: The roles that have a password.
        password_gap: {type: string, description: Which participants need no password although the room has one.}
        requires: {type: string, enum: [invitation, account]}
        waiting_room: {type: boolean}
        hands: {type: boolean}
        chat: {type: boolean}
        recording: {type: boolean}
        streaming: {type: boolean, description: The room has a public live stream.}
        max_bitrate: {type: integer}
        unlisted: {type: boolean}
        default_role: {type: string, enum: [listener, speaker, moderator]}
        limit: {type: string, description: "Maximum duration from the first join, such as 1h30m0s."}
        no_hands: {type: boolean, description: The opposite of hands.}
        no_chat: {type: boolean, description: The opposite of chat.}
        keep_chat: {type: integer}
        home: {type: string}
        consent: {type: string, enum: [ask, notice]}
        auto_record: {type: boolean}
        created: {type: string, format: date-time}
        ends: {type: string, format: date-time, nullable: true, description: null if no end is set.}
        participants:
          type: array
          items: {$ref: "#/components/schemas/Participant"}
          description: Only when a single room is requested.
        hidden:
          type: array
          items: {$ref: "#/components/schemas/Participant"}
          description: Hidden clients. Only when a single room is requested.
        departed:
          type: array
          description: Up to 250 participants who have left the current meeting, oldest first. Only on request.
          items:
            type: object
            additionalProperties: false
            required: [id, name, dialect, left]
            properties: {id: {type: string}, name: {type: string}, dialect: {type: string}, left: {type: string, format: date-time}}
        breakout_rooms: {type: object, additionalProperties: {type: string}, description: "The names of the open breakout rooms, by id."}
        nodes:
          type: array
          description: The nodes that carry the room and its breakout rooms. This and the next three only when a single room is requested.
          items:
            type: object
            additionalProperties: false
            required: [name, owner, clients]
            properties: {name: {type: string}, owner: {type: boolean}, clients: {type: integer}}
        relays:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [from, to, tracks, bytes]
            properties:
              from: {type: string}
              to: {type: string}
              tracks: {type: integer, description: The layers of a video count as one.}
              bytes: {type: integer, description: "Of the current layers. Poll twice to compute a rate."}
        traffic: {type: array, items: {$ref: "#/components/schemas/Traffic"}}
        unanswered: {$ref: "#/components/schemas/Unanswered"}
    Unanswered:
      type: array
      description: The nodes whose data the response lacks. Absent if all have responded.
      items:
        type: object
        additionalProperties: false
        required: [node, reason]
        properties:
          node: {type: string}
          reason: {$ref: "#/components/schemas/Absence"}
          version: {type: string}
          last_contact: {type: string, format: date-time}
    Absence: {type: string, enum: [not_responding, lost, old_version]}
    Loss:
      type: object
      description: "Packet loss in five seconds, before retransmission, in percent."
      additionalProperties: false
      required: [up, down, relay]
      properties:
        up: {type: number, description: From the participant to its node.}
        down: {type: number, description: From that node to the participant.}
        relay: {type: number, description: From other nodes or servers to that node.}
    Participant:
      type: object
      additionalProperties: false
      required: [id, name, dialect, role, kind, user, remote, joined, hand, talking, away, waiting, streams]
      properties:
        force_muted: {type: array, items: {type: string, enum: [audio, video]}, description: "The force-muted tracks of the camera, also without a stream."}
        id: {type: string}
        name: {type: string}
        dialect: {type: string}
        role: {type: string, enum: [listener, speaker, moderator]}
        kind: {type: string, enum: [person, guest, phone, federated, recorder, service]}
        from: {type: string, description: The LiveKit server of a federated participant.}
        user: {type: string, description: "The account with its source, such as file:ann. Empty for a guest."}
        remote: {type: string, description: The IP address. Empty if unknown.}
        joined: {type: string, format: date-time}
        hand: {type: boolean}
        talking: {type: boolean}
        away: {type: boolean, description: The connection is lost and may resume.}
        waiting: {type: boolean}
        near_ban: {type: boolean, description: It waits because it has the network or browser of a banned participant.}
        streams: {type: array, items: {$ref: "#/components/schemas/Stream"}}
        group: {type: string, description: The id of the breakout room that the participant is in. Its streams are not listed then.}
        players: {type: integer, description: The number of WHEP players for which this participant stands. Its name ends with that number.}
        node: {type: string, description: The node of its media. This and the next three only when a single room is requested.}
        loss_percent: {$ref: "#/components/schemas/Loss"}
        round_trip_ms: {type: number}
        unreached: {type: boolean, description: Its media did not connect.}
    Stream:
      type: object
      additionalProperties: false
      required: [id, owner, source, audio, video]
      properties:
        id: {type: string}
        owner: {type: string, description: A participant id.}
        source: {type: string, enum: [camera, screen]}
        audio: {type: string, enum: [absent, live, muted, silenced], description: "\"silenced\" is a forced mute."}
        video: {type: string, enum: [absent, live, muted, silenced]}
    Way:
      type: object
      additionalProperties: false
      required: [dialect, how, url, room]
      properties:
        dialect: {type: string}
        how: {type: string, description: Instructions for the user.}
        url: {type: string}
        room: {type: string, description: The value to enter in the client.}
        code: {type: string, description: The invitation code. A read-only key does not get a stored code.}
    Admit:
      type: object
      additionalProperties: false
      required: [participant]
      properties:
        participant: {type: string}
        reject: {type: boolean, description: Disconnect the participant instead.}
    LinkRequest:
      type: object
      additionalProperties: false
      properties:
        moderator: {type: boolean}
        valid_for: {type: string, description: "A duration, or 0 for a link that does not expire. Default 168h."}
    Bans:
      type: object
      additionalProperties: false
      required: [bans]
      properties:
        bans: {type: array, items: {$ref: "#/components/schemas/Ban"}}
        redacted: {type: boolean, description: "The key is read-only, so the bans lack name, by and account."}
    Ban:
      type: object
      description: One banned person. A ban that was stored without details lacks name, by and at.
      additionalProperties: false
      required: [id, evidence, address_only, until]
      properties:
        id: {type: string}
        name: {type: string}
        by: {type: string, description: "The moderator's name, or admin for this API."}
        at: {type: string, format: date-time}
        account: {type: string}
        evidence: {type: array, description: What the ban applies to now., items: {type: string, enum: [account, link, browser, address]}}
        address_only: {type: boolean, description: The IP address is the only evidence.}
        until: {type: string, enum: [lifted, meeting_end]}
    Grants:
      type: object
      additionalProperties: false
      required: [grants]
      properties:
        room_title: {type: string, description: The title of the room or its meeting.}
        grants: {type: array, items: {$ref: "#/components/schemas/Grant"}}
    Grant:
      type: object
      additionalProperties: false
      required: [kind, state, revocable, sessions]
      properties:
        id: {type: string}
        kind:
          type: string
          enum: [name, account, owner, password, link, invitation, invitee, pin, stream_key, api_key, token, ingress, call_rule, server, unknown]
        holder: {type: string}
        role: {type: string, description: Absent if the room decides.}
        issuer: {type: string, description: "An account, an API key or another grant; several are separated by ' + '. Absent for the operator."}
        issued: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        state: {type: string, enum: [valid, expired, revoked, disabled, other_room]}
        revocable: {type: boolean}
        sessions: {type: array, items: {$ref: "#/components/schemas/GrantSession"}}
    GrantSession:
      type: object
      additionalProperties: false
      required: [id, name, dialect]
      properties:
        id: {type: string}
        name: {type: string}
        dialect: {type: string}
    Link:
      type: object
      additionalProperties: false
      required: [key]
      properties:
        id: {type: string, description: The ID of its grant. Only in responses.}
        url: {type: string, description: Only in responses.}
        key: {type: string}
        expires: {type: string, format: date-time, description: Only in responses. Absent if the link does not expire.}
    Kick:
      type: object
      additionalProperties: false
      required: [participant]
      properties:
        participant: {type: string}
        ban: {type: boolean, description: Also possible for a participant who has left the current meeting.}
        reason: {type: string}
    Mute:
      type: object
      additionalProperties: false
      required: [track]
      properties:
        participants: {type: array, items: {type: string}, description: "Default: all except moderators."}
        track: {type: string, enum: [audio, video]}
        force: {type: boolean, description: Drop the packets instead of asking the client.}
        "off": {type: boolean, description: Lift a forced mute.}
    Lock: {type: object, additionalProperties: false, required: ["on"], properties: {"on": {type: boolean}}}
    Passwords:
      type: object
      additionalProperties: false
      properties:
        remove: {type: array, items: {type: string, enum: [listener, speaker, moderator]}, description: The roles that no longer have a password.}
        password: {type: string, description: A password that all participants need. It admits speakers.}
        secrets:
          type: object
          description: One password per role. A role that is omitted or empty keeps its password.
          additionalProperties: false
          properties:
            listener: {type: string}
            speaker: {type: string}
            moderator: {type: string}
    Move:
      type: object
      additionalProperties: false
      required: [participant, room]
      properties:
        participant: {type: string}
        room: {type: string}
        force: {type: boolean, description: Move the participant instead of inviting it.}
    Breakouts:
      type: object
      additionalProperties: false
      required: [groups, ends, main]
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}, description: Empty if none are open.}
        ends: {type: string, format: date-time, nullable: true}
        main: {type: array, items: {$ref: "#/components/schemas/Participant"}, description: The participants in the main room.}
        returning: {type: array, items: {$ref: "#/components/schemas/Participant"}, description: The participants in a breakout room that has closed.}
        unmoved: {type: array, items: {$ref: "#/components/schemas/Participant"}, description: The participants of this request that cannot be moved.}
    Group:
      type: object
      additionalProperties: false
      required: [id, name, assigned, participants]
      properties:
        id: {type: string}
        name: {type: string}
        assigned: {type: array, items: {type: string}, description: Participant ids.}
        participants: {type: array, items: {$ref: "#/components/schemas/Participant"}, description: The participants that are in the group now.}
    OpenBreakouts:
      type: object
      additionalProperties: false
      description: Give either groups or count.
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/GroupSpec"}}
        distribute: {type: boolean, description: "Distribute the remaining participants, except moderators, evenly."}
        count: {type: integer, minimum: 1, description: "Open this many numbered groups, and distribute the participants."}
        duration: {type: string, description: "Such as 15m. Without it, the groups stay open until they are closed."}
    GroupSpec:
      type: object
      additionalProperties: false
      properties:
        name: {type: string, description: "The default is Room 1, Room 2 and so on."}
        participants: {type: array, items: {type: string}, description: Participant ids.}
    Assignment:
      type: object
      additionalProperties: false
      required: [participant]
      properties:
        participant: {type: string}
        group: {type: string, description: "The id of a breakout room. Without it, the main room."}
    BreakoutMessage:
      type: object
      additionalProperties: false
      required: [text]
      properties:
        text: {type: string, description: At most 1000 bytes.}
    RecordingLinkRequest:
      type: object
      additionalProperties: false
      properties:
        valid_for: {type: string, description: A positive duration. Default recorder.link_life.}
    StreamKeyRequest:
      type: object
      additionalProperties: false
      required: [room]
      properties:
        room: {type: string}
        name: {type: string, description: The participant's name.}
        play: {type: boolean, description: For WHEP instead of WHIP.}
        screen: {type: boolean, description: The stream is a shared screen.}
        consent: {type: boolean, description: The publisher agrees to being recorded.}
        stream_consent: {type: boolean, description: The publisher agrees to appear in public streams.}
        paired_with: {type: string, description: With play. The id of an encoder's key for the same room. The players get neither its audio nor its video.}
        valid_for: {type: string, description: A duration. Default unlimited.}
    StreamKey:
      type: object
      additionalProperties: false
      required: [id, room, created]
      properties:
        id: {type: string}
        room: {type: string}
        name: {type: string}
        play: {type: boolean}
        screen: {type: boolean}
        consent: {type: boolean}
        stream_consent: {type: boolean}
        paired_with: {type: string}
        created: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        url: {type: string, description: The endpoint to which the client posts.}
        key: {type: string, description: The bearer token. Only in the response to its creation.}
    StreamKeys:
      type: object
      additionalProperties: false
      required: [total, keys]
      properties:
        total: {type: integer}
        keys: {type: array, items: {$ref: "#/components/schemas/StreamKey"}}
    InviteRequest:
      type: object
      additionalProperties: false
      properties:
        valid_for: {type: string, description: A duration. Default 24h.}
    DialIn:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        number: {type: string, description: "The telephone number, if sip.number is set."}
        id: {type: string}
        pin: {type: string, description: Omitted for a read-only key.}
    DialInRequest:
      type: object
      additionalProperties: false
      properties:
        id: {type: string, description: "Ten digits. Omitted: unchanged, or random in a new number."}
        pin: {type: string, description: "Ten digits. Omitted: unchanged, or random in a new number."}
    Invite:
      type: object
      additionalProperties: false
      required: [code]
      properties:
        id: {type: string, description: The ID of its grant. Only in responses.}
        code: {type: string}
        expires: {type: string, format: date-time, description: Only in responses.}
    Node:
      type: object
      additionalProperties: false
      required: [id, name, state, version, load, gossip, link, self, answers, rooms]
      properties:
        id: {type: string}
        name: {type: string}
        state: {type: string, description: "\"up\", \"draining\" or \"lost\"."}
        version: {type: string}
        load: {type: integer, description: From 0 (idle) to 255.}
        level: {type: string, description: "\"open\", \"busy\" or \"full\". Absent if the node does not report it."}
        percent: {type: integer, description: "The load in percent, rounded down to a multiple of 10. Absent if it is 0."}
        gossip: {type: string}
        link: {type: string}
        self: {type: boolean}
        answers: {type: boolean, description: Whether the node is reachable.}
        unanswered: {$ref: "#/components/schemas/Absence"}
        last_contact: {type: string, format: date-time, description: With a node that is unreachable or lost.}
        usage:
          type: object
          description: "Absent with unanswered. The bitrates are in bit/s, over 2 to 7 s, without the transport's headers."
          additionalProperties: false
          required: [clients, load_percent, bitrate_in, bitrate_out, relay_bitrate_in, relay_bitrate_out, round_trip_ms, worst_loss_percent]
          properties:
            clients: {type: integer, description: "Clients in meetings, including waiting and hidden ones, and WHEP players."}
            load_percent: {type: integer}
            bitrate_in: {type: integer}
            bitrate_out: {type: integer}
            relay_bitrate_in: {type: integer, description: From other nodes.}
            relay_bitrate_out: {type: integer}
            round_trip_ms: {type: number, description: The median of its clients.}
            worst_loss_percent: {$ref: "#/components/schemas/Loss"}
            drain_ends: {type: string, format: date-time, description: When the drain starts to disconnect the remaining clients.}
        rooms: {type: array, items: {type: string}, description: The listed rooms that it runs.}
        keys: {type: array, items: {type: string}, description: IDs of its cluster keys. The first one encrypts.}
        broken_links:
          type: array
          description: The members to which it has no direct link.
          items:
            type: object
            additionalProperties: false
            required: [node]
            properties:
              node: {type: string}
              via: {type: string, description: The node that forwards the link. Absent if the member is unreachable.}
    Load:
      type: object
      additionalProperties: false
      required: [level, load, cpu, bandwidth, connections, weight]
      properties:
        level: {type: string, description: "\"open\", \"busy\" or \"full\"."}
        load: {type: number, description: "The largest of cpu, bandwidth, memory and connections."}
        cpu: {type: number, description: Fraction of load.cores.}
        bandwidth: {type: number, description: Fraction of load.bandwidth_mbit.}
        memory: {type: number, description: Fraction of runtime.gomemlimit.}
        connections: {type: number, description: Fraction of limits.connections.}
        weight: {type: integer, description: "From 1 to 100, or 0 if new clients should use another node."}
        reason: {type: string, description: Why the weight is 0.}
    Drain:
      type: object
      additionalProperties: false
      required: ["on"]
      properties:
        node: {type: string, description: "Name or id. Default: this node."}
        "on": {type: boolean}
    Reloaded:
      type: object
      additionalProperties: false
      required: [taken, restart]
      properties:
        taken: {type: array, items: {type: string}, description: Changed keys that now apply.}
        restart: {type: array, items: {type: string}, description: Changed keys that need a restart.}
        rooms:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [room, change]
            properties:
              room: {type: string}
              change: {type: string, enum: [added, changed, removed]}
              data: {$ref: "#/components/schemas/RoomData"}
              note: {type: string, description: Why the change does not apply fully yet.}
    RoomData:
      type: object
      description: The stored data that a removed room has left, or that a new room has taken over.
      additionalProperties: false
      required: [room, messages, bans, locked, federated]
      properties:
        room: {type: string}
        messages: {type: integer}
        bans: {type: integer, description: One person can have several entries.}
        locked: {type: boolean}
        federated: {type: boolean, description: The room has peerings from the admin API.}
    Pending:
      type: object
      additionalProperties: false
      required: [invalid, reload, restart]
      properties:
        invalid: {type: boolean, description: The configuration cannot be loaded.}
        reload: {type: array, items: {type: string}, description: Changed keys that a reload applies.}
        restart: {type: array, items: {type: string}, description: Changed keys that need a restart.}
        differing_rooms:
          type: array
          description: The configured rooms on which the running nodes disagree.
          items:
            type: object
            additionalProperties: false
            required: [room, nodes, others]
            properties:
              room: {type: string}
              nodes: {type: array, items: {type: string}, description: The nodes whose definition applies.}
              others: {type: array, items: {type: string}, description: "The nodes with another definition, or none."}
        unknown_nodes: {type: array, items: {type: string}, description: Nodes that have not stored their configured rooms yet.}
        differing_nodes:
          type: array
          description: The nodes that differ from this one in keys that all nodes should share.
          items:
            type: object
            additionalProperties: false
            required: [node, keys]
            properties:
              node: {type: string}
              keys: {type: array, items: {type: string}}
        uncompared_nodes: {type: array, items: {type: string}, description: Nodes that have not responded to the comparison.}
    Owner:
      type: object
      additionalProperties: false
      properties:
        user: {type: string}
        name: {type: string}
        mail: {type: string}
    Users:
      type: object
      additionalProperties: false
      required: [users]
      properties:
        users: {type: array, items: {$ref: "#/components/schemas/User"}}
        incomplete: {type: boolean, description: More than 10000 users match.}
    User:
      type: object
      additionalProperties: false
      required: [user]
      properties:
        user: {type: string}
        name: {type: string}
        mail: {type: string}
        unverified: {type: boolean, description: The identity provider has not verified the address.}
        created: {type: string, format: date-time, description: Absent if no account is stored yet.}
        removed: {type: boolean, description: The user is no longer in a user file.}
    UserDetails:
      type: object
      additionalProperties: false
      required: [user, meetings, rooms, recordings]
      properties:
        user: {type: string}
        name: {type: string}
        mail: {type: string}
        unverified: {type: boolean, description: The identity provider has not verified the address.}
        created: {type: string, format: date-time, description: Absent if no account is stored yet.}
        removed: {type: boolean, description: The user is no longer in a user file.}
        revoked: {type: string, format: date-time, description: The links that the user has issued until then are revoked.}
        meetings: {type: array, items: {$ref: "#/components/schemas/OwnedRoom"}}
        rooms: {type: array, items: {$ref: "#/components/schemas/OwnedRoom"}}
        recordings: {$ref: "#/components/schemas/MediaRecordings"}
    OwnedRoom:
      type: object
      additionalProperties: false
      required: [room, title, invited]
      properties:
        room: {type: string}
        title: {type: string}
        starts: {type: string, format: date-time, description: "The next date, or else the last one unless it is cancelled."}
        repeats: {type: boolean}
        ended: {type: boolean, description: Also true for a series whose remaining dates are cancelled.}
        invited: {type: integer}
    UserTransfer:
      type: object
      additionalProperties: false
      required: [from, to]
      properties:
        from: {type: string, description: A user ID or a mail address.}
        to: {type: string, description: A user ID or a mail address.}
        restore_links: {type: boolean, description: Also pass the links and PINs that the latest revocation has ended.}
    UserTransferred:
      type: object
      additionalProperties: false
      required: [from, to, meetings, rooms, recordings, links, revoked_links, mails, other_versions]
      properties:
        from: {type: string}
        to: {type: string}
        meetings: {type: integer}
        rooms: {type: integer}
        recordings: {type: integer}
        links: {type: integer, description: The links and PINs that have passed.}
        revoked_links: {type: integer, description: Those that stay revoked.}
        mails: {type: integer}
        not_notified: {type: array, items: {type: string}, description: The addresses for which no mail could be queued.}
        other_versions: {type: array, items: {type: string}, description: The nodes that run another version.}
    Revoke:
      type: object
      additionalProperties: false
      required: [user]
      properties:
        user: {type: string, description: "The account with its source, such as file:ann, or a mail address that only one user has."}
        refuse_undated: {type: string, description: How long credentials without an issue time are refused. Default 24h.}
        logins_only: {type: boolean, description: "Keep the codes, links and PINs that the user has issued or received."}
    Revoked:
      type: object
      additionalProperties: false
      required: [user, at, undated_until, other_versions]
      properties:
        user: {type: string}
        at: {type: string, format: date-time, description: Logins up to this time are invalid.}
        undated_until: {type: string, format: date-time}
        other_versions: {type: array, items: {type: string}, description: Nodes that run another version and may ignore the revocation.}
        unmatched: {type: boolean, description: "No stored account, participant, code, link or PIN matched. The revocation applies nevertheless."}
        credentials: {type: array, items: {$ref: "#/components/schemas/Credential"}}
        incomplete: {type: boolean, description: "The change is complete, but the list of credentials is not."}
    Restore:
      type: object
      additionalProperties: false
      required: [user]
      properties:
        user: {type: string}
        earlier: {type: boolean, description: "If the latest revocation is already undone, undo the one before it."}
    Restored:
      type: object
      additionalProperties: false
      required: [user, undone, credentials]
      properties:
        user: {type: string}
        undone: {type: string, format: date-time, description: The time of the revocation.}
        remaining: {type: string, format: date-time, description: "The time of an earlier revocation, which still applies."}
        credentials: {type: array, items: {$ref: "#/components/schemas/Credential"}}
        incomplete: {type: boolean, description: "The change is complete, but the list of credentials is not."}
    Credential:
      description: "A code, link or PIN, without its secret."
      type: object
      additionalProperties: false
      required: [room, id, kind]
      properties:
        room: {type: string}
        title: {type: string, description: Of the room or its meeting.}
        id: {type: string, description: The ID of its grant.}
        kind: {type: string, enum: [invitation, pin]}
        holder: {type: string, description: Of a mailed link or a personal PIN.}
    Peer:
      type: object
      additionalProperties: false
      required: [server]
      properties:
        server: {type: string}
        theirs: {type: string, description: "The remote room. Default: as configured for the server."}
    Peering:
      type: object
      description: One node's part in a federation.
      additionalProperties: false
      required: [room, server, theirs, origin, roster, state, in, out, puppets, views, bytes_in, bytes_out]
      properties:
        room: {type: string}
        server: {type: string}
        theirs: {type: string, description: The remote room.}
        origin: {type: string, enum: [rule, home, admin]}
        node: {type: string}
        roster: {type: boolean, description: This node imports the remote participants.}
        state: {type: string, enum: [waiting, connecting, up, failed]}
        since: {type: string, format: date-time}
        error: {type: string}
        in: {type: integer, description: Imported participants.}
        out: {type: integer, description: Participants of this node to export.}
        puppets: {type: integer, description: Connections for them.}
        views: {type: integer, description: Layers that this node receives.}
        bytes_in: {type: integer}
        bytes_out: {type: integer}
        loss_in: {type: number, description: Fraction of the packets lost in the last seconds.}
        loss_out: {type: number}
        budget_in: {type: integer, description: "Bit/s for all media from the server, while that limits the video."}
        budget_out: {type: integer}
    Traffic:
      type: object
      description: Counters of one track since it started.
      additionalProperties: false
      required: [stream, track, layers]
      properties:
        stream: {type: string}
        track: {type: string, enum: [audio, video]}
        layers: {type: array, items: {$ref: "#/components/schemas/LayerTraffic"}}
    LayerTraffic:
      type: object
      additionalProperties: false
      required: [rid, width, height, packets, bytes, lost]
      properties:
        rid: {type: string}
        width: {type: integer}
        height: {type: integer}
        packets: {type: integer}
        bytes: {type: integer}
        lost: {type: integer, description: Lost packets.}
    UnsupportedRequest:
      type: object
      additionalProperties: false
      required: [dialect, name, user_agent, count, last]
      properties:
        dialect: {type: string}
        name: {type: string, description: Chosen by the client; treat it as text.}
        user_agent: {type: string, description: Empty if the client sent none.}
        count: {type: integer}
        last: {type: string, format: date-time}
    FailedConnection:
      type: object
      additionalProperties: false
      required: [at, dialect, remote, reason]
      properties:
        node: {type: string}
        at: {type: string, format: date-time}
        dialect: {type: string}
        remote: {type: string}
        name: {type: string}
        room: {type: string}
        reason: {type: string}
    StartRecording:
      type: object
      additionalProperties: false
      required: [room]
      properties:
        unless_running: {type: boolean, description: Fail with 409 if the room is being recorded.}
        room: {type: string}
        participant: {type: string, description: "The id of the only participant to record, with camera and microphone."}
        audio_only: {type: boolean}
        layout: {type: string, enum: [grid, speaker, single-speaker], description: Default grid.}
        format: {type: string, enum: [mp4, webm, ogg, mp3], description: "Default mp4, or ogg for audio only. With a format, only the result is kept."}
        path: {type: string, description: "The file's name, relative to recorder.dir or the bucket."}
    MediaRecordings:
      type: object
      additionalProperties: false
      required: [enabled, total, recordings]
      properties:
        enabled: {type: boolean, description: This node can record.}
        total: {type: integer, description: The number of recordings on all pages.}
        recordings: {type: array, items: {$ref: "#/components/schemas/MediaRecording"}}
    StartLiveStream:
      type: object
      additionalProperties: false
      required: [room]
      properties:
        room: {type: string}
        urls: {type: array, items: {type: string}, description: "RTMP or RTMPS URLs with their stream keys; at most five run."}
        watch: {type: boolean, description: Stream to the room's watch page.}
        hls: {type: string, description: "Write HLS with this playlist, relative to recorder.dir or the bucket."}
        layout: {type: string, enum: [grid, speaker, single-speaker]}
        record: {type: boolean, description: Also record to a file; 409 if the stream already runs without one.}
    LiveStreamChange:
      type: object
      additionalProperties: false
      properties:
        urls: {type: array, items: {type: string}, description: "RTMP or RTMPS URLs with their stream keys; at most five run."}
        watch: {type: boolean, description: Stream to the room's watch page.}
        hls: {type: string, description: "Write HLS with this playlist, relative to recorder.dir or the bucket."}
        layout: {type: string, enum: [grid, speaker, single-speaker]}
        remove: {type: array, items: {type: string}, description: The ids of outputs. A stream without a file ends with its last output.}
        pause: {type: array, items: {type: string}, description: The ids of RTMP outputs.}
        resume: {type: array, items: {type: string}, description: The ids of RTMP outputs.}
    LiveStreams:
      type: object
      additionalProperties: false
      required: [kinds, total, streams]
      properties:
        kinds: {type: array, items: {type: string, enum: [watch, rtmp, segments]}, description: The outputs that this node can start.}
        reason: {type: string, description: Why a kind is missing.}
        total: {type: integer, description: The number of streams on all pages.}
        streams: {type: array, items: {$ref: "#/components/schemas/LiveStream"}}
    LiveStream:
      type: object
      additionalProperties: false
      required: [id, room, state, created, layout, shared, recorded, outputs]
      properties:
        room_title: {type: string, description: The title of the room or its meeting.}
        id: {type: string}
        room: {type: string}
        title: {type: string, description: The room's title at the start.}
        state: {type: string, enum: [starting, active, ending, complete, failed, aborted, limit_reached]}
        paused: {type: boolean}
        reason: {type: string, description: Why it has ended or failed.}
        node: {type: string, description: "The node that produces it, in a cluster."}
        dialect: {type: string, description: The dialect that started it.}
        by: {type: string, description: The user that started it.}
        created: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        layout: {type: string, enum: [grid, speaker, single-speaker]}
        shared: {type: boolean, description: "It is the stream of the operator and the moderators, not that of a LiveKit application."}
        recorded: {type: boolean, description: "It is also a recording, with the same id."}
        outputs: {type: array, items: {$ref: "#/components/schemas/LiveOutput"}}
    LiveOutput:
      type: object
      additionalProperties: false
      required: [id, kind, state, retries]
      properties:
        id: {type: string}
        kind: {type: string, enum: [watch, rtmp, segments]}
        address: {type: string, description: "The playlist's location, or the URL without its secrets. A read-only key gets only the URL's host."}
        state: {type: string, enum: [starting, active, paused, finished, failed]}
        reason: {type: string, description: Why it has failed or is retrying.}
        retries: {type: integer}
        started: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        segments: {type: integer}
    WatchLink:
      type: object
      additionalProperties: false
      required: [url, playlist, issued, lasting]
      properties:
        url: {type: string}
        playlist: {type: string, description: The URL for HLS players.}
        issued: {type: string, format: date-time}
        lasting: {type: boolean, description: "The link also plays later meetings, because the room is configured or stored."}
    MediaRecording:
      type: object
      additionalProperties: false
      required: [id, room, scope, state, created, seconds, files]
      properties:
        room_title: {type: string, description: The title of the room or its meeting.}
        id: {type: string}
        room: {type: string}
        title: {type: string, description: The room's title at the start.}
        scope: {type: string, enum: [room, participant, tracks]}
        state: {type: string, enum: [starting, active, ending, complete, failed, aborted, limit_reached]}
        paused: {type: boolean}
        reason: {type: string, description: Why it has ended or failed.}
        node: {type: string, description: "The node that captured it, in a cluster."}
        dialect: {type: string, description: The dialect that started it; absent for the room's setting.}
        by: {type: string, description: The user that started it.}
        created: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        seconds: {type: number, description: The length; 0 until the capture has ended.}
        location: {type: string, description: The path or URL of the first file.}
        progress:
          type: object
          additionalProperties: false
          required: [step, percent]
          properties:
            step: {type: string, enum: [collecting, queued, mixing, composing, uploading]}
            percent: {type: integer}
            remaining_seconds: {type: integer, description: An estimate for the step.}
        retry_at: {type: string, format: date-time, description: The earliest time of the next automatic attempt.}
        retryable: {type: boolean}
        losses:
          type: array
          description: The periods in which a live track has yielded no media, oldest first; at most the 50 longest.
          items:
            type: object
            additionalProperties: false
            required: [track, start, seconds, cause, reason]
            properties:
              participant: {type: string}
              name: {type: string, description: "The participant's name; absent after an erasure, in webhooks and in responses to POST."}
              track: {type: string, enum: [audio, video]}
              screen: {type: boolean}
              start: {type: string, format: date-time}
              seconds: {type: number, description: "The length; while the capture runs, the length so far."}
              cause: {type: string, enum: [no_packets, no_key_frame, packet_loss, undecodable, encrypted, overload, unreadable]}
              reason: {type: string, description: "The cause in English, with details."}
        files:
          type: array
          description: Empty until the recording has finished. The first is the result.
          items:
            type: object
            additionalProperties: false
            required: [name, type, size]
            properties: {name: {type: string}, type: {type: string}, size: {type: integer}}
    Transcripts:
      type: object
      additionalProperties: false
      required: [enabled, dialects, recordings, files]
      properties:
        enabled: {type: boolean, description: transcripts.dir is set.}
        dialects: {type: array, items: {type: string}}
        recordings: {type: array, items: {$ref: "#/components/schemas/Tap"}}
        files: {type: array, items: {$ref: "#/components/schemas/TranscriptFile"}}
        meeting: {type: string, description: "The file of the whole meeting, in the response that stops a room's tap."}
        warnings: {type: array, items: {type: string}, description: "Why the transcript of the meeting is, or may become, incomplete."}
    Tap:
      type: object
      additionalProperties: false
      required: [since]
      properties:
        dialect: {type: string}
        room: {type: string}
        since: {type: string, format: date-time}
        stopped: {type: string, description: Why the tap stopped by itself.}
    TranscriptFile:
      type: object
      additionalProperties: false
      required: [name, bytes]
      properties:
        name: {type: string}
        bytes: {type: integer}
    ClientReport:
      type: object
      additionalProperties: false
      required: [days, dialects, history]
      properties:
        days: {type: array, description: "The dates of the period in UTC, oldest first.", items: {type: string, format: date}}
        dialects: {type: array, items: {$ref: "#/components/schemas/DialectUse"}}
        history: {type: boolean, description: The request's key can search the call history.}
        unanswered: {$ref: "#/components/schemas/Unanswered"}
    DialectUse:
      type: object
      additionalProperties: false
      required: [dialect, enabled, status, sessions, api_calls, unsupported, sessions_per_day, used_per_day, clients]
      properties:
        dialect: {type: string}
        enabled: {type: boolean, description: On any node that has responded.}
        status: {type: string, enum: [used, unused, unknown], description: "unknown: no use is stored, but the counts of a node are missing."}
        counted_since: {type: string, format: date-time, description: Since when all nodes have counted the dialect.}
        unused_since: {type: string, format: date-time, description: "With unused: the later of last_use and counted_since."}
        last_use: {type: string, format: date-time, description: It may be before the period.}
        sessions: {type: integer}
        api_calls: {type: integer}
        unsupported: {type: integer}
        sessions_per_day: {type: array, items: {type: integer}}
        used_per_day: {type: array, description: Also by API calls and open connections., items: {type: boolean}}
        clients: {type: array, description: "Most sessions first; at most 1000, and (other).", items: {$ref: "#/components/schemas/ClientUse"}}
    ClientUse:
      type: object
      additionalProperties: false
      required: [client, version, sessions, api_calls, unsupported, sessions_per_day]
      properties:
        client: {type: string}
        version: {type: string, description: "The major version of a browser, otherwise major.minor; may be empty."}
        last_use: {type: string, format: date-time}
        sessions: {type: integer}
        api_calls: {type: integer}
        unsupported: {type: integer}
        sessions_per_day: {type: array, items: {type: integer}}
        unsupported_requests:
          type: array
          description: The 20 most frequent ones.
          items: {type: object, additionalProperties: false, required: [name, count], properties: {name: {type: string}, count: {type: integer}}}
    HistoryPage:
      type: object
      additionalProperties: false
      required: [records, retention_seconds]
      properties:
        records: {type: array, description: Without their series., items: {$ref: "#/components/schemas/CallRecord"}}
        next: {type: string, description: Absent on the last page.}
        retention_seconds: {type: integer}
    CallMeeting:
      type: object
      description: A period in which a room was never empty for more than three minutes.
      additionalProperties: false
      required: [room, started, until, running, participants]
      properties:
        room_title: {type: string, description: The title of the room's scheduled meeting.}
        room: {type: string}
        started: {type: string, format: date-time}
        until: {type: string, format: date-time}
        running: {type: boolean}
        truncated: {type: boolean, description: The meeting has further records. A response has at most 500.}
        participants: {type: array, items: {$ref: "#/components/schemas/CallParticipant"}}
    CallParticipant:
      type: object
      description: One attendance with all its reconnects.
      additionalProperties: false
      required: [name, joined, until, reconnects, cause, records]
      properties:
        name: {type: string}
        user: {type: string}
        joined: {type: string, format: date-time}
        until: {type: string, format: date-time}
        end: {$ref: "#/components/schemas/CallRecord/properties/end"}
        reconnects: {type: integer}
        cause: {$ref: "#/components/schemas/CallRecord/properties/cause"}
        impaired_seconds: {$ref: "#/components/schemas/CallRecord/properties/impaired_seconds"}
        records: {type: array, description: Oldest first., items: {$ref: "#/components/schemas/CallRecord"}}
    CallRecord:
      type: object
      description: One session on one node.
      additionalProperties: false
      required: [id, room, participant, name, dialect, node, joined, until, transport, reconnects, cause]
      properties:
        room_title: {type: string, description: The title of the room's scheduled meeting.}
        id: {type: string}
        room: {type: string, description: "The main room, also in a breakout group."}
        participant: {type: string}
        user: {type: string}
        device: {type: string, description: A hash that is equal for one client's joins to one room.}
        name: {type: string}
        dialect: {type: string}
        client: {type: string, description: The user agent or SDK.}
        node: {type: string}
        joined: {type: string, format: date-time}
        until: {type: string, format: date-time, description: "The end, or the last write of a running session."}
        end:
          type: string
          description: Absent while the session runs.
          enum: [left, connection_lost, kicked, refused, time_limit, meeting_ended, too_slow, shutdown, moved, unknown]
        transport: {type: string, enum: [none, never_connected, udp, tcp, turn]}
        reconnects: {type: integer}
        cause: {type: string, description: The likely cause of bad quality., enum: [none, uplink, downlink, blocked_udp, relay, node, not_heard, not_hearing, no_audio, never_connected]}
        impaired_seconds: {type: object, description: By cause., additionalProperties: {type: integer}}
        impaired_percent: {type: integer, description: "The share of the session that any cause has impaired, rounded up; absent if 0."}
        series: {$ref: "#/components/schemas/CallSeries"}
    CallSeries:
      type: object
      description: Sample i starts i times step_seconds after the join.
      additionalProperties: false
      required: [step_seconds, samples]
      properties:
        step_seconds: {type: integer}
        samples: {type: array, maxItems: 120, items: {$ref: "#/components/schemas/CallSample"}}
    CallSample:
      type: object
      description: Bitrates are means; the other values are the worst of the step. Up is from the participant to its node.
      additionalProperties: false
      properties:
        up_kbps: {type: integer}
        down_kbps: {type: integer}
        up_loss_percent: {type: integer}
        down_loss_percent: {type: integer}
        relay_loss_percent: {type: integer}
        round_trip_ms: {type: integer, description: 0 if unknown.}
        paused_video: {type: integer, description: Tracks that were not sent for lack of bandwidth.}
        load_percent: {type: integer, description: Of the node.}
        cause: {$ref: "#/components/schemas/CallRecord/properties/cause"}
