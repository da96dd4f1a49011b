/**
 * The examples of a page of the manual, each as a whole program.
 *
 * - A block marked `ts setup` comes before each later block of its page.
 * - A block marked `ts setup continued` is added to that setup, whereas another `ts setup` replaces it.
 * - A block marked `ts no-run` is only type-checked.
 * - A comment `// => VALUE` states the arguments of the latest `console.log()`, as JavaScript. It may
 *   go on in the comments of the next lines.
 */

const BLOCK =
  /^(?<indent> *)```(?<language>[jt]s|typescript|javascript)(?: (?<mark>setup|setup continued|no-run))?\n(?<code>.*?)^\k<indent>```$/gms;
const RESULT = /\/\/ => (?<first>.*)(?<rest>(?:\n *\/\/ [ \]}].*)*)/g;

/** On one line, so that the lines of a block without a setup keep their numbers. */
const CHECKING = [
  'import { assertEquals as __assertEquals } from "@std/assert";',
  "let __logged: unknown[] | undefined;",
  "const console = { ...globalThis.console, log: (...values: unknown[]) => { __logged = values; } };",
  "const __expect = (...values: unknown[]) => __assertEquals(__logged, values);",
].join(" ");

/** One block of a page. */
export interface PageExample {
  /** The line of its opening fence. */
  readonly line: number;
  /** The program, which throws if a stated result is wrong. */
  readonly source: string;
  readonly isRun: boolean;
  readonly isTypeScript: boolean;
}

function withChecks(code: string): string {
  const checked = code.replace(RESULT, (...match) => {
    const { first, rest } = match.at(-1);
    return `__expect(${first}${rest.replace(/^ *\/\/ /gm, "")});`;
  });
  return checked === code ? code : `${CHECKING} ${checked}`;
}

/** Whether `deno check --doc` would miss declarations that a page's examples need. */
export function hasSetup(text: string): boolean {
  return /^```tsx? setup$/m.test(text);
}

export function pageExamples(text: string): PageExample[] {
  let setup = "";
  return Array.from(text.matchAll(BLOCK), ({ groups, index }) => {
    const { indent = "", language, mark, code = "" } = groups!;
    const block = code.split("\n").map((line) => line.slice(indent.length)).join("\n");
    const program = mark === "setup" ? block : setup + block;
    if (mark?.startsWith("setup")) setup = program;
    return {
      line: text.slice(0, index).split("\n").length,
      source: `${withChecks(program)}\nexport {};\n`,
      isRun: mark !== "no-run",
      isTypeScript: language === "ts" || language === "typescript",
    };
  });
}
