// The types that the page's modules share. README.md describes the members of a client.

/** @typedef {"audio" | "video"} Kind */

/**
 * A participant or a shared screen, with its tile.
 * @typedef {object} Person
 * @property {string} id
 * @property {string} [person] see personOf in people.js
 * @property {string} name
 * @property {boolean} self
 * @property {boolean} screen
 * @property {boolean} muted
 * @property {boolean} dark the camera is off
 * @property {boolean} talking
 * @property {number} spoke when the participant last started or stopped talking, in ms since the epoch; 0 if never
 * @property {number} hand when the hand was raised, in ms since the epoch; 0 if it is down
 * @property {boolean} [moderator] for a screen: a moderator shares it
 * @property {string} [note] why the user does not hear the participant; may be ""
 * @property {boolean} [away] the server waits for the participant to reconnect
 * @property {HTMLElement} tile
 * @property {number} [aspect] the width of the latest frame, divided by its height
 * @property {HTMLVideoElement} video
 * @property {HTMLAudioElement} sound
 * @property {HTMLElement} raised the tile's hand
 * @property {HTMLElement} pin the tile's button
 */

/**
 * The video that the page requests for a tile. Substream 2 is the highest simulcast layer.
 * @typedef {{video: boolean, substream: number}} Wish
 */

/** @typedef {{id: string, pc: RTCPeerConnection, receivers?: RTCRtpReceiver[]}} Connection */

/** @typedef {{tel: string, id: string, password: string}} DialIn */

/** @typedef {{path: string, issued: string, lasting: boolean, layout?: string}} WatchLink only a running stream has a layout */

/** @typedef {{id: string, name?: string, by?: string, at?: string, addressOnly: boolean, forMeeting: boolean}} Ban */

/**
 * @typedef {"kick" | "lock" | "secret" | "admit" | "screen" | "chat" | "whisper" | "hand" | "muteOthers" | "promote"
 *   | "lowerHands" | "waitingRoom" | "record" | "breakouts" | "releaseCamera" | "idleUplink" | "screenAudio" | "ban" | "end" | "rename"
 *   | "renameGuests" | "manageChat" | "activities" | "microphones" | "listBans" | "waits" | "messageWaiting" | "limitScreens"
 *   | "stopCamera" | "muteInOneRequest" | "goLive" | "stopLive"} Capability
 */

/**
 * The state of the meeting if the user left.
 * @typedef {object} Remaining
 * @property {import("./signalling.js").Member[]} others the participants of all rooms of the meeting
 * @property {boolean} waiting the waiting room is not empty
 * @property {boolean} recording in the user's room
 * @property {boolean} [streamed] likewise
 * @property {boolean} offline the client is reconnecting, so this is the last known state
 */

/**
 * The client of a dialect. A method exists if the client has the corresponding capability.
 * @typedef {object} Client
 * @property {string} dialect
 * @property {string} id
 * @property {Partial<Record<Capability, boolean>>} can
 * @property {() => Connection[]} connections
 * @property {(kind: Kind, on: boolean) => void} mute
 * @property {() => Promise<void> | void} republish
 * @property {() => void} [trackReplaced]
 * @property {(id: string, wish: Wish) => Promise<void> | void} [configure]
 * @property {(screen: MediaStream) => Promise<void>} share
 * @property {() => Promise<void>} unshare
 * @property {(on: boolean) => Promise<void>} raiseHand
 * @property {(id: string) => Promise<void>} kick
 * @property {(id: string) => Promise<void>} admit
 * @property {(on: boolean) => Promise<void>} lock
 * @property {(pin: string) => Promise<void>} secret
 * @property {(ids: string[]) => Promise<void>} muteOthers
 * @property {(id: string, on: boolean) => Promise<void>} promote
 * @property {() => Promise<void>} lowerHands
 * @property {(id: string) => Promise<void>} [lowerHand]
 * @property {(name: string) => Promise<void>} rename
 * @property {() => Remaining | undefined} [remaining] undefined in the waiting room
 * @property {() => Promise<unknown>} [ping] resolves after the events that the server has already sent
 * @property {() => Promise<boolean>} [isRecordedElsewhere] whether another room of the meeting is being recorded
 * @property {(on: boolean) => Promise<void>} setWaitingRoom
 * @property {(on: boolean) => Promise<void>} record
 * @property {(layout: string) => Promise<void>} goLive
 * @property {(layout: string) => Promise<void>} setLiveLayout
 * @property {() => Promise<void>} stopLive ends all streams of the room
 * @property {() => Promise<void>} stopWatchPage
 * @property {() => Promise<WatchLink>} loadWatchLink
 * @property {() => Promise<void>} revokeLive
 * @property {() => Promise<void>} startCaptions
 * @property {() => Promise<void>} stopAgents
 * @property {(yes: boolean) => Promise<void>} consent
 * @property {(rooms: {name: string, assignments: string[]}[], seconds: number) => Promise<void>} openBreakouts
 * @property {() => Promise<void>} closeBreakouts
 * @property {(room: string | null) => Promise<void>} visit
 * @property {() => Promise<DialIn | "unproven" | null>} [dialIn]
 * @property {(id: string) => Promise<void>} ban
 * @property {(id: string) => Promise<Ban | undefined>} previewBan the effect that a ban of a participant would have, if the server knows it
 * @property {() => Promise<Ban[]>} listBans
 * @property {(ban: string) => Promise<void>} liftBan
 * @property {() => Promise<void>} liftBans
 * @property {(topic: string, choices: string[], seconds: number, live: boolean, multiple: boolean) => Promise<void>} startPoll
 * @property {(poll: string, chosen: number[]) => Promise<void>} vote
 * @property {(poll: string) => Promise<void>} stopPoll
 * @property {(title: string, seconds: number, isBreak: boolean) => Promise<void>} startTimer
 * @property {(timer: string) => Promise<void>} stopTimer
 * @property {(timer: string, on: boolean) => Promise<void>} setReady
 * @property {() => import("./signalling.js").Member[]} [handsElsewhere] the participants in other rooms whose hands are raised
 * @property {(on: boolean) => Promise<void>} disableChat
 * @property {(id?: string) => boolean} [mayWriteTo] whether the server accepts a message to a participant, or to all
 * @property {() => import("./signalling.js").Member[]} [listModerators] the other ones in the user's room
 * @property {(message: string) => Promise<void>} messageWaiting
 * @property {() => Promise<void>} clearChat
 * @property {(on: boolean) => Promise<void>} shareChat
 * @property {(on: boolean) => Promise<void>} disableMicrophones
 * @property {(id: string) => Promise<void>} endSpeaking reverts allowSpeaking while microphones are disabled
 * @property {(id: string) => boolean} isGuest
 * @property {(id: string) => import("./signalling.js").Member | undefined} [findMember]
 * @property {(id: string) => Client["can"]} [canActOn] the capabilities without those that the server refuses for one participant
 * @property {(waits: string) => Promise<void>} setWaits
 * @property {(id: string, name: string) => Promise<void>} renameGuest
 * @property {() => Promise<void>} end
 * @property {{id: string} & Partial<import("./signalling.js").Room>} [room]
 * @property {(kind: Kind) => boolean} [blocked] whether the server drops the user's media of this kind
 * @property {(id: string) => boolean} [isSilenced] whether a participant needs allowSpeaking
 * @property {(id: string) => Promise<void>} allowSpeaking
 * @property {(on: boolean) => Promise<void>} limitScreens
 * @property {(id: string, on: boolean) => Promise<void>} allowScreen
 * @property {(id: string) => Promise<void>} stopCamera
 * @property {(id: string) => string[]} [screensOf] a participant's arguments for stopStream
 * @property {(stream: string) => Promise<void>} stopStream
 * @property {() => Map<string, number>} [scores] the server's rating of each participant's connection, from 1 to 5; 0 is unknown
 * @property {() => {id: string, name: string, room: string | null, hand: boolean}[]} [whereabouts] the participants of all rooms of the meeting
 * @property {() => import("./people.js").Whereabouts[]} [listOutside] the participants in the other rooms and in the waiting room
 * @property {(id: string, room: string | null) => Promise<void>} assign
 * @property {(message: string) => Promise<void>} [broadcast] to all breakout rooms
 */

/**
 * The page's access to the meeting.
 * @typedef {object} Session
 * @property {() => Client | null} client null outside a meeting
 * @property {Map<string, Person>} people
 * @property {(action: (client: Client) => unknown) => Promise<void>} run calls the client, and shows a failure
 */

/**
 * The tiles; see stage.js.
 * @typedef {object} Tiles
 * @property {(change: {id: string} & Record<string, unknown>) => void} change
 * @property {(id: string, stream: MediaStream | null) => void} media
 * @property {(id: string) => void} remove
 * @property {(deviceId: string) => void} useSpeaker
 */

export {};
