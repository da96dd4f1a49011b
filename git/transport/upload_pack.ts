/**
 * The serving side of fetch: protocol versions 0, 1 and 2 over one request at a time
 * (gitprotocol-pack, gitprotocol-v2).
 *
 * @module
 */
import { concat } from "@std/bytes";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, fromByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { commitLinks, realHistory, setShallow, shallowCommits } from "../merge_base.ts";
import { FileObjectStore } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, peelTo, readCommit } from "../objects/object_store.ts";
import { bigFileThreshold } from "../objects/object_stream.ts";
import { isHex } from "../objects/objects.ts";
import { packChunks, packChunksAfter } from "../objects/pack_writer.ts";
import type { FileRefStore } from "../refs/ref_store.ts";
import { type ObjectFilter, parseFilter, walkObjects } from "../rev_list.ts";
import { FULL_DEPTH } from "../history/shallow.ts";
import { cloneObjects, listObjects } from "./_clone_cache.ts";
import { inNamespace } from "./namespace.ts";
import { DELIMITER, FLUSH, packet, PacketReader, type PacketSource, sideBand } from "./pkt_line.ts";
import { thinBases } from "./thin_bases.ts";
import { leadsToHidden } from "./hidden_refs.ts";

/** The repository that a fetch is served from. */
export interface UploadPackSource {
  /** Its objects. */
  readonly objects: ObjectStore;
  /** Its refs. */
  readonly refs: Pick<FileRefStore, "id" | "list" | "read">;
}

/** Options of the serving side. */
export interface UploadPackOptions {
  /** Sees the error that ends a pack, before the client is told. It may throw. @default {none} */
  onFailure?: (error: GitError) => void;
  /** Refs that are not shown and cannot be fetched, even through a symbolic ref. */
  hideRef?: (name: ByteString) => boolean;
  /** Serves only the refs of this namespace (gitnamespaces). */
  namespace?: ByteString;
  /** Most wanted objects in one request. Default 100,000. */
  maxWants?: number;
  /** Most lines (haves, shallow ends and the like) in one request. Default 1,000,000. */
  maxLines?: number;
  /** Offer partial clones. Default true. */
  filter?: boolean;
  /** Says why a filter is not served, by its text; `undefined` serves it. */
  refuseFilter?: (spec: ByteString) => string | undefined;
  /** In version 2, let clients ask for refs by name (`uploadpack.allowRefInWant`). Default false. */
  refInWant?: boolean;
  /** In version 2, tell where an unborn `HEAD` leads. Default true. */
  unborn?: boolean;
  /** Each request comes on a connection of its own (HTTP). Default true. */
  stateless?: boolean;
  /** In versions 0 and 1, which objects may be asked for beside the refs shown. Default all. */
  allow?: { tips: boolean; reachable: boolean; any: boolean };
  /** In version 2 too, only what shown refs reach may be asked for. Default false. */
  strictWants?: boolean;
  /** Capabilities of push that settings turn on or off. */
  push?: { atomic: boolean; options: boolean };
  /** While a pack is being prepared, a sign of life is sent this often (milliseconds). Default 5,000; 0 for never. */
  keepAliveMs?: number;
  /** Called with options that a version 2 client sends along. */
  serverOption?: (option: ByteString) => void;
  /** Stops the work. */
  signal?: AbortSignal;
}

/** The value of the `agent` capability. */
export const AGENT = "groundwork/0.1";

interface Advertised {
  name: ByteString;
  id: ObjectId;
  peeled: ObjectId | undefined;
  symbolic: ByteString | undefined;
}

/** Which refs {@linkcode advertisedRefs} gives and what of them. */
interface RefSelection {
  matches?: (name: ByteString) => boolean;
  /** Find what tags lead to. Default true. */
  peel?: boolean;
}

/** Whether a listed ref is hidden. Only a symbolic one is read again, since there may be millions. */
function isHidden(
  { refs }: UploadPackSource,
  { name, symbolic }: { name: ByteString; symbolic?: ByteString | undefined },
  { hideRef }: UploadPackOptions,
): boolean {
  return symbolic === undefined ? Boolean(hideRef?.(name)) : leadsToHidden(refs, name, hideRef);
}

/** The id of a ref that a client names, unless the ref is hidden. */
function shownId(
  { refs }: UploadPackSource,
  name: ByteString,
  { hideRef }: UploadPackOptions,
): ObjectId | undefined {
  return leadsToHidden(refs, name, hideRef) ? undefined : refs.id(name);
}

/** Refs as a client sees them, `HEAD` first. */
export function advertisedRefs(
  source: UploadPackSource,
  options: UploadPackOptions = {},
  selection: RefSelection = {},
): Advertised[] {
  const out: Advertised[] = [];
  const { matches = (): boolean => true } = selection;
  const head = matches("HEAD") ? source.refs.id("HEAD") : undefined;
  if (head !== undefined && !leadsToHidden(source.refs, "HEAD", options.hideRef)) {
    const value = source.refs.read("HEAD");
    out.push({
      name: "HEAD",
      id: head,
      peeled: undefined,
      symbolic: value?.kind === "symbolic" ? value.target : undefined,
    });
  }
  for (const ref of source.refs.list()) {
    if (ref.broken || !matches(ref.name) || isHidden(source, ref, options)) continue;
    const peeled = selection.peel === false
      ? undefined
      : ref.peeled ?? peelTo(source.objects, ref.id, "any");
    out.push({
      name: ref.name,
      id: ref.id,
      peeled: peeled === ref.id ? undefined : peeled,
      symbolic: ref.symbolic,
    });
  }
  return out;
}

/** The first answer of a service: refs (version 0 and 1) or capabilities (version 2). */
export function advertise(
  source: UploadPackSource,
  service: "git-upload-pack" | "git-receive-pack",
  version: number,
  options: UploadPackOptions = {},
): Uint8Array {
  source = inNamespace(source, options.namespace);
  const { algorithm } = source.objects;
  if (service === "git-upload-pack" && version === 2) {
    return concat([
      packet("version 2\n"),
      packet(`agent=${AGENT}\n`),
      packet(`ls-refs${options.unborn === false ? "" : "=unborn"}\n`),
      packet(
        `fetch=shallow wait-for-done${options.filter === false ? "" : " filter"}${
          options.refInWant ? " ref-in-want" : ""
        }\n`,
      ),
      packet("server-option\n"),
      packet(`object-format=${algorithm.name}\n`),
      FLUSH,
    ]);
  }
  const refs = advertisedRefs(source, options).filter((ref) =>
    service === "git-upload-pack" || ref.name !== "HEAD"
  );
  const head = refs.find((ref) => ref.name === "HEAD");
  const { allow = { reachable: true, tips: true }, push } = options;
  const offers = service === "git-upload-pack"
    ? {
      "allow-reachable-sha1-in-want": allow.reachable,
      "allow-tip-sha1-in-want": allow.tips,
      "deepen-not": true,
      "deepen-relative": true,
      "deepen-since": true,
      "filter": options.filter !== false,
      "include-tag": true,
      "multi_ack": true,
      "multi_ack_detailed": true,
      "no-done": options.stateless !== false,
      "no-progress": true,
      "shallow": true,
      "side-band": true,
      [`symref=HEAD:${head?.symbolic}`]: head?.symbolic !== undefined,
      "thin-pack": true,
    }
    : {
      "atomic": push?.atomic !== false,
      "delete-refs": true,
      "push-options": push?.options,
      "quiet": true,
      "report-status": true,
    };
  const capabilities = Object.entries(offers).flatMap(([name, isOn]) => isOn ? name : [])
    .concat("ofs-delta", "side-band-64k", `object-format=${algorithm.name}`, `agent=${AGENT}`).join(
      " ",
    );

  const parts: Uint8Array[] = [];
  if (version === 1) parts.push(packet("version 1\n"));
  if (refs.length === 0) parts.push(packet(`${algorithm.zero} capabilities^{}\0${capabilities}\n`));
  refs.forEach((ref, i) => {
    parts.push(packet(`${ref.id} ${ref.name}${i === 0 ? `\0${capabilities}` : ""}\n`));
    if (ref.peeled !== undefined && service === "git-upload-pack") {
      parts.push(packet(`${ref.peeled} ${ref.name}^{}\n`));
    }
  });
  for (const id of shallowCommits(source.objects)) parts.push(packet(`shallow ${id}\n`));
  parts.push(FLUSH);
  return concat(parts);
}

interface FetchRequest {
  /** How many lines it has so far. */
  lines: number;
  wants: ObjectId[];
  wantedRefs: { name: ByteString; id: ObjectId }[];
  haves: ObjectId[];
  shallow: ObjectId[];
  depth: number;
  relative: boolean;
  deepenSince: number | undefined;
  deepenNot: ByteString[];
  filter: ObjectFilter | undefined;
  done: boolean;
  capabilities: Set<string>;
}

function emptyRequest(): FetchRequest {
  return {
    lines: 0,
    wants: [],
    wantedRefs: [],
    haves: [],
    shallow: [],
    depth: 0,
    relative: false,
    deepenSince: undefined,
    deepenNot: [],
    filter: undefined,
    done: false,
    capabilities: new Set(),
  };
}

/** Most wanted objects unless the options say otherwise. */
const MAX_WANTS = 100_000;
/** Most lines of a request unless the options say otherwise. */
const MAX_LINES = 1_000_000;

/** The arguments of a version 2 fetch that have no value. */
const FETCH_FLAGS = new Set([
  "thin-pack",
  "ofs-delta",
  "no-progress",
  "include-tag",
  "wait-for-done",
]);

function unexpectedLine(line: ByteString): GitError {
  return new GitError("protocol", `The request has a line that does not belong there: '${line}'`);
}

function wholeNumber(text: ByteString): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function takeLine(
  request: FetchRequest,
  line: ByteString,
  hex: number,
  options: UploadPackOptions,
): boolean {
  const [word, argument = ""] = [line.split(" ", 1)[0]!, line.slice(line.indexOf(" ") + 1)];
  const id = argument.slice(0, hex);
  if (++request.lines > (options.maxLines ?? MAX_LINES)) {
    throw new GitError("limit", "request has too many lines");
  }
  switch (word) {
    case "want":
      if (!isHex(id, hex)) throw new GitError("protocol", `expected an object id, got '${line}'`);
      if (request.wants.length >= (options.maxWants ?? MAX_WANTS)) {
        throw new GitError("limit", "too many wanted objects");
      }
      request.wants.push(id);
      for (const capability of argument.slice(hex).trim().split(" ")) {
        if (capability !== "") request.capabilities.add(capability);
      }
      return true;
    case "have":
      if (!isHex(id, hex)) throw new GitError("protocol", `expected an object id, got '${line}'`);
      request.haves.push(id);
      return true;
    case "shallow":
      if (!isHex(id, hex)) throw new GitError("protocol", `Expected an object ID in '${line}'`);
      request.shallow.push(id);
      return true;
    case "deepen":
      request.depth = wholeNumber(argument) ?? 0;
      if (!(request.depth > 0)) throw new GitError("protocol", `Expected a depth in '${line}'`);
      return true;
    case "deepen-relative":
      request.relative = true;
      return true;
    case "deepen-since":
      request.deepenSince = wholeNumber(argument);
      if (request.deepenSince === undefined) {
        throw new GitError("protocol", `Expected a time in '${line}'`);
      }
      return true;
    case "deepen-not":
      request.deepenNot.push(argument);
      return true;
    case "filter":
      request.filter = parseFilter(argument);
      if (options.filter === false) throw unexpectedLine(line);
      if (request.filter === undefined) {
        throw new GitError("protocol", `Unknown object filter '${argument}'`);
      }
      {
        const refused = options.refuseFilter?.(argument);
        if (refused !== undefined) throw new GitError("refused", refused);
      }
      return true;
    case "done":
      request.done = true;
      return true;
    default:
      if (line === "done") request.done = true;
      request.capabilities.add(line);
      return false;
  }
}

interface Boundary {
  /** Commits that become ends of the client's history. */
  shallow: ObjectId[];
  /** Commits that no longer are. */
  unshallow: ObjectId[];
}

/** Where a history of some depth ends; `undefined` when nothing about it changes. */
function shallowBoundary(
  source: UploadPackSource,
  request: FetchRequest,
  options: UploadPackOptions,
  version: number,
): Boundary | undefined {
  const store = source.objects;
  const own = shallowCommits(store);
  let limit = request.depth > 0 ? request.depth : Infinity;
  const asked = request.depth > 0 || request.deepenSince !== undefined ||
    request.deepenNot.length > 0;
  if (!asked && own.size === 0) return undefined;
  const excluded = new Set<ObjectId>();
  for (const name of request.deepenNot) {
    const id = shownId(source, name, options) ?? shownId(source, `refs/heads/${name}`, options) ??
      shownId(source, `refs/tags/${name}`, options);
    if (id === undefined) {
      throw new GitError("protocol", `There is no ref '${name}' for 'deepen-not'`);
    }
    const tip = peelTo(store, id, "commit");
    const stack = tip === undefined ? [] : [tip];
    while (stack.length > 0) {
      const one = stack.pop()!;
      if (excluded.has(one)) continue;
      excluded.add(one);
      stack.push(...commitLinks(store, one).parents);
    }
  }
  const wanted = request.wants.map((id) => peelTo(store, id, "commit")).filter((id): id is string =>
    id !== undefined
  );
  let level = wanted;

  // `--unshallow` also opens the ends that no want reaches, if the client could ask for them.
  const isUnrestricted = allowsAnyWant(options, version) && !options.strictWants;
  if (request.depth === FULL_DEPTH && own.size === 0 && isUnrestricted) {
    level = wanted.concat(request.shallow.filter((id) => store.describe(id)?.type === "commit"));
  }

  if (request.relative && request.depth > 0) {
    // Counted from where the client's history ends now.
    const client = new Set(request.shallow);
    const seen = new Set<ObjectId>();
    const stack = [...wanted];
    level = [];
    while (stack.length > 0 && level.length < client.size) {
      const id = stack.pop()!;
      if (seen.has(id)) continue;
      seen.add(id);
      if (client.has(id)) level.push(id);
      // Another end may lie behind this commit.
      stack.push(...commitLinks(store, id).parents);
    }
    limit++;
  }
  const reached = new Set<ObjectId>();
  const shallow: ObjectId[] = [];
  const open = (id: ObjectId): boolean =>
    !excluded.has(id) &&
    (request.deepenSince === undefined || commitLinks(store, id).time >= request.deepenSince);
  if (request.deepenSince !== undefined || excluded.size > 0) {
    level = level.filter(open);
    if (level.length === 0) {
      throw new GitError("protocol", "The limits of the shallow request leave no commit");
    }
  }
  for (let depth = 1; level.length > 0; depth++) {
    const next: ObjectId[] = [];
    for (const id of level) {
      if (reached.has(id)) continue;
      reached.add(id);
      const { parents } = commitLinks(store, id);
      const follow = parents.filter(open);
      // At the limit even a root commit counts as an end, as in Git.
      if (own.has(id) || depth >= limit || follow.length < parents.length) shallow.push(id);
      if (depth < limit) next.push(...follow);
    }
    level = next;
  }
  const ends = new Set(shallow);
  const known = new Set(request.shallow);
  return {
    shallow: shallow.filter((id) => !known.has(id)),
    unshallow: request.shallow.filter((id) => reached.has(id) && !ends.has(id)),
  };
}

const NOTHING = new Uint8Array(0);
/** Larger objects are sent as they are stored, without a search for a new delta. */
const MAX_DELTA_BYTES = 8 << 20;

/** The pack that a request asks for; texts are for the user. An empty chunk says that work goes on. */
function* answerPack(
  source: UploadPackSource,
  request: FetchRequest,
  boundary: Boundary | undefined,
  common: ObjectId[],
  options: UploadPackOptions,
): Generator<Uint8Array | string> {
  const store = source.objects;
  const signal = options.signal === undefined ? {} : { signal: options.signal };
  const own = shallowCommits(store);
  const talks = !request.capabilities.has("no-progress");
  // History is walked as the client sees it: it ends where the client's ends now, and what lies
  // below ends that move is asked for by name.
  const below = (boundary?.unshallow ?? []).filter((id) => store.has(id)).flatMap((id) =>
    readCommit(store, id).parents.filter((parent) => store.has(parent))
  );
  setShallow(
    store,
    new Set([
      ...own,
      ...(boundary?.shallow ?? []),
      ...request.shallow.filter((id) => store.has(id)),
    ]),
  );
  // A clone's pack is chosen long before it is copied.
  using _packs = store instanceof FileObjectStore ? store.retainPacks() : undefined;
  try {
    const offsetDeltas = request.capabilities.has("ofs-delta");
    const isFullClone = common.length === 0 && boundary === undefined &&
      shallowCommits(store).size === 0 && request.filter === undefined;
    const { pack, rest } = isFullClone && offsetDeltas && store instanceof FileObjectStore
      ? yield* cloneObjects(store, request.wants)
      : {
        pack: undefined,
        rest: yield* listObjects(store, {
          include: [...request.wants, ...below].map((id) => ({ id })),
          exclude: [...common, ...(boundary?.unshallow ?? []).filter((id) => store.has(id))],
          filter: request.filter,
          ...signal,
        }),
      };
    const list: { id: ObjectId; path: ByteString }[] = [...rest];
    const commits = rest.filter(({ type }) => type === "commit").map(({ id }) => id);
    const chosen = new Set<ObjectId>();
    for (const { id } of rest) if (chosen.add(id).size % 4096 === 0) yield NOTHING;
    const isSent = (id: ObjectId) => chosen.has(id) || (pack !== undefined && pack.find(id) >= 0);
    const copied = pack?.index.count ?? 0;
    // Objects requested by id are sent regardless of the filter.
    if (request.filter !== undefined) {
      for (const id of request.wants) if (!chosen.has(id)) list.push({ id, path: "" });
    }
    if (request.capabilities.has("include-tag")) {
      for (const ref of source.refs.list("refs/tags/")) {
        if (ref.broken || isSent(ref.id) || isHidden(source, ref, options)) continue;
        const peeled = ref.peeled ?? peelTo(store, ref.id, "any");
        if (peeled !== undefined && peeled !== ref.id && isSent(peeled)) {
          list.push({ id: ref.id, path: "" });
        }
      }
    }
    if (talks) yield `Enumerating objects: ${copied + list.length}, done.\n`;
    const thin = request.capabilities.has("thin-pack") && common.length > 0
      ? thinBases(store, commits, chosen, list)
      : undefined;
    const settings = {
      offsetDeltas,
      // The search for one delta cannot pause.
      bigFileThreshold: Math.min(bigFileThreshold(store), MAX_DELTA_BYTES),
      ...(thin === undefined
        ? {}
        : { receiverHas: (id: ObjectId) => thin.has(id), boundary: thin.boundary }),
      ...signal,
    };
    const summary = yield* pack
      ? packChunksAfter(pack, store, list, settings)
      : packChunks(store, list, settings);
    if (talks) {
      yield `Total ${
        copied + summary.count
      } (delta ${summary.deltas}), reused ${summary.reused} (delta ${summary.reusedDeltas}), pack-reused ${copied}\n`;
    }
  } finally {
    setShallow(store, own);
  }
}

/** Whether every wanted commit descends from one that the client has. */
function enoughInCommon(
  store: ObjectStore,
  wants: readonly ObjectId[],
  common: readonly ObjectId[],
): boolean {
  if (common.length === 0) return false;
  const commitsOf = (ids: readonly ObjectId[]) =>
    ids.flatMap((id) => peelTo(store, id, "commit") ?? []);
  const tips = commitsOf(wants);
  const covered = new Set(commitsOf(common));
  const children = childrenAbove(store, tips, covered);

  for (const id of covered) children.get(id)?.forEach((child) => covered.add(child));
  return tips.every((id) => covered.has(id));
}

/** Inverts the history between some tips and a floor. Commits older than all of the floor are left out. */
function childrenAbove(
  store: ObjectStore,
  tips: readonly ObjectId[],
  floor: ReadonlySet<ObjectId>,
): Map<ObjectId, ObjectId[]> {
  const since = [...floor].reduce(
    (time, id) => Math.min(time, commitLinks(store, id).time),
    Infinity,
  );
  const children = new Map<ObjectId, ObjectId[]>(tips.map((id) => [id, []]));

  for (const id of children.keys()) {
    const { parents, time } = commitLinks(store, id);
    if (floor.has(id) || time < since) continue;
    for (const parent of parents) getOrInsert(children, parent, () => []).push(id);
  }
  return children;
}

/** Whether a client may ask for any object, unless `strictWants` is set. */
function allowsAnyWant({ allow }: UploadPackOptions, version: number): boolean {
  return version === 2 || allow === undefined || allow.any;
}

function* authorise(
  source: UploadPackSource,
  request: FetchRequest,
  options: UploadPackOptions,
  version: number,
): Generator<Uint8Array, void> {
  for (const id of request.wants) {
    if (source.objects.has(id)) continue;
    const isLost = source.refs.list().some((ref) => ref.id === id);
    throw new GitError(isLost ? "corrupt" : "protocol", `upload-pack: not our ref ${id}`);
  }
  const { allow, strictWants = false } = options;
  const free = allowsAnyWant(options, version);
  if (free && !strictWants) return;
  const refs = advertisedRefs(source, allow?.tips && !strictWants ? {} : options);
  const shown = new Set(
    refs.flatMap((ref) => ref.peeled === undefined ? [ref.id] : [ref.id, ref.peeled]),
  );
  const rest = request.wants.filter((id) => !shown.has(id));
  if (rest.length === 0) return;
  if (free || allow?.reachable) {
    const missing = new Set(rest);
    const signal = options.signal === undefined ? {} : { signal: options.signal };
    const include = refs.map(({ id }) => ({ id }));
    for (const object of walkObjects(source.objects, { include, ...signal })) {
      if (missing.delete(object.id) && missing.size === 0) return;
      if (object.type !== "blob") yield NOTHING;
    }
  }
  throw new GitError("protocol", `upload-pack: not our ref ${rest[0]}`);
}

/** A test for names that start with one of some prefixes; its cost does not grow with their number. */
function prefixTest(prefixes: readonly ByteString[]): (name: ByteString) => boolean {
  const all = new Set(prefixes);
  const lengths = [...new Set(prefixes.map((prefix) => prefix.length))].sort((a, b) => a - b);
  return (name) => {
    for (const length of lengths) {
      if (length > name.length) return false;
      if (all.has(name.slice(0, length))) return true;
    }
    return false;
  };
}

/** Answers one version 2 request (`ls-refs` or `fetch`); nothing when the client has hung up. */
export function* serveV2(
  source: UploadPackSource,
  input: Uint8Array | PacketSource,
  options: UploadPackOptions = {},
): Generator<Uint8Array> {
  source = inNamespace(source, options.namespace);
  using _real = realHistory(source.objects);
  const reader = input instanceof Uint8Array ? new PacketReader(input) : input;
  let command = "";
  let line = reader.line();
  if (line === undefined || line === "flush") return;
  for (
    ;
    line !== undefined && line !== "delimiter" && line !== "flush";
    line = reader.line()
  ) {
    if (line.startsWith("command=")) command = line.slice(8);
    else if (line.startsWith("server-option=")) options.serverOption?.(line.slice(14));
    else if (line.startsWith("object-format=")) {
      if (line.slice(14) !== source.objects.algorithm.name) {
        throw new GitError(
          "protocol",
          `This repository uses ${source.objects.algorithm.name}, but the client uses ` +
            `${line.slice(14)}`,
        );
      }
    }
  }

  const answer = COMMANDS.get(command);
  if (answer === undefined) throw new GitError("protocol", `There is no command '${command}'`);
  yield* answer(source, line === "delimiter" ? linesToFlush(reader) : [], options);
}

const COMMANDS = new Map([["fetch", answerFetch], ["ls-refs", answerListing]]);

function* linesToFlush(reader: PacketSource): Generator<ByteString> {
  for (let line = reader.line(); line !== undefined && line !== "flush"; line = reader.line()) {
    yield line;
  }
}

const LISTING_FLAGS = ["peel", "symrefs", "unborn"];
const PREFIX_KEY = "ref-prefix ";
/** The memory that the arguments of a listing may take. */
const LISTING_BYTES = 1 << 20;

/**
 * The arguments of a listing as a set, since neither order nor repetition means anything. A prefix
 * is cut to the room that is left: gitprotocol-v2(5) lets a server show more than was asked for.
 */
function listingArguments(lines: Iterable<ByteString>): Set<ByteString> {
  const distinct = new Set<ByteString>();
  let room = LISTING_BYTES;
  for (const line of lines) {
    if (!line.startsWith(PREFIX_KEY) && !LISTING_FLAGS.includes(line)) throw unexpectedLine(line);
    distinct.add(line.slice(0, Math.max(room, PREFIX_KEY.length)));
    room -= line.length;
  }
  return distinct;
}

/** The row for a `HEAD` whose branch has no commit yet, if it may be shown. */
function unbornRows({ refs }: UploadPackSource, options: UploadPackOptions): Advertised[] {
  const head = refs.read("HEAD");
  const isShown = head?.kind === "symbolic" && options.unborn !== false &&
    refs.id("HEAD") === undefined && !leadsToHidden(refs, "HEAD", options.hideRef);
  return isShown ? [{ id: "unborn", name: "HEAD", symbolic: head.target, peeled: undefined }] : [];
}

function* answerListing(
  source: UploadPackSource,
  lines: Iterable<ByteString>,
  options: UploadPackOptions,
): Generator<Uint8Array> {
  const request = listingArguments(lines);
  const [peel, symrefs, unborn] = LISTING_FLAGS.map((word) => request.delete(word));
  const prefixes = Array.from(request, (line) => line.slice(PREFIX_KEY.length));
  const matches = prefixTest(prefixes.length > 0 ? prefixes : [""]);

  const attribute = (key: string, value: ByteString | undefined) => value ? ` ${key}:${value}` : "";
  const format = ({ id, name, symbolic, peeled }: Advertised) =>
    packet(
      `${id} ${name}${symrefs ? attribute("symref-target", symbolic) : ""}${
        attribute("peeled", peeled)
      }\n`,
    );
  if (unborn) yield* unbornRows(source, options).map(format);
  for (const row of advertisedRefs(source, options, { matches, peel: peel! })) yield format(row);
  yield FLUSH;
}

function* answerFetch(
  source: UploadPackSource,
  lines: Iterable<ByteString>,
  options: UploadPackOptions,
): Generator<Uint8Array> {
  const hex = source.objects.algorithm.hexSize;
  const request = emptyRequest();
  for (const line of lines) {
    if (options.refInWant && line.startsWith("want-ref ")) {
      const name = line.slice(9);
      const id = shownId(source, name, options);
      if (id === undefined) throw new GitError("protocol", `There is no ref '${name}'`);
      takeLine(request, `want ${id}`, hex, options);
      request.wantedRefs.push({ name, id });
    } else if (!takeLine(request, line, hex, options) && !FETCH_FLAGS.has(line)) {
      throw unexpectedLine(line);
    }
  }
  yield* authorise(source, request, options, 2);

  const { wants, haves, wantedRefs, capabilities } = request;
  const common = [...new Set(haves)].filter((id) => source.objects.has(id));
  const negotiates = !request.done && haves.length + wants.length > 0;
  const sendsPack = !negotiates ||
    (!capabilities.has("wait-for-done") && enoughInCommon(source.objects, wants, common));
  const boundary = sendsPack ? shallowBoundary(source, request, options, 2) : undefined;
  const acknowledged = common.length === 0 ? ["NAK"] : common.map((id) => `ACK ${id}`);

  yield* formatSections({
    "acknowledgments": negotiates && [...acknowledged, ...sendsPack ? ["ready"] : []],
    "shallow-info": boundary !== undefined && boundaryLines(boundary),
    "wanted-refs": sendsPack && wantedRefs.length > 0 &&
      wantedRefs.map(({ id, name }) => `${id} ${name}`),
    "packfile": sendsPack && [],
  });
  yield* sendsPack
    ? inBands(answerPack(source, request, boundary, common, options), options)
    : [FLUSH];
}

/** The packets of the sections that are present, with delimiters between them. */
function formatSections(sections: Record<string, ByteString[] | false>): Uint8Array[] {
  return Object.entries(sections).flatMap(([title, lines]) =>
    lines ? [DELIMITER, ...[title, ...lines].map((line) => packet(`${line}\n`))] : []
  ).slice(1);
}

function boundaryLines({ shallow, unshallow }: Boundary): ByteString[] {
  return [...shallow.map((id) => `shallow ${id}`), ...unshallow.map((id) => `unshallow ${id}`)];
}

/**
 * A pack in band 1 and what is said to the user, texts, in band 2. What fails once it has begun is
 * said in band 3, where the client listens. Empty chunks pass: they say that work goes on.
 */
function* inBands(
  chunks: Iterable<Uint8Array | string>,
  options: UploadPackOptions,
  size?: number,
): Generator<Uint8Array> {
  const interval = options.keepAliveMs ?? 5000;
  let last = systemClock.now();
  try {
    for (const chunk of chunks) {
      if (chunk.length > 0) {
        last = systemClock.now();
        if (typeof chunk === "string") yield* sideBand(2, fromByteString(chunk), size);
        else yield* sideBand(1, chunk, size);
      } else if (interval > 0 && systemClock.now() - last >= interval) {
        last = systemClock.now();
        yield packet("\x01");
      } else yield NOTHING;
    }
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    options.onFailure?.(error);
    yield* sideBand(3, fromByteString(`fatal: ${error.message}\n`), size);
    return;
  }
  yield FLUSH;
}

/** A block of `have` lines, and what it has brought. */
interface Round {
  /** Its objects that we have too. */
  readonly found: readonly ObjectId[];
  /** The last such object of all rounds. */
  readonly latest: ObjectId | undefined;
  /** Whether the earlier rounds found nothing. */
  readonly isFirstFind: boolean;
  /** Whether it ends in `done`. */
  readonly isLast: boolean;
  suffices(): boolean;
}

/** A way to answer a round (gitprotocol-pack, "Packfile Negotiation"). */
type Dialect = (round: Round) => { lines: string[]; endsTalk?: boolean };

const singleAck: Dialect = ({ found: [first], isFirstFind }) => ({
  lines: isFirstFind ? [first === undefined ? "NAK" : `ACK ${first}`] : [],
});

function ackEach({ found, latest, isLast }: Round, word: string): string[] {
  return [...found.map((id) => `ACK ${id} ${word}`), isLast && latest ? `ACK ${latest}` : "NAK"];
}

function detailedAck(round: Round, endsTalk: boolean): ReturnType<Dialect> {
  const usual = ackEach(round, "common");
  if (round.isLast || !round.suffices()) return { lines: usual };

  const ack = `ACK ${round.latest}`;
  return { lines: [...usual.toSpliced(-1, 0, `${ack} ready`), ...endsTalk ? [ack] : []], endsTalk };
}

function dialectOf(capabilities: ReadonlySet<string>): Dialect {
  if (capabilities.has("multi_ack_detailed")) {
    return (round) => detailedAck(round, capabilities.has("no-done"));
  }
  return capabilities.has("multi_ack")
    ? (round) => ({ lines: ackEach(round, "continue") })
    : singleAck;
}

/** Reads the ids of a round; `undefined` if the input ends first. */
function readRound(
  reader: PacketSource,
  request: FetchRequest,
  hex: number,
  options: UploadPackOptions,
): ObjectId[] | undefined {
  while (!request.done) {
    const line = reader.line();
    if (line === undefined) return undefined;
    if (line === "flush") break;

    // The wants have been authorised, so no more may follow.
    if (!/^(?:have |done$)/.test(line)) throw unexpectedLine(line);
    takeLine(request, line, hex, options);
  }
  return request.haves.splice(0);
}

/** Answers one version 0 or 1 request: all of it at once, or as a conversation. */
export function* serveV0(
  source: UploadPackSource,
  input: Uint8Array | PacketSource,
  options: UploadPackOptions = {},
): Generator<Uint8Array> {
  source = inNamespace(source, options.namespace);
  using _real = realHistory(source.objects);
  const reader = input instanceof Uint8Array ? new PacketReader(input) : input;
  const hex = source.objects.algorithm.hexSize;
  const request = emptyRequest();
  for (const line of linesToFlush(reader)) takeLine(request, line, hex, options);
  if (request.wants.length === 0) return;
  if (request.capabilities.has("deepen-relative")) request.relative = true;
  yield* authorise(source, request, options, 0);
  const asked = request.depth > 0 || request.deepenSince !== undefined ||
    request.deepenNot.length > 0;
  const boundary = asked ? shallowBoundary(source, request, options, 0) : undefined;
  if (boundary !== undefined) {
    yield* [...boundaryLines(boundary).map((line) => packet(line)), FLUSH];
  }

  const reply = dialectOf(request.capabilities);
  const common = new Set<ObjectId>();
  let latest: ObjectId | undefined;
  let isReady = false;
  while (!request.done) {
    const haves = readRound(reader, request, hex, options);
    if (haves === undefined) return;

    const found = haves.filter((id) => source.objects.has(id));
    const isFirstFind = common.size === 0;
    for (const id of found) common.add(id);
    latest = found.at(-1) ?? latest;

    const { lines, endsTalk } = reply({
      found,
      latest,
      isFirstFind,
      isLast: request.done,
      suffices: () => isReady ||= enoughInCommon(source.objects, request.wants, [...common]),
    });
    yield* lines.map((line) => packet(`${line}\n`));
    request.done ||= endsTalk === true;
  }

  const large = request.capabilities.has("side-band-64k");
  const band = large || request.capabilities.has("side-band");
  const chunks = answerPack(source, request, boundary, [...common], options);
  if (band) yield* inBands(chunks, options, large ? undefined : 994);
  else for (const chunk of chunks) if (typeof chunk !== "string") yield chunk;
}

/** The text of an error as a packet. */
export function errorPacket(message: ByteString): Uint8Array {
  return packet(`ERR ${message}\n`);
}
