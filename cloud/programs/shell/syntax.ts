/** The syntax tree of a shell script (POSIX.1-2017, Shell Command Language, with parts of bash). */

/** `$name` or `${…}`. */
export interface Parameter {
  readonly kind: "parameter";
  readonly name: string;
  /** `#` for the length, `!` for indirection or the keys. */
  readonly prefix?: string | undefined;
  readonly index?: Word | undefined;
  /** Such as `:-`, `##` or `//`. */
  readonly operator?: string | undefined;
  readonly operands: readonly Word[];
}

export type Part =
  & { readonly isQuoted: boolean }
  & (
    | { readonly kind: "text"; readonly text: string }
    | Parameter
    | { readonly kind: "substitution"; readonly body: Command }
    | { readonly kind: "expression"; readonly expression: Word }
  );

export type Word = readonly Part[];

export interface Assignment {
  readonly name: string;
  readonly index?: Word | undefined;
  readonly isAppending: boolean;
  readonly value: Word;
  /** The elements of `name=(…)`. */
  readonly elements?: readonly { readonly key?: Word | undefined; readonly value: Word }[];
}

export interface Redirect {
  readonly descriptor: number;
  /** A here-document and a here-string are both `<<`. */
  readonly operator: string;
  /** For a here-document its text, which is set when the end of the line is reached. */
  target: Word;
  /** The command of `< <(…)`. */
  readonly source?: Command;
}

export interface SimpleCommand {
  readonly kind: "simple";
  readonly line: number;
  readonly assignments: readonly Assignment[];
  readonly words: readonly Word[];
  /** The assignments among the arguments of `export`, `local` and the like. `words` has their names. */
  readonly declarations: readonly Assignment[];
  readonly redirects: readonly Redirect[];
}

export interface Branch {
  readonly condition: Command;
  readonly body: Command;
}

export type Command =
  | SimpleCommand
  | { readonly kind: "list" | "pipeline"; readonly commands: readonly Command[] }
  | {
    readonly kind: "chain";
    readonly first: Command;
    readonly rest: readonly { readonly operator: string; readonly command: Command }[];
  }
  | { readonly kind: "not" | "subshell" | "background"; readonly body: Command }
  | { readonly kind: "redirected"; readonly body: Command; readonly redirects: readonly Redirect[] }
  | { readonly kind: "if"; readonly branches: readonly Branch[]; readonly otherwise: Command }
  | ({ readonly kind: "while"; readonly step?: Command } & Branch)
  | {
    readonly kind: "for";
    readonly name: string;
    readonly words: readonly Word[] | undefined;
    readonly body: Command;
  }
  | {
    readonly kind: "case";
    readonly subject: Word;
    readonly items: readonly { readonly patterns: readonly Word[]; readonly body: Command }[];
  }
  | { readonly kind: "function"; readonly name: string; readonly body: Command }
  | { readonly kind: "conditional"; readonly words: readonly Word[] }
  | { readonly kind: "arithmetic"; readonly expression: Word };

export function textPart(text: string, isQuoted: boolean): Part {
  return { kind: "text", text, isQuoted };
}

/** Returns the text of a word that has no expansions. */
export function literalOf(word: Word): string | undefined {
  const texts = word.map((part) => part.kind === "text" ? part.text : undefined);
  return texts.includes(undefined) ? undefined : texts.join("");
}

/** Returns the text of a word that has neither expansions nor quotes. */
export function bareTextOf(word: Word): string | undefined {
  return word.some((part) => part.isQuoted) ? undefined : literalOf(word);
}

/** Returns the nodes of a syntax tree, with the commands within words. */
export function nodesOf(tree: Command): Command[] {
  const nodes: object[] = [tree];
  for (const node of nodes) {
    for (const value of Object.values(node)) if (typeof value === "object") nodes.push(value);
  }
  return nodes.filter((node) => "kind" in node) as Command[];
}

/** Returns the programs that a command names, without their folders. */
function programsIn(tree: Command): string[] {
  return nodesOf(tree).filter((node) => node.kind === "simple")
    .map(({ words }) => literalOf(words[0] ?? [])?.replace(/.*\//, "") ?? "");
}

/** Whether the body of a `for` loop tries something until it works. */
export function isRetry(body: Command): boolean {
  const steps = programsIn(body);
  return steps.includes("sleep") && (steps.includes("break") || steps.includes("return"));
}

/** Tells what a `while` loop that sleeps is for. Returns nothing for any other. */
export function purposeOfLoop({ condition, body }: Branch): "waiting" | "endless" | undefined {
  const tests = programsIn(condition);
  const steps = programsIn(body);
  if (![...tests, ...steps].includes("sleep") || tests.includes("read")) return undefined;

  // With `kill -0`, a loop lasts as long as the server.
  const isAlwaysTrue = condition.kind === "list" && /^(?:true|:|sleep|kill)$/.test(tests.join());
  const hasWayOut = steps.some((name) => /^(?:break|exit|return)$/.test(name));
  return isAlwaysTrue && !hasWayOut ? "endless" : "waiting";
}
