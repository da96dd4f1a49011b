/** A job of a CI system, as far as a test run needs it. */
import { decodeText } from "../../../_internal/text_file.ts";
import { readFileSync } from "node:fs";
import { ComposeError } from "../compose_error.ts";
import { parseYaml, valueOf, type YamlNode } from "../../../_internal/yaml/parser.ts";
import { YamlError } from "../../../_internal/yaml/scanner.ts";

export type Variables = Record<string, string>;

/** A service of a job, in the keys of a Compose file. */
export interface CiService {
  readonly image: string;
  readonly environment: Variables;
  readonly ports?: readonly string[];
  readonly volumes?: readonly string[];
  readonly command?: string | readonly string[];
  readonly entrypoint?: string | readonly string[];
}

export interface CiJob {
  readonly id: string;
  /** Its file, from the root of the repository. */
  readonly file: string;
  readonly services: Readonly<Record<string, CiService>>;
  /** For a job that runs in a container: its services, by the names under which it reaches them. */
  readonly hosts: Readonly<Record<string, string>>;
  /** The variables of its tests. A value may have a {@linkcode portMark}. */
  readonly variables: Variables;
  /** The variables whose values only the CI system knows. */
  readonly unknown: readonly string[];
  /** Whether one of its steps has the user's command. */
  readonly hasCommand: boolean;
  /** The folder in which its tests run, from the root of the repository. */
  readonly folder?: string | undefined;
  /** The workflow that it calls in place of steps. */
  readonly calls?: string | undefined;
}

/** A value of a YAML file, with each scalar as it is written. */
export type Plain = string | undefined | Plain[] | { [key: string]: Plain };
export type Mapping = Record<string, Plain>;

/** Returns the text that stands for a service's port until it has one. No variable can contain it. */
export function portMark(service: string): string {
  return `\0${service}\0`;
}

export function mappingOf(value: Plain): Mapping {
  return typeof value === "object" && !Array.isArray(value) ? value : {};
}

export function listOf(value: Plain): Plain[] {
  return value === undefined ? [] : Array.isArray(value) ? value : [value];
}

export function textsOf(value: Plain): string[] {
  return listOf(value).flatMap((item) =>
    Array.isArray(item) ? textsOf(item) : typeof item === "string" ? item : []
  );
}

function plainOf(node: YamlNode): Plain {
  if (node.kind === "scalar") return valueOf(node) === null ? undefined : node.text;
  if (node.kind === "list") return node.items.map(plainOf);
  return Object.fromEntries([...node.entries].map(([key, entry]) => [key, plainOf(entry.node)]));
}

/** Reads a file, which messages call `shown`. Of several documents, the last has the jobs. */
export function readYamlFile(path: string, shown: string): Mapping {
  const text = decodeText(readFileSync(path), shown).text.replace(/\r\n?/g, "\n");
  try {
    return mappingOf(parseYaml(text).map(plainOf).findLast((document) => document !== undefined));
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
