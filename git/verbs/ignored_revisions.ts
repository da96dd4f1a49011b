/**
 * The commits that `blame` looks past.
 *
 * @module
 */
import { type ByteString, trimSpace } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { expandHome } from "../config.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type Context, refuse } from "./context.ts";

/** Reads a list with an id on each line, and comments after `#`. */
function readList(context: Context, path: ByteString): ObjectId[] {
  const { algorithm, objects } = context.repo;
  const text = readTextIfAny(path) ??
    refuse("not_found", `Cannot read the revisions to ignore: '${path}' is not there`);
  const lines = text.split("\n").map((line) => trimSpace(line.split("#", 1)[0]!));

  return lines.filter((line) => line !== "").flatMap((line) => {
    const id = line.toLowerCase();
    if (id.length !== algorithm.hexSize || !/^[0-9a-f]+$/.test(id)) {
      refuse("invalid", `'${line}' in '${path}' is not a full object id`);
    }
    // A list may name commits that a shallow clone or a rewritten history lacks.
    return objects.has(id) ? context.peel(id, "commit") ?? [] : [];
  });
}

/**
 * Reads the files of `blame.ignoreRevsFile`, and then those of a command line. An empty name, or
 * `false`, forgets the files before it.
 */
export function readIgnoredRevisions(
  context: Context,
  files: readonly (ByteString | boolean)[] = [],
): Set<ObjectId> {
  const configured = context.config.all("blame.ignorerevsfile")
    .map((path) => expandHome(path, context.env.get("HOME")));
  const paths = [...configured, ...files];
  const kept = paths.slice(paths.findLastIndex((path) => !path) + 1);
  return new Set(kept.flatMap((path) => readList(context, String(path))));
}
