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
  stat,
} from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { canonicalKey, type Config, editConfig, updateConfigFile } from "../config.ts";
import { approximateDate } from "../date.ts";
import { hashAlgorithm, type ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { RefUpdate } from "../refs/ref_store.ts";
import { REF_RULES } from "../refspec.ts";
import { initRepository, LOCAL_VARIABLES, type Repository } from "../repository.ts";
import { loadConfig } from "../config_files.ts";
import { isBundle } from "../transport/bundle.ts";
import { FetchSession, isConnected, type RemoteRef } from "../transport/fetch_pack.ts";
import { anonymousUrl, rewriteUrl } from "../transport/remote.ts";
import { findServedRepository } from "../transport/transport.ts";
import { populateWorktree } from "../worktree.ts";
import { connect, type Exchange, protocolVersion, remoteMessages } from "./_connect.ts";
import { installTracking } from "./_create_branch.ts";
import { registerPartialClone } from "./fetching/_download.ts";
import { withLazyFetch } from "./_lazy_fetch.ts";
import { prefetchLfs } from "./_lfs.ts";
import { asArguments, mustRun, nested, succeeds } from "./_nested.ts";
import { reportUnreadSettings } from "./_settings.ts";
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

/** The directory that a clone of an address gets. */
export function cloneDirectory(url: ByteString, bare: boolean): ByteString {
  // A password must never end up in the name of a folder.
  const address = trimSpace(url).replace(/^.*?:\/\//, "").replace(/^[^/]*@/, "");
  const parts = address.split("/").filter((part) => part !== "");
  if (parts.at(-1) === ".git") parts.pop();

  // With a host alone, the part behind its colon can be a port.
  const last = parts.length === 1 ? parts[0]!.replace(/:\d*$/, "") : parts.at(-1) ?? "";
  const stem = last.slice(last.lastIndexOf(":") + 1).replace(/\.(git|bundle)$/, "");
  // deno-lint-ignore no-control-regex
  const name = trimSpace(stem.replace(/[\x00-\x20]+/g, " "));
  if (name === "") die("Cannot derive a folder's name from this address; give one after it");
  return bare ? `${name}.git` : name;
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

interface Wanted {
  readonly name: ByteString;
  readonly id: ObjectId;
  readonly peer: ByteString | undefined;
}

/** Copies a repository without checking out, and makes it that of the context. A failure leaves nothing behind. */
export async function copyRepository(
  context: Context,
  name: ByteString,
  into: ByteString | undefined,
  options: CloneRequest,
): Promise<{ origin: ByteString; populated: boolean }> {
  const bare = options.bare || options.mirror === true;
  if (bare && options.separateGitDir !== undefined) {
    die("Cannot combine --bare with --separate-git-dir");
  }
  const depthText = options.depth;
  const settings = (options.config ?? []).map((text): [ByteString, ByteString | undefined] => {
    const equals = text.indexOf("=");
    const key = equals < 0 ? text : text.slice(0, equals);
    try {
      return [canonicalKey(key), equals < 0 ? "true" : text.slice(equals + 1)];
    } catch {
      die("Cannot store the settings of --config");
    }
  });
  for (const pathspec of options.submodules ?? []) settings.push(["submodule.active", pathspec]);
  const outside = outsideConfig(context, settings);
  reportUnreadSettings(context, "clone", outside);
  let url = name;
  const path = localPath(name);
  const bundle = path === undefined && !name.startsWith("-") && stat(name)?.isFile &&
    isBundle(name);
  if (path !== undefined || bundle) {
    // Kept as it was typed: `.` stays at its end.
    url = isAbsolute(name) ? name : `${encodeText(currentProcess().cwd())}/${name}`;
  } else if (rewriteUrl(outside, name) === undefined && !name.includes(":")) {
    refuse("not_found", `Cannot find a repository at '${name}'`);
  }
  if (depthText !== undefined && !(/^\d+$/.test(depthText) && Number(depthText) > 0)) {
    die(`--depth must be a number above zero, not '${depthText}'`);
  }
  const directory = (into ?? cloneDirectory(name, bare)).replace(/(.)\/+$/, "$1");
  const existed = lstat(directory) !== undefined;
  if (existed && (!isDirectory(directory) || listDirectory(directory).length > 0)) {
    refuse(
      "exists",
      `Cannot clone into '${directory}': it already exists and is not empty`,
    );
  }
  const separate = options.separateGitDir;
  if (
    separate !== undefined && stat(separate) !== undefined && listDirectory(separate).length > 0
  ) {
    die(`Cannot put the repository at '${separate}': it already exists and is not empty`);
  }
  const workTreeEnv = bare ? undefined : options.workTree;
  if (workTreeEnv !== undefined && stat(workTreeEnv) !== undefined) {
    die(`Cannot put the working tree at '${workTreeEnv}': it already exists`);
  }

  const origin = options.origin ?? outside.get("clone.defaultremotename") ?? "origin";
  if (!isRefName(`refs/remotes/${origin}/test`)) {
    die(`'${origin}' is not allowed as the name of a remote`);
  }
  const quiet = options.quiet === true;
  if (!quiet) {
    context.err(
      bare
        ? `Cloning into bare repository '${directory}'...\n`
        : `Cloning into '${directory}'...\n`,
    );
  }
  const target = absolutePath(directory);
  let populated: boolean;
  const made: ByteString[] = [];
  try {
    if (!existed) made.push(target);
    if (workTreeEnv !== undefined) made.push(absolutePath(workTreeEnv));
    if (separate !== undefined && stat(separate) === undefined) made.push(absolutePath(separate));
    try {
      makeDirectories(target);
    } catch (error) {
      die(`Cannot create the folder '${directory}': ${(error as Error).message}`);
    }
    const fetchUrl = rewriteUrl(outside, url) ?? url;
    populated = await cloneInto(context, {
      options,
      bare,
      origin,
      url,
      fetchUrl,
      settings,
      outside,
      target,
      workTree: workTreeEnv === undefined ? undefined : absolutePath(workTreeEnv),
      local: localPath(fetchUrl),
      quiet,
    });
  } catch (error) {
    context.repositoryIfAny()?.close();
    for (const one of made) {
      try {
        Deno.removeSync(nativePath(one), { recursive: true });
      } catch { /* It was never made. */ }
    }
    if (existed) {
      for (const entry of listDirectory(target)) {
        Deno.removeSync(nativePath(`${target}/${entry.name}`), { recursive: true });
      }
    }
    throw error;
  }
  return { origin, populated };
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
  return await checkOut(context, origin, options.quiet === true) ||
    await cloneSubmodules(context, options);
}

async function cloneSubmodules(context: Context, options: CloneRequest): Promise<number> {
  if (!options.submodules?.length) return 0;
  return (await nested(context, [
    "submodule",
    "update",
    "--init",
    "--recursive",
    ...asArguments({ quiet: options.quiet, singleBranch: options.singleBranch }),
    ...(options.shallowSubmodules ? ["--depth=1"] : []),
    ...(options.remoteSubmodules ? ["--remote", "--no-fetch"] : []),
    ...(options.alsoFilterSubmodules ? asArguments({ filter: options.filter }) : []),
  ])).code;
}

/** The Git directory that a plain path leads to. */
function localPath(name: ByteString): ByteString | undefined {
  if (name.startsWith("-") || name.includes("://")) return undefined;
  return findServedRepository(isAbsolute(name) ? name : absolutePath(name));
}

interface CloneRun {
  options: CloneRequest;
  bare: boolean;
  origin: ByteString;
  url: ByteString;
  fetchUrl: ByteString;
  settings: [ByteString, ByteString | undefined][];
  outside: Config;
  target: ByteString;
  workTree: ByteString | undefined;
  local: ByteString | undefined;
  quiet: boolean;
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

/** Which refs a clone takes, and that those below `prefix` go below `top`. */
interface RefScope {
  mirror: boolean;
  single: boolean;
  noTags: boolean;
  prefix: ByteString;
  top: ByteString;
  wantedBranch: ByteString | undefined;
}

/** Decides which refs come and what `HEAD` will be, and records the refspec. */
function chooseRefs(
  context: Context,
  { bare, origin, outside }: CloneRun,
  scope: RefScope,
  refs: readonly RemoteRef[],
) {
  const { mirror, single, noTags, prefix, top, wantedBranch } = scope;
  const put = settingsWriter(context);
  const heads = refs.filter((ref) => ref.id !== undefined);
  const head = heads.find((ref) => ref.name === "HEAD");
  const headTarget = guessHead(head, heads);
  const branchRef = wantedBranch === undefined
    ? undefined
    : heads.find((ref) => ref.name === `refs/heads/${wantedBranch}`) ??
      heads.find((ref) => ref.name === `refs/tags/${wantedBranch}`);
  const wanted: Wanted[] = [];
  const take = (ref: RemoteRef): void => {
    if (!ref.name.startsWith(prefix) || !isRefName(ref.name)) return;
    wanted.push({ name: ref.name, id: ref.id!, peer: top + ref.name.slice(prefix.length) });
  };
  const takeTag = (ref: RemoteRef): void => {
    if (!ref.name.startsWith("refs/tags/") || !isRefName(ref.name)) return;
    if (mirror) return;
    wanted.push({ name: ref.name, id: ref.id!, peer: ref.name });
  };
  if (single) {
    const chosen = wantedBranch === undefined ? headTarget : branchRef;
    if (chosen === undefined && wantedBranch !== undefined) {
      context.warn(`The remote has no branch '${wantedBranch}'`);
    }
    if (wantedBranch === undefined && head?.id !== undefined) {
      wanted.push({ name: "HEAD", id: head.id, peer: undefined });
    }
    if (chosen !== undefined) {
      take(chosen);
      takeTag(chosen);
    }
  } else {
    if (head?.id !== undefined) wanted.push({ name: "HEAD", id: head.id, peer: undefined });
    for (const ref of heads) take(ref);
    if (!mirror && !noTags) { for (const ref of heads) takeTag(ref); }
  }
  const empty = wanted.length === 0;
  let ours: RemoteRef | undefined;
  let unborn: ByteString | undefined;

  if (wantedBranch !== undefined) {
    ours = branchRef;
    if (ours === undefined) {
      refuse("not_found", `Cannot clone '${wantedBranch}': ${origin} has no such branch or tag`);
    }
  } else if (headTarget !== undefined) ours = headTarget;
  else if (head === undefined) {
    if (empty) {
      context.warn("The repository has no commits yet, so the clone is empty");
    }
    const told = refs.find((ref) => ref.name === "HEAD" && ref.id === undefined)?.symbolic;
    unborn = told?.startsWith("refs/heads/")
      ? told
      : `refs/heads/${defaultBranchOf(context, outside) ?? "master"}`;
    ours = heads.find((ref) => ref.name === unborn);
  }
  if (mirror || !bare) {
    let spec: ByteString | undefined = `+${prefix}*:${top}*`;
    if (single && !mirror) {
      if (wantedBranch !== undefined) {
        spec = ours!.name.startsWith("refs/tags/")
          ? `+${ours!.name}:${ours!.name}`
          : `+${ours!.name}:${top}${wantedBranch}`;
      } else if (headTarget !== undefined) {
        spec = `+${headTarget.name}:${top}${headTarget.name.slice(11)}`;
      } else spec = undefined;
    }
    if (spec !== undefined) {
      put(`remote.${origin}.fetch`, spec, true);
      if (mirror) put(`remote.${origin}.mirror`, "true");
    }
  }
  return { heads, head, headTarget, wanted, empty, ours, unborn };
}

function storeRefs(
  context: Context,
  clone: CloneRun,
  { single, noTags, top }: RefScope,
  chosen: ReturnType<typeof chooseRefs>,
): void {
  const { heads, head, headTarget, wanted, ours, unborn } = chosen;
  const { bare, origin } = clone;
  const { repo } = context;
  const message = `clone: from ${anonymousUrl(clone.url)}`;
  const updates: RefUpdate[] = wanted.filter((one) => one.peer !== undefined).map((one) => ({
    name: one.peer!,
    newId: one.id,
    message,
    skipReflog: !one.peer!.startsWith("refs/heads/") && !one.peer!.startsWith("refs/remotes/"),
  }));
  writeClonedRefs(repo, updates);
  if (single && !noTags) {
    const followed = heads.filter(({ name, id }) =>
      name.startsWith("refs/tags/") && isRefName(name) && repo.objects.hasLocally(id!)
    );
    repo.refs.transaction(followed.map(({ name, id }) => ({ name, newId: id, message })));
  }
  if (headTarget !== undefined && !bare) {
    const peer = wanted.find((one) => one.name === headTarget.name)?.peer;
    if (peer !== undefined) repo.refs.setSymbolic(`${top}HEAD`, peer, message);
  }
  const upstream = (branch: ByteString, merge: ByteString): void =>
    installTracking(context, branch, origin, [merge], true);
  if (ours?.name.startsWith("refs/heads/")) {
    repo.refs.setSymbolic("HEAD", ours.name);
    if (!bare) {
      repo.refs.update({ name: "HEAD", newId: ours.id!, message });
      upstream(ours.name.slice(11), ours.name);
    }
  } else if (ours !== undefined) {
    const commit = peelTo(repo.objects, ours.id!, "commit");
    repo.refs.update({ name: "HEAD", newId: commit!, noDeref: true, message });
  } else if (head?.id !== undefined) {
    repo.refs.update({ name: "HEAD", newId: head.id, noDeref: true, message });
  } else if (unborn !== undefined) {
    repo.refs.setSymbolic("HEAD", unborn);
    if (!bare) upstream(unborn.slice(11), unborn);
  }
}

/** Makes the repository and fetches; returns whether anything came. */
async function cloneInto(context: Context, clone: CloneRun): Promise<boolean> {
  const { options, bare, origin, outside, quiet } = clone;
  const mirror = options.mirror === true;
  let isLocal = clone.local !== undefined && options.local !== false;
  if (isLocal) {
    const ignored = {
      "depth": options.depth,
      "shallow-since": options.shallowSince,
      "shallow-exclude": options.shallowExclude?.[0],
      "filter": options.filter,
    };
    for (const [option, value] of Object.entries(ignored)) {
      if (value !== undefined) {
        context.warn(`--${option} has no effect when a folder is copied; give it as a file:// URL`);
      }
    }
    if (stat(`${clone.local}/shallow`) !== undefined) {
      if ((options.rejectShallow ?? outside.bool("clone.rejectshallow"))) {
        die("Cannot clone a shallow repository with --reject-shallow");
      }
      if (options.local) {
        context.warn("Fetching instead of copying files, because the source is shallow");
      }
      isLocal = false;
    }
  }
  if (options.local && !isLocal) context.warn("--local has no effect on this kind of source");
  const deepenable = !isLocal;
  const depth = deepenable && options.depth !== undefined ? Number(options.depth) : undefined;
  const sinceText = deepenable ? options.shallowSince : undefined;
  const not = deepenable ? options.shallowExclude ?? [] : [];
  const deepen = depth !== undefined || sinceText !== undefined || not.length > 0;
  const filter = deepenable ? options.filter : undefined;
  // A local clone ignores the depth, but still takes one branch because of it.
  const limited = options.depth !== undefined || options.shallowSince !== undefined ||
    (options.shallowExclude ?? []).length > 0;
  const single = options.singleBranch ?? limited;
  const noTags = options.tags === false;
  const transport = connect(context, clone.local ?? clone.fetchUrl, {
    command: "clone",
    program: options.uploadPack,
    config: outside,
    open: options.open,
  });
  const messages = remoteMessages(context);
  try {
    const session = await FetchSession.open(transport, {
      version: protocolVersion(context, outside),
      serverOptions: options.serverOption ?? [],
    });
    const prefix = mirror ? "refs/" : "refs/heads/";
    const top = mirror ? "refs/" : bare ? "refs/heads/" : `refs/remotes/${origin}/`;
    const wantedBranch = options.branch;
    const prefixes = ["HEAD", prefix];
    if (wantedBranch !== undefined) {
      for (const rule of REF_RULES) prefixes.push(rule(wantedBranch));
    }
    if (!noTags) prefixes.push("refs/tags/");
    const refs = await session.listRefs(prefixes);
    const algorithm = hashAlgorithm(session.objectFormat);
    if (algorithm === undefined) {
      refuse("protocol", `The remote's hash '${session.objectFormat}' is unknown`);
    }
    const template = templateOf(context, options.template, outside);
    const { repository } = initRepository(clone.target, {
      environment: withoutRepository(context),
      overrides: context.global.overrides,
      fsync: options.fsync ?? true,
      bare,
      initialBranch: defaultBranchOf(context, outside),
      ...(algorithm.name === "sha1" ? {} : { algorithm }),
      template,
      ...(options.separateGitDir === undefined
        ? {}
        : { separateGitDir: absolutePath(options.separateGitDir!) }),
      ...(clone.workTree === undefined ? {} : { workTree: clone.workTree, gitDir: clone.target }),
    });
    context.adopt(repository);
    const put = settingsWriter(context);
    for (const [key, value] of clone.settings) put(key, value ?? "true", true);
    if (bare) put("core.bare", "true");
    put(`remote.${origin}.url`, clone.url);
    if (noTags) put(`remote.${origin}.tagOpt`, "--no-tags");
    addReferences(context, repository, options.reference ?? [], options.referenceIfAble ?? []);
    if (options.sparse && !await succeeds(context, ["sparse-checkout", "set"])) {
      throw new Exit(1, "error: Cannot make the checkout sparse\n");
    }
    const repo = context.reopen();

    const scope = { mirror, single, noTags, prefix, top, wantedBranch };
    const chosen = chooseRefs(context, clone, scope, refs);
    if (algorithm.name !== "sha1") restateObjectFormat(repo);
    const { wanted, empty } = chosen;
    if (filter !== undefined) registerPartialClone(context, origin, filter);
    if (isLocal) {
      if (options.shared) {
        appendAlternate(repo, `${commonOf(clone.local!)}/objects`);
      } else {
        copyObjects(
          `${commonOf(clone.local!)}/objects`,
          repo.objects.directory,
          !options.noHardlinks,
        );
        if (!quiet) context.err("done.\n");
      }
      repo.objects.refresh();
    } else if (!empty) {
      await session.fetch(repo, {
        wants: wanted.map((one) => one.id),
        cloning: true,
        depth,
        since: sinceText === undefined ? undefined : approximateDate(sinceText),
        not,
        filter,
        includeTags: single && !noTags,
        remoteRefs: refs,
        strict: outside.bool("fetch.fsckobjects") ?? outside.bool("transfer.fsckobjects") ?? false,
        quiet: quiet || !(options.progress || currentProcess().isTerminal("stderr")),
        remoteMessage: messages.write,
        ...options.transfer,
      });
      messages.end();
      const shallow = readTextIfAny(`${repo.paths.commonDir}/shallow`);
      if (
        shallow !== undefined && !deepen &&
        (options.rejectShallow ?? outside.bool("clone.rejectshallow"))
      ) {
        die("Cannot clone a shallow repository with --reject-shallow");
      }
      if (!isConnected(repo, wanted.map((one) => one.id), { promised: filter !== undefined })) {
        refuse("protocol", "The remote's history is incomplete");
      }
    }
    await session.close();
    storeRefs(context, clone, scope, chosen);
    if (options.dissociate && stat(`${repo.objects.directory}/info/alternates`) !== undefined) {
      await mustRun(context, ["repack", "-a", "-d", "-q"]);
      Deno.removeSync(nativePath(`${repo.objects.directory}/info/alternates`));
      repo.objects.refresh();
    }
    context.reopen();
    return !empty;
  } catch (error) {
    messages.end();
    await transport.close();
    throw error;
  }
}

/** Moves the setting of the hash behind those of the remote, where Git writes it once it knows it. */
function restateObjectFormat({ paths, algorithm }: Repository): void {
  const file = `${paths.commonDir}/config`;
  const put = (text: ByteString, value?: ByteString) =>
    editConfig(text, `file ${file}`, "extensions.objectformat", value, { all: true }).text;
  updateConfigFile(file, (text) => put(put(text), algorithm.name));
}

function commonOf(gitDir: ByteString): ByteString {
  const text = readTextIfAny(`${gitDir}/commondir`);
  return text === undefined ? gitDir : absolutePath(`${gitDir}/${text.trim()}`);
}

/** The environment without what names a repository. */
function withoutRepository(context: Context): Context["env"] {
  return {
    get: (name) =>
      name === "GIT_OBJECT_DIRECTORY" || name === "GIT_INDEX_FILE" || name === "GIT_COMMON_DIR"
        ? undefined
        : context.env.get(name),
  };
}

/** Many refs at once go into `packed-refs`, as a fresh repository has no others. */
function writeClonedRefs(repo: Repository, updates: RefUpdate[]): void {
  if (updates.length === 0) return;
  repo.refs.rewritePacked((map) => {
    for (const update of updates) map.set(update.name, { id: update.newId! });
    return true;
  });
}

function guessHead(
  head: RemoteRef | undefined,
  refs: readonly RemoteRef[],
): RemoteRef | undefined {
  if (head === undefined) return undefined;
  if (head.symbolic !== undefined) return refs.find((ref) => ref.name === head.symbolic);
  // An old server does not tell: a branch at the same commit stands in.
  const same = refs.filter((ref) => ref.name.startsWith("refs/heads/") && ref.id === head.id);
  return same.find((ref) => ref.name === "refs/heads/master") ??
    same.find((ref) => ref.name === "refs/heads/main") ?? same[0];
}

function appendAlternate(repo: Repository, directory: ByteString): void {
  makeDirectories(`${repo.objects.directory}/info`);
  Deno.writeFileSync(
    nativePath(`${repo.objects.directory}/info/alternates`),
    fromByteString(`${directory}\n`),
    { append: true },
  );
}

function addReferences(
  context: Context,
  repo: Repository,
  required: readonly ByteString[],
  optional: readonly ByteString[],
): void {
  for (const [list, must] of [[required, true], [optional, false]] as const) {
    for (const name of list) {
      const gitDir = findServedRepository(absolutePath(name));
      if (gitDir === undefined) {
        const text = `Cannot borrow objects from '${name}': there is no repository in that folder`;
        if (must) die(text);
        context.err(`info: Cloning without '${name}'. ${text}\n`);
        continue;
      }
      const common = commonOf(gitDir);
      if (stat(`${common}/shallow`) !== undefined) {
        const text = `Cannot borrow objects from '${name}': it is shallow`;
        if (must) die(text);
        context.err(`info: Cloning without '${name}'. ${text}\n`);
        continue;
      }
      appendAlternate(repo, `${common}/objects`);
    }
  }
}

/** Copies an object directory, by links where the file system allows. */
function copyObjects(from: ByteString, to: ByteString, link: boolean): void {
  const visit = (source: ByteString, target: ByteString, relative: ByteString): void => {
    makeDirectories(target);
    for (const entry of listDirectory(source)) {
      if (entry.name.startsWith(".") && relative === "") continue;
      const at = `${source}/${entry.name}`, into = `${target}/${entry.name}`;
      const path = relative === "" ? entry.name : `${relative}/${entry.name}`;
      if (entry.isSymlink) {
        die(`Cannot copy the repository: '${path}' is a symbolic link; pass --no-local`);
      }
      if (entry.isDirectory) {
        visit(at, into, path);
        continue;
      }
      if (entry.name.endsWith(".lock") || /^tmp_/.test(entry.name)) continue;
      if (path === "info/alternates") {
        for (const line of (readTextIfAny(at) ?? "").split("\n")) {
          if (line === "" || line.startsWith("#")) continue;
          const absolute = isAbsolute(line) ? line : absolutePath(`${from}/${line}`);
          Deno.writeFileSync(nativePath(into), fromByteString(`${absolute}\n`), { append: true });
        }
        continue;
      }
      if (link) {
        try {
          Deno.linkSync(nativePath(at), nativePath(into));
          continue;
        } catch (error) {
          if (error instanceof Deno.errors.AlreadyExists) continue;
          // Another file system, or one without links.
        }
      }
      Deno.copyFileSync(nativePath(at), nativePath(into));
    }
  };
  visit(from, to, "");
}

async function checkOut(context: Context, origin: ByteString, quiet: boolean): Promise<number> {
  const repo = context.reopen();
  const head = repo.head();
  if (head === undefined) {
    context.warn("No files were checked out, because the remote's default branch does not exist");
    return 0;
  }
  if (repo.headBranch() === undefined && !quiet) adviseDetached(context, head);
  const { workTree } = repo.paths;
  if (workTree !== undefined) {
    makeDirectories(workTree);
    currentProcess().chdir(nativePath(workTree));
  }
  await withLazyFetch(context, async () => {
    await prefetchLfs(context, origin, head);
    populateWorktree(repo);
  });
  return context.runHook("post-checkout", [repo.algorithm.zero, head, "1"]) === 0 ? 0 : 1;
}

/** Unsets the variables of the repository in which a clone is started, say from a hook. */
export function leaveRepository(): void {
  for (const variable of LOCAL_VARIABLES) {
    if (!variable.startsWith("GIT_CONFIG")) currentProcess().env.delete(variable);
  }
}
