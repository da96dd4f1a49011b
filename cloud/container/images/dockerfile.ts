/** Reads Dockerfiles, and applies the instructions that only change an image's configuration. */
import { parseNanoseconds } from "../../../_internal/cli/units.ts";
import { posix } from "node:path";
import { signalNumber } from "../_signals.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import type { Healthcheck, RunConfig } from "./formats.ts";

export interface Instruction {
  /** In capitals. */
  name: string;
  flags: Map<string, string>;
  /** The values of `--mount`, which may be repeated. */
  mounts: string[];
  text: string;
  documents: { name: string; body: string; expands: boolean }[];
  /** As it was written, on one line. */
  source: string;
  /** The number of its first line. */
  line: number;
  escape: string;
}

export type Variables = ReadonlyMap<string, string>;

const FLAGS: Readonly<Record<string, string>> = {
  FROM: "platform",
  RUN: "mount network",
  CMD: "",
  LABEL: "",
  MAINTAINER: "",
  EXPOSE: "",
  ENV: "",
  ENTRYPOINT: "",
  ADD: "chown chmod link checksum",
  COPY: "from chown chmod link",
  VOLUME: "",
  USER: "",
  WORKDIR: "",
  ARG: "",
  ONBUILD: "",
  STOPSIGNAL: "",
  SHELL: "",
  HEALTHCHECK: "interval timeout start-period start-interval retries",
};
const MAX_NESTING = 32;
/** A word with its quotes, as BuildKit splits a line: `<<` takes the spaces after it. Arithmetic opens no document. */
const WORD = /(?:\(\(.*?\)\)|<<\s*|"(?:\\.|[^"\\])*"|'[^']*'|\\.|\S)+/g;

export function badDockerfile(problem: string): ContainerError {
  return new ContainerError("invalid", `Cannot read the Dockerfile: ${problem}`);
}

/** Returns an instruction's text with its here-documents behind it. */
export function withDocuments({ text, documents }: Instruction): string {
  return [text, ...documents.map(({ name, body }) => body + name)].join("\n");
}

export function parseDockerfile(text: string): Instruction[] {
  const lines = text.split(/\r?\n/);
  const escape =
    /^(?:#\s*\w+\s*=.*\n)*?#\s*escape\s*=\s*([`\\])/i.exec(lines.slice(0, 5).join("\n"))?.[1] ??
      "\\";
  const instructions: Instruction[] = [];
  for (let at = 0; at < lines.length;) {
    let source = "";
    const number = at + 1;
    while (at < lines.length) {
      const line = lines[at++]!;
      if (/^\s*(?:#|$)/.test(line)) {
        if (source === "") break;
      } else if (line.trimEnd().endsWith(escape)) source += line.trimEnd().slice(0, -1);
      else {
        source += line;
        break;
      }
    }
    if ((source = source.trim()) === "") continue;
    const word = /^\S+/.exec(source)![0], name = word.toUpperCase();
    if (!Object.hasOwn(FLAGS, name)) {
      throw badDockerfile(`line ${number}: unknown instruction ${word}`);
    }
    let rest = source.slice(word.length).trim();
    const flags = new Map<string, string>();
    const mounts: string[] = [];
    for (
      let flag;
      (flag = /^--([\w-]+)(?:=((?:"[^"]*"|'[^']*'|\S)*))?\s*/.exec(rest));
      rest = rest.slice(flag[0].length)
    ) {
      if (!FLAGS[name]!.split(" ").includes(flag[1]!)) {
        throw unsupported(`${name} --${flag[1]} (line ${number})`);
      }
      if (flag[1] === "mount") mounts.push(flag[2] ?? "");
      else flags.set(flag[1]!, flag[2] ?? "");
    }
    if (rest === "") throw badDockerfile(`line ${number}: ${name} needs an argument`);
    const words = /^(?:ONBUILD\s+)?(?:RUN|COPY|ADD)\s/i.test(source) && !jsonList(rest)
      ? rest.match(WORD)!
      : [];
    const documents = words.flatMap((word) => {
      const [, dash, marker] = /^\d*<<(-?)\s*([^<]*)$/.exec(word) ?? [];
      if (!marker) return [];
      const end = marker.replace(/\\(.)|["']/g, "$1");
      const strip = (line: string): string => dash ? line.replace(/^\t+/, "") : line;
      const last = lines.findIndex((line, index) => index >= at && strip(line) === end);
      if (last < 0) throw badDockerfile(`line ${number}: the here-document ${end} has no end`);
      const body = lines.slice(at, last).map((line) => `${strip(line)}\n`).join("");
      at = last + 1;
      return { name: end, body, expands: !/["']/.test(marker) };
    });
    instructions.push({ name, flags, mounts, text: rest, documents, source, line: number, escape });
  }
  return instructions;
}

export function jsonList(text: string): string[] | undefined {
  try {
    const list = text.startsWith("[") ? JSON.parse(text) : undefined;
    return list?.every((item: unknown) => typeof item === "string") ? list : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Replaces variables and removes quotes as a shell does. `words` splits at spaces, and `document`
 * leaves quotes alone.
 */
export function expand(
  text: string,
  variables: Variables,
  escape: string,
  mode: "words" | "word" | "document",
): string[] {
  let at = 0;
  const variable = (depth: number): string => {
    const [whole = "", braced, operator = "", bare] =
      /^(?:\{(\w+)(:?[-+?]|(?=\}))|([A-Za-z_]\w*))/.exec(text.slice(at, at + 300)) ?? [];
    if (whole === "" && text[at] === "{" || depth > MAX_NESTING) {
      throw badDockerfile(`bad substitution in ${text}`);
    }
    at += whole.length;
    if (braced === undefined) return bare === undefined ? "$" : variables.get(bare) ?? "";
    const value = variables.get(braced), other = scan("}", depth + 1).join("");
    const isMissing = value === undefined || operator[0] === ":" && value === "";
    if (operator.endsWith("?") && isMissing) {
      throw badDockerfile(`${braced}: ${other || "is not set"}`);
    }
    return operator.endsWith("+") ? (isMissing ? "" : other) : isMissing ? other : value;
  };
  const scan = (end: string | undefined, depth: number): string[] => {
    const words: string[] = [];
    let word: string | undefined, quote = "";
    for (let next; (next = text[at++]) !== undefined;) {
      if (next === end && !quote) return [word ?? ""];
      if (next === quote) quote = "";
      else if (quote === "'") word += next;
      else if (next === escape) {
        const isLiteral = (quote || mode === "document") &&
          ![escape, "$", quote].includes(text[at]!);
        word = (word ?? "") + (isLiteral ? next : text[at++] ?? "");
      } else if (next === "$") word = (word ?? "") + variable(depth);
      else if (!quote && mode !== "document" && /["']/.test(next)) {
        [quote, word] = [next, word ?? ""];
      } else if (!quote && !end && mode === "words" && /\s/.test(next)) {
        if (word !== undefined) words.push(word);
        word = undefined;
      } else word = (word ?? "") + next;
    }
    if (quote || end) throw badDockerfile(`a closing ${quote || end} is missing in ${text}`);
    return word === undefined && mode === "words" ? words : [...words, word ?? ""];
  };
  return scan(undefined, 0);
}

/** The arguments of an instruction, written as JSON or as words. */
export function wordsOf({ text, escape }: Instruction, variables: Variables): string[] {
  return jsonList(text)?.flatMap((item) => expand(item, variables, escape, "document")) ??
    expand(text, variables, escape, "words");
}

export function splitPair(entry: string): [name: string, value: string | undefined] {
  const at = entry.indexOf("=");
  return at < 0 ? [entry, undefined] : [entry.slice(0, at), entry.slice(at + 1)];
}

/** Joins lists of `NAME=value`; the last of a name counts. */
export function mergeEnv(...lists: (readonly string[] | undefined)[]): string[] {
  return [
    ...new Map(lists.flatMap((list) => list ?? []).map((entry) => [splitPair(entry)[0], entry]))
      .values(),
  ];
}

/** Reads Go's durations, such as `1m30s`, as nanoseconds. */
export function nanosecondsOf(text: string): number {
  const durationNs = parseNanoseconds(text);
  if (durationNs !== undefined) return durationNs;
  throw new ContainerError("invalid", `Invalid duration "${text}": write it like 30s`);
}

export function commandOf(text: string, config: RunConfig): string[] {
  return jsonList(text) ?? [...config.Shell ?? ["/bin/sh", "-c"], text];
}

function pairsOf(instruction: Instruction, variables: Variables): [string, string][] {
  const { name, text, escape } = instruction;
  const old = /^([^\s="']+)\s+(.*)$/s.exec(text);
  if (old) return [[old[1]!, expand(old[2]!, variables, escape, "word")[0]!]];
  return expand(text, variables, escape, "words").map(splitPair).map(([key, value]) => {
    if (!key || value === undefined) throw badDockerfile(`${name} needs NAME=value, not "${key}"`);
    return [key, value];
  });
}

function healthcheckOf({ text, flags }: Instruction): Healthcheck {
  if (/^none$/i.test(text)) return { Test: ["NONE"] };
  const command = /^cmd\s+(.+)$/is.exec(text)?.[1];
  if (command === undefined) throw badDockerfile("HEALTHCHECK needs CMD or NONE");
  if (!/^\d+$/.test(flags.get("retries") ?? "0")) {
    throw badDockerfile(`HEALTHCHECK --retries needs a number, not "${flags.get("retries")}"`);
  }
  const list = jsonList(command);
  const settings = [...flags].map(([flag, value]) => [
    flag.replace(/(?:^|-)(\w)/g, (_, letter) => letter.toUpperCase()),
    flag === "retries" ? Number(value) : nanosecondsOf(value),
  ]);
  return {
    Test: list ? ["CMD", ...list] : ["CMD-SHELL", command],
    ...Object.fromEntries(settings),
  };
}

/** Reads `80`, `53/udp` or `7000-7002` as keys of `ExposedPorts`. */
export function portKeys(text: string): string[] {
  const [, first, last = first, protocol = "tcp"] =
    /^(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp))?$/i.exec(text) ?? [];
  if (!(Number(first) <= Number(last) && Number(last) < 65_536)) {
    throw new ContainerError("invalid", `Invalid port "${text}"`);
  }
  return Array.from(
    { length: Number(last) - Number(first) + 1 },
    (_, at) => `${Number(first) + at}/${protocol.toLowerCase()}`,
  );
}

export function configure(
  config: RunConfig,
  instruction: Instruction,
  variables: Variables,
): RunConfig {
  const { name, text, escape } = instruction;
  const word = (): string => expand(text, variables, escape, "word")[0]!;
  const setOf = (keys: string[]) => Object.fromEntries(keys.map((key) => [key, {}]));
  switch (name) {
    case "ENV":
      return {
        ...config,
        Env: mergeEnv(config.Env, pairsOf(instruction, variables).map((pair) => pair.join("="))),
      };
    case "LABEL":
      return {
        ...config,
        Labels: { ...config.Labels, ...Object.fromEntries(pairsOf(instruction, variables)) },
      };
    case "CMD":
      return { ...config, Cmd: commandOf(text, config) };
    case "ENTRYPOINT":
      return { ...config, Entrypoint: commandOf(text, config) };
    case "EXPOSE": {
      const ports = wordsOf(instruction, variables).flatMap((list) => list.split(/\s+/)).flatMap(
        portKeys,
      );
      return { ...config, ExposedPorts: { ...config.ExposedPorts, ...setOf(ports) } };
    }
    case "VOLUME":
      return {
        ...config,
        Volumes: { ...config.Volumes, ...setOf(wordsOf(instruction, variables)) },
      };
    case "USER":
      return { ...config, User: word() };
    case "WORKDIR":
      return { ...config, WorkingDir: posix.resolve("/", config.WorkingDir ?? "", word()) };
    case "STOPSIGNAL":
      signalNumber(word());
      return { ...config, StopSignal: word() };
    case "HEALTHCHECK":
      return { ...config, Healthcheck: healthcheckOf(instruction) };
    case "ONBUILD": {
      const trigger = withDocuments(instruction);
      if (/^(?:ONBUILD|FROM|MAINTAINER)$/.test(parseDockerfile(trigger)[0]?.name ?? "FROM")) {
        throw badDockerfile(`ONBUILD cannot run ${text}`);
      }
      return { ...config, OnBuild: [...config.OnBuild ?? [], trigger] };
    }
    case "SHELL":
      if (!jsonList(text)?.length) throw badDockerfile("SHELL needs a JSON array");
      return { ...config, Shell: jsonList(text)! };
  }
  throw badDockerfile(`${name} is not a change of the configuration`);
}

export function variablesOf(env: readonly string[] = []): Map<string, string> {
  return new Map(env.map(splitPair).map(([name, value = ""]) => [name, value]));
}

/** Applies the `--change` options of `commit` and `import`. */
export function applyChanges(config: RunConfig, changes: readonly string[]): RunConfig {
  return parseDockerfile(changes.join("\n")).reduce(
    (before, change) => configure(before, change, variablesOf(before.Env)),
    config,
  );
}
