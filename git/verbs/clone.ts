/**
 * Cloning a repository.
 *
 * @module
 */
import { type ByteString, encodeText, fromByteString, trimSpace } from "../_bytes.ts";
import {
  absolutePath,
  isAbsolute,
  isDirectory,
  listDirectory,
  lstat,
  makeDirectories,
  nativePath,
  readTextIfAny,
  removeFile,
  removeTree,
  stat,
} from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { canonicalKey, type Config, editConfig, updateConfigFile } from "../config.ts";
import { approximateDate } from "../date.ts";
import { GitError } from "../errors.ts";
import { listedAlternates } from "../objects/file_object_store.ts";
import { hashAlgorithm, type ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import { parseRefspec, prettyRef, refPrefixes } from "../refspec.ts";
import { initRepository, LOCAL_VARIABLES, type Repository } from "../repository.ts";
import { loadConfig } from "../config_files.ts";
import { isBundle } from "../transport/bundle.ts";
import { FetchSession, FULL_DEPTH, isConnected, type RemoteRef } from "../transport/fetch_pack.ts";
import { anonymousUrl, rewriteUrl } from "../transport/remote.ts";
import { findServedRepository } from "../transport/transport.ts";
import { populateWorktree } from "../worktree.ts";
import { type ClonePlan, type CloneShape, planClone } from "./_clone_plan.ts";
import { connect, type Exchange, protocolVersion, remoteMessages } from "./connect.ts";
import { recordUpstream } from "./create_branch.ts";
import { registerPartialClone } from "./fetching/download.ts";
import { withLazyFetch } from "./lazy_fetch.ts";
import { prefetchLfs } from "./lfs.ts";
import { asArguments, mustRun, nested, succeeds } from "./nested.ts";
import { reportUnreadSettings } from "./settings.ts";
import { type Context, die, Exit, refuse } from "./context.ts";
import { defaultBranchOf, templateOf } from "./init.ts";
import { adviseDetached } from "./switch.ts";

/** The options of git-clone, by their long names. One that is left out follows the settings. */
export interface CloneRequest extends Exchange {
  alsoFilterSubmodules?: boolean | undefined;
  bare?: boolean | undefined;
  branch?: ByteString | undefined;
  config?: readonly ByteString[] | undefined;
  depth?: ByteString | undefined;
  dissociate?: boolean | undefined;
  filter?: ByteString | undefined;
  local?: boolean | undefined;
  mirror?: boolean | undefined;
  noCheckout?: boolean | undefined;
  noHardlinks?: boolean | undefined;
  origin?: ByteString | undefined;
  progress?: boolean | undefined;
  quiet?: boolean | undefined;
  reference?: readonly ByteString[] | undefined;
  referenceIfAble?: readonly ByteString[] | undefined;
  rejectShallow?: boolean | undefined;
  remoteSubmodules?: boolean | undefined;
  separateGitDir?: ByteString | undefined;
  serverOption?: readonly ByteString[] | undefined;
  shallowExclude?: readonly ByteString[] | undefined;
  shallowSince?: ByteString | undefined;
  shallowSubmodules?: boolean | undefined;
  shared?: boolean | undefined;
  singleBranch?: boolean | undefined;
  sparse?: boolean | undefined;
  tags?: boolean | undefined;
  uploadPack?: ByteString | undefined;
  template?: ByteString | undefined;
  /** Pathspecs of the submodules to clone. */
  submodules?: readonly ByteString[] | undefined;
  /** A worktree elsewhere; the directory is then the Git directory. */
  workTree?: ByteString | undefined;
  /** Whether writes are flushed to disk. Default true. */
  fsync?: boolean | undefined;
}

/** The place of a repository's name in the first segment of an address, and in any later one. */
const NAME_IN_HOST = /(?<![^:@])(?<name>[^:@]*?)(?:\.git|\.bundle)?(?::\d*)? *$/;
const NAME_IN_FOLDER = /(?<![^:])(?<name>[^:]*?)(?:\.git|\.bundle)? *$/;
/** A segment that says something: not a scheme, not blank, and not the `.git` of a worktree. */
const TELLING_SEGMENT = /(?:^(?![^/]*:\/\/)|(?<=\/)(?!\.git\/*$))(?= *[^ /])[^/]+/g;

/** The directory that a clone of an address gets. */
export function cloneDirectory(url: ByteString, bare: boolean): ByteString {
  const address = trimSpace(url);
  const segment = [...address.matchAll(TELLING_SEGMENT)].at(-1);
  const isHost = /^([^/]*:\/\/)?$/.test(address.slice(0, segment?.index));
  const name = segment?.[0].match(isHost ? NAME_IN_HOST : NAME_IN_FOLDER)?.groups?.name;

  const words = name?.match(/[!-\uffff]+/g) ??
    die("Cannot derive a folder's name from this address; give one after it");
  return words.join(" ") + (bare ? ".git" : "");
}

/** Settings outside any repository. */
function outsideConfig(
  context: Context,
  extra: readonly [ByteString, ByteString | undefined][],
): Config {
  return loadConfig({
    environment: context.env,
    overrides: [...context.global.overrides, ...extra],
  });
}

/** The repository that is cloned. */
interface Source {
  /** The address to record. */
  readonly url: ByteString;
  /** Its Git directory, if the objects are taken from there instead of being fetched. */
  readonly folder: ByteString | undefined;
  /** Set if it is known to be shallow before it is asked. */
  readonly isShallow?: boolean;
}

/** The absolute paths of a new clone. */
interface Destination {
  /** The folder that was named. */
  readonly folder: ByteString;
  /** A working tree elsewhere, which makes `folder` the Git directory. */
  readonly workTree: ByteString | undefined;
  readonly separateGitDir: ByteString | undefined;
}

/** A clone whose options have been checked. */
interface CloneJob {
  readonly options: CloneRequest;
  /** The settings of `--config`. */
  readonly settings: [ByteString, ByteString | undefined][];
  /** The user's settings, together with those of `--config`. */
  readonly config: Config;
  readonly shape: CloneShape;
  readonly source: Source;
  readonly destination: Destination;
}

/**
 * Copies a repository without checking out, and makes it that of the context. A failure leaves
 * nothing behind. `populated` says whether any history came.
 */
export async function copyRepository(
  context: Context,
  name: ByteString,
  into: ByteString | undefined,
  options: CloneRequest,
): Promise<{ origin: ByteString; populated: boolean }> {
  const settings = (options.config ?? []).map(parseSetting);
  const config = outsideConfig(context, settings);
  reportUnreadSettings(context, "clone", config);

  const shape = readShape(context, config, options);
  const source = locateSource(context, config, name, options);
  const bare = shape.kind !== "normal";
  const directory = into ?? cloneDirectory(name, bare);
  const destination = checkDestination(directory, bare, options);
  const job = { options, settings, config, shape, source, destination };

  const undo = rememberVacancy(destination);
  try {
    createFolder(directory);
    if (!options.quiet) {
      context.err(`Cloning into ${bare ? "bare repository " : ""}'${directory}'...\n`);
    }
    if (source.isShallow) refuseShallow(config, options);
    const populated = await withSession(context, job, (session) => build(context, job, session));
    if (options.dissociate) await dissociate(context);
    context.reopen();
    return { origin: shape.origin, populated };
  } catch (error) {
    context.repositoryIfAny()?.close();
    undo();
    throw error;
  }
}

/** Splits `key=value`. A key alone has no value. */
function parseSetting(text: ByteString): [ByteString, ByteString | undefined] {
  const [key, ...rest] = text.split("=");
  try {
    canonicalKey(key!);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(128, `error: ${error.message}\nfatal: Cannot store the settings of --config\n`);
  }
  return [key!, rest.length === 0 ? undefined : rest.join("=")];
}

/** The options that cut the history short, by their names on the command line. */
function historyLimits({ depth, shallowSince, shallowExclude }: CloneRequest): string[] {
  const limits = { depth, "shallow-since": shallowSince, "shallow-exclude": shallowExclude?.[0] };
  return Object.entries(limits).flatMap(([name, value]) => value === undefined ? [] : name);
}

function readShape(context: Context, config: Config, options: CloneRequest): CloneShape {
  const { depth } = options;
  if (depth !== undefined && !/^0*[1-9]\d*$/.test(depth)) {
    die(`--depth must be a number above zero, not '${depth}'`);
  }

  const origin = options.origin ?? config.get("clone.defaultremotename") ?? "origin";
  if (!isRefName(`refs/remotes/${origin}/HEAD`)) {
    die(`'${origin}' is not allowed as the name of a remote`);
  }

  return {
    kind: options.mirror ? "mirror" : options.bare ? "bare" : "normal",
    origin,
    branch: options.branch,
    fallbackBranch: `refs/heads/${defaultBranchOf(context, config) ?? "master"}`,
    singleBranch: options.singleBranch ?? historyLimits(options).length > 0,
    tags: options.tags !== false,
    refspecs: config.all(`remote.${origin}.fetch`).map((text) => parseRefspec(text, "fetch")),
  };
}

function refuseShallow(config: Config, { rejectShallow }: CloneRequest): void {
  if (rejectShallow ?? config.bool("clone.rejectshallow")) {
    die("Cannot clone a shallow repository with --reject-shallow");
  }
}

function locateSource(
  context: Context,
  config: Config,
  name: ByteString,
  options: CloneRequest,
): Source {
  const gitDir = localPath(name);
  const path = gitDir !== undefined ? name : [name, `${name}.bundle`].find(isBundle);
  if (path === undefined && !name.includes(":") && rewriteUrl(config, name) === undefined) {
    refuse("not_found", `repository '${name}' does not exist`);
  }
  const isRelative = path !== undefined && !isAbsolute(path);
  const url = isRelative ? `${encodeText(currentProcess().cwd())}/${path}` : path ?? name;

  if (gitDir === undefined || options.local === false) {
    if (options.local) context.warn("--local has no effect on this kind of source");
    return { url, folder: undefined };
  }

  const folder = commonOf(localPath(url) ?? gitDir);
  if (stat(`${folder}/shallow`) === undefined) return { url, folder };

  if (options.local) {
    context.warn("Fetching instead of copying files, because the source is shallow");
  }
  return { url, folder: undefined, isShallow: true };
}

function isOccupied(path: ByteString): boolean {
  return lstat(path) !== undefined && !(isDirectory(path) && listDirectory(path).length === 0);
}

function checkDestination(
  directory: ByteString,
  bare: boolean,
  options: CloneRequest,
): Destination {
  const { separateGitDir } = options;
  const workTree = bare ? undefined : options.workTree;
  if (bare && separateGitDir !== undefined) die("Cannot combine --bare with --separate-git-dir");

  const folder = absolutePath(directory);
  if (isOccupied(folder)) {
    refuse("exists", `Cannot clone into '${directory}': it already exists and is not empty`);
  }
  if (separateGitDir !== undefined && isOccupied(separateGitDir)) {
    die(`Cannot put the repository at '${separateGitDir}': it already exists and is not empty`);
  }
  if (workTree !== undefined && lstat(workTree) !== undefined) {
    die(`Cannot put the working tree at '${workTree}': it already exists`);
  }

  return {
    folder,
    workTree: workTree && absolutePath(workTree),
    separateGitDir: separateGitDir && absolutePath(separateGitDir),
  };
}

/** Returns a function that makes each path of a destination missing or empty again. */
function rememberVacancy({ folder, workTree, separateGitDir }: Destination): () => void {
  const paths = [folder, workTree, separateGitDir].filter((path) => path !== undefined);
  const existing = new Set(paths.filter(isDirectory));

  return () => {
    for (const path of paths.filter(isDirectory)) {
      if (!existing.has(path)) removeTree(path);
      else for (const { name } of listDirectory(path)) removeTree(`${path}/${name}`);
    }
  };
}

function createFolder(directory: ByteString): void {
  try {
    makeDirectories(directory);
  } catch (error) {
    const isDenied = error instanceof Deno.errors.PermissionDenied;
    die(
      `could not create work tree dir '${directory}': ${
        isDenied ? "Permission denied" : (error as Error).message
      }`,
    );
  }
}

/** Clones an address, by default into a directory of its name; returns the exit code. */
export async function cloneAndCheckOut(
  context: Context,
  url: ByteString,
  directory: ByteString | undefined,
  options: CloneRequest,
): Promise<number> {
  const { origin, populated } = await copyRepository(context, url, directory, options);
  // From here on a failure leaves the repository in place.
  if (options.bare || options.mirror) return 0;
  if (!populated || options.noCheckout) return 0;

  const repo = context.reopen();
  const head = repo.head();
  if (head === undefined) {
    context.warn("No files were checked out, because the remote's default branch does not exist");
    return 0;
  }

  await writeFiles(context, origin, head);
  const isAccepted = context.runHook("post-checkout", [repo.algorithm.zero, head, "1"]) === 0;
  const code = isAccepted ? await cloneSubmodules(context, options) : 1;
  if (repo.headBranch() === undefined && !options.quiet) adviseDetached(context, head);
  return code;
}

async function cloneSubmodules(context: Context, options: CloneRequest): Promise<number> {
  if (!options.submodules?.length) return 0;

  const inherited = asArguments({
    depth: options.shallowSubmodules ? "1" : undefined,
    fetch: options.remoteSubmodules ? false : undefined,
    filter: options.alsoFilterSubmodules ? options.filter : undefined,
    init: true,
    quiet: options.quiet,
    recursive: true,
    remote: options.remoteSubmodules || undefined,
    singleBranch: options.singleBranch,
  });
  return (await nested(context, ["submodule", "update", ...inherited])).code;
}

/** The Git directory that a plain path leads to. */
function localPath(name: ByteString): ByteString | undefined {
  if (name.startsWith("-") || name.includes("://")) return undefined;
  return findServedRepository(isAbsolute(name) ? name : absolutePath(name));
}

function settingsWriter(
  context: Context,
): (key: ByteString, value: ByteString, add?: boolean) => void {
  const file = `${context.repo.paths.commonDir}/config`;
  return (key, value, add) =>
    updateConfigFile(
      file,
      (text) => editConfig(text, `file ${file}`, key, value, add ? { add } : { all: true }).text,
    );
}

/** Connects to the source for the length of one call. */
async function withSession<T>(
  context: Context,
  { options, config, source }: CloneJob,
  use: (session: FetchSession) => Promise<T>,
): Promise<T> {
  const transport = connect(context, rewriteUrl(config, source.url) ?? source.url, {
    command: "clone",
    config,
    open: options.open,
    program: options.uploadPack,
  });
  try {
    const session = await FetchSession.open(transport, {
      version: protocolVersion(context, config),
      serverOptions: options.serverOption ?? [],
    });
    const result = await use(session);
    await session.close();
    return result;
  } catch (error) {
    await transport.close();
    throw error;
  }
}

/** Plans the clone and carries the plan out. Returns whether any history came. */
async function build(context: Context, job: CloneJob, session: FetchSession): Promise<boolean> {
  const { shape, source, options } = job;
  const prefixes = shape.kind === "mirror" ? ["refs/"] : ["refs/heads/", "refs/tags/"];
  const plan = planClone(
    shape,
    await session.listRefs(["HEAD", ...prefixes, ...refPrefixes(shape.refspecs)]),
  );
  const tips = [...new Set([...plan.refs.values(), plan.start.id ?? []].flat())];
  if (tips.length === 0) context.warn("The repository has no commits yet, so the clone is empty");

  createRepository(context, job, session.objectFormat);
  writeSettings(context, job, plan);
  addReferences(context, options);
  context.reopen();

  if (source.folder !== undefined) takeObjects(context, source.folder, options);
  else if (tips.length > 0) await fetchObjects(context, job, session, tips);

  if (options.sparse && !await succeeds(context, ["sparse-checkout", "set"])) {
    throw new Exit(1, "error: Cannot make the checkout sparse\n");
  }

  const repo = context.reopen();
  const tags = [...plan.incidentalTags].filter(([, id]) => repo.objects.hasLocally(id));
  // A folder's history is trusted to be whole, which keeps a local clone from reading all of it.
  const promised = source.folder !== undefined || options.filter !== undefined;
  if (!isConnected(repo, [...tips, ...tags.map(([, id]) => id)], { promised })) {
    refuse("protocol", "The remote's history is incomplete");
  }

  writeRefs(context, job, plan, tags);
  return tips.length > 0;
}

/** Writes the refs of the plan, those of its incidental tags whose objects came, and `HEAD`. */
function writeRefs(
  context: Context,
  { shape, source }: CloneJob,
  plan: ClonePlan,
  tags: readonly [name: ByteString, id: ObjectId][],
): void {
  const { refs } = context.repo;
  const message = `clone: from ${anonymousUrl(source.url)}`;

  // Many refs at once go into `packed-refs`, as a fresh repository has no others.
  if (plan.refs.size > 0) {
    refs.rewritePacked((packed) => {
      for (const [name, id] of plan.refs) packed.set(name, { id });
      return true;
    });
  }
  for (const [name, newId] of tags) {
    if (!plan.refs.has(name)) refs.update({ name, newId, skipReflog: true });
  }

  if (plan.remoteHead !== undefined) {
    refs.setSymbolic(`refs/remotes/${shape.origin}/HEAD`, plan.remoteHead, message);
  }
  placeHead(context, shape, plan.start, message);
}

/** Makes an empty repository, and gives it to the context. */
function createRepository(context: Context, job: CloneJob, hashName: string): void {
  const { options, config, shape, destination: { folder, workTree, separateGitDir } } = job;
  const algorithm = hashAlgorithm(hashName) ??
    refuse("protocol", `The remote's hash '${hashName}' is unknown`);

  const { repository } = initRepository(workTree ?? folder, {
    algorithm,
    bare: shape.kind !== "normal",
    environment: withoutRepository(context),
    fsync: options.fsync ?? context.env.get("GIT_TEST_FSYNC") !== "0",
    gitDir: workTree && folder,
    overrides: context.global.overrides,
    separateGitDir,
    template: templateOf(context, options.template, config),
    workTree,
  });
  context.adopt(repository);
}

function writeSettings(context: Context, job: CloneJob, { refspec }: ClonePlan): void {
  const { options, shape, source } = job;
  const write = settingsWriter(context);
  for (const [key, value] of job.settings) write(key, value ?? "true", true);
  for (const pathspec of options.submodules ?? []) write("submodule.active", pathspec, true);

  const remote = {
    url: source.url,
    tagOpt: shape.tags ? undefined : "--no-tags",
    fetch: refspec,
    mirror: shape.kind === "mirror" ? "true" : undefined,
  };
  for (const [key, value] of Object.entries(remote)) {
    if (value !== undefined) write(`remote.${shape.origin}.${key}`, value, key === "fetch");
  }

  if (options.filter !== undefined) registerPartialClone(context, shape.origin, options.filter);
  if (context.repo.algorithm.name !== "sha1") restateObjectFormat(context.repo);
}

/** Shares, links or copies the objects of a repository on this machine. */
function takeObjects(context: Context, gitDir: ByteString, options: CloneRequest): void {
  const ignored = [...historyLimits(options), ...options.filter === undefined ? [] : ["filter"]];
  for (const option of ignored) {
    context.warn(`--${option} has no effect when a folder is copied; give it as a file:// URL`);
  }

  const objects = `${gitDir}/objects`;
  if (options.shared) appendAlternate(context.repo, objects);
  else copyObjects(objects, context.repo.objects.directory, !options.noHardlinks);
  if (!options.quiet) context.err("done.\n");
}

async function fetchObjects(
  context: Context,
  { options, config, shape }: CloneJob,
  session: FetchSession,
  tips: readonly ObjectId[],
): Promise<void> {
  const { repo } = context;
  const { depth, shallowSince } = options;
  // The tips that `--reference` provides need not come, unless the remote must say where to cut.
  const isWhole = historyLimits(options).length === 0;
  const wants = tips.filter((id) => !(isWhole && repo.objects.hasLocally(id)));
  if (wants.length === 0) return;

  const showsProgress = options.progress ??
    (!options.quiet && currentProcess().isTerminal("stderr"));
  const messages = remoteMessages(context);
  const { offeredRoots } = await session.fetch(repo, {
    wants,
    cloning: true,
    depth: depth === undefined ? undefined : Math.min(Number(depth), FULL_DEPTH),
    since: shallowSince === undefined ? undefined : approximateDate(shallowSince),
    not: options.shallowExclude ?? [],
    filter: options.filter,
    includeTags: shape.tags,
    strict: config.bool("fetch.fsckobjects") ?? config.bool("transfer.fsckobjects") ?? false,
    quiet: !showsProgress,
    remoteMessage: messages.write,
    ...options.transfer,
  }).finally(messages.end);

  if (offeredRoots.length + session.remoteShallow.length > 0) refuseShallow(config, options);
}

/** Puts `HEAD` on a branch named like the remote's, or detaches it if `start` is not a branch. */
function placeHead(
  context: Context,
  { kind, origin }: CloneShape,
  { name, id }: RemoteRef,
  message: ByteString,
): void {
  const { refs, objects } = context.repo;
  if (!name.startsWith("refs/heads/")) {
    const newId = peelTo(objects, id!, "commit") ??
      die(`Cannot check out '${prettyRef(name)}': it is not a commit`);
    refs.update({ name: "HEAD", newId, noDeref: true, message });
    return;
  }

  refs.setSymbolic("HEAD", name);
  if (kind !== "normal") return;

  if (id !== undefined) refs.update({ name: "HEAD", newId: id, message });
  recordUpstream(context, prettyRef(name), origin, [name], true);
}

/** Copies the objects that are borrowed from other repositories, and stops borrowing. */
async function dissociate(context: Context): Promise<void> {
  const alternates = `${context.repo.objects.directory}/info/alternates`;
  if (stat(alternates) === undefined) return;

  await mustRun(context, ["repack", "-a", "-d", "-q"]);
  removeFile(alternates);
}

/** Moves the setting of the hash after those of the remote, which is where Git writes it. */
function restateObjectFormat({ paths, algorithm }: Repository): void {
  const file = `${paths.commonDir}/config`;
  const put = (text: ByteString, value?: ByteString) =>
    editConfig(text, `file ${file}`, "extensions.objectformat", value, { all: true }).text;
  updateConfigFile(file, (text) => put(put(text), algorithm.name));
}

/** The folder that all worktrees of a Git directory share. */
function commonOf(gitDir: ByteString): ByteString {
  const text = readTextIfAny(`${gitDir}/commondir`);
  return text === undefined ? gitDir : absolutePath(`${gitDir}/${text.trim()}`);
}

/** The environment without what names a repository. */
function withoutRepository(context: Context): Context["env"] {
  const hidden = ["GIT_OBJECT_DIRECTORY", "GIT_INDEX_FILE", "GIT_COMMON_DIR"];
  return { get: (name) => hidden.includes(name) ? undefined : context.env.get(name) };
}

function appendLine(file: ByteString, line: ByteString): void {
  Deno.writeFileSync(nativePath(file), fromByteString(`${line}\n`), { append: true });
}

function appendAlternate(repo: Repository, directory: ByteString): void {
  makeDirectories(`${repo.objects.directory}/info`);
  appendLine(`${repo.objects.directory}/info/alternates`, directory);
}

/** Borrows the objects of the repositories that `--reference` and `--reference-if-able` name. */
function addReferences(context: Context, options: CloneRequest): void {
  for (const name of options.reference ?? []) {
    const problem = borrowObjects(context.repo, name);
    if (problem !== undefined) die(problem);
  }

  for (const name of options.referenceIfAble ?? []) {
    const problem = borrowObjects(context.repo, name);
    if (problem !== undefined) context.err(`info: Cloning without '${name}'. ${problem}\n`);
  }
}

/** Makes another repository an alternate, or returns the reason why it cannot be one. */
function borrowObjects(repo: Repository, name: ByteString): ByteString | undefined {
  const gitDir = findServedRepository(absolutePath(name));
  if (gitDir === undefined) {
    return `Cannot borrow objects from '${name}': there is no repository in that folder`;
  }

  const common = commonOf(gitDir);
  if (stat(`${common}/shallow`) !== undefined) {
    return `Cannot borrow objects from '${name}': it is shallow`;
  }

  appendAlternate(repo, `${common}/objects`);
  return undefined;
}

/** The paths below a directory by kind, each with a leading slash. Parents come first. */
function inventory(root: ByteString): Record<"folders" | "files" | "links", ByteString[]> {
  const found = { folders: [""], files: [] as ByteString[], links: [] as ByteString[] };
  for (const folder of found.folders) {
    for (const { name, isDirectory, isSymlink } of listDirectory(root + folder)) {
      const path = `${folder}/${name}`;
      if (!path.startsWith("/.")) {
        found[isSymlink ? "links" : isDirectory ? "folders" : "files"].push(path);
      }
    }
  }
  return found;
}

/** Temporary files, and the list whose relative paths would be wrong elsewhere. */
const NOT_COPIED = /\.lock$|\/tmp_[^/]*$|^\/info\/alternates$/;

/** Gives an object directory all that another has or borrows. */
function copyObjects(from: ByteString, to: ByteString, mayLink: boolean): void {
  const { folders, files, links: [link] } = inventory(from);
  if (link) {
    die(`Cannot copy the repository: '${link.slice(1)}' is a symbolic link; pass --no-local`);
  }
  const lenders = listedAlternates(from).map((path) =>
    isAbsolute(path) ? path : absolutePath(`${from}/${path}`)
  );

  for (const folder of folders) makeDirectories(to + folder);
  for (const file of files) if (!NOT_COPIED.test(file)) linkOrCopy(from + file, to + file, mayLink);
  for (const lender of lenders) appendLine(`${to}/info/alternates`, lender);
}

function linkOrCopy(source: ByteString, target: ByteString, mayLink: boolean): void {
  if (mayLink) {
    try {
      Deno.linkSync(nativePath(source), nativePath(target));
      return;
    } catch (error) {
      if (error instanceof Deno.errors.AlreadyExists) return;
      // The target is on another file system, or on one without links.
    }
  }
  Deno.copyFileSync(nativePath(source), nativePath(target));
}

/** Fills the working tree, and makes it the current directory. */
async function writeFiles(context: Context, origin: ByteString, head: ObjectId): Promise<void> {
  const { repo } = context;
  const { workTree } = repo.paths;
  if (workTree !== undefined) {
    makeDirectories(workTree);
    currentProcess().chdir(nativePath(workTree));
  }

  await withLazyFetch(context, async () => {
    await prefetchLfs(context, origin, head);
    populateWorktree(repo);
  });
}

/** Unsets the variables of the repository in which a clone is started, say from a hook. */
export function leaveRepository(): void {
  for (const variable of LOCAL_VARIABLES) {
    if (!variable.startsWith("GIT_CONFIG")) currentProcess().env.delete(variable);
  }
}
