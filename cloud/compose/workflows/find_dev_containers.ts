/** Finds the `devcontainer.json` files that name Compose files. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import process from "node:process";
import { messageOf } from "../../../_internal/message_of.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import { ComposeError } from "../../compose_file/compose_error.ts";
import { findUpwards, isFolder } from "../../compose_file/files.ts";
import { type Mapping, mappingOf, substitute, textsOf, type Variables } from "./ci_job.ts";

const FOLDER = ".devcontainer";
const NAME = "devcontainer.json";
const STRING_OR_COMMENT = /("(?:[^"\\]|\\.)*")|\/\/.*|\/\*[^]*?\*\//g;
const STRING_OR_TRAILING_COMMA = /("(?:[^"\\]|\\.)*")|,(?=\s*[\]}])/g;
const REFERENCE = /\$\{(?<kind>\w+)(?::(?<name>[^:}]*)(?::(?<fallback>[^}]*))?)?\}/g;

export interface DevContainer {
  /** Its file, from the current folder. */
  readonly file: string;
  /** The absolute path of the folder that it opens. */
  readonly root: string;
  /** Its Compose files, from the current folder. */
  readonly composeFiles: readonly string[];
  readonly config: Mapping;
}

function configsIn(root: string): string[] {
  const names = isFolder(join(root, FOLDER)) ? readdirSync(join(root, FOLDER)).sort() : [];
  const places = [[FOLDER, NAME], [`.${NAME}`], ...names.map((name) => [FOLDER, name, NAME])];
  return places.map((place) => join(root, ...place)).filter((path) => existsSync(path));
}

/**
 * Turns comments and trailing commas into spaces, so that errors keep their positions. Every command
 * of a project loads this file, and `parser/json` would add tens of milliseconds to each.
 */
function toPlainJson(text: string): string {
  const blank = (match: string, string?: string) => string ?? match.replace(/./g, " ");
  return text.replace(STRING_OR_COMMENT, blank).replace(STRING_OR_TRAILING_COMMA, blank);
}

function readConfig(file: string): Mapping {
  try {
    const text = decodeText(readFileSync(file), file);
    return mappingOf(JSON.parse(toPlainJson(text)) ?? undefined);
  } catch (cause) {
    throw new ComposeError("invalid_argument", `${file}: ${messageOf(cause)}`, { cause });
  }
}

/**
 * Returns the dev containers of the current folder's project that have Compose files.
 *
 * @throws {ComposeError} If a file is not JSON with comments.
 */
export function findDevContainers(): DevContainer[] {
  const root = findUpwards(".", (folder) => configsIn(folder).length > 0);
  if (root === undefined) return [];

  return configsIn(root).map((path) => {
    const file = relative(".", path);
    const config = readConfig(file);
    const composeFiles = textsOf(config["dockerComposeFile"])
      .map((name) => relative(".", resolve(dirname(path), evaluate(name, root) ?? name)));
    return { file, root, composeFiles, config };
  }).filter(({ composeFiles }) => composeFiles.length > 0);
}

/** Replaces variables. Here the workspace is the project's own folder, also "in the container". */
export function evaluate(
  text: string,
  root: string,
  containerEnv: Variables = {},
): string | undefined {
  return substitute(text, REFERENCE, ({ kind = "", name = "", fallback }) => {
    if (kind === "localEnv" || kind === "env") return process.env[name] ?? fallback ?? "";
    if (kind === "containerEnv") return containerEnv[name] ?? fallback;
    if (/^(?:local|container)WorkspaceFolder$/.test(kind)) return root;
    return /^(?:local|container)WorkspaceFolderBasename$/.test(kind) ? basename(root) : undefined;
  });
}
