/** Builds an image from a Dockerfile. Each step is an image, which is the cache of the next build. */
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { TarError } from "../../../_internal/tar.ts";
import { type Chunks, decompressed, readChunks } from "../_streams.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { openOverlay } from "../linux/overlay.ts";
import { RootFolder } from "../linux/root_folder.ts";
import { hasOneId } from "../linux/id_maps.ts";
import { AT, check, isInUserNamespace, list, O, raw, S, stat } from "../linux/sys.ts";
import { DEFAULT_PATH } from "../runtime/spec.ts";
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
  wordsOf,
} from "./dockerfile.ts";
import { type Entry, extract, readEntries } from "./extract.ts";
import type { RunConfig } from "./formats.ts";
import { digestOf, type Image, type ImageStore } from "./image_store.ts";
import { pack, walk } from "./pack.ts";
import { matchesWildcards, parseIgnore, SENT_DOCKERFILE } from "./patterns.ts";
import { ARCHITECTURE, parsePlatform, type Platform } from "./reference.ts";
import { resolveUser } from "./users.ts";

export interface BuildOptions {
  dockerfile: string;
  target: string | undefined;
  args: Readonly<Record<string, string>>;
  labels: Readonly<Record<string, string>>;
  platform: Platform;
  noCache: boolean;
  /** Only steps of these images count as cached. */
  cacheFrom: readonly string[];
  signal: AbortSignal;
  print(text: string): void;
  /** Returns an image, pulled if need be. */
  image(name: string, platform: Platform): Promise<Image>;
  /** Runs a command, and passes what it has changed to `commit`. */
  run(image: Image, config: RunConfig, commit: (layer: Chunks) => Promise<Image>): Promise<Image>;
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

class Build {
  readonly #store: ImageStore;
  readonly #context: RootFolder;
  readonly #options: BuildOptions;
  readonly #stages: Stage[] = [];
  readonly #globals: Map<string, string>;
  readonly #isIgnored: (path: string) => boolean | "all";

  constructor(store: ImageStore, context: RootFolder, options: BuildOptions) {
    this.#store = store;
    this.#context = context;
    this.#options = options;
    // Clients send the Dockerfile even if it is ignored.
    const isIgnored = parseIgnore(context.readText(".dockerignore") ?? "");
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
    const text = this.#context.readText(dockerfile) ??
      this.#context.readText(dockerfile.toLowerCase());
    if (text === undefined) {
      throw new ContainerError("invalid", `Cannot locate specified Dockerfile: ${dockerfile}`);
    }
    const steps = parseDockerfile(text);
    if (target) {
      const start = steps.findIndex(({ name, text }) =>
        name === "FROM" && /\sas\s+(\S+)$/i.exec(text)?.[1]?.toLowerCase() === target.toLowerCase()
      );
      if (start < 0) throw badDockerfile(`it has no stage "${target}"`);
      const end = steps.findIndex(({ name }, index) => name === "FROM" && index > start);
      if (end >= 0) steps.length = end;
    }
    for (const [index, step] of steps.entries()) {
      signal.throwIfAborted();
      print(`Step ${index + 1}/${steps.length} : ${step.source}\n`);
      await this.#apply(step);
      const image = this.#stages.at(-1)?.image;
      if (image) print(` ---> ${image.id.slice(7, 19)}\n`);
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
    const stage = this.#stages.find((other) => other.name === name.toLowerCase());
    return stage
      ? stage.image
      : name === "scratch"
      ? undefined
      : await this.#options.image(name, platform);
  }

  async #begin(step: Instruction): Promise<void> {
    const [base, as = "as", name, ...rest] = wordsOf(step, this.#globals);
    if (!base || as.toLowerCase() !== "as" || rest.length > 0) {
      throw badDockerfile(`FROM needs IMAGE [AS NAME], not "${step.text}"`);
    }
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
      name: name?.toLowerCase(),
      image,
      config,
      args: new Map(),
      hasCommand: false,
    });
    for (const trigger of parseDockerfile(OnBuild.join("\n"))) await this.#apply(trigger);
  }

  async #apply(step: Instruction): Promise<void> {
    const stage = this.#stages.at(-1);
    if (step.name === "FROM") return await this.#begin(step);
    if (stage === undefined) {
      if (step.name !== "ARG") throw badDockerfile(`${step.name} comes before FROM`);
      return this.#declare(step, this.#globals, this.#globals);
    }
    const variables = new Map([...stage.args, ...variablesOf(stage.config.Env)]);
    if (step.name === "ARG") return this.#declare(step, stage.args, variables);
    if (step.name === "RUN") return await this.#runCommand(stage, step);
    if (step.name === "COPY" || step.name === "ADD") {
      return await this.#copy(stage, step, variables);
    }
    if (step.name === "MAINTAINER") {
      return await this.#commit(stage, step.source, "", undefined, step.text);
    }
    stage.config = configure(stage.config, step, variables);
    stage.hasCommand ||= step.name === "CMD";
    if (step.name === "ENTRYPOINT" && !stage.hasCommand) stage.config.Cmd = null;
    const folder = stage.config.WorkingDir!;
    await this.#commit(
      stage,
      step.source,
      "",
      step.name !== "WORKDIR"
        ? undefined
        : (commit) => this.#change(stage, commit, (root) => root.make(folder).close()),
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

  async #runCommand(stage: Stage, { text, documents, source }: Instruction): Promise<void> {
    const isScript = documents.length === 1 && /^<<\S+$/.test(text),
      body = documents[0]?.body ?? "";
    const script = isScript
      ? body
      : [text, ...documents.map(({ name, body }) => body + name)].join("\n");
    // A script with an interpreter of its own is fed to it, so that no file stays in the image.
    const interpreter = isScript ? /^#!(.+)/.exec(body)?.[1] : undefined;
    const end = `END_${digestOf(body).slice(7, 23)}`;
    const Cmd = commandOf(
      interpreter ? `${interpreter} /dev/fd/3 3<<'${end}'\n${body}${end}` : script,
      stage.config,
    );
    const pairs = (entries: Iterable<[string, string]>) =>
      [...entries].map((pair) => pair.join("="));
    const proxies = pairs(
      Object.entries(this.#options.args).filter(([name]) => PROXY_ARGUMENT.test(name)),
    );
    const { User = "", WorkingDir = "", Env } = stage.config;
    const config = {
      User,
      WorkingDir,
      Cmd,
      Entrypoint: [""],
      Env: mergeEnv(proxies, pairs(stage.args), Env),
      Healthcheck: { Test: ["NONE"] },
    };
    await this.#commit(stage, source, JSON.stringify([Cmd, pairs(stage.args)]), (commit) => {
      if (stage.image === undefined) {
        throw badDockerfile("RUN has no files to run in an empty stage");
      }
      return this.#options.run(stage.image, config, commit);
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

  async #download(url: string): Promise<Source> {
    if (/\.git(?:#.*)?$/.test(url)) throw unsupported("ADD of a Git repository; it needs BuildKit");
    const response = await fetch(url, { signal: this.#options.signal });
    if (!response.ok) {
      await response.body?.cancel();
      throw new ContainerError("failed", `Cannot download ${url}: status ${response.status}`);
    }
    const blob = await this.#store.putBlob(response.body ?? [], "");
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
        sources.push(await this.#download(pattern));
      } else {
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
    const hash = createHash("sha256").update(JSON.stringify([written, chown, chmod]));
    for (const source of sources) {
      for await (
        const [{ mtimeMs: _, xattrs = [], ...header }, contents] of source.entries(
          source.isFolder ? "" : source.name,
        )
      ) {
        hash.update(JSON.stringify([header, [...xattrs]]));
        for await (const chunk of contents) hash.update(chunk);
      }
    }
    await this.#commit(
      stage,
      step.source,
      hash.digest("hex"),
      (commit) =>
        this.#change(stage, commit, async (root) => {
          using existing = root.find(destination, O.PATH | O.DIRECTORY);
          const isInto = existing !== undefined || /(?:^|\/)\.?$/.test(written);
          if (sources.length > 1 && !isInto) {
            throw badDockerfile(
              `with several sources, the destination of ${step.name} must end with /`,
            );
          }
          const owner = chown === undefined
            ? undefined
            : resolveUser(root, /^\d+$/.test(chown) ? `${chown}:${chown}` : chown);
          for (const { name, isFolder, entries } of sources) {
            const into = isFolder || isInto ? destination : posix.dirname(destination);
            const isNew = !hasFolder(root, into);
            using folder = root.make(into);
            if (owner && isNew && !hasOneId()) {
              check(
                `change the owner of ${into}`,
                raw("fchownat", folder.fd, "", owner.uid, owner.gid, AT.EMPTY_PATH),
              );
            }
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
  return {
    name,
    isFolder: false,
    entries: (path) => [[{ path, kind: "file", sizeBytes, mode, mtimeMs: 0 }, read()]],
  };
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
