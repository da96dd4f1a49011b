/**
 * Colours of terminals: Git's descriptions such as `bold red` as escape sequences.
 *
 * @module
 */
import { fromHex } from "./_bytes.ts";
import { GitError } from "./errors.ts";

const NAMES = ["black", "red", "green", "yellow", "blue", "magenta", "cyan", "white"];
const ATTRIBUTES: Record<string, [on: number, off: number]> = {
  bold: [1, 22],
  dim: [2, 22],
  italic: [3, 23],
  ul: [4, 24],
  blink: [5, 25],
  reverse: [7, 27],
  strike: [9, 29],
};
/** The parameters of SGR (ECMA-48) for the foreground. Those for the background are ten higher. */
const BASIC = 30;
const EXTENDED = 38;
const DEFAULT = 39;
const BRIGHT = 90;
const BACKGROUND = 10;

/** The parameters of every color that has a name, or a number below 16. */
const COLORS = new Map<string, number[]>([["normal", []], ["-1", []], ["default", [DEFAULT]]]);
for (const [at, name] of NAMES.entries()) {
  COLORS.set(name, [BASIC + at]).set(`${at}`, [BASIC + at]);
  COLORS.set(`bright${name}`, [BRIGHT + at]).set(`${NAMES.length + at}`, [BRIGHT + at]);
}

/** The parameter of every word that turns an attribute on or off. */
const SWITCHES = new Map<string, number>(
  Object.entries(ATTRIBUTES).flatMap((
    [name, [on, off]],
  ) => [[name, on], [`no${name}`, off], [`no-${name}`, off]]),
);

/** Ends all colours. */
export const COLOR_RESET = "\x1b[m";

/** Returns the parameters that make a word's color the foreground, if it is a color. */
function colorParameters(word: string): number[] | undefined {
  if (/^#[0-9a-f]{6}$/i.test(word)) return [EXTENDED, 2, ...fromHex(word.slice(1).toLowerCase())];
  if (!/^[+-]?\d+$/.test(word)) return COLORS.get(word.toLowerCase());

  const index = Number(word);
  return COLORS.get(`${index}`) ?? (index > 0 && index < 256 ? [EXTENDED, 5, index] : undefined);
}

/**
 * The escape sequence of a description: a foreground, a background, attributes (`nobold` turns
 * one off), `reset`; colours by name, as `#rrggbb` or as a number up to 255.
 *
 * Throws `GitError` ("invalid") for anything else.
 *
 * @example
 * ```ts
 * import { colorSequence } from "./color.ts";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(colorSequence("bold red"), "\x1b[1;31m");
 * ```
 */
export function colorSequence(text: string): string {
  const words = text.match(/\S+/g) ?? [];
  const isReset = (word: string): boolean => word.toLowerCase() === "reset";
  const attributes = new Set(words.flatMap((word) => SWITCHES.get(word) ?? []));
  const colors = words.filter((word) => !isReset(word) && !SWITCHES.has(word)).map(colorParameters);
  if (colors.length > 2 || colors.includes(undefined)) {
    throw new GitError("invalid", `'${text}' is not a color`);
  }

  // An empty parameter resets everything.
  const [foreground = [], background = []] = colors;
  const parameters = [
    ...words.some(isReset) ? [""] : [],
    ...[...attributes].sort((a, b) => a - b),
    ...foreground,
    ...background.map((value, at) => at === 0 ? value + BACKGROUND : value),
  ];
  return parameters.length === 0 ? "" : `\x1b[${parameters.join(";")}m`;
}
