// Detects the end of a meeting in Spreed, where the server only sends a chat line and keeps the socket open.

import { text as tr } from "./texts.js";

const KICKED = "* removed you from the room";

export class Ending {
  #moderator = ""; // sender of the latest KICKED line
  #verifying = false;

  /**
   * @param {{id?: string, over: (why: string, message: string) => void}} client
   * @param {() => Promise<{Code?: string}>} listUsers
   */
  constructor(client, listUsers) {
    this.client = client;
    this.listUsers = listUsers;
  }

  /**
   * Trusts only lines from the client's own id, which other participants cannot forge.
   * @param {string} message
   * @param {string} from
   */
  onChat(message, from) {
    if (from !== this.client.id) {
      if (message === KICKED) this.#moderator = from;
    } else if (message === KICKED) this.#reportKick();
    else if (message === "* the meeting has ended") this.client.over("time", tr("over.closed"));
    else if (message === "* the meeting has reached its time limit") this.client.over("time", tr("over.timeLimit"));
  }

  /**
   * Verifies a kick by a participant. After a real one, the server reports that all participants have left.
   * @param {string} id
   */
  async onLeft(id) {
    if (id !== this.#moderator) return;
    this.#verifying = true;
    const reply = await this.listUsers().catch(() => null);
    if (!reply || reply.Code === "not_in_room") this.#reportKick();
    this.#verifying = false;
  }

  /** Ends the session if the socket has closed while a kick was being verified, and reports whether it did. */
  onDisconnect() {
    if (this.#verifying) this.#reportKick();
    return this.#verifying;
  }

  #reportKick() { this.client.over("kicked", tr("over.kicked")); }
}
