/** The options of the shell. */
import { Unsupported } from "../errors.ts";

/** The names for `set -o` and `shopt`, with their letters. */
export const SHELL_OPTIONS = {
  allexport: "a",
  errexit: "e",
  errtrace: "E",
  noglob: "f",
  nounset: "u",
  xtrace: "x",
  verbose: "v",
  monitor: "m",
  histexpand: "H",
  history: "",
  pipefail: "",
  nullglob: "",
  inherit_errexit: "",
  xpg_echo: "",
} as const;
export type ShellOption = keyof typeof SHELL_OPTIONS;

/** Applies the options of `set` or `sh`. Returns the other arguments, and the letters that are in `extra`. */
export function applyOptions(
  args: readonly string[],
  options: Set<ShellOption>,
  extra = "",
): { rest: string[]; letters: string } {
  const rest = [...args];
  let letters = "";
  while (/^[-+]/.test(rest[0] ?? "")) {
    const [sign, ...given] = rest.shift()!;
    if (given.length === 0 || given.join("") === "-") break;
    for (const letter of given) {
      if (extra.includes(letter)) {
        letters += letter;
        continue;
      }
      const written = letter === "o" ? rest.shift() : letter;
      const option = (Object.keys(SHELL_OPTIONS) as ShellOption[])
        .find((name) => name === written || SHELL_OPTIONS[name] === written);
      if (option === undefined) throw new Unsupported(`the shell's option ${written}`);
      if (sign === "-") options.add(option);
      else options.delete(option);
    }
  }
  return { rest, letters };
}
