/**
 * Cloning a repository.
 *
 * @module
 */
import { type ByteString, encodeText, trimSpace } from "../_bytes.ts";
import {
  absolutePath,
  baseName,
  directoryName,
  isAbsolute,
  makeDirectories,
  nativePath,
  realPath,
  removeFile,
  stat,
} from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { canonicalKey, type Config, editConfig, updateConfigFile } from "../config.ts";
import { approximateDate } from "../text/date.ts";
import { GitError } from "../errors.ts";
import { hashAlgorithm, type ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import { parseRefspec, prettyRef, refPrefixes } from "../refs/refspec.ts";
import { initRepository, LOCAL_VARIABLES, type Repository } from "../repository.ts";
import { loadConfig } from "../repository/config_files.ts";
import { FULL_DEPTH } from "../history/shallow.ts";
import { isBundle } from "../transport/bundle.ts";
import { FetchSession, isConnected } from "../transport/fetch_pack.ts";
import type { ReceivedPack } from "../transport/pack_receiver.ts";
import { anonymousUrl, rewriteUrl } from "../transport/remote.ts";
import { findServedRepository } from "../transport/transport.ts";
import { populateWorktree } from "../worktree.ts";
import { type ClonePlan, type CloneShape, planClone } from "./cloning/plan.ts";
import { prepareSite, type Site } from "./cloning/site.ts";
import { stock, type Supply, type Use, wholeStoreAt } from "./cloning/supply.ts";
import { connect, type Exchange, protocolVersion, remoteMessages } from "./connect.ts";
import { recordUpstream } from "./create_branch.ts";
import { registerPartialClone } from "./fetching/download.ts";
import { withLazyFetch } from "./lazy_fetch.ts";
import { prefetchLfs } from "./lfs.ts";
import { asArguments, mustRun, nested, succeeds } from "./nested.ts";
import { refuseUnreadSettings } from "./settings.ts";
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
  /** Whether it is a folder that may be read directly. */
  readonly isNear: boolean;
  /** Its object directory, if the objects are taken from there instead of being fetched. */
  readonly store: ByteString | undefined;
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
  readonly site: Site;
}

/** Checks the options, and prepares the places on disk. */
function openJob(
  context: Context,
  name: ByteString,
  into: ByteString | undefined,
  options: CloneRequest,
): CloneJob {
  const settings = (options.config ?? []).map(parseSetting);
  const config = outsideConfig(context, settings);
  refuseUnreadSettings(context, "clone");

  const shape = readShape(context, config, options);
  const source = describeSource(config, name, options);
  const bare = shape.kind !== "normal";
  const folder = into ?? cloneDirectory(name, bare);
  const { quiet, separateGitDir, workTree } = options;
  const site = prepareSite({ folder, separateGitDir, workTree: bare ? undefined : workTree });

  if (!quiet) context.err(`Cloning into ${bare ? "bare repository " : ""}'${folder}'...\n`);
  return { options, settings, config, shape, source, site };
}

/** Reads the settings again, with those that `includeIf` adds for the new repository and its remote. */
function withConditionalSettings(context: Context, job: CloneJob): CloneJob {
  const { folder, separateGitDir, workTree } = job.site;
  const isInside = job.shape.kind === "normal" && workTree === undefined;
  const gitDir = separateGitDir === undefined
    ? realPath(folder) + (isInside ? "/.git" : "")
    : `${realPath(directoryName(separateGitDir))}/${baseName(separateGitDir)}`;
  const configWith = (extra: CloneJob["settings"]) =>
    loadConfig({
      environment: context.env,
      overrides: [...context.global.overrides, ...job.settings, ...extra],
      paths: { gitDir, commonDir: gitDir, workTree },
    });

  const shape = readShape(context, configWith([]), job.options);
  return { ...job, shape, config: configWith([[`remote.${shape.origin}.url`, job.source.url]]) };
}

/**
 * Copies a repository without checking out, and makes it that of the context. A failure leaves
 * nothing behind. Returns the name of the remote.
 */
export async function copyRepository(
  context: Context,
  name: ByteString,
  into: ByteString | undefined,
  options: CloneRequest,
): Promise<ByteString> {
  const opened = openJob(context, name, into, options);
  try {
    const job = withConditionalSettings(context, opened);
    const supplies = suppliesOf(context, job);
    const plan = await withSession(
      context,
      job,
      (session) => build(context, job, supplies, session),
    );
    if (options.dissociate) await dissociate(context);

    context.reopen();
    for (const remark of shortfalls(job, plan, context.repo.head())) context.warn(remark);
    if (job.source.store && !options.quiet) context.err("done.\n");
    return job.shape.origin;
  } catch (error) {
    context.repositoryIfAny()?.close();
    opened.site.vacate();
    throw error;
  }
}

function wantsFiles({ bare, mirror, noCheckout }: CloneRequest): boolean {
  return !(bare || mirror || noCheckout);
}

/** The ways in which a finished clone is not what the user may expect. */
function shortfalls(
  { options, source }: CloneJob,
  { tips }: ClonePlan,
  head: ObjectId | undefined,
): string[] {
  const limits = historyLimits(options).concat(options.filter === undefined ? [] : "filter");
  const remarks = {
    "No files were checked out, because the remote's default branch does not exist":
      tips.length > 0 && !head && wantsFiles(options),
    "The repository has no commits yet, so the clone is empty": tips.length === 0,
    "--local has no effect unless the source is a folder with its whole history": options.local &&
      !source.store,
    [`The folder was copied whole; for --${limits.join(" and --")}, give it as a file:// URL`]:
      limits.length > 0 && source.store,
  };
  return Object.entries(remarks).flatMap(([text, applies]) => applies ? text : []);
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

  const kind = options.mirror ? "mirror" : options.bare ? "bare" : "normal";
  if (kind !== "normal" && options.separateGitDir !== undefined) {
    die(`Cannot combine --${kind} with --separate-git-dir`);
  }

  return {
    kind,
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

/** Takes the first reading of a name that fits. */
function describeSource(config: Config, name: ByteString, { local = true }: CloneRequest): Source {
  const path = isAbsolute(name) ? name : `${encodeText(currentProcess().cwd())}/${name}`;
  const isFolder = !/^-|:\/\//.test(name) &&
    findServedRepository(isAbsolute(name) ? name : absolutePath(name)) !== undefined;
  const readings: [url: ByteString, fits: () => boolean][] = [
    [path, () => isFolder || isBundle(name)],
    [`${path}.bundle`, () => isBundle(`${name}.bundle`)],
    [name, () => name.includes(":") || rewriteUrl(config, name) !== undefined],
  ];

  const [url] = readings.find(([, fits]) => fits()) ??
    refuse("not_found", `repository '${name}' does not exist`);
  const isNear = isFolder && local;
  return { url, isNear, store: isNear ? wholeStoreAt(url) : undefined };
}

/** Lists every object directory on this machine that the clone draws on. */
function suppliesOf(context: Context, { config, options, source }: CloneJob): Supply[] {
  const { noHardlinks, reference = [], referenceIfAble = [], shared } = options;
  if (source.isNear && !source.store) refuseShallow(config, options);

  const stores = new Map(
    [...reference, ...referenceIfAble].map((name) => [name, wholeStoreAt(absolutePath(name))]),
  );
  const unusable = [...stores.keys()].filter((name) => !stores.get(name));
  const complaint = `Cannot borrow objects from '${
    unusable.join("', '")
  }': only a repository with its whole history can lend them`;
  if (unusable.some((name) => reference.includes(name))) die(complaint);
  if (unusable.length > 0) context.err(`info: ${complaint}\n`);

  const supply = (directory: ByteString | undefined, use: Use) =>
    directory ? [{ directory, use }] : [];
  return [...stores.values()].flatMap((store) => supply(store, "borrow"))
    .concat(supply(source.store, shared ? "borrow" : noHardlinks ? "copy" : "link"));
}

/** Clones an address, by default into a directory of its name; returns the exit code. */
export async function cloneAndCheckOut(
  context: Context,
  url: ByteString,
  directory: ByteString | undefined,
  options: CloneRequest,
): Promise<number> {
  const origin = await copyRepository(context, url, directory, options);
  const { repo } = context;
  const head = wantsFiles(options) && repo.head();
  if (!head) return 0;

  // From here on a failure leaves the repository in place.
  await writeFiles(context, origin, head);
  const code = context.runHook("post-checkout", [repo.algorithm.zero, head, "1"]) ||
    await cloneSubmodules(context, options);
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

/** Plans the clone and carries the plan out: all settings, then all objects, then all refs. */
async function build(
  context: Context,
  job: CloneJob,
  supplies: readonly Supply[],
  session: FetchSession,
): Promise<ClonePlan> {
  const { shape, source, options } = job;
  const prefixes = shape.kind === "mirror" ? ["refs/"] : ["refs/heads/", "refs/tags/"];
  const plan = planClone(
    shape,
    await session.listRefs(["HEAD", ...prefixes, ...refPrefixes(shape.refspecs)]),
  );

  job.site.claim(() => createRepository(context, job, session.objectFormat));
  writeSettings(context, job, plan);
  context.reopen();
  if (options.sparse && !await succeeds(context, ["sparse-checkout", "set"])) {
    throw new Exit(1, "error: Cannot make the checkout sparse\n");
  }
  if (plan.branch !== undefined) {
    context.reopen().refs.setSymbolic("HEAD", plan.branch);
    if (shape.kind === "normal") {
      recordUpstream(context, prettyRef(plan.branch), shape.origin, [plan.branch], true);
    }
  }

  stock(context.repo.objects.directory, supplies);
  context.reopen();
  const pack = source.store === undefined
    ? await fetchObjects(context, job, session, plan.tips)
    : undefined;

  publish(context.reopen(), job, plan, new Set(pack?.isSelfContained ? pack.ids : []));
  return plan;
}

/** Writes the refs of a plan, but none unless all of them are sound. `complete` needs no check. */
function publish(
  repo: Repository,
  { options, shape, source }: CloneJob,
  plan: ClonePlan,
  complete: ReadonlySet<ObjectId>,
): void {
  const { objects, refs } = repo;
  const arrived = plan.loose.filter(([, id]) => objects.hasLocally(id));
  // A folder's history is trusted to be whole, which keeps a local clone from reading all of it.
  const promised = source.store !== undefined || options.filter !== undefined;
  const tips = [...plan.tips, ...arrived.map(([, id]) => id)];
  if (!isConnected(repo, tips.filter((id) => !complete.has(id)), { promised })) {
    refuse(
      source.store === undefined ? "protocol" : "corrupt",
      "The remote's history is incomplete",
    );
  }

  const message = `clone: from ${anonymousUrl(source.url)}`;
  const updates = arrived.map(([name, id]) => {
    const detaches = name === "HEAD" && plan.branch === undefined;
    const newId = (detaches ? peelTo(objects, id, "commit") : id) ??
      die(`Cannot check out '${shape.branch ?? name}': it is not a commit`);
    return { name, newId, message, noDeref: detaches, skipReflog: name !== "HEAD" };
  });

  refs.rewritePacked((packed) => {
    for (const [name, id] of plan.packed) packed.set(name, { id });
    return packed.size > 0;
  });
  for (const update of updates) refs.update(update);
  // The reflog of a symbolic ref starts with the value of its target, so it comes last.
  if (plan.remoteHead !== undefined) {
    refs.setSymbolic(`refs/remotes/${shape.origin}/HEAD`, plan.remoteHead, message);
  }
}

/** Makes an empty repository, and gives it to the context. */
function createRepository(context: Context, job: CloneJob, hashName: string): void {
  const { options, config, shape, site: { folder, workTree, separateGitDir } } = job;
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

async function fetchObjects(
  context: Context,
  { options, config, shape }: CloneJob,
  session: FetchSession,
  tips: readonly ObjectId[],
): Promise<ReceivedPack | undefined> {
  const { repo } = context;
  const { depth, shallowSince } = options;
  // The tips that `--reference` provides need not come, unless the remote must say where to cut.
  const isWhole = historyLimits(options).length === 0;
  const wants = tips.filter((id) => !(isWhole && repo.objects.hasLocally(id)));
  if (wants.length === 0) return undefined;

  const showsProgress = options.progress ??
    (!options.quiet && currentProcess().isTerminal("stderr"));
  const messages = remoteMessages(context);
  const { offeredRoots, pack } = await session.fetch(repo, {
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
  return pack;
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

/** The environment without what names a repository. */
function withoutRepository(context: Context): Context["env"] {
  const hidden = ["GIT_OBJECT_DIRECTORY", "GIT_INDEX_FILE", "GIT_COMMON_DIR"];
  return { get: (name) => hidden.includes(name) ? undefined : context.env.get(name) };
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
