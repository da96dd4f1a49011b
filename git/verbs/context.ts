/**
 * The surroundings of a verb: repository, settings, environment, hooks and output.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { isDenial, throwIfDenial } from "../../_internal/permissions.ts";
import {
  type ByteString,
  decodeText,
  encodeText,
  fromByteString,
  toByteString,
} from "../_bytes.ts";
import {
  absolutePath,
  exists,
  isAbsolute,
  isDirectory,
  lstat,
  nativePath,
  normalisePath,
  readTextIfAny,
  realPath,
  stat,
} from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { isExecutable, runChild, shellPath, type Variables } from "../system/program.ts";
import { type Config, expandHome, writeSettings } from "../config.ts";
import { GitError, type GitErrorCode, type GitErrorReason, outsideRepository } from "../errors.ts";
import {
  type Environment,
  identity,
  type IdentityOptions,
  UnknownIdentityError,
} from "../ident.ts";
import { LockFile } from "../lock_file.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { Repository, type RepositoryPaths } from "../repository.ts";
import { spellPaths } from "../worktree/precomposed.ts";
import { discoverRepository, prefixWithin } from "../repository/discovery.ts";
import { loadConfig } from "../repository/config_files.ts";
import {
  abbreviate,
  AmbiguousIdError,
  defaultAbbreviation,
  findRevision,
  type RevisionOptions,
  throwIfDamaged,
} from "../revision.ts";
import type { HttpTransportOptions } from "../transport/http_transport.ts";
import type { CommandRunner } from "./nested.ts";
import { commandPromisor } from "./promisor.ts";
import { chooseWorkTree, namedRepository } from "./refs/layout.ts";
import { parseSignature } from "../objects/objects.ts";

/** Colons in braces belong to the revision. `:/`, `:!`, `:^` and `:(` begin a search or a pathspec. */
const PATH_IN_REVISION =
  /^(?:(?<revision>(?:[^:{]|\{[^}]*\})+):|:(?:(?<stage>[0-3]):|(?![/!^(:])))(?<path>.+)$/s;

/** Ends a command with a message and an exit code. */
export class Exit extends Error {
  readonly code: number;
  /** Text for standard error; may be empty. */
  readonly text: ByteString;
  /** `cause` is the error that a program gets in its place. */
  constructor(code: number, text: ByteString = "", cause?: GitError) {
    super(text, { cause });
    this.code = code;
    this.text = text;
  }
}

/** Fails with `fatal: …` and 128. */
export function die(message: ByteString, code = 128): never {
  throw new Exit(code, `fatal: ${message}\n`);
}

/** Fails with `fatal: …` and 128, and with a code for programs. */
export function refuse(code: GitErrorCode, message: ByteString): never {
  throw new Exit(128, `fatal: ${message}\n`, new GitError(code, message));
}

/** Fails as {@linkcode die} does, with a reason for programs. */
export function decline(reason: GitErrorReason, message: ByteString): never {
  throw new Exit(128, `fatal: ${message}\n`, new GitError("refused", message, { reason }));
}

/** The same failure with another exit code, as where Git reports the failure of a child. Other errors are returned as they are. */
export function withExitCode(error: unknown, code: number): unknown {
  if (error instanceof GitError) return new Exit(code, `fatal: ${error.message}\n`, error);
  if (error instanceof Exit) return new Exit(code, error.text, error.cause as GitError | undefined);
  return error;
}

/** Whether an error says that the reader of a pipe has gone. */
export function isBrokenPipe(error: unknown): boolean {
  return error instanceof Deno.errors.BrokenPipe || (error as { code?: string })?.code === "EPIPE";
}

const environment: Environment = {
  get(name: string): ByteString | undefined {
    const { env } = currentProcess();
    // Windows' own shells do not set `HOME`.
    const value = env.get(name) ?? (name === "HOME" ? env.get("USERPROFILE") : undefined);
    return value === undefined ? undefined : encodeText(value);
  },
};

/** Options from the command line before the command's name. */
export interface GlobalOptions {
  gitDir?: ByteString;
  workTree?: ByteString;
  bare?: boolean;
  /** The user's current directory, if `-C` has left it. */
  launchDirectory?: ByteString;
  overrides: [ByteString, ByteString | undefined][];
  noPager: boolean;
  paginate: boolean;
}

/** The sources of the editor, in the order of preference that git-var documents. */
const EDITORS: readonly { read(context: Context): ByteString | undefined; needsScreen?: true }[] = [
  { read: ({ env }) => env.get("GIT_EDITOR") },
  { read: ({ config }) => config.get("core.editor") },
  { read: ({ env }) => env.get("VISUAL"), needsScreen: true },
  { read: ({ env }) => env.get("EDITOR") },
  { read: () => exists("/usr/bin/editor") ? "editor" : "vi", needsScreen: true },
];

/** The size of the buffer for standard output, in bytes. */
const OUT_SIZE = 65536;

/** The context of one verb or command. */
export class Context {
  /** Environment variables. */
  readonly env: Environment = environment;
  readonly global: GlobalOptions;
  /** Where the command started, below the top of the worktree, with a trailing slash; or "". */
  prefix: ByteString = "";
  /** The directory in which the command was started. */
  readonly startDirectory: ByteString;
  /** Like `prefix`, but before any `-C`. */
  #currentFolder: ByteString = "";
  #out: Uint8Array | undefined;
  #outSize = 0;
  #repository: Repository | undefined;
  /** Other repositories and earlier openings of this one, which a caller may still be reading. */
  readonly #replaced: Repository[] = [];
  #looked = false;
  #config: Config | undefined;
  #abbrev: number | undefined;
  /** Whether the command works without a repository, even where `GIT_DIR` names none. */
  worksAnywhere = false;
  /**
   * Whether a revision must name an object that is there, and damage on the way to it is an error.
   * The command line takes any whole id, and passes over a damaged ref.
   */
  checksRevisions = false;
  /** Whether a user sees a stopped commit's message again. If not, a line with `#` is text. */
  showsDrafts = true;
  /** The exceptions to {@linkcode Context.checksRevisions}: ids that need not name an object. */
  mayBeAbsent: (id: ObjectId) => boolean = () => false;
  /** LFS pointers that were checked out as they are: a checkout cannot wait for the network. */
  missingLfsBlobs: ObjectId[] = [];
  /** Called before a partial clone blocks to fetch objects. It may throw to prevent that. */
  beforeLazyFetch: ((ids: readonly ObjectId[]) => void) | undefined =
    currentProcess().beforeLazyFetch;
  /** The cause of a failure that a verb reports by its exit code. */
  failureReason: GitErrorReason | undefined;
  /** The error behind an exit code, where a verb has printed it and gone on. */
  failureCause: GitError | undefined;
  /** The people that a verb acts for. The environment could not hold a name that is not UTF-8. */
  standIns: Partial<Record<"author" | "committer", ByteString>> = {};
  /** A program's own signal and credentials for HTTP requests. */
  readonly http: Pick<HttpTransportOptions, "credentials" | "signal"> = {
    ...currentProcess().http,
  };
  /** Receives output instead of standard output, when set. */
  capture: ((data: Uint8Array) => void) | undefined;

  /** Passed in, because the commands depend on this file. */
  readonly runCommand: CommandRunner;

  constructor(
    global: GlobalOptions = { overrides: [], noPager: true, paginate: false },
    runCommand: CommandRunner = (args) =>
      refuse("usage", `cannot run 'git ${args.join(" ")}' here`),
  ) {
    this.runCommand = runCommand;
    this.global = global;
    this.startDirectory = currentDirectory();
  }

  /** Gives back the files of the repository, for commands that run inside another program. */
  close(): void {
    for (const repository of [...this.#replaced, this.#repository]) repository?.close();
  }

  /** Has another repository closed along with this context. */
  closeLater(repository: Repository): void {
    this.#replaced.push(repository);
  }

  /** Writes to standard output (buffered). Data is copied. */
  out(data: ByteString | Uint8Array): void {
    if (this.capture !== undefined) {
      this.capture(typeof data === "string" ? fromByteString(data) : data.slice());
      return;
    }
    const size = data.length;
    if (size > OUT_SIZE) {
      this.flush();
      currentProcess().out(typeof data === "string" ? fromByteString(data) : data);
      return;
    }
    if (this.#outSize + size > OUT_SIZE) this.flush();
    const out = this.#out ??= new Uint8Array(OUT_SIZE);
    let at = this.#outSize;
    if (typeof data !== "string") out.set(data, at);
    else for (let i = 0; i < size; i++) out[at++] = data.charCodeAt(i);
    this.#outSize += size;
  }

  /** Writes the first `length` bytes of `data`, which may be used again afterwards. */
  outBytes(data: Uint8Array, length: number): void {
    if (this.capture !== undefined || length > 256 || this.#outSize + length > OUT_SIZE) {
      this.out(data.subarray(0, length));
      return;
    }
    const out = this.#out ??= new Uint8Array(OUT_SIZE);
    for (let i = 0, at = this.#outSize; i < length; i++) out[at++] = data[i]!;
    this.#outSize += length;
  }

  /** Writes what is buffered. */
  flush(): void {
    const size = this.#outSize;
    this.#outSize = 0;
    if (size > 0) currentProcess().out(this.#out!.subarray(0, size));
  }

  /** Writes to standard error. */
  err(text: ByteString): void {
    this.flush();
    printError(text);
  }

  /** `warning: …` on standard error. */
  warn(text: ByteString): void {
    this.err(`warning: ${text}\n`);
  }

  /** `error: …` on standard error; returns `code`. */
  error(text: ByteString, code = 1): number {
    this.err(`error: ${text}\n`);
    return code;
  }

  /** Reads all of standard input. */
  readStdin(): Uint8Array {
    const chunks: Uint8Array[] = [];
    for (;;) {
      const chunk = new Uint8Array(65536);
      const n = currentProcess().read(chunk);
      if (n === null) return concat(chunks);
      chunks.push(chunk.subarray(0, n));
    }
  }

  /** The content of a file argument; `-` is standard input. */
  readArgument(name: ByteString): ByteString {
    if (name === "-") return toByteString(this.readStdin());
    return readTextIfAny(this.fileArgument(name)) ??
      die(`Cannot read '${name}': the file is missing`);
  }

  /** Prints `hint:` lines unless `advice.<key>` is off. */
  advise(key: string, text: ByteString): void {
    if (this.config.bool(`advice.${key.toLowerCase()}`, true)) {
      this.err(`${text.replace(/^/gm, "hint: ")}\n`);
    }
  }

  /** Lines of standard input as they come. */
  *stdinLines(delimiter = "\n"): Generator<ByteString> {
    let rest = "";
    const chunk = new Uint8Array(65536);
    for (;;) {
      // The other side may wait for a response before it writes more.
      this.flush();
      const n = currentProcess().read(chunk);
      if (n === null) break;
      rest += toByteString(chunk, 0, n);
      let at = 0;
      for (let end = rest.indexOf(delimiter, at); end >= 0; end = rest.indexOf(delimiter, at)) {
        yield rest.slice(at, end);
        at = end + 1;
      }
      rest = rest.slice(at);
    }
    if (rest !== "") yield rest;
  }

  /** The repository; fails when there is none. */
  get repo(): Repository {
    const repository = this.findRepository();
    if (repository === undefined) {
      die("not a git repository (or any of the parent directories): 'git init' creates one");
    }
    return repository;
  }

  /** The repository, or `undefined`. Changes to the top of the worktree when inside one. */
  findRepository(): Repository | undefined {
    if (this.#looked) return this.#repository;
    this.#looked = true;

    const named = this.global.gitDir ?? this.env.get("GIT_DIR");
    const found = named
      ? namedRepository(named, this.env)
      : discoverRepository(this.startDirectory, this.env);
    if (found !== undefined) this.#open(found, !named);
    else if (named && !this.worksAnywhere) die(`not a git repository: '${named}'`);
    return this.#repository;
  }

  #open(found: RepositoryPaths, wasSearched: boolean): void {
    const { env: environment, global } = this;
    const { gitDir, commonDir } = found;
    const asked = global.workTree ?? environment.get("GIT_WORK_TREE");
    const workTree = chooseWorkTree(found, {
      workTree: asked,
      isBare: global.bare === true,
      wasSearched,
      environment,
      warn: (text) => this.warn(text),
    });

    const fsync = environment.get("GIT_TEST_FSYNC") !== "0";
    const options = { environment, overrides: global.overrides, fsync };
    this.adopt(Repository.at({ gitDir, commonDir, workTree }, options));
    this.#attach();
    if (workTree === undefined) return;

    // The Git directory is not a part of the working tree, unless the user has chosen that tree.
    const start = realPath(this.startDirectory);
    const prefix = prefixWithin(workTree, start);
    const isExcluded = asked === undefined && prefixWithin(gitDir, start) !== undefined;
    const launch = global.launchDirectory === undefined ? start : realPath(global.launchDirectory);
    this.#currentFolder = prefixWithin(workTree, launch) ?? "";
    this.#repository!.currentFolder = this.#currentFolder;
    if (prefix === undefined || isExcluded) return;

    this.prefix = prefix;
    if (isDirectory(workTree)) currentProcess().chdir(nativePath(workTree));
  }

  /** Connects the repository to standard error, to its remotes and to the hook that sees refs change. */
  #attach(): void {
    commandPromisor(this);
    this.#repository!.objects.keepsPackContents = currentProcess().isLongLived ?? false;
    this.#repository!.currentFolder = this.#currentFolder;
    this.#repository!.onWarning = (message) => this.warn(message);
    this.#repository!.onMissingLfsObjects = (blobs) =>
      this.missingLfsBlobs = this.missingLfsBlobs.concat(blobs);
    this.#repository!.refs.options.hook = (state, lines) => {
      const code = this.runHook("reference-transaction", [state], { input: lines });
      if (code !== 0 && state === "prepared") {
        throw new GitError("refused", "The hook reference-transaction refused the change");
      }
    };
  }

  /** Opens the repository again, after its configuration changed. */
  reopen(): Repository {
    const { paths, environment } = this.repo;
    this.#repository!.close();
    this.#replaced.push(this.#repository!);
    this.#repository = Repository.at(paths, {
      environment,
      overrides: this.global.overrides,
      fsync: this.#repository!.fsync,
    });
    this.#config = this.#repository.config;
    this.#attach();
    return this.#repository;
  }

  /** The repository if one is open. */
  repositoryIfAny(): Repository | undefined {
    return this.#repository;
  }

  /** Uses a repository that was just made. */
  adopt(repository: Repository): void {
    this.#looked = true;
    this.#repository = repository;
    this.#config = repository.config;
  }

  /** Fails unless there is a worktree. */
  demandWorkTree(): ByteString {
    const { workTree } = this.repo.paths;
    if (workTree === undefined) die("This needs a working tree, and there is none here");
    const here = currentDirectory();
    if (here !== workTree) {
      // Started inside the Git directory or outside the worktree.
      if (realPath(here) !== workTree) {
        const inside = this.repo.paths.gitDir;
        if (
          (here === inside || here.startsWith(`${inside}/`)) &&
          this.env.get("GIT_WORK_TREE") === undefined
        ) {
          die("This needs a working tree, and there is none here");
        }
        currentProcess().chdir(nativePath(workTree));
      }
    }
    return workTree;
  }

  /** Settings: the repository's, or the user's where there is none. */
  get config(): Config {
    if (this.#config === undefined) {
      this.findRepository();
      this.#config ??= loadConfig({ environment: this.env, overrides: this.global.overrides });
    }
    return this.#config;
  }

  /** The object a name means; fails when there is none. */
  revision(name: ByteString, options: RevisionOptions = {}): ObjectId {
    const id = this.tryRevision(name, options);
    if (id === undefined) {
      this.refuseMissingPath(name);
      die(
        `'${name}' is an unknown revision, and no file has that name\n` +
          "If it is a path, put '--' before it.",
      );
    }
    return id;
  }

  /** Fails with the reason why a name of the form `REVISION:PATH` or `:PATH` means no object. */
  refuseMissingPath(name: ByteString): void {
    const { revision, stage, path } = PATH_IN_REVISION.exec(name)?.groups ?? {};
    if (path === undefined) return;

    const place = revision ? `'${revision}'` : "the index";
    const explanations: [holds: unknown, text: ByteString][] = [
      revision ? [!this.tryRevision(revision), `invalid object name ${place}.`] : [
        this.repo.readIndex().hasPath(path),
        `The index has '${path}', but not at stage ${stage ?? 0}`,
      ],
      [lstat(this.fileArgument(path)), `path '${path}' exists on disk, but not in ${place}`],
      [true, `path '${path}' does not exist in ${place}`],
    ];
    refuse("not_found", explanations.find(([holds]) => holds)![1]);
  }

  /** The object a name means, or `undefined`; ambiguity is reported on standard error. */
  tryRevision(name: ByteString, options: RevisionOptions = {}): ObjectId | undefined {
    try {
      const id = findRevision(this.repo, name, {
        prefix: this.prefix,
        warn: (text) => this.warn(text),
        ...options,
      });
      if (!this.checksRevisions || (id !== undefined && this.#hasObject(id))) return id;
      throwIfDamaged(this.repo, name, { prefix: this.prefix });
      return id !== undefined && this.mayBeAbsent(id) ? id : undefined;
    } catch (error) {
      if (error instanceof AmbiguousIdError) {
        this.err(`error: ${error.message}\n${this.#candidates(error)}`);
        return undefined;
      }
      throw error;
    }
  }

  #hasObject(id: ObjectId): boolean {
    const { objects, algorithm } = this.repo;
    // A partial clone would ask its remote for the zero id.
    if (id === algorithm.zero) return false;
    return id === algorithm.emptyBlob || objects.has(id) || objects.describe(id) !== undefined;
  }

  #candidates(error: AmbiguousIdError): ByteString {
    const order = ["tag", "commit", "tree", "blob"];
    const lines = error.candidates.map((id) => {
      const type = this.repo.objects.describe(id)?.type ?? "bad";
      return { id, type };
    }).sort((a, b) => order.indexOf(a.type) - order.indexOf(b.type) || (a.id < b.id ? -1 : 1));
    return "hint: It could be any of these:\n" +
      `${lines.map(({ id, type }) => `hint:   ${this.abbrev(id)} ${type}\n`).join("")}`;
  }

  /** A short unique form of an id. */
  abbrev(id: ObjectId, length?: number): string {
    this.#abbrev ??= defaultAbbreviation(this.repo);
    return abbreviate(this.repo, id, length ?? this.#abbrev);
  }

  /** The default length of abbreviations. */
  get abbrevLength(): number {
    return this.#abbrev ??= defaultAbbreviation(this.repo);
  }

  /** `Name <mail> seconds zone`. */
  ident(role: "author" | "committer", options: IdentityOptions = {}): ByteString {
    const standIn = this.standIns[role];
    const { name, email, time, zone } = standIn === undefined ? {} : parseSignature(standIn);
    const date = standIn && `@${time} ${zone}`;
    try {
      return identity(role, this.config, this.env, { name, email, date, ...options });
    } catch (error) {
      if (error instanceof UnknownIdentityError) die(error.message);
      throw error;
    }
  }

  /** A path argument as a path from the top of the worktree. */
  pathArgument(argument: ByteString): ByteString {
    const { gitDir, workTree } = this.repo.paths;
    const [base, spelling] = isAbsolute(argument)
      ? [`${workTree ?? ""}/`, normalisePath(argument)]
      : ["", normalisePath(this.prefix + argument)];
    const isUnder = (folder: ByteString, path: ByteString) => `${path}/`.startsWith(folder);

    // Symbolic links are followed only as a way into the worktree.
    const path = isUnder(base, spelling) ? spelling : realPath(spelling);
    if (isUnder(base, path) && !isUnder(`${base}../`, path)) {
      return spellPaths(this.repo, "", [path.slice(base.length)]).paths[0]!;
    }
    throw outsideRepository(argument, workTree ?? gitDir);
  }

  /** A file argument as a path from where the process is now. */
  fileArgument(argument: ByteString): ByteString {
    return isAbsolute(argument) ? argument : `${this.startDirectory}/${argument}`;
  }

  /** The file of a hook, or `undefined` when there is none that can run. */
  hookPath(name: string): ByteString | undefined {
    const directory = this.config.get("core.hookspath") ?? `${this.repo.paths.commonDir}/hooks`;
    const path = absolutePath(
      `${expandHome(directory, this.env.get("HOME"))}/${name}`,
    );
    const info = statHook(path);
    if (info === undefined || info.isDirectory) return undefined;
    if (isExecutable(path)) return path;
    if (this.config.bool("advice.ignoredhook", true)) {
      const { workTree } = this.repo.paths;
      this.err(
        "hint: Skipping the hook " +
          `'${path.startsWith(`${workTree}/`) ? path.slice(workTree!.length + 1) : path}'; ` +
          "make it executable to run it.\n" +
          "hint: Set advice.ignoredHook to false to hide this hint.\n",
      );
    }
    return undefined;
  }

  /** Runs a hook if there is one; returns its exit code (0 when there is none). */
  runHook(
    name: string,
    args: ByteString[] = [],
    options: { input?: ByteString; env?: Variables; cwd?: ByteString } = {},
  ): number {
    const path = this.hookPath(name);
    if (path === undefined) return 0;
    this.flush();
    const env = { ...this.childVariables(), ...options.env };
    const cwd = options.cwd ?? this.repo.paths.workTree ?? this.repo.paths.gitDir;
    // Files of the Git directory are named as from the top of the worktree, where hooks start.
    const { workTree } = this.repo.paths;
    const shown = workTree === undefined || cwd !== workTree
      ? args
      : args.map((one) =>
        one.startsWith(`${workTree}/.git/`) ? one.slice(workTree.length + 1) : one
      );
    return runChild([path, ...shown], {
      cwd,
      env,
      input: options.input,
      // Git leaves standard output to this hook alone.
      ...(name !== "pre-push" && { stdout: "stderr" }),
    });
  }

  /** The variables by which a program at the top of the worktree finds this repository. */
  childVariables(): Variables {
    const { gitDir, workTree } = this.repo.paths;
    const named = gitDir !== `${workTree}/.git` || this.env.get("GIT_DIR") !== undefined;
    return {
      GIT_PREFIX: decodeText(this.prefix),
      ...(named && { GIT_DIR: decodeText(gitDir) }),
      ...(this.env.get("GIT_WORK_TREE") !== undefined && { GIT_WORK_TREE: "." }),
    };
  }

  /** The path of a file in the Git directory. */
  gitPath(name: ByteString): ByteString {
    return `${this.repo.paths.gitDir}/${name}`;
  }

  /** Changes settings of the repository, at once; `undefined` removes one. */
  configure(settings: Readonly<Record<ByteString, ByteString | undefined>>): void {
    writeSettings(`${this.repo.paths.commonDir}/config`, settings);
    this.reopen();
  }

  /** The commit that a name means, or `undefined`. */
  tryCommit(name: ByteString): ObjectId | undefined {
    const id = this.tryRevision(name, { prefer: "committish" });
    return id === undefined ? undefined : this.peel(id, "commit");
  }

  /** The commit or the tree that an object leads to, or `undefined`. */
  peel(id: ObjectId, type: "commit" | "tree"): ObjectId | undefined {
    const peeled = peelTo(this.repo.objects, id, type);
    if (peeled === undefined && this.checksRevisions) throwIfDamaged(this.repo, `${id}^{${type}}`);
    return peeled;
  }

  /** The tree of a commit; the empty tree for none. */
  treeOf(commit: ObjectId | undefined): ObjectId {
    const { objects, algorithm } = this.repo;
    return commit === undefined ? algorithm.emptyTree : commitLinks(objects, commit).tree;
  }

  /** Opens the user's editor on a file; fails when the editor does. */
  edit(path: ByteString, env: Record<string, string> = {}): void {
    const editor = this.editor();
    if (editor === ":") return;
    this.flush();
    // Ctrl-C is the editor's. Should a signal end this process all the same, the shell that waits
    // for the editor takes away the locks that nobody holds any more.
    const ignore = (): void => {};
    Deno.addSignalListener("SIGINT", ignore);
    let code: number;
    try {
      const script =
        `trap : INT; ${editor} "$1"; code=$?; shift; kill -0 $PPID 2>/dev/null || rm -f -- "$@"; exit $code`;
      code = runChild([shellPath(), "-c", script, editor, path, ...LockFile.heldFiles()], {
        inherit: true,
        env,
      });
    } finally {
      Deno.removeSignalListener("SIGINT", ignore);
    }
    if (code !== 0) {
      throw new Exit(1, `error: The editor '${editor}' failed\n`);
    }
  }

  /** The editor's command line. */
  editor(): ByteString {
    const hasScreen = (this.env.get("TERM") ?? "dumb") !== "dumb";
    for (const { read } of EDITORS.filter(({ needsScreen }) => hasScreen || !needsScreen)) {
      const command = read(this);
      if (command !== undefined) return command;
    }

    throw new Exit(
      1,
      "error: There is no editor for this terminal; set GIT_EDITOR or core.editor\n",
    );
  }

  /** Whether a stream takes colour for a `color.*` setting. */
  useColor(key: ByteString): boolean {
    const value = this.config.entry(key)?.value ?? this.config.entry("color.ui")?.value ?? "auto";
    if (value === "always") return true;
    if (value === "never" || value === "false" || value === "no" || value === "off") return false;
    return this.capture === undefined && currentProcess().isTerminal("stdout") &&
      this.env.get("TERM") !== "dumb";
  }
}

function statHook(path: ByteString): Deno.FileInfo | undefined {
  try {
    return stat(path);
  } catch (error) {
    if (isDenial(error)) error.message += ", or run no hooks with the option hooks: false";
    throw error;
  }
}

/** The current directory; `PWD` decides between several names for it. */
export function currentDirectory(): ByteString {
  try {
    return encodeText(currentProcess().cwd());
  } catch (error) {
    throwIfDenial(error);
    die("The current folder no longer exists");
  }
}

/** Writes to standard error, if anybody listens. */
export function printError(text: ByteString): void {
  try {
    currentProcess().err(fromByteString(text));
  } catch { /* Nobody listens. */ }
}
