/** What `raft serve` prints of its member: who leads, and how far it has caught up. */
import type { LogEntry } from "../../_internal/log.ts";
import type { NodeStatus } from "../../raft/internal.ts";

export class NodeLines {
  readonly #print: (line: string) => void;
  /** The entries it had at its start, where it is not new. */
  #hadEntries: number | undefined;
  #readIndex: (() => Promise<number>) | undefined;
  #campaignTerm = 0;
  #leaderTerm = 0;
  #hasCaughtUp = false;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** Begins to print, with the member as it is now. */
  begin(
    status: NodeStatus,
    hadEntries: number | undefined,
    readIndex: () => Promise<number>,
  ): void {
    this.#hadEntries = hadEntries;
    this.#readIndex = readIndex;
    this.show(status);
  }

  show({ id, role, term, leader }: NodeStatus): void {
    if (this.#readIndex === undefined) return;
    if (role !== "follower") {
      const campaign = role === "pre_candidate" ? term + 1 : term;
      if (campaign > this.#campaignTerm) {
        this.#print(`[CANDIDATE] Starting election for term ${campaign}`);
      }
      this.#campaignTerm = Math.max(this.#campaignTerm, campaign);
    }
    if (leader === undefined || term === this.#leaderTerm) return;
    this.#leaderTerm = term;
    this.#hasCaughtUp ||= leader === id;
    if (leader === id) this.#print(`[LEADER] Elected! Term: ${term}`);
    else if (this.#hadEntries === undefined || this.#hasCaughtUp) {
      this.#print(`[FOLLOWER] Leader is node ${leader}`);
    } else this.#catchUp(this.#hadEntries, leader);
  }

  async #catchUp(hadEntries: number, leader: bigint): Promise<void> {
    this.#hasCaughtUp = true;
    let index: number;
    try {
      index = await this.#readIndex!();
    } catch {
      return; // the next leader is told of instead
    }
    const missing = Math.max(0, index - hadEntries);
    this.#print(
      `[FOLLOWER] Catching up... (${missing} log ${missing === 1 ? "entry" : "entries"})`,
    );
    this.#print(`[FOLLOWER] Caught up! Leader is node ${leader}`);
  }
}

/** The message of a log entry, with the file that it is about. */
export function textOf(entry: LogEntry): string {
  const { message, droppedBytes } = entry;
  const path = entry.file ?? entry.path;
  if (path === undefined) return message;
  return `${message}: ${path}${droppedBytes === undefined ? "" : `, ${droppedBytes} bytes`}`;
}
