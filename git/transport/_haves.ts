/**
 * The rounds in which a client tells a server which commits it has, up to the start of the pack
 * (gitprotocol-pack, "Packfile Negotiation"; gitprotocol-v2, "fetch").
 *
 * {@linkcode Haves} decides what to offer and when to stop. A {@linkcode Dialogue} puts that into
 * the words of one version of the protocol.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { type ByteString, toByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { Negotiator } from "./negotiator.ts";
import type { PacketStream } from "./packet_stream.ts";
import { FLUSH, type Packet, packet } from "./pkt_line.ts";
import type { Transport } from "./transport.ts";

/** Rounds double in size, so a long history takes few of them. */
const FIRST_ROUND = 20;
const LARGEST_ROUND = 10_000;
/** A server that answers while it reads must not fill a pipe of 64 KiB before we start to read. */
const LARGEST_PIPED_ROUND = 512;
/** From gitprotocol-pack: the offers without a match, after a match, that end the search. */
const PATIENCE = 256;

const ACK = /^ACK (?<id>[0-9a-f]{40}|[0-9a-f]{64})(?: (?<status>continue|common|ready))?$/;

function unexpected(wanted: string, line: ByteString | undefined): GitError {
  return new GitError(
    "protocol",
    line === undefined
      ? "the remote end hung up unexpectedly, before it sent the pack"
      : `Expected ${wanted} from the server, but read '${line}'`,
  );
}

function parseAck(line: ByteString | undefined): { id: ObjectId; status?: string } {
  const fields = ACK.exec(line ?? "")?.groups;
  if (fields === undefined) throw unexpected("an acknowledgment", line);
  return fields as { id: ObjectId; status?: string };
}

function isAck(next: Packet | undefined): boolean {
  return next instanceof Uint8Array && toByteString(next.subarray(0, 4)) === "ACK ";
}

function havePackets(ids: readonly ObjectId[]): Uint8Array {
  return concat(ids.map((id) => packet(`have ${id}\n`)));
}

/** The client's knowledge of what both sides have. */
export class Haves {
  /** Every commit that the server has acknowledged. */
  readonly acknowledged: Set<ObjectId> = new Set();
  /** Enough of them to imply the rest, for a server that forgets between requests. */
  readonly reminders: ObjectId[] = [];
  readonly #negotiator: Negotiator;
  readonly #patience: number;
  readonly #unanswered = new Set<ObjectId>();
  #offersLeft = Infinity;

  /** An `exhaustive` search goes on until no commit is left to offer. */
  constructor(negotiator: Negotiator, { exhaustive = false } = {}) {
    this.#negotiator = negotiator;
    this.#patience = exhaustive ? Infinity : PATIENCE;
  }

  /** Returns up to `count` commits to offer; none once the search is over. */
  take(count: number): ObjectId[] {
    this.#unanswered.clear();
    while (this.#offersLeft > 0 && this.#unanswered.size < count) {
      const id = this.#negotiator.next();
      if (id === undefined) break;
      this.#unanswered.add(id);
    }
    this.#offersLeft -= this.#unanswered.size;
    return [...this.#unanswered];
  }

  /** Notes an acknowledgment. A repeat from an earlier round does not count. */
  confirm(id: ObjectId): void {
    if (!this.#unanswered.delete(id)) return;
    this.acknowledged.add(id);
    this.#offersLeft = this.#patience;
    if (!this.#negotiator.acknowledge(id)) this.reminders.push(id);
  }
}

/** The parts of a fetch that stay the same in all rounds. */
export interface DialogueSetup {
  transport: Transport;
  haves: Haves;
  /** The packets that say what is wanted. */
  opening: Uint8Array;
  /** Called with each `shallow` and `unshallow` line. */
  onShallow(line: ByteString): void;
  signal: AbortSignal | undefined;
}

/** The negotiation of one fetch. Disposal gives up a response that was not read to its end. */
export abstract class Dialogue {
  protected readonly setup: DialogueSetup;
  #response: PacketStream | undefined;

  constructor(setup: DialogueSetup) {
    this.setup = setup;
  }

  /** Offers commits until the server is ready or none is left. Returns whether it is ready. */
  async compare(): Promise<boolean> {
    for (let size = FIRST_ROUND;; size = Math.min(2 * size, this.largestRound)) {
      this.setup.signal?.throwIfAborted();
      const ids = this.setup.haves.take(size);
      if (ids.length === 0) return false;
      if (await this.offer(ids)) return true;
    }
  }

  /** Negotiates, and returns the response at the start of the pack. */
  async reachPack(): Promise<PacketStream> {
    await this.conclude(await this.compare());
    return this.response;
  }

  protected abstract readonly largestRound: number;
  /** Plays one round, and returns whether the server is ready to send the pack. */
  protected abstract offer(ids: readonly ObjectId[]): Promise<boolean>;
  /** Says and reads whatever is left before the pack. */
  protected abstract conclude(isReady: boolean): Promise<void>;

  protected get response(): PacketStream {
    return this.#response!;
  }

  protected get hasBegun(): boolean {
    return this.#response !== undefined;
  }

  protected async send(...parts: Uint8Array[]): Promise<void> {
    await this[Symbol.asyncDispose]();
    this.#response = await this.setup.transport.request("git-upload-pack", concat(parts));
  }

  /** Hands over the lines up to a flush or delimiter packet, and returns which it was. */
  protected async readSection(onLine: (line: ByteString) => void): Promise<"flush" | "delimiter"> {
    for (;;) {
      const line = await this.response.line();
      if (line === undefined) throw unexpected("more", line);
      if (line === "flush" || line === "delimiter") return line;
      onLine(line);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Otherwise all responses are one stream, which belongs to the transport.
    if (this.setup.transport.stateless) await this.#response?.close();
  }
}

/** Version 2: every request is complete in itself, and a response is a series of sections. */
export class SectionDialogue extends Dialogue {
  protected readonly largestRound = LARGEST_ROUND;
  #isAtPack = false;

  protected async offer(ids: readonly ObjectId[]): Promise<boolean> {
    await this.#request(havePackets(ids));
    const title = await this.response.line();
    if (title === "acknowledgments") return await this.#readAcknowledgments();

    // A bundle has only one pack to give, and so answers with that at once.
    this.#isAtPack = title === "packfile";
    if (!this.#isAtPack) throw unexpected("the section 'acknowledgments'", title);
    return true;
  }

  protected async conclude(isReady: boolean): Promise<void> {
    if (this.#isAtPack) return;
    if (!isReady) await this.#request(packet("done\n"));

    const optionalSections = {
      "acknowledgments": () => this.#readAcknowledgments(),
      "shallow-info": () => this.readSection(this.setup.onShallow),
      "wanted-refs": () => this.readSection(() => {}),
    };
    let title = await this.response.line();
    for (const [name, read] of Object.entries(optionalSections)) {
      if (title !== name) continue;
      await read();
      title = await this.response.line();
    }
    if (title !== "packfile") throw unexpected("the section 'packfile'", title);
  }

  #request(news: Uint8Array): Promise<void> {
    return this.send(this.setup.opening, havePackets(this.setup.haves.reminders), news, FLUSH);
  }

  /** Returns whether the pack follows in this response. */
  async #readAcknowledgments(): Promise<boolean> {
    let isReady = false;
    const end = await this.readSection((line) => {
      if (line === "ready") isReady = true;
      else if (line !== "NAK") this.setup.haves.confirm(parseAck(line).id);
    });
    if (isReady === (end === "delimiter")) return isReady;
    throw unexpected(isReady ? "the pack after 'ready'" : "'ready' before another section", end);
  }
}

/** Versions 0 and 1: bare `ACK` and `NAK` lines, whose meaning depends on the capabilities. */
export class LineDialogue extends Dialogue {
  protected readonly largestRound: number;
  readonly #capabilities: readonly string[];
  readonly #deepens: boolean;
  /** Whether the server has sent an `ACK` without a status, which is its last. */
  #hasFinalAck = false;

  /** `capabilities` are those that the opening asks for; `deepens` if it moves history's ends. */
  constructor(setup: DialogueSetup, capabilities: readonly string[], deepens: boolean) {
    super(setup);
    this.largestRound = setup.transport.stateless ? LARGEST_ROUND : LARGEST_PIPED_ROUND;
    this.#capabilities = capabilities;
    this.#deepens = deepens;
  }

  protected async offer(ids: readonly ObjectId[]): Promise<boolean> {
    await this.#request(havePackets(ids), FLUSH);
    return await this.#readAcknowledgments();
  }

  protected async conclude(isReady: boolean): Promise<void> {
    const goesOnUnasked = isReady && this.#capabilities.includes("no-done");
    if (!goesOnUnasked) await this.#request(packet("done\n"));
    if (!this.#hasFinalAck) await this.#readAcknowledgments();

    // Without `multi_ack`, Git also acknowledges the ancestors of its match in the same round.
    const hasBands = this.#capabilities.some((name) => name.startsWith("side-band"));
    while (hasBands && isAck(await this.response.peek())) await this.response.next();
  }

  /** Over HTTP, each request replays the conversation so far (gitprotocol-http). */
  async #request(...news: Uint8Array[]): Promise<void> {
    const { transport, opening, haves, onShallow } = this.setup;
    const isFirst = !this.hasBegun;
    if (!isFirst && !transport.stateless) return await this.send(...news);

    this.#hasFinalAck = false;
    await this.send(opening, havePackets(haves.reminders), ...news);
    // The server repeats the same ends of history each time.
    if (this.#deepens) await this.readSection(isFirst ? onShallow : () => {});
  }

  /** Reads up to a `NAK` or the final `ACK`, and returns whether the server has heard enough. */
  async #readAcknowledgments(): Promise<boolean> {
    let isReady = false;
    while (!this.#hasFinalAck) {
      const line = await this.response.line();
      if (line === "NAK") return isReady;

      // A server that is ready acknowledges commits that it lacks, too.
      const { id, status } = parseAck(line);
      if (status === "ready") isReady = true;
      else this.setup.haves.confirm(id);
      this.#hasFinalAck = status === undefined;
    }
    return true;
  }
}
