/**
 * Reads a Dockerfile that only adds variables, files and a command to a known image. Nothing is run
 * or copied: the result is that image, with the additions.
 */
import { posix } from "node:path";
import { messageOf } from "../../_internal/message_of.ts";
import {
  baseOf,
  configure,
  expand,
  type Instruction,
  jsonList,
  neededStages,
  parseDockerfile,
  type RunConfig,
  splitPair,
  type Variables,
  variablesOf,
  wordsOf,
} from "../container/images/internal.ts";
import { enablesKnownPlugins } from "../programs/broker/plugins.ts";
import { MC_DOWNLOAD } from "../programs/names.ts";
import { IMAGE_FOLDERS } from "../host/surroundings.ts";
import { BuildContext } from "./_build_context.ts";
import type { ImageFile, KnownImage, KnownImages } from "./images.ts";

/** A Dockerfile with its surroundings. */
export interface BuildRequest {
  /** Its name in messages. */
  readonly name: string;
  readonly dockerfile: string;
  /** The absolute path of the folder from which it copies. */
  readonly context: string;
  /** The first of these that exists is its `.dockerignore`. */
  readonly ignoreFiles: readonly string[];
  /** The stage to build; the last by default. */
  readonly target?: string | undefined;
  /** Returns the value of a build argument, if it is given. */
  argument(name: string): string | undefined;
}

/** A build that no server stands in for. */
export interface Unbuilt {
  /** The image that it starts from, if that can be read. */
  readonly base?: string | undefined;
  /** If that image is known: the file and line that do more, and why. */
  readonly cause?: string | undefined;
}

const MAX_QUOTED_LENGTH = 60;
/**
 * These only prepare files and locales, and our servers ask for neither rights nor locale files.
 */
const HARMLESS_PROGRAM = /^(?:chmod|chown|chgrp|mkdir|localedef|locale-gen|set)$/;
/**
 * Further folders that the images have. `COPY` puts a file into them even without a final slash.
 */
const CONFIG_FOLDERS =
  /^\/(?:etc\/(?:postgresql|rabbitmq(?:\/conf\.d)?|prometheus|alertmanager|loki|kafka)|usr\/local\/etc|usr\/share\/\w+search\/config)$/;
const PROGRAM_FOLDERS = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/bin"];
/** `ADD` downloads or unpacks these. */
const FETCHED = /^(?:\w+:\/\/|git@)|\.(?:tar(?:\.\w+)?|t[gx]z|tbz2?)$/;
const OWN_ENTRY_POINT = /^(?:\/usr(?:\/local)?\/bin)?\/docker-entrypoint\.sh$/;

/**
 * Declares the arguments of an `ARG`. One without a value takes that of the same name before the
 * first stage.
 */
function declare(
  step: Instruction,
  { argument }: BuildRequest,
  into: Map<string, string>,
  variables: Variables,
  globals: Variables,
): void {
  for (const [name, fallback] of wordsOf(step, variables).map(splitPair)) {
    const value = argument(name) ?? fallback ?? globals.get(name);
    if (value !== undefined) into.set(name, value);
  }
}

/**
 * Returns the image that a build starts from, and the steps of all stages from there to its target.
 */
function readSteps(
  request: BuildRequest,
): { base: string; steps: Instruction[]; globals: Variables } {
  const all = parseDockerfile(request.dockerfile);
  const globals = new Map<string, string>();
  while (all[0]?.name === "ARG") declare(all.shift()!, request, globals, globals, globals);

  const stages = neededStages(all, request.target, globals).filter(({ length }) => length > 0);
  const steps = stages.pop();
  if (steps === undefined) throw new Error("it has no FROM");
  for (const stage of stages.reverse()) {
    const [, name] = baseOf(stage[0]!, globals);
    if (name === baseOf(steps[0]!, globals)[0].toLowerCase()) steps.unshift(...stage);
  }
  return { base: baseOf(steps[0]!, globals)[0], steps, globals };
}

/** Applies the steps of a Dockerfile to a known image. */
class Derivation {
  readonly #base: KnownImage;
  readonly #request: BuildRequest;
  readonly #globals: Variables;
  readonly #context: BuildContext;
  readonly #files: Map<string, ImageFile>;
  readonly #madeFolders = new Set<string>();
  readonly #arguments = new Map<string, string>();
  #config: RunConfig;
  #hasCommand = false;

  constructor(base: KnownImage, request: BuildRequest, globals: Variables) {
    this.#base = base;
    this.#request = request;
    this.#globals = globals;
    this.#context = new BuildContext(request.context, request.ignoreFiles);
    this.#files = new Map(base.files.map((file) => [file.target, file]));
    this.#config = base.config;
  }

  /** @throws {Error} If the step has a mistake, or does more than we can follow. */
  apply(step: Instruction): void {
    const variables = new Map([
      ...this.#arguments,
      ...Object.entries(this.#base.defaults),
      ...variablesOf(this.#config.Env),
    ]);
    switch (step.name) {
      case "FROM":
        this.#hasCommand = false;
        return this.#arguments.clear();
      case "ARG":
        return declare(step, this.#request, this.#arguments, variables, this.#globals);
      case "MAINTAINER":
        return;
      case "RUN":
        return this.#run(step, variables);
      case "COPY":
      case "ADD":
        return this.#copy(step, variables);
      case "ONBUILD":
        throw new Error("triggers are not run");
      case "WORKDIR":
        this.#config = { ...this.#config, WorkingDir: this.#resolve(".") };
    }

    this.#config = configure(this.#config, step, variables);
    this.#hasCommand ||= step.name === "CMD";
    if (step.name === "ENTRYPOINT" && !this.#hasCommand) this.#config.Cmd = null;
  }

  finish(notes: readonly string[]): KnownImage {
    const { Env = [], Entrypoint, Cmd } = this.#config;
    const config = {
      ...this.#config,
      // Our programs are found without it, and scripts in this machine's shell must keep its own.
      Env: Env.filter((entry) => !entry.startsWith("PATH=")),
      ...Entrypoint?.length
        ? { Entrypoint: this.#locate(Entrypoint) }
        : Cmd && { Cmd: this.#locate(Cmd) },
    };
    const files = [...this.#files.values()];
    return {
      ...this.#base,
      config,
      files,
      folders: [...this.#base.folders ?? [], ...this.#madeFolders],
      notes: [...this.#base.notes, ...notes],
      isInferred: true,
    };
  }

  /** Gives a copied program its path. By its name alone it would pass for one of the image's. */
  #locate([program = "", ...args]: readonly string[]): string[] {
    const path = PROGRAM_FOLDERS.map((folder) => `${folder}/${program}`)
      .find((path) => this.#files.has(path));
    return program === "" ? args : [path ?? program, ...args];
  }

  #resolve(path: string): string {
    const { image, reference } = this.#base;
    const folder = this.#config.WorkingDir ?? image.describe(reference).workingDir ??
      image.workingDir ?? "";
    return posix.resolve("/", folder, path);
  }

  #isFolder(path: string): boolean {
    return IMAGE_FOLDERS.test(path) || CONFIG_FOLDERS.test(path) || path === this.#resolve(".") ||
      [...this.#madeFolders, ...this.#files.keys()].some((other) => other.startsWith(`${path}/`));
  }

  #run({ text, escape }: Instruction, variables: Variables): void {
    const list = jsonList(text);
    const isSimple = list !== undefined || !/[|<>`(]|(?<!&)&(?!&)/.test(text);
    const readWords = (command: string) => expand(command, variables, escape, "words");
    const commands = list ? [list] : isSimple ? text.split(/&&|;/).map(readWords) : [];
    const programs = commands.filter((words) => !enablesKnownPlugins(words))
      .flatMap(([program]) => program ?? []);
    if (!isSimple || !programs.every((name) => HARMLESS_PROGRAM.test(posix.basename(name)))) {
      throw new Error("no program runs in a build");
    }

    for (const [program, ...paths] of commands) {
      if (program !== "mkdir") continue;
      for (const path of paths) this.#madeFolders.add(`${this.#resolve(path)}/`);
    }
  }

  #copy(step: Instruction, variables: Variables): void {
    if (step.flags.has("from")) throw new Error("the files of other images are not here");
    const patterns = wordsOf(step, variables);
    const written = patterns.pop();
    if (patterns.length === 0) throw new Error("it needs a source and a destination");

    const destination = this.#resolve(written!);
    const isInto = /(?:^|\/)\.?$/.test(written!) || this.#isFolder(destination);
    const targetOf = (name: string) => isInto ? posix.join(destination, name) : destination;
    const added = patterns.flatMap((pattern): ImageFile[] => {
      const document = step.documents.find(({ name }) => pattern.replace(/^<<-?/, "") === name);
      if (document !== undefined) {
        const { name, body, expands } = document;
        const text = expands ? expand(body, variables, "\\", "document")[0]! : body;
        return [{ target: targetOf(name), text }];
      }

      if (step.name === "ADD" && MC_DOWNLOAD.test(pattern)) return [];
      if (step.name === "ADD" && FETCHED.test(pattern)) {
        throw new Error("nothing is downloaded or unpacked");
      }
      return this.#filesOf(pattern, destination, targetOf);
    });

    if (added.some(({ target }) => OWN_ENTRY_POINT.test(target)) && !this.#namesEntryPoint()) {
      throw new Error("it replaces the image's entry point");
    }
    for (const file of added) this.#files.set(file.target, file);
  }

  /** Of a folder, only the contents are copied. */
  #filesOf(pattern: string, destination: string, targetOf: (name: string) => string): ImageFile[] {
    const context = this.#context;
    const sources = context.match(pattern);
    if (sources.length === 0 && !/[*?[]/.test(pattern)) {
      throw new Error(`${pattern} does not exist, or .dockerignore excludes it`);
    }

    return sources.flatMap((source) =>
      source.isFolder
        ? context.filesBelow(source).map((file) => ({
          target: posix.join(destination, posix.relative(source.path, file.path)),
          path: context.pathOf(file),
        }))
        : [{ target: targetOf(posix.basename(source.path)), path: context.pathOf(source) }]
    );
  }

  /**
   * The reader of commands follows a script that `ENTRYPOINT` names, but cannot see the image's
   * own.
   */
  #namesEntryPoint(): boolean {
    return /^\s*ENTRYPOINT\s/im.test(this.#request.dockerfile);
  }
}

function describeStep(name: string, { line, source }: Instruction): string {
  const text = source.replace(/\s+/g, " ");
  const quoted = text.length > MAX_QUOTED_LENGTH ? `${text.slice(0, MAX_QUOTED_LENGTH)}…` : text;
  return `${name}:${line}: ${quoted}`;
}

/**
 * Returns the image that a Dockerfile makes, or why no server stands in for it.
 *
 * @param chosen The image that the user says it is. The steps that do more are then left out, and
 * notes name them.
 */
export function deriveImage(
  request: BuildRequest,
  images: Pick<KnownImages, "find">,
  chosen?: KnownImage,
): KnownImage | Unbuilt {
  let plan: ReturnType<typeof readSteps>;
  try {
    plan = readSteps(request);
  } catch (error) {
    const cause = `${request.name}: ${messageOf(error)}`;
    if (chosen !== undefined) return { ...chosen, notes: [...chosen.notes, `left out ${cause}`] };
    // An application's Dockerfile may use more than our parser knows, which is not why it is
    // skipped.
    const base = [...request.dockerfile.matchAll(/^\s*FROM\s+(\S+)/gim)].at(-1)?.[1];
    return base === undefined || images.find(base) ? { cause } : { base };
  }

  const base = chosen ?? images.find(plan.base);
  if (base === undefined) return { base: plan.base };

  const derivation = new Derivation(base, request, plan.globals);
  const notes: string[] = [];
  for (const step of plan.steps) {
    try {
      derivation.apply(step);
    } catch (error) {
      const cause = `${describeStep(request.name, step)}: ${messageOf(error)}`;
      if (chosen === undefined) return { base: plan.base, cause };
      notes.push(`left out ${cause}`);
    }
  }
  return derivation.finish(notes);
}
