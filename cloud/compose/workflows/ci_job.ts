/** A job of a CI system, as far as a test run needs it. */
import { readFileSync } from "node:fs";
import { decodeText } from "../../../_internal/decode_text.ts";
import { parseYaml, valueOf, type YamlNode } from "../../../servers/common/yaml/parser.ts";
import { YamlError } from "../../../servers/common/yaml/scanner.ts";
import { ComposeError } from "../../compose_file/compose_error.ts";
import type { Variables } from "../addresses.ts";

export type { Variables };

/** A service of a job. Its ports and volumes are written as for `docker run`. */
export interface CiService {
  readonly image: string;
  readonly environment: Variables;
  readonly ports?: readonly string[];
  readonly volumes?: readonly string[];
  readonly command?: string | readonly string[];
  readonly entrypoint?: string | readonly string[];
  /** The part of its image's name that only CI knows. */
  readonly unknownImage?: string;
}

/** Variables by their names. One whose value only CI knows is `undefined`. A value may have a {@linkcode portMark}. */
export type Environment = Record<string, string | undefined>;

/** A step of a job that runs, or that may run. */
export interface CiStep {
  /** Its name, or else the first line of its script. */
  readonly name: string;
  /** Its shell script. An expression that only CI can evaluate is as it is written. */
  readonly script: string;
  /** All that it has at its start, also from the job and from earlier steps. */
  readonly environment: Environment;
  /** Its folder, from the root of the repository. */
  readonly folder: string;
  /** The action that it uses in place of a script. */
  readonly uses?: string | undefined;
  /** Its condition, if only CI can decide that. */
  readonly condition?: string;
  /** Sentences about what else it may have in CI. */
  readonly notes?: readonly string[];
}

/** A job, with one entry of its matrix. */
export interface CiJob {
  readonly id: string;
  /** Its file, from the root of the repository. */
  readonly file: string;
  /** The names that people have given to it and to its workflow. */
  readonly titles: readonly string[];
  /** Whether it runs for pushes or pull requests, as opposed to releases, schedules or requests by hand. */
  readonly isRoutine: boolean;
  /** Whether its condition is false. */
  readonly isDisabled?: boolean;
  /** The values of its matrix entry. */
  readonly entry: Variables;
  readonly services: Readonly<Record<string, CiService>>;
  /** For a job that runs in a container: its services, by the names under which it reaches them. */
  readonly hosts: Readonly<Record<string, string>>;
  /** The variables that all of its steps have. */
  readonly environment: Environment;
  readonly steps: readonly CiStep[];
  /** The variables of its services whose values only CI knows. */
  readonly unknownOfServices: readonly string[];
  /** Sentences about what else could not be decided. */
  readonly notes: readonly string[];
  /** The workflow that it calls in place of steps. */
  readonly calls?: string | undefined;
}

/** A value of a YAML file. */
export type Plain = string | number | boolean | undefined | Plain[] | { [key: string]: Plain };
export type Mapping = Record<string, Plain>;

/** The key of a mapping that stands for GitLab's `!reference [job, key]`. */
export const REFERENCE_TAG = "!reference";

/** Returns the text that stands for a service's port until it has one. No variable can contain it. */
export function portMark(service: string): string {
  return `\0${service}\0`;
}

/** Returns the variables that have values here. */
export function knownOf(environment: Environment): Variables {
  const known = Object.entries(environment).filter(([, value]) => value !== undefined);
  return Object.fromEntries(known) as Variables;
}

export function mappingOf(value: Plain): Mapping {
  return typeof value === "object" && !Array.isArray(value) ? value : {};
}

export function listOf(value: Plain): Plain[] {
  return value === undefined ? [] : Array.isArray(value) ? value : [value];
}

export function textsOf(value: Plain): string[] {
  return listOf(value).filter((item) => item !== undefined).flatMap((item) =>
    Array.isArray(item) ? textsOf(item) : typeof item === "object" ? [] : String(item)
  );
}

/** A number with a leading zero or with many digits is more likely a password, and stays as it is written. */
const SHORT_DECIMAL = /^-?(?:0|[1-9]\d{0,14})(?:\.\d+)?$/;

function plainOf(node: YamlNode, isTyped: boolean): Plain {
  if (node.kind === "mapping") {
    const entries = [...node.entries].map(([key, entry]) => [key, plainOf(entry.node, isTyped)]);
    return Object.fromEntries(entries);
  }
  if (node.kind === "list") {
    const items = node.items.map((item) => plainOf(item, isTyped));
    return node.tag === REFERENCE_TAG ? { [REFERENCE_TAG]: items } : items;
  }

  const value = valueOf(node);
  if (value === null) return undefined;
  const keepsType = isTyped && (typeof value === "boolean" || SHORT_DECIMAL.test(node.text));
  return keepsType ? value : node.text;
}

/**
 * Reads a file, which messages call `shown`. Of several documents, the last has the jobs.
 *
 * @param isTyped Whether numbers and Booleans are values, so that `3.10` is 3.1, as it is for GitHub.
 */
export function readYamlFile(path: string, shown: string, isTyped = false): Mapping {
  const text = decodeText(readFileSync(path), shown).replace(/\r\n?/g, "\n");
  try {
    const documents = parseYaml(text).map((node) => plainOf(node, isTyped));
    return mappingOf(documents.findLast((document) => document !== undefined));
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw new ComposeError("invalid_argument", `${shown}:${error.lineIn(text)}: ${error.message}`);
  }
}

/**
 * Replaces each match of a pattern in a text, and returns `undefined` if one has no value.
 *
 * @param evaluate Gets the named groups of a match.
 */
export function substitute(
  text: string,
  pattern: RegExp,
  evaluate: (groups: Record<string, string | undefined>) => string | undefined,
): string | undefined {
  let isKnown = true;
  const result = text.replace(pattern, (...match) => {
    const value = evaluate(match.at(-1));
    isKnown &&= value !== undefined;
    return value ?? "";
  });
  return isKnown ? result : undefined;
}
