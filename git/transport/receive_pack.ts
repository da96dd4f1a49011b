/**
 * The serving side of push: objects go into a quarantine directory, are checked and connected,
 * then moved into place before any ref changes.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, decodeText, isUtf8 } from "../_bytes.ts";
import {
  exists,
  listDirectory,
  makeDirectories,
  nativePath,
  syncDirectory,
  temporaryName,
} from "../_files.ts";
import { GitError } from "../errors.ts";
import { reason } from "../lock_file.ts";
import { isAncestor, realHistory, setShallow, shallowCommits } from "../merge_base.ts";
import { FileObjectStore } from "../objects/file_object_store.ts";
import { checkerSettings } from "../objects/fsck_settings.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import type { Repository } from "../repository.ts";
import { checkedOutAt, listWorktrees } from "../worktree/worktree_list.ts";
import { findUnconnected } from "./connectivity.ts";
import { inNamespace, namespacePrefix } from "./namespace.ts";
import { PackReceiver } from "./pack_receiver.ts";
import { PacketStream } from "./packet_stream.ts";
import { packet } from "./pkt_line.ts";
import { writeServerInfo } from "./server_info.ts";
import { addShallowRoots, lacksParents } from "./shallow_roots.ts";
import { IncomingPush } from "./_incoming_push.ts";
import { leadsToHidden } from "./hidden_refs.ts";

/** One ref that a push wants to change. */
export interface PushCommand {
  /** The ref. */
  readonly name: ByteString;
  /** The id that the client expects it to have; zeros for "does not exist". */
  readonly oldId: ObjectId;
  /** Its new id; zeros to delete it. */
  readonly newId: ObjectId;
}

/** The information that a push passes to its callbacks. */
export interface PushContext {
  /** Options the client sent along (`git push -o`). */
  readonly options: readonly ByteString[];
  /** All commands of the push, also those that have been refused. */
  readonly requested: readonly PushCommand[];
  /** Where the objects of the push are until it is accepted. */
  readonly quarantine: ByteString;
  /** Shows text to the client (lines, each with its line feed). */
  say(text: ByteString): void;
}

/**
 * The result of a callback: a string rejects the push, and gives the reason.
 *
 * @category Hosting
 */
export type PushVerdict = string | undefined;

/** Callbacks and limits of a push. */
export interface ReceivePackOptions {
  /** Called before refs change; a text refuses everything. */
  preReceive?: (
    commands: readonly PushCommand[],
    context: PushContext,
  ) => PushVerdict | Promise<PushVerdict>;
  /** Called for each ref; a text refuses it. */
  update?: (
    command: PushCommand,
    context: PushContext,
  ) => PushVerdict | Promise<PushVerdict>;
  /** Called after refs changed. */
  postReceive?: (commands: readonly PushCommand[], context: PushContext) => void | Promise<void>;
  /** Called for a branch that is checked out where `receive.denyCurrentBranch` is `updateInstead`. A text refuses it, and so does the lack of this callback. */
  updateWorktree?: (command: PushCommand) => string | undefined;
  /** Largest pack (bytes). Default: the setting `receive.maxInputSize`, else 2 GiB less one. */
  maxPackSize?: number;
  /** Most objects in a pack. Default no limit. */
  maxObjects?: number;
  /** Largest object in a pack (bytes). Default about 2 GiB. */
  maxObjectSize?: number;
  /** Most refs in one push. Default 1,000,000. */
  maxCommands?: number;
  /** Packs with fewer objects become loose objects. Default 0: never. */
  unpackLimit?: number;
  /** Refs that may not be changed, even through a symbolic ref. */
  hideRef?: (name: ByteString) => boolean;
  /** Changes the refs of this namespace (gitnamespaces). Callbacks see names without its prefix. */
  namespace?: ByteString;
  /** Refuse objects that are malformed. Default: the setting `receive.fsckObjects`. */
  strict?: boolean;
  /** Stops the work. */
  signal?: AbortSignal;
}

/** While objects are checked, a sign of life is sent this often. */
const KEEP_ALIVE_MS = 5000;
/** Refs that change in one transaction where a push does not ask for more. */
const REFS_AT_A_TIME = 50;
/** An empty chunk: work goes on. */
const NOTHING = new Uint8Array(0);

async function* once(data: Uint8Array): AsyncGenerator<Uint8Array> {
  yield data;
}

/**
 * Answers one push; what it yields goes to the client. An empty chunk says that work goes on, so
 * that the caller can let others work.
 *
 * Throws `GitError` ("protocol", "limit") for requests that are not understood or too large before
 * the pack begins; what goes wrong later is reported to the client.
 */
export async function* receivePack(
  repository: Repository,
  body: Uint8Array | AsyncIterable<Uint8Array>,
  options: ReceivePackOptions = {},
): AsyncGenerator<Uint8Array> {
  using _real = realHistory(repository.objects);
  const stream = new PacketStream(body instanceof Uint8Array ? once(body) : body);
  const push = await IncomingPush.read(stream, repository.algorithm.hexSize, options.maxCommands);
  if (push.standing.length === 0) return;

  const quarantine = temporaryName(`${repository.objects.directory}/tmp_objdir-incoming-`);
  const prefix = namespacePrefix(options.namespace);
  const reception: Reception = {
    repository,
    options,
    stream,
    push,
    context: {
      options: push.options,
      requested: push.requested,
      quarantine,
      say: (text) => push.say(text),
    },
    storedName: ({ name }) => prefix + name,
    deletes: ({ newId }) => newId === repository.algorithm.zero,
  };

  try {
    for (const stage of STAGES) {
      if (push.standing.length > 0) yield* await stage(reception) ?? [];
      yield* push.takeMessages();
    }
  } finally {
    await stream.close();
    try {
      Deno.removeSync(nativePath(quarantine), { recursive: true });
    } catch { /* It was never made. */ }
  }
  yield* push.report();
}

/** A push on its way into a repository. */
interface Reception {
  readonly repository: Repository;
  readonly options: ReceivePackOptions;
  readonly stream: PacketStream;
  readonly push: IncomingPush;
  readonly context: PushContext;
  /** The name of a command's ref with its namespace. */
  storedName(command: PushCommand): ByteString;
  deletes(command: PushCommand): boolean;
}

/** Works on the commands that still stand, and may refuse some. A long stage yields signs of life. */
type Stage = (reception: Reception) => void | Promise<void> | AsyncIterable<Uint8Array>;

/** The hooks fix this order: githooks says which of them sees the quarantine, and which the refs. */
const STAGES: readonly Stage[] = [
  admitObjects,
  screenNames,
  askForAll,
  askForEach,
  moveWorktree,
  writeRefs,
];

/** Fills the quarantine, and refuses the commands that it does not suffice for. */
async function* admitObjects(reception: Reception): AsyncGenerator<Uint8Array> {
  const { push, stream, deletes } = reception;
  const updates = push.standing.filter((command) => !deletes(command));
  if (updates.length === 0) return;

  try {
    yield* storePack(reception);
    const incomplete = yield* incompleteTips(reception, updates.map(({ newId }) => newId));
    push.refuse(
      updates.filter(({ newId }) => incomplete.has(newId)),
      push.shallow.length > 0 ? "shallow update not allowed" : "missing necessary objects",
    );
  } catch (error) {
    push.packFailure = describeFailure(error);
    await discardRest(stream);
  }
}

/** The client reads the answer only once it has sent everything. */
async function discardRest(stream: PacketStream): Promise<void> {
  try {
    for await (const _ of stream.rest()) { /* Nothing of it is wanted. */ }
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
  }
}

async function* storePack(
  { repository, options, stream, push, context: { quarantine } }: Reception,
): AsyncGenerator<Uint8Array> {
  const { algorithm, config } = repository;
  makeDirectories(`${quarantine}/pack`);
  const strict = options.strict ?? config.bool("receive.fsckobjects") ??
    config.bool("transfer.fsckobjects", false) ?? false;
  const maxSize = options.maxPackSize ?? (config.int("receive.maxinputsize") || 0x7fffffff);
  using loose = new FileObjectStore(quarantine, algorithm, {
    fsync: repository.fsync,
    alternates: repository.objects.directories(),
  });
  using receiver = new PackReceiver(quarantine, algorithm, {
    store: repository.objects,
    strict,
    checks: strict ? checkerSettings(repository, "receive.fsck") : undefined,
    maxSize,
    ...(options.maxObjects === undefined ? {} : { maxObjects: options.maxObjects }),
    ...(options.maxObjectSize === undefined ? {} : { maxObjectSize: options.maxObjectSize }),
    unpackLimit: options.unpackLimit ?? 0,
    unpackInto: loose,
    fsync: repository.fsync,
    ...(options.signal === undefined ? {} : { signal: options.signal }),
  });

  for await (const chunk of stream.rest()) receiver.write(chunk);
  if (receiver.size === 0) return;

  let dueAt = systemClock.now() + KEEP_ALIVE_MS;
  for (const _ of receiver.finishSteps()) {
    const isDue = push.hasSideBand && systemClock.now() >= dueAt;
    if (isDue) dueAt = systemClock.now() + KEEP_ALIVE_MS;
    yield isDue ? packet("\x01") : NOTHING;
  }
}

function halves<T>(items: readonly T[]): T[][] {
  return [items.slice(0, items.length >> 1), items.slice(items.length >> 1)];
}

/** Finds, by bisection, the tips from which a missing object can be reached. */
function* incompleteTips(
  { repository, push, context, options: { signal } }: Reception,
  tips: readonly ObjectId[],
): Generator<Uint8Array, Set<ObjectId>> {
  const { objects, refs, algorithm } = repository;
  using store = new FileObjectStore(context.quarantine, algorithm, {
    alternates: objects.directories(),
  });
  const newEnds = takesShallow(repository)
    ? push.shallow.filter((id) => lacksParents(store, id))
    : [];
  setShallow(store, new Set([...shallowCommits(objects), ...newEnds]));
  const complete = refs.list().filter((ref) => !ref.broken && objects.has(ref.id)).map(({ id }) =>
    id
  );

  const suspects = new Set(tips);
  const groups = [[...suspects]];
  for (const group of groups) {
    const walk = findUnconnected(store, group, complete, signal ? { signal } : {});
    let step = walk.next();
    for (; !step.done; step = walk.next()) yield NOTHING;

    if (step.value === undefined) group.forEach((id) => suspects.delete(id));
    else if (group.length > 1) groups.push(...halves(group));
  }
  return suspects;
}

/** The standing commands by the ref that they change in the end, past any symbolic ref. */
function byFinalRef({ repository, push, storedName }: Reception): Map<ByteString, PushCommand[]> {
  return Map.groupBy(push.standing, (command) => {
    const name = storedName(command);
    try {
      return (isRefName(name) && repository.refs.resolve(name)?.target) || name;
    } catch {
      // The transaction reports a ref that cannot be read.
      return name;
    }
  });
}

/** Refuses what the names alone rule out, so that no hook is asked about it. */
function screenNames(reception: Reception): void {
  const { repository, push, options: { hideRef, namespace } } = reception;
  const { refs } = inNamespace(repository, namespace);
  for (const update of push.standing.filter(({ name }) => leadsToHidden(refs, name, hideRef))) {
    push.refuse(
      [update],
      `deny ${/^0+$/.test(update.newId) ? "deleting" : "updating"} a hidden ref`,
    );
  }

  // Neither a file's name nor a hook's argument could hold these bytes.
  push.refuse(push.standing.filter(({ name }) => !isUtf8(name)), "the ref's name is not UTF-8");
  if (!push.options.every(isUtf8)) push.refuse(push.standing, "a push option is not UTF-8");

  for (const group of byFinalRef(reception).values()) {
    const moves = new Set(group.map(({ oldId, newId }) => oldId + newId));
    if (moves.size > 1) push.refuse(group, "the push has two values for one ref");
  }
}

/** Asks about the push as a whole. Consent releases its objects from the quarantine. */
async function askForAll(
  { repository, push, options, context, deletes }: Reception,
): Promise<void> {
  push.refuse(push.standing, await options.preReceive?.(push.standing, context));

  try {
    if (!push.standing.every(deletes)) migrate(context.quarantine, repository);
  } catch (error) {
    push.refuse(push.standing, describeFailure(error));
  }
}

async function askForEach(
  { repository, push, options, context, storedName }: Reception,
): Promise<void> {
  for (const command of push.standing) {
    const objection = policy(repository, command, storedName(command), context);
    push.refuse([command], objection ?? await options.update?.(command, context));
  }
}

function moveWorktree({ repository, push, options, storedName, deletes }: Reception): void {
  if (denyCurrent(repository) !== "updateinstead") return;
  const current = push.standing.filter((command) =>
    !deletes(command) && isCheckedOut(repository, storedName(command))
  );
  if (current[0] === undefined) return;

  const { updateWorktree = () => "receive.denyCurrentBranch=updateInstead needs hooks" } = options;
  try {
    push.refuse(current, updateWorktree({ ...current[0], name: storedName(current[0]) }));
  } catch (error) {
    push.refuse(current, describeFailure(error));
  }
}

/** Changes the refs, and announces those that did change. */
async function* writeRefs(reception: Reception): AsyncGenerator<Uint8Array> {
  const { repository, push, options, context, storedName, deletes } = reception;
  const needless = new Set(
    push.standing.filter((command) =>
      deletes(command) && !repository.refs.exists(storedName(command))
    ),
  );
  needless.forEach(() => push.say("warning: The ref to delete does not exist\n"));
  if (takesShallow(repository)) {
    addShallowRoots(
      repository,
      push.standing.map(({ newId }) => newId),
      push.shallow,
    );
  }

  const writes = [...byFinalRef(reception)].map(([target, commands]): Write => {
    const command = commands.find((command) => storedName(command) === target) ?? commands[0]!;
    // Git's client overlooks a ref such as `refs/main`, and so deletes it without its old id.
    const isOverlooked = command.oldId === command.newId && target === storedName(command) &&
      !isRefName(command.name.slice("refs/".length));
    const oldId = needless.has(command) || isOverlooked ? undefined : command.oldId;
    return {
      commands,
      update: { name: storedName(command), oldId, newId: command.newId, message: "push" },
    };
  });
  const batchSize = push.isAtomic ? writes.length : REFS_AT_A_TIME;
  for (let at = 0; at < writes.length; at += batchSize) {
    writeBatch(reception, writes.slice(at, at + batchSize));
    yield NOTHING;
  }

  const changed = push.standing.filter((command) => !needless.has(command));
  if (changed.length === 0) return;

  await options.postReceive?.(changed, context);
  refreshServerInfo(reception);
}

/** The refs have changed already, so a failure is only a warning. */
function refreshServerInfo({ repository, push }: Reception): void {
  try {
    if (repository.config.bool("receive.updateserverinfo")) writeServerInfo(repository);
  } catch (error) {
    push.say(`warning: info/refs is out of date: ${describeFailure(error)}\n`);
  }
}

/** An update of a ref, with the commands that ask for it. */
interface Write {
  readonly update: RefUpdate;
  readonly commands: readonly PushCommand[];
}

/** Writes refs in one transaction. Unless the push is atomic, a failure is narrowed down to its refs. */
function writeBatch(reception: Reception, batch: readonly Write[]): void {
  const { repository, push } = reception;
  const commands = batch.flatMap(({ commands }) => commands);
  if (push.isHalted) return push.refuse(commands, "a hook has ended the push");

  try {
    repository.refs.transaction(batch.map(({ update }) => update));
  } catch (error) {
    const failure = describeFailure(error);
    if (batch.length > 1 && !push.isAtomic) {
      for (const half of halves(batch)) writeBatch(reception, half);
    } else {
      push.say(`error: ${failure}\n`);
      push.refuse(commands, push.isAtomic ? "transaction failed" : "failed to update ref");
      // As in Git, no later ref changes once `reference-transaction` has refused one.
      push.isHalted = error instanceof GitError && error.code === "refused";
    }
  }
}

function takesShallow({ config }: Repository): boolean {
  return config.bool("receive.shallowupdate") ?? false;
}

function isCheckedOut(repository: Repository, name: ByteString): boolean {
  return !repository.bare && repository.headBranch() === name;
}

function denyCurrent(repository: Repository): string {
  const value = repository.config.entry("receive.denycurrentbranch")?.value?.toLowerCase();
  if (value === undefined || value === "refuse" || value === "true") return "refuse";
  return value === "false" ? "ignore" : value;
}

/** A change of a ref, in the terms of the settings `receive.deny…`. */
interface RefChange {
  isBranch: boolean;
  deletes: boolean;
  /** Whether the HEAD of the repository, or of one of its worktrees, names the ref. */
  isCurrent: boolean;
  isCheckedOut: boolean;
  dropsCommits(): boolean;
}

/** A setting that can refuse a change (git-config). */
interface Restriction {
  setting: string;
  /** Its effect while it is not set. */
  byDefault: "refuse" | "ignore";
  covers(change: RefChange): boolean;
  /** The reason in the report, which clients match. */
  reason: string;
  /** The lines for the user when the push is refused. */
  explain(ref: ByteString): string[];
  warning?: string;
}

const RESTRICTIONS: readonly Restriction[] = [{
  setting: "receive.denydeletes",
  byDefault: "ignore",
  covers: ({ deletes, isBranch }) => deletes && isBranch,
  reason: "deletion prohibited",
  explain: (ref) => [`Cannot delete ${ref}: receive.denyDeletes is set`],
}, {
  setting: "receive.denycurrentbranch",
  byDefault: "refuse",
  covers: ({ isCheckedOut, deletes }) => isCheckedOut && !deletes,
  reason: "branch is currently checked out",
  explain: (ref) => [
    `Cannot push to ${ref}: it is checked out here, and its files would be left behind`,
    "Push to another branch, or set receive.denyCurrentBranch on this side",
  ],
  warning: "This push moves the branch that is checked out here",
}, {
  setting: "receive.denydeletecurrent",
  byDefault: "refuse",
  covers: ({ deletes, isCurrent }) => deletes && isCurrent,
  reason: "deletion of the current branch prohibited",
  explain: (ref) => [
    `Cannot delete ${ref}: HEAD points to it, so clones would have no files`,
    "Point HEAD elsewhere, or set receive.denyDeleteCurrent on this side",
  ],
  warning: "This push deletes the branch that HEAD points to",
}, {
  setting: "receive.denynonfastforwards",
  byDefault: "ignore",
  covers: (change) => change.isBranch && change.dropsCommits(),
  reason: "non-fast-forward",
  explain: (ref) => [`Cannot rewrite the history of ${ref}: receive.denyNonFastForwards is set`],
}];

function describeChange(
  repository: Repository,
  { name, oldId, newId }: PushCommand,
  stored: ByteString,
): RefChange {
  const { objects, algorithm: { zero } } = repository;
  const isCommit = (id: ObjectId): boolean => objects.describe(id)?.type === "commit";
  const isInWorktree = isCheckedOut(repository, stored) ||
    (exists(`${repository.paths.commonDir}/worktrees`) &&
      checkedOutAt(listWorktrees(repository), stored) !== undefined);
  return {
    isBranch: name.startsWith("refs/heads/"),
    deletes: newId === zero && oldId !== zero,
    isCurrent: isInWorktree || repository.headBranch() === stored,
    isCheckedOut: isInWorktree,
    dropsCommits: () =>
      oldId !== zero && newId !== zero &&
      !(isCommit(oldId) && isCommit(newId) && isAncestor(objects, oldId, newId)),
  };
}

/** The effect of a setting that is a boolean, or one of a few words. */
function effectOf({ config }: Repository, { setting, byDefault }: Restriction): string {
  if (!config.has(setting)) return byDefault;
  const word = config.entry(setting)?.value?.toLowerCase() ?? "";
  if (["refuse", "warn", "ignore", "updateinstead"].includes(word)) return word;
  return config.bool(setting) ? "refuse" : "ignore";
}

/** Checks a push against the settings of the repository. `stored` is the name with its namespace. */
function policy(
  repository: Repository,
  command: PushCommand,
  stored: ByteString,
  context: PushContext,
): string | undefined {
  // A ref such as `refs/main` would shadow the branch `main`, so it can only be deleted.
  const oneLevel = command.newId === repository.algorithm.zero;
  const isBelowRefs = command.name.startsWith("refs/");
  if (!isBelowRefs || !isRefName(command.name.slice("refs/".length), { oneLevel })) {
    return "funny refname";
  }

  const change = describeChange(repository, command, stored);
  for (const restriction of RESTRICTIONS) {
    const effect = effectOf(repository, restriction);
    if (effect === "ignore" || !restriction.covers(change)) continue;

    const { warning, reason, explain } = restriction;
    if (effect === "warn" && warning !== undefined) {
      context.say(`warning: ${warning}\n`);
    } else if (effect !== "updateinstead" || change.deletes || !isCheckedOut(repository, stored)) {
      // `updateInstead` can bring along the files of this worktree only.
      for (const line of explain(command.name)) context.say(`error: ${line}\n`);
      return reason;
    }
  }
  return undefined;
}

/** Moves what is in quarantine into the object directory. */
function migrate(quarantine: ByteString, repository: Repository): void {
  const target = repository.objects.directory;
  // The index comes last: a pack counts only once it has one.
  const rank = (name: ByteString): number => name.endsWith(".idx") ? 1 : 0;
  for (const { name: directory, isDirectory } of listDirectory(quarantine)) {
    if (!isDirectory) continue;
    const names = listDirectory(`${quarantine}/${directory}`).map((entry) => entry.name);
    if (names.length === 0) continue;
    makeDirectories(`${target}/${directory}`);
    for (const name of names.sort((a, b) => rank(a) - rank(b))) {
      Deno.renameSync(
        decodeText(`${quarantine}/${directory}/${name}`),
        decodeText(`${target}/${directory}/${name}`),
      );
    }
    // Refs will name these objects: they must not be gone after a loss of power when the refs are not.
    if (repository.fsync) syncDirectory(`${target}/${directory}`);
  }
  repository.objects.refresh();
}

/** The message for a client whose push is invalid or cannot be stored. Other errors are thrown. */
function describeFailure(error: unknown): string {
  if (error instanceof GitError) return error.message;
  if (!(error instanceof Error)) throw error;
  // Deno numbers an error of the system in its message, and Node.js names it in `code`.
  const { message, code = "" } = error as Error & { code?: string };
  if (!message.includes("(os error ") && !/^E[A-Z]+$/.test(code)) throw error;
  return `cannot store the push: ${reason(error)}`;
}
