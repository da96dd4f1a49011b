/**
 * The client of fetch: protocol versions 0, 1 and 2 (gitprotocol-pack, gitprotocol-v2).
 *
 * @module
 */
import { concat } from "@std/bytes";
import { type ByteString, toByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { commitLinks, realHistory, setShallow, shallowCommits } from "../merge_base.ts";
import type { FileObjectStore } from "../objects/file_object_store.ts";
import { checkerSettings } from "../objects/fsck_settings.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isHex } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { readShallow, writeShallow } from "../history/shallow.ts";
import { Haves, LineDialogue, SectionDialogue } from "./_haves.ts";
import { findUnconnected } from "./connectivity.ts";
import { type NegotiationAlgorithm, Negotiator } from "./negotiator.ts";
import { PackReceiver, type ReceivedPack } from "./pack_receiver.ts";
import type { PacketStream } from "./packet_stream.ts";
import { DELIMITER, FLUSH, packet } from "./pkt_line.ts";
import { newShallowRoots } from "./shallow_roots.ts";
import type { Transport } from "./transport.ts";
import { AGENT } from "./upload_pack.ts";
import { hasPromisor } from "../repository/config_files.ts";

/**
 * A ref of another repository.
 *
 * @category Remotes
 */
export interface RemoteRef {
  /** Full name. */
  readonly name: ByteString;
  /** The object that it points at; `undefined` for an unborn `HEAD`. */
  readonly id: ObjectId | undefined;
  /** The peeled id of an annotated tag. */
  readonly peeled?: ObjectId | undefined;
  /** Target of a symbolic ref. */
  readonly symbolic?: ByteString | undefined;
}

/**
 * The objects to fetch, and the options of the transfer.
 *
 * @category Remotes
 */
export interface FetchRequest {
  /** Objects that are wanted. */
  wants: readonly ObjectId[];
  /** History to this many commits from each tip. */
  depth?: number | undefined;
  /** Counts `depth` from the current shallow boundary. */
  relative?: boolean;
  /** Only commits since this time (seconds). */
  since?: number | undefined;
  /** Leave out what these remote refs reach. */
  not?: readonly ByteString[];
  /** Partial clone filter. */
  filter?: ByteString | undefined;
  /** Tags come along with what they point at. */
  includeTags?: boolean;
  /** Nothing is here yet, so nothing needs to be compared. */
  cloning?: boolean;
  /** Ids of our own refs that start the comparison; default all refs. */
  haveTips?: readonly ObjectId[] | undefined;
  /** The remote's refs. Those that exist locally count as common without negotiation. */
  remoteRefs?: readonly RemoteRef[];
  /** Do not compare histories at all. */
  noNegotiation?: boolean;
  /** How the commits to compare are chosen. Default "consecutive". */
  negotiation?: NegotiationAlgorithm;
  /** Accepts the remote's shallow boundary. */
  updateShallow?: boolean;
  /** Refuse malformed objects. */
  strict?: boolean;
  /** Packs with fewer objects become loose objects. */
  unpackLimit?: number;
  /** Ask the other side not to report progress. */
  quiet?: boolean;
  /** Receives the remote's messages for the user. */
  remoteMessage?: (text: ByteString) => void;
  /** Called with how many objects of the pack are indexed. */
  progress?: (done: number, total: number) => void;
  /** Stops the work. */
  signal?: AbortSignal;
}

/**
 * The result of a fetch.
 *
 * @category Remotes
 */
export interface FetchResult {
  /** The pack, or `undefined` when nothing came. */
  readonly pack: ReceivedPack | undefined;
  /** Whether the remote applied the filter. */
  readonly filtered: boolean;
  /** Whether the shallow boundary moved. */
  readonly shallowChanged: boolean;
  /** The remote's shallow boundary, if it is shallow and no depth was requested. */
  readonly offeredRoots: readonly ObjectId[];
}

/**
 * Options of {@linkcode FetchSession.open}.
 *
 * @category Remotes
 */
export interface SessionOptions {
  /** Protocol version to ask for. Default 2. */
  version?: number;
  /** Options for the server (version 2). @default {none} */
  serverOptions?: readonly ByteString[];
  /** The maximum number of refs that the remote may advertise. Default 5,000,000. */
  maxRefs?: number;
}

/**
 * A conversation with the serving side of fetch.
 *
 * @see {@linkcode openTransport} for an example.
 *
 * @category Remotes
 */
export class FetchSession {
  /** The connection. */
  readonly transport: Transport;
  /** The version that the other side speaks. */
  readonly version: number;
  /** Its capabilities, by name. */
  readonly capabilities: ReadonlyMap<string, ByteString>;
  /** Shallow ends of the other side (versions 0 and 1). */
  readonly #remoteShallow: readonly ObjectId[];
  readonly #refs: readonly RemoteRef[] | undefined;
  readonly #serverOptions: readonly ByteString[];
  readonly #maxRefs: number;

  private constructor(
    transport: Transport,
    version: number,
    capabilities: ReadonlyMap<string, ByteString>,
    refs: readonly RemoteRef[] | undefined,
    shallow: readonly ObjectId[],
    options: SessionOptions,
  ) {
    this.transport = transport;
    this.version = version;
    this.capabilities = capabilities;
    this.#refs = refs;
    this.#remoteShallow = shallow;
    this.#serverOptions = options.serverOptions ?? [];
    this.#maxRefs = options.maxRefs ?? MAX_REFS;
  }

  /** The name of the hash that the other side uses. */
  get objectFormat(): string {
    return this.capabilities.get("object-format") ?? "sha1";
  }

  /** Connects. Throws `GitError`. */
  static async open(transport: Transport, options: SessionOptions = {}): Promise<FetchSession> {
    const stream = await transport.open("git-upload-pack", options.version ?? 2);
    try {
      return await FetchSession.#begin(transport, stream, options);
    } finally {
      if (transport.stateless) await stream.close();
    }
  }

  static async #begin(
    transport: Transport,
    stream: PacketStream,
    options: SessionOptions,
  ): Promise<FetchSession> {
    const capabilities = new Map<string, ByteString>();
    let line = await stream.line();
    if (line === "version 2") {
      for (
        line = await stream.line();
        line !== undefined && line !== "flush";
        line = await stream.line()
      ) {
        if (capabilities.size >= MAX_CAPABILITIES) {
          throw new GitError("limit", "the remote end has too many capabilities");
        }
        const equals = line.indexOf("=");
        capabilities.set(
          equals < 0 ? line : line.slice(0, equals),
          equals < 0 ? "" : line.slice(equals + 1),
        );
      }
      return new FetchSession(
        transport,
        2,
        capabilities,
        undefined,
        [],
        options,
      );
    }
    let version = 0;
    if (line === "version 1") {
      version = 1;
      line = await stream.line();
    }
    if ((options.serverOptions?.length ?? 0) > 0) {
      throw new GitError(
        "protocol",
        "Cannot send server options: they need protocol.version=2 on both sides",
      );
    }
    const parsed = await readAdvertisement(stream, line, capabilities, options.maxRefs);
    return new FetchSession(transport, version, capabilities, parsed.refs, parsed.shallow, {});
  }

  /** Whether a feature of the `fetch` command (version 2) or capability is there. */
  supports(feature: string): boolean {
    return this.version === 2
      ? (this.capabilities.get("fetch") ?? "").split(" ").includes(feature)
      : this.capabilities.has(feature);
  }

  #commandHead(command: string): Uint8Array[] {
    if (this.#serverOptions.length > 0 && !this.capabilities.has("server-option")) {
      throw new GitError("protocol", "Cannot send server options: the server does not accept them");
    }

    return [
      ...keywordLines("=", {
        "command": command,
        "agent": AGENT,
        "object-format": this.capabilities.has("object-format") ? this.objectFormat : undefined,
        "server-option": this.#serverOptions,
      }),
      DELIMITER,
    ];
  }

  /** Refs of the other side whose names start with one of some prefixes; all without any. */
  async listRefs(prefixes: readonly ByteString[] = []): Promise<RemoteRef[]> {
    if (this.#refs !== undefined) {
      return prefixes.length === 0
        ? [...this.#refs]
        : this.#refs.filter((ref) => prefixes.some((prefix) => ref.name.startsWith(prefix)));
    }

    const extras = this.capabilities.get("ls-refs")?.match(/(?<!\S)unborn(?!\S)/) ?? [];
    // Many prefixes are worse than none.
    const filters = new Set(
      prefixes.length < 65536 ? prefixes.map((prefix) => `ref-prefix ${prefix}`) : [],
    );
    const lines = [...filters, "peel", "symrefs", ...extras].map((line) => packet(`${line}\n`));
    const parts = [...this.#commandHead("ls-refs"), ...lines, FLUSH];
    const stream = await this.transport.request("git-upload-pack", concat(parts));
    try {
      return await readRefs(stream, this.#maxRefs);
    } finally {
      if (this.transport.stateless) await stream.close();
    }
  }

  /** Fetches objects into a repository; refs are left alone. Throws `GitError`. */
  async fetch(repository: Repository, request: FetchRequest): Promise<FetchResult> {
    const lacking = this.#lacking(repository, request).join(" or ");
    if (lacking) {
      throw new GitError("protocol", `Cannot fetch: the remote does not offer ${lacking}`);
    }

    const deepens = cutsHistory(request);
    const state: FetchState = {
      repository,
      request,
      negotiator: this.#startNegotiation(repository, request),
      // The remote would take a pruned end for a commit that we have.
      own: readShallow(repository.paths.commonDir).filter((id) => repository.objects.has(id)),
      filtered: request.filter !== undefined && this.supports("filter"),
      shallow: [],
      unshallow: [],
    };
    if (request.filter !== undefined && !state.filtered) {
      request.remoteMessage?.(
        "warning: Fetching all objects, because the server offers no filters\n",
      );
    }

    const pack = await this.#download(state, deepens);
    const missing = request.wants.find((id) => !repository.objects.has(id));
    if (missing) {
      throw new GitError("protocol", `The remote's history is incomplete: ${missing} is missing`);
    }

    // The ends of a remote that is shallow itself bind a clone. Others take them only on request.
    const offeredRoots = deepens ? [] : [...state.shallow, ...this.#remoteShallow];
    const shallowChanged = deepens || request.cloning
      ? moveEnds(state, [...state.shallow, ...offeredRoots])
      : request.updateShallow === true &&
        moveEnds(state, newShallowRoots(repository, request.wants, offeredRoots));
    return { pack, filtered: state.filtered, shallowChanged, offeredRoots };
  }

  /** Everything that a request needs and the other side lacks, in the user's words. */
  #lacking({ algorithm }: Repository, request: FetchRequest): string[] {
    // Version 2 has one feature for all ways to cut a history.
    const offers = (capability: string) => this.version === 2 || this.supports(capability);
    const isMet = {
      "--deepen": !request.relative || offers("deepen-relative"),
      "--shallow-exclude": !request.not?.length || offers("deepen-not"),
      "--shallow-since": request.since === undefined || offers("deepen-since"),
      "a shallow history": !cutsHistory(request) || this.supports("shallow"),
      [`the hash algorithm ${algorithm.name} (it uses ${this.objectFormat})`]:
        algorithm.name === this.objectFormat,
    };
    return Object.keys(isMet).filter((need) => !isMet[need]);
  }

  /**
   * Finds commits that both sides have, and fetches nothing (`--negotiate-only`, `push.negotiate`).
   * Throws `GitError` ("protocol") where the other side cannot do that.
   */
  async negotiate(repository: Repository, request: FetchRequest): Promise<ObjectId[]> {
    if (this.version !== 2 || !this.supports("wait-for-done")) {
      throw new GitError("protocol", "Cannot only negotiate: the server lacks 'wait-for-done'");
    }
    const haves = new Haves(this.#startNegotiation(repository, request), { exhaustive: true });
    await using dialogue = new SectionDialogue({
      transport: this.transport,
      haves,
      opening: concat([...this.#commandHead("fetch"), packet("wait-for-done")]),
      onShallow() {},
      signal: request.signal,
    });
    await dialogue.compare();
    return [...haves.acknowledged];
  }

  #startNegotiation(repository: Repository, request: FetchRequest): Negotiator {
    const store = repository.objects;
    const algorithm = request.cloning || request.noNegotiation ? "noop" : request.negotiation;
    const negotiator = new Negotiator(store, algorithm);
    if (algorithm === "noop") return negotiator;

    // A fetch that moves the ends of history cannot take what is below a shared ref for granted.
    const theirs = cutsHistory(request) ? [] : request.remoteRefs ?? [];
    const shared = new Set(theirs.flatMap(({ id }) => id && store.hasLocally(id) ? id : []));
    const ours = request.haveTips ??
      repository.refs.list().flatMap(({ id, broken }) => broken ? [] : id);

    for (const id of new Set([...shared, ...ours.filter((id) => store.has(id))])) {
      const commit = peelTo(store, id, "commit");
      if (commit === undefined) continue;
      if (shared.has(id)) negotiator.offerAlone(commit);
      else negotiator.startFrom(commit);
    }
    return negotiator;
  }

  /** The lines that narrow a request, in the order of the grammar in gitprotocol-pack(5). */
  #limitLines({ request, own, filtered }: FetchState): Uint8Array[] {
    const { depth = 0, relative } = request;
    const lines = keywordLines(" ", {
      "shallow": own,
      "deepen": depth > 0 ? depth : undefined,
      "deepen-since": request.since,
      "deepen-not": request.not,
      "filter": filtered ? request.filter : undefined,
    });
    return relative && depth > 0 && this.version === 2
      ? [packet("deepen-relative\n"), ...lines]
      : lines;
  }

  /** The capabilities that versions 0 and 1 ask for: the offered ones that we can use. */
  #chooseCapabilities({ request, filtered }: FetchState): string[] {
    const usable = new Set([
      ...packFeatures(request),
      "multi_ack",
      "multi_ack_detailed",
      "side-band",
      "side-band-64k",
    ]);
    if (filtered) usable.add("filter");
    if (request.relative) usable.add("deepen-relative");
    if (this.supports("side-band-64k")) usable.delete("side-band");
    if (this.supports("multi_ack_detailed")) {
      usable.delete("multi_ack");
      if (this.transport.stateless) usable.add("no-done");
    }

    return [...usable, `agent=${AGENT}`, `object-format=${this.objectFormat}`]
      .filter((word) => this.supports(word.split("=", 1)[0]!)).sort();
  }

  /** Asks for the wanted objects in the server's version of the protocol, and stores them. */
  async #download(state: FetchState, deepens: boolean): Promise<ReceivedPack | undefined> {
    const { request } = state;
    const isV2 = this.version === 2;
    const capabilities = isV2 ? [] : this.#chooseCapabilities(state);
    const wants = [...new Set(request.wants)]
      .map((id, at) => packet(`${["want", id, ...at === 0 ? capabilities : []].join(" ")}\n`));
    const limits = this.#limitLines(state);
    const features = packFeatures(request).map((feature) => packet(feature));

    const setup = {
      transport: this.transport,
      haves: new Haves(state.negotiator),
      opening: concat(
        isV2
          ? [...this.#commandHead("fetch"), ...features, ...limits, ...wants]
          : [...wants, ...limits, FLUSH],
      ),
      onShallow: (line: ByteString) => takeShallow(line, state),
      signal: request.signal,
    };
    await using dialogue = isV2
      ? new SectionDialogue(setup)
      : new LineDialogue(setup, capabilities, deepens);
    const isBanded = isV2 || capabilities.some((name) => name.startsWith("side-band"));
    return await this.#receive(await dialogue.reachPack(), state, isBanded);
  }

  async #receive(
    stream: PacketStream,
    state: FetchState,
    banded: boolean,
  ): Promise<ReceivedPack | undefined> {
    const { repository, request } = state;
    const refs = request.remoteRefs ?? [];
    const promised = request.wants.map((id) =>
      `${id} ${refs.find((ref) => ref.id === id)?.name ?? id}\n`
    ).join("");
    using receiver = new PackReceiver(repository.objects.directory, repository.algorithm, {
      fsync: repository.fsync,
      store: repository.objects,
      checksLinks: request.cloning === true && !state.filtered && !cutsHistory(request),
      ...(request.strict === undefined ? {} : { strict: request.strict }),
      checks: request.strict ? checkerSettings(repository, "fetch.fsck") : undefined,
      ...(state.filtered
        ? { promisor: promised }
        : { unpackLimit: request.unpackLimit ?? 0, unpackInto: repository.objects }),
      ...(request.progress === undefined ? {} : { progress: request.progress }),
      ...(request.signal === undefined ? {} : { signal: request.signal }),
    });
    if (banded) {
      for (;;) {
        const next = await stream.next();
        if (next === undefined) {
          throw new GitError(
            "protocol",
            "the remote end hung up unexpectedly, before the pack was complete",
          );
        }
        if (!(next instanceof Uint8Array)) break;
        const band = next[0];
        if (band === 1) receiver.write(next.subarray(1));
        else if (band === 2) request.remoteMessage?.(toByteString(next, 1));
        else if (band === 3) {
          throw new GitError("protocol", `The remote reports: ${toByteString(next, 1).trimEnd()}`);
        } else {
          const text = toByteString(next);
          if (text.startsWith("ERR ")) {
            throw new GitError("protocol", `The remote reports: ${text.slice(4).trimEnd()}`);
          }
          throw new GitError("protocol", `The server wrote to the unknown side band ${band}`);
        }
      }
    } else for await (const chunk of stream.rest()) receiver.write(chunk);
    const pack = receiver.finish();
    repository.objects.refresh();
    return pack;
  }

  /** The shallow commits that the remote has announced and that are not shallow locally. */
  get remoteShallow(): readonly ObjectId[] {
    return this.#remoteShallow;
  }

  /** Ends the conversation. */
  async close(): Promise<void> {
    if (!this.transport.stateless) {
      try {
        await this.transport.request("git-upload-pack", FLUSH);
      } catch { /* The other side has gone. */ }
    }
    await this.transport.close();
  }
}

function cutsHistory({ depth = 0, since, not = [] }: FetchRequest): boolean {
  return depth > 0 || since !== undefined || not.length > 0;
}

/** Whether the wanted history, and that below the lifted ends, is here down to `ends`. */
function isWholeWithin(state: FetchState, ends: ReadonlySet<ObjectId>): boolean {
  const { repository, request, own, filtered } = state;
  const { objects, config } = repository;
  const promised = filtered || hasPromisor(config);
  const lifted = own.filter((id) => !ends.has(id));

  using _real = realHistory(objects);
  const before = shallowCommits(objects);
  setShallow(objects, ends);
  try {
    // Our refs vouch only for the history above the old ends.
    const isDeepened = promised ? hasAncestors(objects, lifted) : hasHistory(objects, lifted, []);
    return isDeepened && isConnected(repository, request.wants, { promised });
  } finally {
    setShallow(objects, before);
  }
}

function hasAncestors(store: FileObjectStore, commits: readonly ObjectId[]): boolean {
  const reached = new Set(commits);
  for (const id of reached) {
    if (!store.has(id)) return false;
    for (const parent of commitLinks(store, id).parents) reached.add(parent);
  }
  return true;
}

/** Records where the history ends once the pack is in place. Returns whether that has changed. */
function moveEnds(state: FetchState, announced: readonly ObjectId[]): boolean {
  const { repository, request, own, unshallow } = state;
  const { objects, paths, fsync } = repository;
  const lifted = new Set(unshallow);
  const ends = new Set(
    [...own, ...announced.filter((id) => objects.has(id))].filter((id) => !lifted.has(id)),
  );
  if (ends.size === own.length && own.every((id) => ends.has(id))) return false;

  // A clone has no history to lose.
  if (!request.cloning && !isWholeWithin(state, ends)) {
    throw new GitError("protocol", "The fetched history is incomplete, so its depth is unchanged");
  }
  writeShallow(paths.commonDir, ends, fsync);
  setShallow(objects, ends);
  return true;
}

/** The wishes about the pack, which have the same names in all versions. */
function packFeatures({ quiet, includeTags }: FetchRequest): string[] {
  return [
    "thin-pack",
    ...quiet ? ["no-progress"] : [],
    ...includeTags ? ["include-tag"] : [],
    "ofs-delta",
  ];
}

/** A packet for each value of each keyword. */
function keywordLines(
  separator: string,
  values: Record<string, ByteString | number | readonly ByteString[] | undefined>,
): Uint8Array[] {
  return Object.entries(values).flatMap(([keyword, given = []]) =>
    [given].flat().map((value) => packet(keyword + separator + value))
  );
}

/** Most refs of the other side unless the options say otherwise. */
const MAX_REFS = 5_000_000;
const MAX_CAPABILITIES = 10_000;
/** Most lines about the ends of a shallow history. */
const MAX_SHALLOW = 10_000_000;

function isId(text: string): boolean {
  return isHex(text, text.length === 64 ? 64 : 40);
}

/** The answer to `ls-refs`. */
async function readRefs(stream: PacketStream, maxRefs: number): Promise<RemoteRef[]> {
  const out: RemoteRef[] = [];
  for (;;) {
    const line = await stream.line();
    if (line === undefined || line === "flush") break;
    if (out.length >= maxRefs) throw new GitError("limit", "the remote end shows too many refs");
    const words = line.split(" ");
    const id = words[0]!;
    const name = words[1] ?? "";
    if (id !== "unborn" && !isId(id)) {
      throw new GitError("protocol", `The server's list of refs has a malformed line: ${line}`);
    }
    let symbolic: ByteString | undefined, peeled: ObjectId | undefined;
    for (const word of words.slice(2)) {
      if (word.startsWith("symref-target:")) symbolic = word.slice(14);
      else if (word.startsWith("peeled:")) peeled = word.slice(7);
    }
    if (peeled !== undefined && !isId(peeled)) {
      throw new GitError("protocol", `The server's list of refs has a malformed line: ${line}`);
    }
    out.push({ name, id: id === "unborn" ? undefined : id, peeled, symbolic });
  }
  return out;
}

interface FetchState {
  repository: Repository;
  request: FetchRequest;
  negotiator: Negotiator;
  own: ObjectId[];
  filtered: boolean;
  shallow: ObjectId[];
  unshallow: ObjectId[];
}

function takeShallow(line: ByteString, state: FetchState): void {
  const hex = state.repository.algorithm.hexSize;
  if (state.shallow.length + state.unshallow.length >= MAX_SHALLOW) {
    throw new GitError("limit", "the remote end has too many shallow lines");
  }
  if (line.startsWith("shallow ") && isHex(line.slice(8), hex)) state.shallow.push(line.slice(8));
  else if (line.startsWith("unshallow ") && isHex(line.slice(10), hex)) {
    state.unshallow.push(line.slice(10));
  } else {throw new GitError(
      "protocol",
      `Expected the server's shallow commits, but read '${line}'`,
    );}
}

/** Reads refs as versions 0 and 1 show them; fills in capabilities. */
export async function readAdvertisement(
  stream: PacketStream,
  first: ByteString | undefined,
  capabilities: Map<string, ByteString>,
  maxRefs = MAX_REFS,
): Promise<{ refs: RemoteRef[]; shallow: ObjectId[] }> {
  const refs: { name: ByteString; id: ObjectId; peeled?: ObjectId; symbolic?: ByteString }[] = [];
  const shallow: ObjectId[] = [];
  const targets = new Map<ByteString, ByteString>();
  let line = first;
  for (let i = 0; line !== undefined && line !== "flush"; i++, line = await stream.line()) {
    let text = line;
    const nul = text.indexOf("\0");
    if (nul >= 0) {
      for (const word of text.slice(nul + 1).split(" ")) {
        if (word === "") continue;
        const equals = word.indexOf("=");
        const key = equals < 0 ? word : word.slice(0, equals);
        const value = equals < 0 ? "" : word.slice(equals + 1);
        if (key === "symref") {
          const colon = value.indexOf(":");
          targets.set(value.slice(0, colon), value.slice(colon + 1));
        } else capabilities.set(key, value);
      }
      text = text.slice(0, nul);
    }
    if (refs.length + shallow.length >= maxRefs) {
      throw new GitError("limit", "the remote end shows too many refs");
    }
    if (text.startsWith("shallow ") && isId(text.slice(8))) {
      shallow.push(text.slice(8));
      continue;
    }
    const space = text.indexOf(" ");
    const id = text.slice(0, space), name = text.slice(space + 1);
    if (!isId(id) || name === "") {
      throw new GitError(
        "protocol",
        `The server sent '${text}', which the protocol does not allow here`,
      );
    }
    if (name === "capabilities^{}") continue;
    if (name.endsWith("^{}")) {
      const last = refs.at(-1);
      if (last !== undefined && last.name === name.slice(0, -3)) last.peeled = id;
      continue;
    }
    refs.push({ name, id });
  }
  for (const ref of refs) {
    const target = targets.get(ref.name);
    if (target !== undefined) ref.symbolic = target;
  }
  return { refs, shallow };
}

/**
 * Whether objects and everything they reach, down to what the refs here reach, are in the store.
 * Blobs and trees that a partial clone was promised need not be.
 */
export function isConnected(
  repository: Repository,
  tips: readonly ObjectId[],
  options: { promised?: boolean } = {},
): boolean {
  const store = repository.objects;
  if (!tips.every((id) => store.has(id))) return false;
  if (options.promised) return true;
  using _real = realHistory(store);
  const known = repository.refs.list().filter((ref) => !ref.broken && store.has(ref.id))
    .map((ref) => ref.id);
  return hasHistory(store, tips, known);
}

function hasHistory(
  store: FileObjectStore,
  tips: readonly ObjectId[],
  known: readonly ObjectId[],
): boolean {
  const has = (id: ObjectId): boolean => store.has(id);
  const walk = findUnconnected(store, tips, known, { has });
  for (let step = walk.next();; step = walk.next()) {
    if (step.done) return step.value === undefined;
  }
}
