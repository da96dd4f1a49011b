/**
 * Choosing items of a numbered list, for `add -i` and `clean -i`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";

/** The positions that a number, a range, `*` or the start of one name stands for. */
export function positionsOf(word: ByteString, names: readonly ByteString[]): number[] {
  const all = [...names.keys()];
  const [, from, to = from] = /^(\d+)(?:-(\d*))?$/.exec(word === "*" ? "1-" : word) ?? [];
  if (from !== undefined) {
    return Number(from) === 0 ? [] : all.slice(Number(from) - 1, to ? Number(to) : undefined);
  }
  const named = all.filter((i) => names[i]!.startsWith(word));
  return named.length === 1 ? named : [];
}

/** Selects what a response names, or with `-` unselects it; returns complaints about the rest. */
export function select(
  response: ByteString,
  names: readonly ByteString[],
  chosen: Set<number>,
): ByteString {
  let complaints = "";
  for (const word of response.split(/[\s,]+/).filter(Boolean)) {
    const positions = positionsOf(word.replace(/^-/, ""), names);
    if (positions.length === 0) complaints += `There is no choice '${word}'.\n`;
    for (const at of positions) chosen[word[0] === "-" ? "delete" : "add"](at);
  }
  return complaints;
}
