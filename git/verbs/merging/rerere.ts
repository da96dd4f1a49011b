/**
 * Reuse of recorded resolutions (Documentation/technical/rerere.txt).
 *
 * `rr-cache/<id>/` holds a `preimage` and a `postimage` for each variant of a conflict; `MERGE_RR`
 * lists the conflicts under way as `<id>[.<variant>] TAB <path> NUL`.
 *
 * @module
 */
import { systemClock } from "../../../_internal/time.ts";
import { type ByteString, fromByteString, joinLines, splitLines, toHex } from "../../_bytes.ts";
import {
  directoryName,
  exists,
  isDirectory,
  listDirectory,
  makeDirectories,
  nativePath,
  readFileIfAny,
  readTextIfAny,
  removeEmptyDirectory,
  removeFile,
  writeFile,
} from "../../_files.ts";
import { mergeFile } from "../../diff/merge_file.ts";
import { type GitIndex, unmergedPaths } from "../../index_file.ts";
import { isFileMode } from "../../objects/objects.ts";
import { stageFile } from "../../worktree.ts";
import { attributesOf } from "../../worktree/worktree_content.ts";
import { type Context, die } from "../context.ts";
import { FORCE, WorktreeGate } from "../../worktree/worktree_gate.ts";

/** Whether resolutions are recorded. */
export function rerereEnabled(context: Context): boolean {
  return context.config.bool("rerere.enabled") ??
    isDirectory(`${context.repo.paths.commonDir}/rr-cache`);
}

/** The file of a variant, which is `<id>` or `<id>.<n>`. */
export function imagePath(
  context: Context,
  variant: string,
  image: "preimage" | "postimage",
): ByteString {
  return `${context.repo.paths.commonDir}/rr-cache/${variant.replace(/(?=\.|$)/, `/${image}`)}`;
}

/** The variants of a conflict that are on record. */
export function variantsOf(context: Context, id: string): string[] {
  return listDirectory(directoryName(imagePath(context, id, "preimage"))).filter(({ name }) =>
    name.startsWith("preimage")
  ).map(({ name }) => id + name.slice("preimage".length)).sort();
}

/** The variants under way, by path. */
export function readOpenConflicts(context: Context): Map<ByteString, string> {
  const records = (readTextIfAny(context.gitPath("MERGE_RR")) ?? "").split("\0").filter(Boolean);
  return new Map(records.map((record) => {
    const match = /^([0-9a-f]{40,64}(?:\.\d+)?)\t(.*)$/s.exec(record) ??
      die("The file MERGE_RR is damaged");
    return [match[2]!, match[1]!];
  }));
}

/** Replaces the list of variants under way. */
export function writeOpenConflicts(context: Context, open: ReadonlyMap<ByteString, string>): void {
  writeFile(
    context.gitPath("MERGE_RR"),
    [...open].sort().map(([path, variant]) => `${variant}\t${path}\0`).join(""),
  );
}

/** A text with its conflicts in normal form: no labels, no base, sides sorted. */
interface Conflicted {
  id: string;
  text: ByteString;
}

/** A line, with its character if it is a marker; or a whole conflict, with its sorted sides. */
interface Piece {
  text: ByteString;
  marker?: string | undefined;
  sides?: ByteString[];
}

function markerOf(line: ByteString, size: number): string | undefined {
  const run = /^(?:(?:<+|>+)(?= )|(?:=+|\|+)(?=\s))/.exec(line)?.[0];
  return run?.length === size ? run[0] : undefined;
}

/** Reduces the pieces from `<` up to `>` to one. Fails unless the last section begins with `=`. */
function reduceConflict(pieces: readonly Piece[], size: number): Piece | undefined {
  const starts = pieces.flatMap(({ marker }, at) => marker ? at : []);
  const sections = starts.map((start, at) => pieces.slice(start, starts[at + 1]));
  if (sections.at(-1)![0]!.marker !== "=") return undefined;

  const sides = ["<", "="].map((marker) =>
    sections.flatMap(([head, ...body]) => head!.marker === marker ? body : []).map(({ text }) =>
      text
    ).join("")
  ).sort();
  const rule = (marker: string) => `${marker.repeat(size)}\n`;
  return { sides, text: rule("<") + sides.join(rule("=")) + rule(">") };
}

/** Parses a text bottom-up, the innermost conflicts first. Fails when a marker is missing. */
function foldConflicts(content: ByteString, size: number): Piece[] | undefined {
  const pieces: Piece[] = [];
  const openings: number[] = [];
  for (const text of splitLines(content)) {
    const marker = markerOf(text, size);
    if (marker === "<") openings.push(pieces.length);

    const start = marker === ">" ? openings.pop() : undefined;
    const piece = start === undefined
      ? { text, marker }
      : reduceConflict(pieces.splice(start), size);
    if (piece === undefined) return undefined;
    pieces.push(piece);
  }
  return openings.length === 0 ? pieces : undefined;
}

/** Normalises conflicts; `none` when there are none, `broken` when a marker is missing. */
function normaliseConflicts(
  context: Context,
  path: ByteString,
  content = readTextIfAny(context.repo.worktreePath(path)),
): Conflicted | "none" | "broken" {
  if (content === undefined) return "broken";
  const size = Number(attributesOf(context.repo).get(path).get("conflict-marker-size")) || 7;
  const pieces = foldConflicts(content, size);
  if (pieces === undefined) return "broken";
  const sides = pieces.flatMap(({ sides = [] }) => sides);
  if (sides.length === 0) return "none";

  const hasher = context.repo.algorithm.create();
  hasher.update(fromByteString(`${sides.join("\0")}\0`));
  return { id: toHex(hasher.digest()), text: pieces.map(({ text }) => text).join("") };
}

/** The recorded resolution that fits a conflict, applied to it. */
function findResolution(
  context: Context,
  { id, text }: Conflicted,
): { variant: string; data: Uint8Array } | undefined {
  for (const variant of variantsOf(context, id)) {
    const before = readFileIfAny(imagePath(context, variant, "preimage")),
      after = readFileIfAny(imagePath(context, variant, "postimage"));
    const merged = before && after &&
      mergeFile(before, fromByteString(text), after, { detectBinary: false });
    if (merged?.conflicts === 0) return { variant, data: merged.data };
  }
  return undefined;
}

/** Whether both sides of an unmerged path are regular files. */
export function isContentConflict(index: GitIndex, path: ByteString): boolean {
  return [2, 3].every((stage) => isFileMode(index.get(path, stage)?.mode ?? 0));
}

/** Records how the conflicts under way were resolved; returns those that are still open. */
export function recordResolutions(context: Context): Map<ByteString, string> {
  const open = readOpenConflicts(context);
  for (const [path, variant] of open) {
    if (
      normaliseConflicts(context, path) !== "none" ||
      !exists(imagePath(context, variant, "preimage"))
    ) {
      continue;
    }
    writeFile(
      imagePath(context, variant, "postimage"),
      readFileIfAny(context.repo.worktreePath(path))!,
    );
    context.err(`Remembered how you resolved '${path}'\n`);
    open.delete(path);
  }
  return open;
}

/** A conflict in a file, with the recorded resolution that fits it, if one does. */
interface Sighting extends Conflicted {
  readonly path: ByteString;
  readonly resolution: { variant: string; data: Uint8Array } | undefined;
}

/** Looks up the conflicts of some paths; `contentOf` replaces the worktree. Nothing is changed. */
export function surveyConflicts(
  context: Context,
  paths: readonly ByteString[],
  contentOf?: (path: ByteString) => ByteString,
): { known: Sighting[]; unknown: Sighting[]; malformed: ByteString[] } {
  const files = paths.map((path) => ({
    path,
    form: normaliseConflicts(context, path, contentOf?.(path)),
  }));
  const sightings = files.flatMap(({ path, form }) =>
    typeof form === "string" ? [] : { ...form, path, resolution: findResolution(context, form) }
  );

  return {
    known: sightings.filter(({ resolution }) => resolution !== undefined),
    unknown: sightings.filter(({ resolution }) => resolution === undefined),
    malformed: files.filter(({ form }) => form === "broken").map(({ path }) => path),
  };
}

/** Lists the paths whose conflicts can be recorded. */
export function contentConflicts(index: GitIndex): ByteString[] {
  return unmergedPaths(index).filter((path) => isContentConflict(index, path));
}

function freeVariant(context: Context, id: string): string {
  const taken = variantsOf(context, id);
  return [id, ...taken.map((_, at) => `${id}.${at + 1}`)].find((name) => !taken.includes(name))!;
}

/** Stores conflicts as unresolved, each in place of its resolution, and lists them beside `open`. */
export function awaitResolutions(
  context: Context,
  sightings: readonly Sighting[],
  open: Iterable<[ByteString, string]>,
): void {
  const all = new Map(open);
  for (const { id, path, text, resolution } of sightings) {
    const variant = resolution?.variant ?? freeVariant(context, id);
    const image = imagePath(context, variant, "preimage");
    dropVariant(context, variant);
    makeDirectories(directoryName(image));
    writeFile(image, text);
    all.set(path, variant);
  }
  writeOpenConflicts(context, all);
}

function replayResolutions(context: Context, known: readonly Sighting[], stages: boolean): void {
  const { repo } = context;
  const now = new Date(systemClock.now());
  const gate = new WorktreeGate(repo, FORCE.named);
  for (const { path, resolution } of known) {
    // `rerere gc` keeps what was used lately.
    Deno.utimeSync(nativePath(imagePath(context, resolution!.variant, "postimage")), now, now);
    gate.rewrite(path, resolution!.data);
  }

  if (!stages || known.length === 0) return;
  repo.updateIndex((index) => known.forEach(({ path }) => stageFile(repo, index, path)));
}

/** Records new conflicts and resolutions, and resolves the conflicts that were seen before. */
export function rerere(
  context: Context,
  stages = context.config.bool("rerere.autoupdate", false),
): void {
  if (!rerereEnabled(context)) return;
  makeDirectories(`${context.repo.paths.commonDir}/rr-cache`);

  const open = recordResolutions(context);
  const { known, unknown, malformed } = surveyConflicts(
    context,
    contentConflicts(context.repo.readIndex()),
  );
  const fresh = unknown.filter(({ path, id }) => !open.get(path)?.startsWith(id));
  for (const { path } of known) open.delete(path);

  awaitResolutions(context, fresh, open);
  replayResolutions(context, known, stages);

  context.err(joinLines([
    ...malformed.map((path) => `error: The conflict markers in '${path}' are malformed`),
    ...fresh.map(({ path }) => `Remembered the conflict in '${path}'`),
    ...known.map(({ path }) =>
      `${stages ? "Staged" : "Resolved"} '${path}' as you resolved it before`
    ),
  ]));
}

/** Removes a variant from the record. */
export function dropVariant(context: Context, variant: string): void {
  for (const image of ["postimage", "preimage"] as const) {
    removeFile(imagePath(context, variant, image));
  }
  removeEmptyDirectory(directoryName(imagePath(context, variant, "preimage")));
}

/** Forgets the conflicts under way. */
export function clearOpenConflicts(context: Context): void {
  for (const variant of readOpenConflicts(context).values()) {
    if (!exists(imagePath(context, variant, "postimage"))) dropVariant(context, variant);
  }
  removeFile(context.gitPath("MERGE_RR"));
}
