/**
 * The patch of one file as parts that can be chosen, split and put together again.
 *
 * @module
 */
import { type ByteString, splitLines } from "../_bytes.ts";

/** A hunk, or a change of the file as a whole. */
export interface PatchPart {
  kind: "hunk" | "mode change" | "deletion" | "addition";
  oldStart: number;
  newStart: number;
  heading: ByteString;
  /** With their marks and line feeds. Of a change that is not a hunk: all of its text. */
  lines: ByteString[];
  /** How many lines of context it shares with the part before it, after a split. */
  overlap: number;
  chosen?: boolean | undefined;
}

/** A file's header and parts. */
export interface SelectablePatch {
  header: ByteString;
  parts: PatchPart[];
}

function sideLength(lines: readonly ByteString[], mark: "-" | "+"): number {
  return lines.filter((line) => line[0] === " " || line[0] === mark).length;
}

/** Takes the patch of one file apart. */
export function selectablePatch(text: ByteString): SelectablePatch {
  const [head = "", ...hunks] = text.split(/(?<=\n)(?=@@ )/);
  const whole = (kind: PatchPart["kind"], body: ByteString): PatchPart => ({
    kind,
    oldStart: 0,
    newStart: 0,
    heading: "",
    lines: splitLines(body),
    overlap: 0,
  });
  if (/^Binary files /m.test(head)) return { header: head, parts: [] };
  const fate = /^(new|deleted) file/m.exec(head)?.[1];
  if (fate !== undefined) {
    return {
      header: head,
      parts: [whole(fate === "new" ? "addition" : "deletion", hunks.join(""))],
    };
  }
  const modes = /^old mode.*\nnew mode.*\n/m.exec(head)?.[0] ?? "";
  const parts = hunks.map((hunk): PatchPart => {
    const [first, oldStart, newStart, heading = ""] = /^@@ -(\d+)\S* \+(\d+)\S* @@([^\n]*)\n/.exec(
      hunk,
    )!;
    return {
      ...whole("hunk", hunk.slice(first.length)),
      oldStart: Number(oldStart),
      newStart: Number(newStart),
      heading,
    };
  });
  return {
    header: head.replace(modes, ""),
    parts: modes === "" ? parts : [whole("mode change", modes), ...parts],
  };
}

/** The text of a part. */
export function formatPart({ kind, oldStart, newStart, heading, lines }: PatchPart): ByteString {
  if (kind !== "hunk") return lines.join("");
  const range = (mark: "-" | "+", start: number) =>
    `${mark}${start},${sideLength(lines, mark)}`.replace(/,1$/, "");
  return `@@ ${range("-", oldStart)} ${range("+", newStart)} @@${heading}\n${lines.join("")}`;
}

/** A hunk for each run of changed lines, with the context around it. */
export function splitPart(part: PatchPart): PatchPart[] {
  if (part.kind !== "hunk") return [part];
  const marks = part.lines.map((line) => line[0]).join("");
  return Array.from(
    marks.matchAll(/( *)[-+][-+\\]*(?=([ \\]*))/g),
    ({ 0: run, 1: before, 2: after, index }, i) => ({
      kind: "hunk",
      oldStart: part.oldStart + sideLength(part.lines.slice(0, index), "-"),
      newStart: part.newStart + sideLength(part.lines.slice(0, index), "+"),
      heading: i === 0 ? part.heading : "",
      lines: part.lines.slice(index, index + run.length + after!.length),
      overlap: i === 0 ? part.overlap : before!.length,
    }),
  );
}

/** The patch of the chosen parts; "" for none. `reverse`: it will be applied to its new side. */
export function chosenPatch({ header, parts }: SelectablePatch, reverse: boolean): ByteString {
  if (!parts.some(({ chosen }) => chosen)) return "";
  const hunks: PatchPart[] = [];
  let growth = 0;
  for (const [at, part] of parts.entries()) {
    if (!part.chosen) continue;
    const { lines, overlap } = part;
    const previous = hunks.at(-1);
    const shared = lines.slice(0, overlap).join("");
    if (part.kind === "mode change") header = header.replace("\n", `\n${lines.join("")}`);
    else if (
      overlap > 0 && parts[at - 1]!.chosen && previous!.lines.slice(-overlap).join("") === shared
    ) previous!.lines = previous!.lines.concat(lines.slice(overlap));
    else {hunks.push(
        reverse
          ? { ...part, oldStart: Math.max(0, part.newStart - growth) }
          : { ...part, newStart: Math.max(0, part.oldStart + growth) },
      );}
    growth += sideLength(lines, "+") - sideLength(lines, "-");
  }
  return header + hunks.map(formatPart).join("");
}
