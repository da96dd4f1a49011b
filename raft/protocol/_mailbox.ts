import type { Message, ReadState } from "../types.ts";

/** The messages and answers of a member, until the caller collects them. */
export class Mailbox {
  #messages: Message[] = [];
  #promises: Message[] = [];
  #readStates: ReadState[] = [];

  get isEmpty(): boolean {
    return this.#messages.length + this.#promises.length + this.#readStates.length === 0;
  }

  /** Posts a message that may leave at once. */
  send(message: Message): void {
    this.#messages.push(message);
  }

  /**
   * Posts a message that others will rely on even after this member has crashed. It leaves only
   * when the term, the vote and the log, as they are now, are on disk (§3.8).
   */
  promise(message: Message): void {
    this.#promises.push(message);
  }

  /** Answers a read of this member's own caller. */
  answerRead(state: ReadState): void {
    this.#readStates.push(state);
  }

  collect(): { messages: Message[]; promises: Message[]; readStates: ReadState[] } {
    const mail = {
      messages: this.#messages,
      promises: this.#promises,
      readStates: this.#readStates,
    };

    this.#messages = [];
    this.#promises = [];
    this.#readStates = [];
    return mail;
  }
}
