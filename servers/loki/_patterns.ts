/**
 * Groups similar lines, after Drain (He et al., 2017). A word with a digit is a variable. Lines with
 * the same punctuation, keys and level are candidates, and one joins a group if most of its other
 * words are the group's.
 */
import { detach } from "../../_internal/detach.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { scanLines, select, type Selection, timeOf } from "./_selection.ts";
import { stripEscapes } from "./format_line.ts";
import type { LogPattern, PatternOptions } from "./protocol.ts";
import type { Contents } from "./storage/contents.ts";
import { positionAt } from "./storage/entry.ts";

const VARIABLE = "<_>", JSON_NUMBER = ":<_>";
const SEPARATOR = /([\s=,;"'()[\]{}]+)/;
const LEVEL = /^(?:trace|debug|info|notice|warn|warning|error|crit|critical|fatal|panic):?$/i;
const MIN_SIMILARITY = 0.6;
const MAX_LINE_LENGTH = 1_000, MAX_GROUPS = 5_000, MAX_CANDIDATES = 100, MAX_REMEMBERED = 20_000;
const DAY_MS = 86_400_000;

interface Group {
  /** Words and separators in turn. */
  readonly parts: string[];
  lines: number;
  isNew: boolean;
  example: string;
  firstMs: number;
  lastMs: number;
}

function newGroup(parts: string[]): Group {
  return { parts: parts.map(detach), lines: 0, isNew: true, example: "", firstMs: 0, lastMs: 0 };
}

function partsOf(line: string): string[] {
  const parts = line.slice(0, MAX_LINE_LENGTH).split(SEPARATOR);
  for (let i = 0; i < parts.length; i += 2) {
    if (/[\d<]/.test(parts[i]!)) parts[i] = parts[i]![0] === ":" ? JSON_NUMBER : VARIABLE;
  }
  if (line.length > MAX_LINE_LENGTH) parts[parts.length - 1] = VARIABLE;
  return parts;
}

/** Whether a part must be equal in all lines of a group. */
function isFixed(part: string, i: number, parts: readonly string[]): boolean {
  if (i % 2 === 1 || part === "" || part === ":" || part === JSON_NUMBER || LEVEL.test(part)) {
    return true;
  }
  return parts[i + 1]?.[0] === "=" || (parts[i + 1] === '"' && parts[i + 2]?.[0] === ":");
}

class Groups {
  readonly all: Group[] = [];
  readonly #byShape = new Map<string, Group[]>();
  readonly #byText = new Map<string, Group>();
  /** The lines for which there is no room. */
  #rest: Group | undefined;

  find(line: string): Group {
    const parts = partsOf(stripEscapes(line)), text = parts.join("");
    let group = this.#byText.get(text);
    if (group) return group;
    if (this.#byText.size >= MAX_REMEMBERED) this.#byText.clear();
    this.#byText.set(detach(text), group = this.#place(parts));
    return group;
  }

  #place(parts: string[]): Group {
    const fixed = parts.map(isFixed),
      shape = parts.map((part, i) => fixed[i] ? part : VARIABLE).join("");
    const words = [...parts.keys()].filter((i) => !fixed[i] && parts[i] !== VARIABLE);
    const candidates = this.#byShape.get(shape) ?? [];
    let best: Group | undefined, bestShare = -1;
    for (const group of candidates) {
      const share = words.filter((i) =>
        group.parts[i] === parts[i] || group.parts[i] === VARIABLE
      ).length / (words.length || 1);
      if (share > bestShare) [best, bestShare] = [group, share];
    }
    if (best && (bestShare >= MIN_SIMILARITY || candidates.length >= MAX_CANDIDATES)) {
      parts.forEach((part, i) => best.parts[i] = best.parts[i] === part ? best.parts[i] : VARIABLE);
      return best;
    }
    if (this.#rest) return this.#rest;
    const isLast = this.all.length === MAX_GROUPS, group = newGroup(isLast ? [VARIABLE] : parts);
    if (isLast) this.#rest = group;
    else this.#byShape.set(detach(shape), [...candidates, group]);
    this.all.push(group);
    return group;
  }
}

export async function patternsOf(
  contents: Contents,
  options: PatternOptions,
): Promise<LogPattern[]> {
  const { to = "now", onlyNew = false, limit = 100 } = options, groups = new Groups();
  const fromMs = options.from === undefined
    ? timeOf(contents, to) - DAY_MS
    : timeOf(contents, options.from);
  const baselineMs = timeOf(contents, options.baselineFrom ?? fromMs - DAY_MS);
  const selection = select(contents, { ...options, from: fromMs });
  for await (
    const lines of scanLines(contents, {
      ...selection,
      low: positionAt(Math.min(fromMs, baselineMs)),
    })
  ) {
    for (const { text, entry: { timeMs } } of lines) {
      const group = groups.find(text);
      if (timeMs < fromMs) group.isNew = false;
      else {
        if (group.lines++ === 0) {
          [group.example, group.firstMs] = [detach(text.slice(0, MAX_LINE_LENGTH)), timeMs];
        }
        group.lastMs = timeMs;
      }
    }
  }
  return groups.all.filter(({ lines, isNew }) => lines > 0 && (isNew || !onlyNew))
    .sort((a, b) => b.lines - a.lines).slice(0, limit)
    .map(({ parts, ...facts }) => ({ pattern: parts.join(""), ...facts }));
}

/** Counts the lines of each pattern by step, as `[seconds, lines]`. The most frequent come first. */
export async function samplePatterns(contents: Contents, selection: Selection, stepMs: number) {
  const groups = new Groups(), counts = new Map<Group, [seconds: number, lines: number][]>();
  for await (const lines of scanLines(contents, selection)) {
    for (const { text, entry: { timeMs } } of lines) {
      const group = groups.find(text), samples = getOrInsert(counts, group, () => []);
      const seconds = Math.floor((timeMs - timeMs % stepMs) / 1000);
      if (samples.at(-1)?.[0] !== seconds) samples.push([seconds, 0]);
      samples.at(-1)![1]++;
      group.lines++;
    }
  }
  return [...counts].sort(([a], [b]) => b.lines - a.lines)
    .map(([{ parts }, samples]) => ({ pattern: parts.join(""), samples }));
}
