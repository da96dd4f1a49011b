/** Suggestions for misspelt options. */
import { closestName, didYouMean } from "../did_you_mean.ts";

/** Returns two options without the words that both begin or end with. */
function differingWords(option: string, other: string): [string, string] {
  const [left, right] = [option.split(/[-_]+/), other.split(/[-_]+/)];
  while (left.length > 0 && left[0] === right[0]) {
    left.shift();
    right.shift();
  }
  while (left.length > 0 && left.at(-1) === right.at(-1)) {
    left.pop();
    right.pop();
  }
  return [left.join(""), right.join("")];
}

/**
 * Like {@linkcode didYouMean}, but a word that two options share does not make them similar:
 * `--sql-port` is not a misspelling of `--s3-port`.
 */
export function suggestOption(option: string, known: readonly string[]): string {
  const similar = known.filter((name) => {
    const [typed, meant] = differingWords(option, name);
    return typed === "" || meant === "" || closestName(typed, [meant]) !== undefined;
  });
  return didYouMean(option, similar);
}
