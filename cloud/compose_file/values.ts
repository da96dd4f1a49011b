/** The keys of a Compose service, in their short and long forms. */
import { homedir } from "node:os";
import { resolve } from "node:path";
import { didYouMean } from "../../_internal/did_you_mean.ts";
import { ComposeError, leniently } from "./compose_error.ts";
import type { Field } from "./field.ts";
import { readRawEnvFile, VariableError } from "./variables.ts";

/** The most ports of a range. */
export const MAX_PORTS = 100;
const WORD_PART =
  /([ \t\r\n]+)|'([^']*)'|"((?:[^"\\]|\\[^])*)"|\\([^])|([^ \t\r\n'"\\;&|<>()`]+)|([^])/g;
const PORT = /^(?:(?:(?<address>.*):)?(?<outer>[^:]*):)?(?<inner>[^:/]*)(?:\/(?<protocol>.*))?$/s;
const CONTROLS: Readonly<Record<string, string>> = { n: "\n", t: "\t" };

/** As in `.env.example`. */
const TEMPLATE_ENDINGS = ["example", "sample", "template", "dist"];

const CONDITIONS = [
  "service_started",
  "service_healthy",
  "service_completed_successfully",
] as const;

/** An entry of `depends_on`. */
export interface Dependency {
  readonly name: string;
  readonly condition: typeof CONDITIONS[number];
  /** Whether the service restarts when the other does. */
  readonly restart: boolean;
  readonly isRequired: boolean;
}

/** A variable of a service. */
export interface Pair {
  readonly name: string;
  /** The key or item that sets it, or the item of `env_file`. */
  readonly field: Field;
  /** Whether it comes from an env file, which may be meant for the application too. */
  readonly isFromFile?: boolean;
  /** Returns its value, if it has one. With `isStrict`, all variables in it must be set. */
  read(isStrict?: boolean): string | undefined;
}

/** A container's port, and where the host offers it. */
export interface PortMapping {
  readonly target: number;
  /** Without it, any free one. */
  readonly published: number | undefined;
  /** The end of a range from `published`, any port of which will do. */
  readonly lastPublished?: number;
  readonly hostname: string | undefined;
  readonly protocol: string;
}

/** An item of `volumes`. */
export interface Mount {
  /** `volume`, `bind` or `tmpfs`. */
  readonly type: string;
  /** The volume's name or the host's path; an anonymous volume has none. */
  readonly source: string | undefined;
  readonly target: string;
  readonly mode: string;
}

/**
 * Splits a text into words as a shell would.
 *
 * @throws {VariableError} For an open quote, or an operator of the shell.
 */
export function splitWords(text: string): string[] {
  const words: string[] = [];
  const unescape = (letter: string) => CONTROLS[letter] ?? letter;
  let isInWord = false;
  for (const [, space, single, double, escaped, plain, other] of text.matchAll(WORD_PART)) {
    if (other !== undefined) {
      // Compose drops the rest of a command at an operator, without a word.
      throw new VariableError(
        `'"\\`.includes(other)
          ? `a ${other} is not closed`
          : `no shell reads the "${other}"; put it in quotes, or write sh -c '…'`,
      );
    }
    if (space === undefined) {
      const part = single ?? plain ??
        double?.replace(/\\([^])/g, (_, letter) => unescape(letter)) ?? unescape(escaped!);
      words.push((isInWord ? words.pop() : "") + part);
    }
    isInWord = space === undefined;
  }
  return words;
}

/** Reads a list of words, or a string that is split as a shell would split it. */
export function readCommand(field: Field): string[] {
  if (field.isList) return field.items().map((item) => item.text());
  const text = field.text();
  return field.blame(() => splitWords(text));
}

/** Returns the words that an entry point puts before the command. Docker takes `[""]` for none. */
export function entrypointWords(entrypoint: readonly string[]): string[] {
  return entrypoint.length === 1 && entrypoint[0] === "" ? [] : [...entrypoint];
}

/** Reads the `test` of a health check as Docker stores it. */
export function readTest(field: Field): string[] {
  return field.isList ? field.items().map((item) => item.text()) : ["CMD-SHELL", field.text()];
}

/** Reads `depends_on`, and the keys that imply it. */
export function readDependencies(service: Field): Dependency[] {
  const all = new Map<string, Dependency>();
  const add = (name: string, restart = false) =>
    all.set(name, { name, condition: CONDITIONS[0], isRequired: true, restart });

  for (const key of ["volumes_from", "links"]) {
    for (const item of service.get(key).items()) {
      const [name = ""] = item.text().split(":");
      if (name !== "container") add(name, key === "links");
    }
  }
  const mode = service.textAt("network_mode");
  if (mode?.startsWith("service:")) add(mode.slice("service:".length), true);

  for (const list of service.get("depends_on").layers()) {
    if (list.isList) list.items().forEach((item) => add(item.text()));
    for (const entry of list.isList ? [] : list.entries()) {
      const name = entry.key;
      const earlier = all.get(name);
      const condition = entry.get("condition").optional((one) => one.oneOf(...CONDITIONS));
      const isRequired = entry.get("required").optional((one) => one.boolean());
      all.set(name, {
        name,
        condition: condition ?? earlier?.condition ?? CONDITIONS[0],
        restart: entry.get("restart").optional((one) => one.boolean()) ?? earlier?.restart ?? false,
        isRequired: isRequired ?? earlier?.isRequired ?? true,
      });
    }
  }
  return [...all.values()];
}

function readPair(field: Field, isItem: boolean): Pair {
  const spelled = isItem ? /^([^=$]*)=/.exec(field.source)?.[1] : field.key;
  const name = spelled ?? field.text().split("=")[0]!;
  const read = (isStrict = false): string | undefined => {
    const text = (isStrict ? field.strict() : field).optional((one) => one.text());
    const value = isItem ? /=(.*)/s.exec(text!)?.[1] : text;
    return value ?? field.scope.get(name);
  };
  return { name, field, read };
}

/** Reads `environment` or `build.args`. A name without a value takes that of the scope, if it has one. */
export function readPairs(field: Field): Pair[] {
  let pairs: Pair[] = [];
  for (const layer of field.layers()) {
    const reset = layer.resetKeys();
    const own = (layer.isList ? layer.items() : layer.entries()).map((pair) =>
      readPair(pair, layer.isList)
    );
    pairs = [...pairs.filter(({ name }) => !reset.includes(name)), ...own];
  }
  return pairs;
}

/** Reads the `labels` of a service or a volume. */
export function readLabels(owner: Field): Record<string, string> {
  const pairs = readPairs(owner.get("labels"));
  return Object.fromEntries(pairs.map(({ name, read }) => [name, read() ?? ""]));
}

/** Fails for a missing env file if a template of it is there to copy. */
function adviseTemplate(field: Field, path: string): void {
  const stems = [path, path.replace(/[^\\/]*$/, ".env")];
  const template = stems.flatMap((stem) => TEMPLATE_ENDINGS.map((ending) => `${stem}.${ending}`))
    .find((name) => leniently(() => field.files.find(name, "file")));
  if (template === undefined) return;
  throw new ComposeError("not_found", `there is no file "${path}"; copy "${template}" to make it`);
}

/** Reads a service's `env_file` and `environment`, and returns the pair that wins for each name. */
export function readEnvironment(service: Field): Pair[] {
  const values = new Map<string, string>();
  const pairs = new Map<string, Pair>();
  for (const field of service.get("env_file").oneOrMore()) {
    const keys = field.isMapping ? field.keys("path", "required", "format") : undefined;
    const path = (keys?.path ?? field).text();
    const isRequired = keys?.required.optional((one) => one.boolean()) ?? true;
    const isRaw = keys?.format.optional((one) => one.oneOf("raw")) !== undefined;
    field.blame(() => {
      if (field.files.find(path, "file") === undefined) {
        if (!isRequired) return;
        adviseTemplate(field, path);
      }
      if (isRaw) readRawEnvFile(field.files.readText(path), field.scope, values);
      else field.files.readVariables(path, field.scope, values);
    });
    for (const [name, value] of values) {
      if (pairs.get(name)?.read() === value) continue;
      pairs.set(name, { name, field, isFromFile: true, read: () => value });
    }
  }
  for (const pair of readPairs(service.get("environment"))) pairs.set(pair.name, pair);
  return [...pairs.values()];
}

function portRange(field: Field, text: string): number[] {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const first = Number(from), last = Number(to);
  if (!(first >= 1 && first <= last && last <= 65_535)) {
    field.fail(`expected a port from 1 to 65535 or a range, not "${text}"`);
  }
  if (last - first >= MAX_PORTS) field.fail(`a range has at most ${MAX_PORTS} ports`, "too_large");
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** Reads an item of `ports`: one mapping, or one for each port of a range. */
export function readPort(item: Field): PortMapping[] {
  if (!item.isMapping) return parsePort(item.text(), item);
  return mappingsOf(item, {
    address: item.textAt("host_ip"),
    outer: item.textAt("published"),
    inner: `${item.get("target").integer()}`,
    protocol: item.textAt("protocol"),
  });
}

/** Reads a port as `docker run --publish` takes it. */
export function parsePort(text: string, place: Field): PortMapping[] {
  return mappingsOf(place, PORT.exec(text)?.groups ?? {});
}

function mappingsOf(
  item: Field,
  { address, outer, inner = "", protocol = "tcp" }: Record<string, string | undefined>,
): PortMapping[] {
  const targets = portRange(item, inner);
  const published = outer && outer !== "0" ? portRange(item, outer) : undefined;
  const isChoice = targets.length === 1 && published !== undefined && published.length > 1;
  if (published && published.length !== targets.length && !isChoice) {
    item.fail("the two ranges must be of the same length");
  }
  return targets.map((target, index) => ({
    target,
    published: published?.[index],
    ...isChoice && { lastPublished: published.at(-1)! },
    hostname: address?.replace(/^\[(.*)\]$/, "$1") || undefined,
    protocol: protocol.toLowerCase(),
  }));
}

function trim(path: string): string {
  return path.replace(/(?<=.)\/+$/, "");
}

/** Reads an item of `volumes`. */
export function readMount(item: Field): Mount {
  if (!item.isMapping) return parseMount(item.text());
  return {
    type: item.textAt("type") ?? "volume",
    source: item.textAt("source"),
    target: trim(item.get("target").text()),
    mode: item.get("read_only").optional((one) => one.boolean()) ? "ro" : "rw",
  };
}

/** Reads a mount as `docker run --volume` takes it. */
export function parseMount(text: string): Mount {
  // The colon after a Windows drive belongs to the path.
  const [source = "", target, ...modes] = text.split(
    /(?<!^[A-Z](?=:[\\/])|^[a-z](?=:[\\/].*:[\\/])):/,
  );
  const mode = modes.join(":") || "rw";
  if (target === undefined) {
    return { type: "volume", source: undefined, target: trim(source), mode };
  }
  const type = /^[./~\\]|^[A-Za-z]:/.test(source) ? "bind" : "volume";
  return { type, source, target: trim(target), mode };
}

/** Returns the absolute path of one that a field names, which may begin with `~`. */
export function hostPath(field: Field, path: string): string {
  return resolve(field.files.folder, path.replace(/^~(?=$|[\\/])/, homedir));
}

/** Finds what a service uses among the file's `volumes`, `configs`, `secrets` or `services`. */
export function declared(list: Field, name: string, user: Field): Field {
  const names = list.entries().map(({ key }) => key);
  if (names.includes(name)) return list.get(name);
  user.fail(`"${name}" is not among the file's ${list.key}.${didYouMean(name, names)}`);
}
