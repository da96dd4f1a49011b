/**
 * The client of push (gitprotocol-pack).
 *
 * @module
 */
import { concat } from "@std/bytes";
import { type ByteString, decodeText, toByteString } from "../_bytes.ts";
import { writeAll } from "../_files.ts";
import { GitError } from "../errors.ts";
import { realHistory } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { mustPeel } from "../objects/object_store.ts";
import { writePack } from "../objects/pack_writer.ts";
import type { Repository } from "../repository.ts";
import { walkObjects } from "../rev_list.ts";
import { readShallow } from "../history/shallow.ts";
import { readAdvertisement, type RemoteRef } from "./fetch_pack.ts";
import { PacketStream } from "./packet_stream.ts";
import { FLUSH, packet } from "./pkt_line.ts";
import { thinBases } from "./thin_bases.ts";
import { responsesToRepeats, type Transport } from "./transport.ts";
import { AGENT } from "./upload_pack.ts";

/**
 * One change asked of the other side.
 *
 * @category Remotes
 */
export interface PushUpdate {
  /** The ref there. */
  readonly name: ByteString;
  /** Its id on the remote; zeros when it does not exist. */
  readonly oldId: ObjectId;
  /** Its new id; zeros to delete it. */
  readonly newId: ObjectId;
}

/**
 * Options of {@linkcode PushSession.push}.
 *
 * @category Remotes
 */
export interface PushOptions {
  /** All updates or none. @default {false} */
  atomic?: boolean;
  /** Options for the hooks of the other side. @default {none} */
  pushOptions?: readonly ByteString[];
  /** Leave out delta bases that the other side has. Default true. */
  thin?: boolean;
  /** Commits that the other side is known to have beside what its refs name. @default {none} */
  common?: readonly ObjectId[];
  /** Ask the other side to be quiet. @default {false} */
  quiet?: boolean;
  /** Receives the remote's messages for the user. @default {none} */
  remoteMessage?: (text: ByteString) => void;
  /** Called with how many objects are written. @default {none} */
  progress?: (done: number, total: number) => void;
  /** Stops the work. @default {none} */
  signal?: AbortSignal;
}

/**
 * The remote's response to a push.
 *
 * @category Remotes
 */
export interface PushReport {
  /** `ok`, or why the objects were refused. */
  readonly unpack: ByteString;
  /** For each ref: `undefined` if it was updated, or else the reason for the refusal. */
  readonly refs: ReadonlyMap<ByteString, ByteString | undefined>;
  /** Whether the other side reported at all. */
  readonly reported: boolean;
}

/** Throws `GitError` ("io") if a repeated push is refused, since the first may have moved the refs. */
function checkRepeat({ refs }: PushReport): void {
  const refused = [...refs].filter(([, reason]) => reason !== undefined);
  if (refused.length === 0) return;

  const list = refused.map(([name, reason]) => `${name} (${reason})`).join(", ");
  throw new GitError(
    "io",
    "The connection was lost, and the push may have taken effect; fetch to find out. " +
      `A second attempt was refused for ${list}`,
  );
}

/** Packs up to this size are sent from memory, larger ones from a temporary file. */
const MEMORY_LIMIT = 8 * 1024 * 1024;

/** Bytes that are kept in memory while few, in a file when many. */
class Spool {
  #parts: Uint8Array[] = [];
  #path: string | undefined;
  #file: Deno.FsFile | undefined;
  size = 0;

  write(data: Uint8Array): void {
    this.size += data.length;
    if (this.#file === undefined && this.size > MEMORY_LIMIT) {
      this.#path = Deno.makeTempFileSync({ prefix: "push-pack-" });
      this.#file = Deno.openSync(this.#path, { write: true });
      for (const part of this.#parts) writeAll(this.#file, part);
      this.#parts = [];
    }
    if (this.#file === undefined) this.#parts.push(data);
    else writeAll(this.#file, data);
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    if (this.#path === undefined) {
      yield* this.#parts;
      return;
    }
    using file = await Deno.open(this.#path, { read: true });
    const buffer = new Uint8Array(1 << 18);
    for (;;) {
      const n = await file.read(buffer);
      if (n === null) return;
      yield buffer.slice(0, n);
    }
  }

  [Symbol.dispose](): void {
    this.#file?.close();
    if (this.#path !== undefined) Deno.removeSync(this.#path);
  }
}

/**
 * A conversation with the serving side of push.
 *
 * @see {@linkcode openTransport} for an example.
 *
 * @category Remotes
 */
export class PushSession {
  /** The connection. */
  readonly transport: Transport;
  /** The remote's capabilities. */
  readonly capabilities: ReadonlyMap<string, ByteString>;
  /** Its refs. */
  readonly refs: readonly RemoteRef[];

  private constructor(
    transport: Transport,
    capabilities: ReadonlyMap<string, ByteString>,
    refs: readonly RemoteRef[],
  ) {
    this.transport = transport;
    this.capabilities = capabilities;
    this.refs = refs;
  }

  /** Connects. Throws `GitError`. */
  static async open(transport: Transport): Promise<PushSession> {
    const stream = await transport.open("git-receive-pack", 0);
    const capabilities = new Map<string, ByteString>();
    let refs: RemoteRef[];
    try {
      let line = await stream.line();
      if (line === "version 1") line = await stream.line();
      ({ refs } = await readAdvertisement(stream, line, capabilities));
    } finally {
      if (transport.stateless) await stream.close();
    }
    // Objects of a shared store that no ref here names.
    return new PushSession(transport, capabilities, refs.filter((ref) => ref.name !== ".have"));
  }

  /** Sends objects and updates. Throws `GitError`. */
  async push(
    repository: Repository,
    updates: readonly PushUpdate[],
    options: PushOptions = {},
  ): Promise<PushReport> {
    using _real = realHistory(repository.objects);
    const { algorithm, paths } = repository;
    const agreed = this.#agree(algorithm.name, options);
    const tips = updates.map(({ newId }) => newId).filter((id) => id !== algorithm.zero);

    using spool = new Spool();
    spool.write(
      formatRequest(readShallow(paths.commonDir), updates, agreed, options.pushOptions ?? []),
    );
    if (tips.length > 0) this.#writePack(repository, tips, spool, options);

    const stream = await this.transport.request("git-receive-pack", spool);
    try {
      const report = await readAnswer(stream, agreed, options);
      if (responsesToRepeats.has(stream)) checkRepeat(report);
      return report;
    } finally {
      if (this.transport.stateless) await stream.close();
    }
  }

  /** Intersects our wishes with the remote's capabilities. Throws if an essential one is lacking. */
  #agree(hash: string, { atomic, quiet, pushOptions }: PushOptions): string[] {
    const remoteHash = this.capabilities.get("object-format");
    const essential = [...atomic ? ["atomic"] : [], ...pushOptions?.length ? ["push-options"] : []];
    const lacking: string[] = essential.filter((name) => !this.capabilities.has(name)).map((name) =>
      name === "atomic" ? "--atomic" : "push options"
    );
    if ((remoteHash ?? "sha1") !== hash) lacking.push(`the hash algorithm ${hash}`);
    if (lacking.length > 0) {
      throw new GitError(
        "protocol",
        `Cannot push with ${lacking.join(" or ")}: the remote does not offer it`,
      );
    }

    // The answer echoes the remote's own list, without what we have no use for.
    const useful = new Set([
      ...essential,
      "object-format",
      quiet && "quiet",
      "report-status",
      "side-band-64k",
    ]);
    const echoed = [...this.capabilities].filter(([name]) => useful.has(name));
    return [...echoed, ["agent", AGENT]].map(([name, value]) => value ? `${name}=${value}` : name!);
  }

  #writePack(
    repository: Repository,
    wanted: readonly ObjectId[],
    spool: Spool,
    options: PushOptions,
  ): void {
    const store = repository.objects;
    for (const id of wanted) mustPeel(store, id);
    const known = [
      ...new Set(
        [...this.refs.map((ref) => ref.id), ...options.common ?? []].filter((
          id,
        ): id is ObjectId => id !== undefined && store.has(id)),
      ),
    ];
    const signal = options.signal === undefined ? {} : { signal: options.signal };
    const list: { id: ObjectId; path: ByteString }[] = [];
    const commits: ObjectId[] = [];
    for (
      const { id, path, type } of walkObjects(store, {
        include: wanted.map((id) => ({ id })),
        exclude: known,
        ...signal,
      })
    ) {
      if (type === "commit") commits.push(id);
      list.push({ id, path });
    }
    const thin = options.thin === false || this.capabilities.has("no-thin")
      ? undefined
      : thinBases(store, commits, new Set(list.map(({ id }) => id)), list);
    writePack(store, list, (data) => spool.write(data), {
      ...(thin === undefined
        ? {}
        : { receiverHas: (id: ObjectId) => thin.has(id), boundary: thin.boundary }),
      offsetDeltas: this.capabilities.has("ofs-delta"),
      ...(options.progress === undefined ? {} : { progress: options.progress }),
      ...signal,
    });
  }

  /** Ends the conversation. */
  async close(): Promise<void> {
    await this.transport.close();
  }
}

/** The part of a request before the pack: up to two sections, each ended by a flush packet. */
function formatRequest(
  shallow: readonly ObjectId[],
  updates: readonly PushUpdate[],
  capabilities: readonly string[],
  pushOptions: readonly ByteString[],
): Uint8Array {
  const section = (lines: readonly ByteString[]) => [...lines.map((line) => packet(line)), FLUSH];
  const commands = updates.map(({ oldId, newId, name }) => `${oldId} ${newId} ${name}`);
  if (commands.length > 0) commands[0] += `\0 ${capabilities.join(" ")}`;

  return concat([
    ...section([...shallow.map((id) => `shallow ${id}`), ...commands]),
    ...pushOptions.length > 0 ? section(pushOptions) : [],
  ]);
}

async function readAnswer(
  stream: PacketStream,
  agreed: readonly string[],
  { remoteMessage }: PushOptions,
): Promise<PushReport> {
  if (!agreed.includes("report-status")) return { unpack: "ok", refs: new Map(), reported: false };
  if (!agreed.includes("side-band-64k")) return await readReport(stream);

  const inner = new PacketStream(demultiplex(stream, remoteMessage));
  const report = await readReport(inner);
  for await (const _ of inner.rest()) { /* What follows is for the user. */ }
  return report;
}

async function* demultiplex(
  stream: PacketStream,
  say: ((text: ByteString) => void) | undefined,
): AsyncGenerator<Uint8Array> {
  for (;;) {
    const next = await stream.next();
    if (!(next instanceof Uint8Array)) return;
    if (next[0] === 1) yield next.subarray(1);
    else if (next[0] === 2) say?.(toByteString(next, 1));
    else if (next[0] === 3) {
      throw new GitError("protocol", `The remote reports: ${toByteString(next, 1).trimEnd()}`);
    } else throw new GitError("protocol", `The server wrote to the unknown side band ${next[0]}`);
  }
}

async function readReport(reader: PacketStream): Promise<PushReport> {
  const refs = new Map<ByteString, ByteString | undefined>();
  const first = await reader.line();
  if (first === undefined || !first.startsWith("unpack ")) {
    throw new GitError(
      "protocol",
      first === undefined
        ? "the remote end hung up unexpectedly"
        : `Expected the remote's 'unpack' line, but read '${decodeText(String(first))}'`,
    );
  }
  for (
    let line = await reader.line();
    line !== undefined && line !== "flush";
    line = await reader.line()
  ) {
    if (line.startsWith("ok ")) refs.set(line.slice(3), undefined);
    else if (line.startsWith("ng ")) {
      const space = line.indexOf(" ", 3);
      refs.set(
        space < 0 ? line.slice(3) : line.slice(3, space),
        space < 0 ? "failed" : line.slice(space + 1),
      );
    }
  }
  return { unpack: first.slice(7), refs, reported: true };
}
