/** Finds the text that a regular expression needs, so that most lines never meet the expression. */

export interface Literals {
  /** Every match contains one of these. */
  readonly texts: string[];
  /** It contains each of these too. */
  readonly others: string[];
  readonly ignoreCase: boolean;
  /** Whether containing one is the same as matching. */
  readonly isExact: boolean;
}

const MAX_ALTERNATIVES = 32;
/** A class, a count, an escape with its argument, or a character. */
const ATOM =
  /\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]|\{\d+(?:,\d*)?\}|\\[pPx]\{[^}]*\}|\\x..|\\[pP].|\\\d+|\\?./gsu;

/** Analyses a valid RE2 pattern. It gives up on what it cannot be sure of. */
export function literalsOf(pattern: string): Literals | undefined {
  const ignoreCase = pattern.startsWith("(?i)"), source = pattern.slice(ignoreCase ? 4 : 0);
  if (/\\Q|\(\?[a-zA-Z-]*\)/.test(source)) return undefined;
  const branches: string[][] = [];
  let run: string[] = [], runs: string[] = [], depth = 0, isExact = true;
  const endRun = () => {
    runs.push(run.join(""));
    run = [];
  };
  for (const atom of [...source.match(ATOM) ?? [], "|"]) {
    if (depth === 0 && atom === "|") {
      endRun();
      branches.push(runs.sort((a, b) => b.length - a.length));
      runs = [];
    } else if (depth === 0 && /^(?:[^\\.+*?()[\]{}^$]|\\[!-/:-@[-`{-~])$/u.test(atom)) {
      run.push(atom[0] === "\\" ? atom[1]! : atom);
    } else {
      isExact = false;
      if (/^[*?{]/.test(atom)) run.pop();
      endRun();
      depth += atom === "(" ? 1 : atom === ")" ? -1 : 0;
    }
  }
  const texts = branches.map(([longest]) => longest!);
  const others = branches.length > 1
    ? []
    : branches[0]!.slice(1, 4).filter(({ length }) => length > 1);
  if (texts.includes("") || texts.length > MAX_ALTERNATIVES) return undefined;
  return { texts, others, ignoreCase, isExact };
}
