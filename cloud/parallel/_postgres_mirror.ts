/**
 * A session with the original PostgreSQL whose clean-up also runs on the forks that tests have used. The client
 * gets the first error or the largest count among them, as it would from the one server of a serial run.
 */
import { Buffer } from "node:buffer";
import { type ByteStream, closeStream, writeAll } from "../../_internal/net/byte_stream.ts";
import { Requests } from "./preload/requests.ts";

const HEAD_BYTES = 5;
const LENGTH_BYTES = 4;
const STARTUP_HEAD_BYTES = 8;
const PROTOCOL_VERSION = 3;
const TLS_HANDSHAKE = 0x16;
const READ_BYTES = 16_384;
const MAX_HISTORY_BYTES = 1_000_000;

const SYNC = Buffer.from("S\0\0\0\x04", "latin1");
/** The requests that end a batch, which the server answers up to a ReadyForQuery. */
const BATCH_ENDS = "QSF";
/** A password, the data of a `COPY`, and the end of the session. */
const OUTSIDE_BATCHES = "pdcfX";
/** Rows, notices and the like. Each other reply ends a step, of which all servers send as many. */
const WITHIN_STEP = "DdHcNAS";
/** Without `CASCADE`, these depend on the rows and the objects that tests have left. */
const REMOVAL = /\b(?:delete|truncate|drop(?!\s+database))\b/i;

/** The forks of the original, as a session needs them. */
export interface MirrorSource {
  /**
   * Logs in to each fork that tests have used, once one of them has written. A fork that is gone or refuses
   * the login is `undefined`.
   */
  connect(startup: ReadonlyMap<string, string>): Promise<(ByteStream | undefined)[]>;
  /** Is told that a result may differ from that of a serial run. */
  doubt(): void;
}

function typeOf(message: Buffer): string {
  return String.fromCharCode(message[0]!);
}

function countOf(step: readonly Buffer[]): number {
  const last = step.at(-1)!;
  const tag = typeOf(last) === "C" ? last.toString("latin1", HEAD_BYTES) : "";
  return Number(/ (?<count>\d+)\0$/.exec(tag)?.groups?.["count"] ?? 0);
}

function errorCodeOf(step: readonly Buffer[]): string | undefined {
  const last = step.at(-1)!;
  if (typeOf(last) !== "E") return undefined;
  const fields = last.toString("latin1", HEAD_BYTES).split("\0");
  return fields.find((field) => field.startsWith("C")) ?? "";
}

function readStartup(message: Buffer): Map<string, string> {
  const text = message.toString("utf8", STARTUP_HEAD_BYTES);
  const pairs = [...text.matchAll(/(?<name>[^\0]+)\0(?<value>[^\0]*)\0/g)];
  return new Map(pairs.map(({ groups }) => [groups!["name"]!, groups!["value"]!]));
}

/** Cuts bytes into messages. */
class Messages {
  #chunks: Buffer[] = [];
  #heldBytes = 0;

  add(bytes: Uint8Array): void {
    this.#chunks.push(Buffer.from(bytes));
    this.#heldBytes += bytes.length;
  }

  /** @param typeBytes It is 0 for the messages before the login, which have no type. */
  take(typeBytes = 1): Buffer | undefined {
    const headBytes = typeBytes + LENGTH_BYTES;
    if (this.#heldBytes < headBytes) return undefined;
    const length = this.#peek(headBytes).readUInt32BE(typeBytes);
    return this.takeBytes(typeBytes + Math.max(length, LENGTH_BYTES));
  }

  takeBytes(count = this.#heldBytes): Buffer | undefined {
    if (count === 0 || this.#heldBytes < count) return undefined;
    const bytes = this.#peek(count);
    this.#chunks[0] = bytes.subarray(count);
    this.#heldBytes -= count;
    return bytes.subarray(0, count);
  }

  #peek(count: number): Buffer {
    if (this.#chunks[0]!.length < count) this.#chunks = [Buffer.concat(this.#chunks)];
    return this.#chunks[0]!;
  }
}

/** The connection to the original or to a fork. */
class Peer {
  readonly messages = new Messages();
  readonly #buffer = new Uint8Array(READ_BYTES);

  constructor(readonly stream: ByteStream) {}

  /** Waits for more bytes, and tells whether any have come. */
  async receive(): Promise<boolean> {
    const count = await this.stream.read(this.#buffer).catch(() => null);
    if (count !== null) this.messages.add(this.#buffer.subarray(0, count));
    return count !== null;
  }

  /** Returns the messages up to one whose type is the last, or `undefined` if the connection ends first. */
  async readUntil(isLast: (type: string) => boolean): Promise<Buffer[] | undefined> {
    const read: Buffer[] = [];
    while (read.length === 0 || !isLast(typeOf(read.at(-1)!))) {
      const message = this.messages.take();
      if (message !== undefined) read.push(message);
      else if (!await this.receive()) return undefined;
    }
    return read;
  }

  readStep(): Promise<Buffer[] | undefined> {
    return this.readUntil((type) => !WITHIN_STEP.includes(type));
  }

  readBatch(): Promise<Buffer[] | undefined> {
    return this.readUntil((type) => type === "Z");
  }
}

/** Stands for the connection to the original. */
export class PostgresMirror implements ByteStream {
  readonly remoteAddr: Deno.Addr;
  readonly #source: MirrorSource;
  /** The original comes first, unless it has failed where a fork has not. */
  #peers: Peer[];
  readonly #requests = new Requests();
  readonly #sent = new Messages();
  #startup: Map<string, string> | undefined;
  #isEncrypted = false;
  #isOffering = false;
  #isClosed = false;
  /** The requests that have set up the session, which a fork gets first. Each is a whole batch. */
  readonly #history: Buffer[] = [];
  #historyBytes = 0;
  #batch: Buffer[] = [];
  #usesData = false;
  /** The login counts as the first batch. */
  #sentBatches = 1;
  #answeredBatches = 0;
  /** The number of batches before the first that the forks have got. */
  #joinedAt = Infinity;
  #lacksForks = false;
  /** The steps of the current batch that only the original has been read for. */
  #soleSteps = 0;
  /** The peer whose error the client has got in the current batch. */
  #failed: Peer | undefined;
  #output: Buffer = Buffer.alloc(0);

  constructor(original: ByteStream, source: MirrorSource) {
    this.remoteAddr = original.remoteAddr;
    this.#peers = [new Peer(original)];
    this.#source = source;
  }

  async write(bytes: Uint8Array): Promise<number> {
    // The first byte of a startup message belongs to its length, and is 0.
    this.#isEncrypted ||= this.#startup === undefined && bytes[0] === TLS_HANDSHAKE;
    if (this.#isEncrypted) {
      await writeAll(this.#peers[0]!.stream, bytes);
      return bytes.length;
    }

    this.#sent.add(bytes);
    const next = () => this.#sent.take(this.#startup === undefined ? 0 : 1);
    for (let message = next(); message !== undefined; message = next()) {
      if (this.#startup === undefined) this.#takeGreeting(message);
      else await this.#takeRequest(message);
      await this.#send(this.#peers, message);
    }
    return bytes.length;
  }

  async read(buffer: Uint8Array): Promise<number | null> {
    while (this.#output.length === 0) {
      this.#output = Buffer.concat(await this.#takeReplies());
      if (this.#output.length === 0 && !await this.#peers[0]!.receive()) return null;
    }
    const count = this.#output.copy(buffer);
    this.#output = this.#output.subarray(count);
    return count;
  }

  closeWrite(): Promise<void> {
    return this.#peers[0]!.stream.closeWrite();
  }

  close(): void {
    this.#isClosed = true;
    this.#keep([]);
  }

  #takeGreeting(message: Buffer): void {
    this.#requests.take(message);
    const isStartup = message.length >= STARTUP_HEAD_BYTES &&
      message.readUInt16BE(LENGTH_BYTES) === PROTOCOL_VERSION;
    if (isStartup) this.#startup = readStartup(message);
    this.#isOffering = !isStartup;
  }

  /** Notes a request that is about to be sent. */
  async #takeRequest(message: Buffer): Promise<void> {
    const uses = this.#requests.take(message);
    if (OUTSIDE_BATCHES.includes(typeOf(message))) return;

    this.#usesData ||= uses.length > 0;
    this.#batch.push(message);
    const isCleanUp = uses.includes("clean") || uses.includes("list");
    if (isCleanUp && this.#joinedAt === Infinity) await this.#join();

    if (this.#lacksForks && uses.includes("clean")) {
      const text = Buffer.concat(this.#batch).toString("latin1");
      const statements = text.split(";").filter((statement) => !/\bcascade\b/i.test(statement));
      if (statements.some((statement) => REMOVAL.test(statement))) this.#source.doubt();
    }
    if (BATCH_ENDS.includes(typeOf(message))) this.#endBatch();
  }

  #endBatch(): void {
    const isNamedStatement = (message: Buffer) =>
      typeOf(message) === "C" || typeOf(message) === "P" && message[HEAD_BYTES] !== 0;
    const kept = this.#usesData ? this.#batch.filter(isNamedStatement) : this.#batch;
    if (kept.length > 0 && this.#historyBytes <= MAX_HISTORY_BYTES) {
      const batch = Buffer.concat(this.#usesData ? [...kept, SYNC] : kept);
      this.#history.push(batch);
      this.#historyBytes += batch.length;
    }

    this.#batch = [];
    this.#usesData = false;
    this.#sentBatches++;
  }

  /** Opens a session like this one on each fork, and sends it the earlier requests of this batch. */
  async #join(): Promise<void> {
    const streams = await this.#source.connect(this.#startup!);
    if (streams.length === 0) return;

    const forks = streams.flatMap((stream) => stream ? new Peer(stream) : []);
    this.#lacksForks = forks.length < streams.length;
    if (this.#historyBytes > MAX_HISTORY_BYTES) this.#source.doubt();
    await Promise.all(forks.map(async (fork) => {
      for (const batch of this.#history) {
        await this.#send([fork], batch);
        await fork.readBatch();
      }
    }));

    this.#peers = [...this.#peers, ...forks];
    if (this.#isClosed) return this.close();
    this.#joinedAt = this.#sentBatches;
    await this.#send(forks, Buffer.concat(this.#batch.slice(0, -1)));
  }

  /** A peer that has ended is noticed by its missing reply. */
  async #send(peers: readonly Peer[], bytes: Buffer): Promise<void> {
    await Promise.all(peers.map(({ stream }) => writeAll(stream, bytes).catch(() => {})));
  }

  /** Returns the replies for the client that follow from the bytes of the first peer so far. */
  async #takeReplies(): Promise<Buffer[]> {
    const { messages } = this.#peers[0]!;
    if (this.#isEncrypted || this.#isOffering) return [messages.takeBytes() ?? Buffer.alloc(0)];

    const replies: Buffer[] = [];
    for (let message = messages.take(); message !== undefined; message = messages.take()) {
      const isAsked = this.#answeredBatches < this.#sentBatches || this.#batch.length > 0;
      const isMirrored = isAsked && this.#answeredBatches >= this.#joinedAt;
      const step = isMirrored ? await this.#compare(message) : [message];
      replies.push(Buffer.concat(step));

      const type = typeOf(step.at(-1)!);
      if (!isMirrored && !WITHIN_STEP.includes(type)) this.#soleSteps++;
      if (type === "Z") {
        this.#answeredBatches++;
        this.#soleSteps = 0;
      }
      if (isMirrored) return replies;
    }
    return replies;
  }

  /** Reads the step that begins with a message from every peer, and returns the one for the client. */
  async #compare(message: Buffer): Promise<Buffer[]> {
    const [first, ...forks] = this.#peers as [Peer, ...Peer[]];
    if (this.#failed !== undefined) return await this.#endFailedBatch(message);

    const rest = WITHIN_STEP.includes(typeOf(message)) ? await first.readStep() : [];
    const own = [message, ...rest ?? []];
    const steps = new Map([[first, own]]);
    for (const fork of forks) {
      for (let count = 0; count < this.#soleSteps; count++) await fork.readStep();
      const step = await fork.readStep();
      if (step !== undefined) steps.set(fork, step);
      else if (!this.#isClosed) this.#source.doubt();
    }
    this.#soleSteps = 0;

    // The original lacks the tables that tests have made, and so do the other forks.
    const ownCode = errorCodeOf(own);
    if (ownCode !== undefined && [...steps.values()].some((step) => !errorCodeOf(step))) {
      for (const [peer, step] of steps) if (errorCodeOf(step) === ownCode) steps.delete(peer);
    }
    this.#keep([...steps.keys()]);

    const failure = [...steps].find(([, step]) => errorCodeOf(step) !== undefined);
    this.#failed = failure?.[0];
    return failure?.[1] ?? [...steps.values()].reduce((a, b) => countOf(b) > countOf(a) ? b : a);
  }

  /** After an error, the client gets only the status of the peer that has had it. */
  async #endFailedBatch(message: Buffer): Promise<Buffer[]> {
    let status = message;
    for (const [index, peer] of this.#peers.entries()) {
      const isReady = index === 0 && typeOf(message) === "Z";
      const last = isReady ? message : (await peer.readBatch())?.at(-1);
      if (last !== undefined && (index === 0 || peer === this.#failed)) status = last;
    }
    this.#failed = undefined;
    return [status];
  }

  /** Closes the other peers. The first stays in the list if none is left, so that reads end. */
  #keep(kept: readonly Peer[]): void {
    for (const peer of this.#peers) if (!kept.includes(peer)) closeStream(peer.stream);
    if (kept.length > 0) this.#peers = [...kept];
  }
}
