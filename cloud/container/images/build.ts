/** Builds an image from a Dockerfile. Each step is an image, which is the cache of the next build. */
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { TarError } from "../../../_internal/tar.ts";
import { digestOf } from "../_ids.ts";
import { type Chunks, decompressed, readChunks } from "../_streams.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { openOverlay } from "../linux/overlay.ts";
import { RootFolder } from "../linux/root_folder.ts";
import { hasOneId } from "../linux/id_maps.ts";
import {
  AT,
  check,
  exists,
  isInUserNamespace,
  list,
  MNT_DETACH,
  O,
  raw,
  S,
  stat,
} from "../linux/sys.ts";
import { DEFAULT_PATH } from "../runtime/spec.ts";
import { type Entry, fileEntry, pack, readEntries } from "./archive.ts";
import { baseOf, mountsOf, neededStages, type RunMount } from "./build_plan.ts";
import { readContextFile } from "./context_file.ts";
import {
  badDockerfile,
  commandOf,
  configure,
  expand,
  type Instruction,
  mergeEnv,
  parseDockerfile,
  splitPair,
  type Variables,
  variablesOf,
  withDocuments,
  wordsOf,
} from "./dockerfile.ts";
import { extract } from "./extract.ts";
import type { RunConfig } from "./formats.ts";
import type { Image, ImageStore } from "./image_store.ts";
import { walk } from "./pack.ts";
import { matchesWildcards, parseIgnore, SENT_DOCKERFILE } from "./patterns.ts";
import { ARCHITECTURE, parsePlatform, type Platform } from "./reference.ts";
import { resolveUser } from "./users.ts";

/** A `RUN` instruction as a container. */
export interface Step {
  config: RunConfig;
  host: {
    Mounts: { Type: "bind"; Source: string; Target: string; ReadOnly: boolean }[];
    Tmpfs: Record<string, string>;
    NetworkMode?: string;
  };
  /** Variables that must not be stored. */
  secretEnv: string[];
}

export interface BuildOptions {
  dockerfile: string;
  target: string | undefined;
  args: Readonly<Record<string, string>>;
  labels: Readonly<Record<string, string>>;
  secrets: ReadonlyMap<string, Uint8Array>;
  platform: Platform;
  noCache: boolean;
  /** Only steps of these images count as cached. */
  cacheFrom: readonly string[];
  signal: AbortSignal;
  print(text: string): void;
  /** Returns an image, pulled if need be. */
  image(name: string, platform: Platform): Promise<Image>;
  /** Runs a command, and passes what it has changed to `commit`. */
  run(image: Image, step: Step, commit: (layer: Chunks) => Promise<Image>): Promise<Image>;
}

interface Stage {
  name: string | undefined;
  image: Image | undefined;
  config: RunConfig;
  args: Map<string, string>;
  hasCommand: boolean;
}

/** One source of `COPY` or `ADD`. The entries can be listed more than once. */
interface Source {
  name: string;
  isFolder: boolean;
  entries(as: string): Iterable<Entry> | AsyncIterable<Entry>;
}

const PROXY_ARGUMENT = /^(?:https?|ftp|no|all)_proxy$/i;
const DOWNLOAD_MODE = 0o600;
/** The place of a here-document that names its interpreter. */
const PROGRAM_PATH = "/dev/pipes/script";
/** Steps take turns if one of their caches is not `sharing=shared`. */
const exclusiveSteps = new Mutex();

class Build {
  readonly #store: ImageStore;
  readonly #context: RootFolder;
  readonly #options: BuildOptions;
  readonly #stages: (Stage | undefined)[] = [];
  readonly #globals: Map<string, string>;
  readonly #isIgnored: (path: string) => boolean | "all";

  constructor(store: ImageStore, context: RootFolder, options: BuildOptions) {
    this.#store = store;
    this.#context = context;
    this.#options = options;
    // Clients send the Dockerfile even if it is ignored.
    const isIgnored = parseIgnore(readContextFile(context, ".dockerignore") ?? "");
    this.#isIgnored = (path) => path === SENT_DOCKERFILE || isIgnored(path);
    this.#globals = new Map(
      [["BUILD", ARCHITECTURE], ["TARGET", options.platform.architecture]].flatMap((
        [side, architecture],
      ) =>
        [[`${side}PLATFORM`, `linux/${architecture}`], [`${side}OS`, "linux"], [
          `${side}ARCH`,
          architecture!,
        ]] as [string, string][]
      ),
    );
  }

  async run(): Promise<Image> {
    const { dockerfile, target, labels, print, signal } = this.#options;
    const text = readContextFile(this.#context, dockerfile) ??
      readContextFile(this.#context, dockerfile.toLowerCase());
    if (text === undefined) {
      throw new ContainerError("invalid", `Cannot locate specified Dockerfile: ${dockerfile}`);
    }
    const steps = parseDockerfile(text);
    const head = steps.splice(0, steps.findIndex(({ name }) => name !== "ARG"));
    for (const step of head) this.#declare(step, this.#globals, this.#globals);
    const stages = neededStages(steps, target, this.#globals);
    const total = head.length + stages.flat().length;
    let count = 0;
    for (const step of head) print(`Step ${++count}/${total} : ${step.source}\n`);
    for (const instructions of stages) {
      // A stage that is left out keeps its number.
      if (instructions.length === 0) this.#stages.length++;
      for (const step of instructions) {
        signal.throwIfAborted();
        print(`Step ${++count}/${total} : ${step.source}\n`);
        await this.#apply(step);
        const { image } = this.#stages.at(-1)!;
        if (image) print(` ---> ${image.id.slice(7, 19)}\n`);
      }
    }
    const stage = this.#stages.at(-1);
    if (stage && Object.keys(labels).length > 0) {
      stage.config = { ...stage.config, Labels: { ...stage.config.Labels, ...labels } };
      await this.#commit(stage, "LABEL", "");
    }
    if (stage?.image === undefined) throw badDockerfile("it makes no image");
    return stage.image;
  }

  #declare(step: Instruction, into: Map<string, string>, variables: Variables): void {
    for (const [name, fallback] of wordsOf(step, variables).map(splitPair)) {
      const value = Object.hasOwn(this.#options.args, name)
        ? this.#options.args[name]
        : fallback ?? this.#globals.get(name);
      if (value !== undefined) into.set(name, value);
    }
  }

  async #imageOf(name: string, platform: Platform): Promise<Image | undefined> {
    const stage = this.#stages.find((other) => other?.name === name.toLowerCase());
    return stage
      ? stage.image
      : name === "scratch"
      ? undefined
      : await this.#options.image(name, platform);
  }

  async #begin(step: Instruction): Promise<void> {
    const [base, name] = baseOf(step, this.#globals);
    const platform = step.flags.get("platform");
    const image = await this.#imageOf(
      base,
      platform
        ? parsePlatform(expand(platform, this.#globals, step.escape, "word")[0])
        : this.#options.platform,
    );
    const { OnBuild = [], ...config } = image?.config.config ?? {};
    config.Env = mergeEnv([`PATH=${DEFAULT_PATH}`], config.Env);
    this.#stages.push({
      name,
      image,
      config,
      args: new Map(),
      hasCommand: false,
    });
    for (const trigger of parseDockerfile(OnBuild.join("\n"))) await this.#apply(trigger);
  }

  async #apply(step: Instruction): Promise<void> {
    if (step.name === "FROM") return await this.#begin(step);
    const stage = this.#stages.at(-1)!;
    const variables = new Map([...stage.args, ...variablesOf(stage.config.Env)]);
    if (step.name === "ARG") return this.#declare(step, stage.args, variables);
    if (step.name === "RUN") return await this.#runCommand(stage, step, variables);
    if (step.name === "COPY" || step.name === "ADD") {
      return await this.#copy(stage, step, variables);
    }
    if (step.name === "MAINTAINER") {
      return await this.#commit(stage, step.source, "", undefined, step.text);
    }
    stage.config = configure(stage.config, step, variables);
    stage.hasCommand ||= step.name === "CMD";
    if (step.name === "ENTRYPOINT" && !stage.hasCommand) stage.config.Cmd = null;
    if (step.name !== "WORKDIR") return await this.#commit(stage, step.source, "");
    const { WorkingDir, User = "" } = stage.config;
    await this.#commit(
      stage,
      step.source,
      User,
      (commit) => this.#change(stage, commit, (root) => makeFolders(root, WorkingDir!, User)),
    );
  }

  /** Ends a step with the cached image, or with a new one for which `make` may provide a layer. */
  async #commit(
    stage: Stage,
    createdBy: string,
    inputs: string,
    make?: (commit: (layer?: Chunks) => Promise<Image>) => Promise<Image>,
    author?: string,
  ): Promise<void> {
    const { noCache, cacheFrom, print } = this.#options, { image: base, config } = stage;
    const step = digestOf(JSON.stringify([createdBy, inputs, config]));
    const candidates = cacheFrom.length === 0 ? this.#store.list() : cacheFrom.flatMap((name) => {
      const chain: Image[] = [];
      for (
        let at = this.#store.find(name);
        at;
        at = at.parent ? this.#store.find(at.parent) : undefined
      ) chain.unshift(at);
      return chain;
    });
    const cached = noCache
      ? undefined
      : candidates.findLast((image) => image.step === step && image.parent === base?.id);
    if (cached) print(" ---> Using cache\n");
    const commit = (layer?: Chunks) =>
      this.#store.derive(base, { config, layer, createdBy, step, author });
    stage.image = cached ?? await (make ? make(commit) : commit());
  }

  /** Lets `edit` write to the stage's files, and commits the difference. */
  async #change(
    stage: Stage,
    commit: (layer?: Chunks) => Promise<Image>,
    edit: (root: RootFolder) => void | Promise<void>,
  ): Promise<Image> {
    const folder = this.#store.temporaryPath();
    {
      using root = this.#store.openWritable(this.#store.lowerFolders(stage.image), folder);
      await edit(root);
    }
    using upper = RootFolder.open(`${folder}/diff`);
    return await commit(
      list(upper.fd).length === 0 ? undefined : pack(walk(upper, ".", "", { isUpper: true })),
    );
  }

  /** Copies a source out of the context or an image, so that writes to it are lost. Returns its path. */
  async #copyOf(source: Source | undefined): Promise<string> {
    const folder = this.#store.temporaryPath();
    Deno.mkdirSync(folder);
    using root = RootFolder.open(folder);
    await extract(root, source?.entries(source.isFolder ? "" : "file") ?? []);
    return source?.isFolder === false ? `${folder}/file` : folder;
  }

  async #cacheOf(mount: RunMount, source: Source | undefined): Promise<string> {
    const { id, from, uid, gid, mode } = mount;
    const path = this.#store.cachePath(JSON.stringify([id, from, uid, gid, mode]));
    if (exists(path)) return path;
    const fresh = await this.#copyOf(source);
    setAccess(fresh, mount);
    if (!exists(path)) Deno.renameSync(fresh, path);
    return path;
  }

  /** Writes a file to a tmpfs of its own, so that it never reaches the disk. */
  #inMemory(bytes: Uint8Array, access: Access, lifetime: DisposableStack): string {
    const folder = `${this.#store.temporaryPath()}/merged`;
    Deno.mkdirSync(folder, { recursive: true });
    check("mount a tmpfs", raw("mount", "tmpfs", folder, "tmpfs", 0, "mode=700"));
    lifetime.defer(() => raw("umount2", folder, MNT_DETACH));
    Deno.writeFileSync(`${folder}/file`, bytes);
    setAccess(`${folder}/file`, access);
    return `${folder}/file`;
  }

  async #mount(
    { host, secretEnv }: Step,
    mount: RunMount,
    source: Source | undefined,
    lifetime: DisposableStack,
  ): Promise<void> {
    const { type, id, env, target: Target, isReadOnly: ReadOnly } = mount;
    const bind = (Source: string) => host.Mounts.push({ Type: "bind", Source, Target, ReadOnly });
    if (type === "bind") bind(await this.#copyOf(source));
    else if (type === "cache") bind(await this.#cacheOf(mount, source));
    else if (type === "tmpfs") {
      host.Tmpfs[Target] = mount.sizeBytes ? `exec,size=${mount.sizeBytes}` : "exec";
    } else {
      const secret = this.#options.secrets.get(id);
      // The runtime's own refusal would quote the value.
      if (env && secret?.includes(0)) throw badDockerfile(`the secret "${id}" is not text`);
      if (secret && env) secretEnv.push(`${env}=${new TextDecoder().decode(secret)}`);
      if (secret && Target) bind(this.#inMemory(secret, mount, lifetime));
      if (secret || !mount.isRequired) return;
      throw new ContainerError("not_found", `The build needs the secret "${id}"`);
    }
  }

  async #runCommand(stage: Stage, step: Instruction, variables: Variables): Promise<void> {
    const network = step.flags.get("network") ?? "default";
    if (!/^(?:default|none|host)$/.test(network)) {
      throw badDockerfile(`RUN --network is default, none or host, not "${network}"`);
    }
    const script = /^<<-?\s*\S+$/.test(step.text) ? step.documents[0]?.body : undefined;
    const isProgram = script?.startsWith("#!");
    const Cmd = isProgram ? [PROGRAM_PATH] : commandOf(script ?? withDocuments(step), stage.config);
    const pairs = (entries: Iterable<[string, string]>) =>
      [...entries].map((pair) => pair.join("="));
    const proxies = pairs(
      Object.entries(this.#options.args).filter(([name]) => PROXY_ARGUMENT.test(name)),
    );
    const { User = "", WorkingDir = "", Env } = stage.config;
    const container: Step = {
      config: { User, WorkingDir, Cmd, Env: mergeEnv(proxies, pairs(stage.args), Env) },
      host: { Mounts: [], Tmpfs: {}, ...network !== "default" && { NetworkMode: network } },
      secretEnv: [],
    };
    const inputs = [isProgram ? script : Cmd, pairs(stage.args)];
    const mounts = new Map<RunMount, Source | undefined>();
    using lifetime = new DisposableStack();
    for (const mount of mountsOf(step, variables, WorkingDir)) {
      const root = mount.from ? lifetime.use(await this.#openImage(mount.from)) : this.#context;
      const [source] = mount.type === "bind" || mount.from ? this.#find(root, mount.source) : [];
      mounts.set(mount, source);
      if (mount.type === "bind") inputs.push(await digestOfSources([source ?? []].flat(), ""));
    }
    await this.#commit(stage, step.source, JSON.stringify(inputs), async (commit) => {
      const { image } = stage;
      if (image === undefined) throw badDockerfile("RUN has no files to run in an empty stage");
      for (const [mount, source] of mounts) await this.#mount(container, mount, source, lifetime);
      if (isProgram) {
        const bytes = new TextEncoder().encode(script);
        const Source = this.#inMemory(bytes, { uid: 0, gid: 0, mode: 0o755 }, lifetime);
        container.host.Mounts.push({ Type: "bind", Source, Target: PROGRAM_PATH, ReadOnly: true });
      }
      const run = () => this.#options.run(image, container, commit);
      return await (mounts.keys().every(({ isShared }) => isShared)
        ? run()
        : exclusiveSteps.run(run));
    });
  }

  #find(root: RootFolder, pattern: string): Source[] {
    let paths = ["/"];
    for (const part of posix.resolve("/", pattern).split("/").slice(1)) {
      paths = paths.flatMap((path) => {
        if (!/[*?[]/.test(part)) return [posix.join(path, part)];
        using folder = root.find(path, O.PATH | O.DIRECTORY);
        return folder
          ? list(folder.fd).filter((name) => matchesWildcards(part, name)).map((name) =>
            posix.join(path, name)
          )
          : [];
      });
    }
    const isIgnored = (path: string) =>
      root === this.#context && path !== "/" && this.#isIgnored(path.slice(1));
    const sources = paths.flatMap((path): Source[] => {
      const real = root.resolve(path);
      using file = root.find(real);
      const isFolder = file !== undefined && stat(file.fd)!.kind === S.FOLDER;
      if (file === undefined || isIgnored(real) === "all" || isIgnored(real) && !isFolder) {
        return [];
      }
      return [{
        name: posix.basename(path),
        isFolder,
        *entries(as) {
          using parent = root.open(posix.dirname(real));
          yield* walk(
            parent,
            posix.basename(real) || ".",
            as,
            isFolder ? { skip: (below) => isIgnored(posix.join(real, below)) } : {},
          );
        },
      }];
    });
    if (sources.length === 0 && !/[*?[]/.test(pattern)) {
      throw new ContainerError(
        "not_found",
        `Cannot copy ${pattern}: it does not exist, or .dockerignore excludes it`,
      );
    }
    return sources;
  }

  async #download(url: string, checksum: string | undefined): Promise<Source> {
    if (/\.git(?:#.*)?$/.test(url)) throw unsupported("ADD of a Git repository");
    const response = await fetch(url, { signal: this.#options.signal });
    if (!response.ok) {
      await response.body?.cancel();
      throw new ContainerError("failed", `Cannot download ${url}: status ${response.status}`);
    }
    const blob = await this.#store.putBlob(response.body ?? [], "");
    if (checksum !== undefined && checksum !== blob.digest) {
      throw new ContainerError("invalid", `${url} has the digest ${blob.digest}, not ${checksum}`);
    }
    return fileSource(
      posix.basename(new URL(url).pathname) || "download",
      blob.size,
      DOWNLOAD_MODE,
      () => readChunks(this.#store.blobPath(blob)),
    );
  }

  async #copy(stage: Stage, step: Instruction, variables: Variables): Promise<void> {
    const flag = (name: string) =>
      step.flags.has(name)
        ? expand(step.flags.get(name)!, variables, step.escape, "word")[0]
        : undefined;
    const patterns = wordsOf(step, variables), written = patterns.pop()!;
    const from = flag("from"), chown = flag("chown"), chmod = flag("chmod");
    if (patterns.length === 0) throw badDockerfile(`${step.name} needs a source and a destination`);
    if (chmod !== undefined && !/^[0-7]{3,4}$/.test(chmod)) {
      throw badDockerfile("--chmod needs an octal mode");
    }
    using other = from === undefined ? undefined : await this.#openImage(from);
    const sources: Source[] = [];
    for (const pattern of patterns) {
      const document = step.documents.find(({ name }) =>
        pattern.replace(/^<<-?/, "<<") === `<<${name}`
      );
      if (document) {
        const bytes = new TextEncoder().encode(
          document.expands ? expand(document.body, variables, "\\", "document")[0] : document.body,
        );
        sources.push(fileSource(document.name, bytes.length, 0o644, () => [bytes]));
      } else if (step.name === "ADD" && /^https?:\/\//.test(pattern)) {
        sources.push(await this.#download(pattern, flag("checksum")));
      } else {
        if (step.flags.has("checksum")) throw badDockerfile("--checksum is only for a URL");
        const found = this.#find(other ?? this.#context, pattern);
        sources.push(
          ...step.name === "ADD" ? await Promise.all(found.map(unpackedIfArchive)) : found,
        );
      }
    }
    if (sources.length === 0) {
      throw new ContainerError("not_found", `Cannot copy ${patterns.join(" ")}: no file matches`);
    }
    const destination = posix.resolve("/", stage.config.WorkingDir ?? "", written);
    await this.#commit(
      stage,
      step.source,
      await digestOfSources(sources, JSON.stringify([written, chown, chmod])),
      (commit) =>
        this.#change(stage, commit, async (root) => {
          using existing = root.find(destination, O.PATH | O.DIRECTORY);
          const isInto = existing !== undefined || /(?:^|\/)\.?$/.test(written);
          if (sources.length > 1 && !isInto) {
            throw badDockerfile(
              `with several sources, the destination of ${step.name} must end with /`,
            );
          }
          const user = chown?.replace(/^\d+$/, "$&:$&");
          const owner = user === undefined ? undefined : resolveUser(root, user);
          for (const { name, isFolder, entries } of sources) {
            const into = isFolder || isInto ? destination : posix.dirname(destination);
            makeFolders(root, into, user);
            const listed = entries(isFolder ? "" : isInto ? name : posix.basename(destination));
            await extract(root, adjusted(listed, root, into, chmod), { into, owner });
          }
        }),
    );
  }

  async #openImage(name: string): Promise<RootFolder> {
    const stage = /^\d+$/.test(name) ? this.#stages[Number(name)] : undefined;
    const lower = this.#store.lowerFolders(
      stage ? stage.image : await this.#imageOf(name, this.#options.platform),
    );
    if (lower.length === 1) return RootFolder.open(lower[0]!);
    const folder = `${this.#store.temporaryPath()}/merged`;
    Deno.mkdirSync(folder, { recursive: true });
    return openOverlay(folder, { lower, userXattr: isInUserNamespace() });
  }
}

type Access = Pick<RunMount, "uid" | "gid" | "mode">;

function setAccess(path: string, { uid, gid, mode }: Access): void {
  if (!hasOneId()) check("change an owner", raw("fchownat", AT.CWD, path, uid, gid, 0));
  Deno.chmodSync(path, mode);
}

/** Makes what is missing of a path, and gives each new folder to the user. */
function makeFolders(root: RootFolder, path: string, user: string | undefined): void {
  const missing = root.missing(path);
  root.make(path).close();
  for (const made of user ? missing : []) {
    using folder = root.open(made);
    setAccess(folder.path, { ...resolveUser(root, user!), mode: 0o755 });
  }
}

/** Covers names, contents and attributes, but not times. */
async function digestOfSources(sources: readonly Source[], settings: string): Promise<string> {
  const hash = createHash("sha256").update(settings);
  for (const { name, isFolder, entries } of sources) {
    for await (
      const [{ mtimeMs: _, xattrs = [], ...header }, contents] of entries(isFolder ? "" : name)
    ) {
      hash.update(JSON.stringify([header, [...xattrs]]));
      for await (const chunk of contents) hash.update(chunk);
    }
  }
  return hash.digest("hex");
}

function hasFolder(root: RootFolder, path: string): boolean {
  using folder = root.find(path, O.PATH | O.DIRECTORY);
  return folder !== undefined;
}

/** Applies `--chmod`, and keeps a link to a folder, such as `/lib`, where a folder is copied onto it. */
async function* adjusted(
  entries: ReturnType<Source["entries"]>,
  root: RootFolder,
  into: string,
  mode: string | undefined,
): AsyncGenerator<Entry> {
  for await (const [header, contents] of entries) {
    const path = posix.join(into, posix.resolve("/", header.path));
    if (header.kind === "folder" && root.resolve(path) !== path && hasFolder(root, path)) continue;
    yield [mode === undefined ? header : { ...header, mode: Number.parseInt(mode, 8) }, contents];
  }
}

function fileSource(name: string, sizeBytes: number, mode: number, read: () => Chunks): Source {
  return { name, isFolder: false, entries: (path) => [fileEntry(path, sizeBytes, read(), mode)] };
}

async function unpackedIfArchive(source: Source): Promise<Source> {
  if (source.isFolder) return source;
  async function* entries(): AsyncGenerator<Entry> {
    for await (const [, contents] of source.entries(source.name)) {
      yield* readEntries(decompressed(contents));
    }
  }
  try {
    for await (const _ of entries()) return { name: source.name, isFolder: true, entries };
  } catch (error) {
    if (!(error instanceof TarError)) throw error;
  }
  return source;
}

/** Builds from a context that is a tar archive. */
export async function build(
  store: ImageStore,
  archive: Chunks,
  options: BuildOptions,
): Promise<Image> {
  using _hold = store.hold();
  const folder = store.temporaryPath();
  Deno.mkdirSync(folder);
  using context = RootFolder.open(folder);
  await extract(context, readEntries(decompressed(archive)), { owner: "self" });
  return await new Build(store, context, options).run();
}
